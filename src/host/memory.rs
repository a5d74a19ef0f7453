//! Returns freed memory to the system.

/// Starts a thread of the allocator that returns memory about ten seconds after it was freed, also
/// while the process is idle. Only the service does this: the gate may not be allowed another thread.
pub(crate) fn release_in_background() {
    #[cfg(all(feature = "jemalloc", target_os = "linux", target_env = "gnu"))]
    {
        use tikv_jemalloc_ctl::{background_thread, max_background_threads};

        let started =
            max_background_threads::write(1).and_then(|()| background_thread::write(true));
        if let Err(error) = started {
            // The memory is then returned during later work.
            tracing::debug!(%error, "the allocator has no background thread");
        }
    }
}
