//! Lets a command on this machine request a reload, and wait until it is done.

use std::mem;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

#[derive(Debug, Default)]
pub(crate) struct ReloadRequests {
    arrived: Notify,
    waiting: Mutex<Vec<oneshot::Sender<()>>>,
}

impl ReloadRequests {
    /// Requests a reload, and returns `true` when one that began after this call has finished.
    pub(crate) async fn request(&self) -> bool {
        let (sender, done) = oneshot::channel();
        self.waiting.lock().push(sender);
        self.arrived.notify_one();
        done.await.is_ok()
    }

    /// Calls `reload` whenever requests are waiting. Never returns.
    pub(crate) async fn answer(&self, reload: impl Fn()) {
        loop {
            self.arrived.notified().await;
            let waiting = mem::take(&mut *self.waiting.lock());
            reload();
            for sender in waiting {
                // The command may have given up.
                let _ = sender.send(());
            }
        }
    }
}
