//! The process itself, under the names that all Prometheus clients use.

use std::fs;

use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::{Registry, Unit};
use rustix::param::page_size;
use rustix::process::{Resource, getrlimit};
use rustix::time::{ClockId, clock_gettime};

/// Returns what the system says about this process, which began at `started_at`. What it does not
/// say is left out.
pub(super) fn registry(started_at: UnixSeconds) -> Registry {
    let mut registry = Registry::with_prefix("process");
    let cpu = clock_gettime(ClockId::ProcessCPUTime);
    let cpu = std::time::Duration::try_from(cpu).unwrap_or_default().as_secs_f64();
    let help = "Processor time used";
    registry.register_with_unit("cpu", help, Unit::Seconds, ConstCounter::new(cpu));
    let mut show = |name, help, unit: Option<Unit>, number: u64| {
        let gauge = ConstGauge::new(number);
        match unit {
            Some(unit) => registry.register_with_unit(name, help, unit, gauge),
            None => registry.register(name, help, gauge),
        }
    };
    let help = "When the process started, in Unix time";
    show("start_time", help, Some(Unit::Seconds), started_at.get());
    if let Some((whole, resident)) = memory() {
        show("virtual_memory", "Address space", Some(Unit::Bytes), whole);
        show("resident_memory", "Memory in use", Some(Unit::Bytes), resident);
    }
    if let Ok(files) = fs::read_dir("/proc/self/fd") {
        show("open_fds", "Open files and connections", None, files.count() as u64);
    }
    if let Some(max) = getrlimit(Resource::Nofile).current {
        show("max_fds", "The most files and connections that can be open", None, max);
    }
    registry
}

/// Returns the bytes of the address space and those in memory.
///
/// Source: proc(5), `/proc/pid/statm`.
fn memory() -> Option<(u64, u64)> {
    let pages = input::text("/proc/self/statm".as_ref(), input::KEY_MAX).ok()?;
    let mut pages = pages.split(' ').map(|pages| pages.parse::<u64>().ok());
    let bytes = |pages: u64| pages * page_size() as u64;
    Some((bytes(pages.next()??), bytes(pages.next()??)))
}
