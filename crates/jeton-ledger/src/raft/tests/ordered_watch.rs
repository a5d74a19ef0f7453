//! A watch channel for openraft that wakes its receivers in the order in which they began to wait.
//!
//! tokio's channel picks one of several wait lists at random for each receiver, so a seed would not
//! decide the order of the tasks. Here it only stores the value, and one [`Notify`] does the waking.

use std::sync::Arc;

use openraft::async_runtime::watch::{RecvError, SendError, Watch, WatchReceiver, WatchSender};
use openraft::{OptionalSend, OptionalSync};
use tokio::sync::{Notify, watch};

pub(crate) struct OrderedWatch;

impl Watch for OrderedWatch {
    type Sender<T: OptionalSend + OptionalSync> = Sender<T>;
    type Receiver<T: OptionalSend + OptionalSync> = Receiver<T>;
    type Ref<'a, T: OptionalSend + 'a> = watch::Ref<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(initial: T) -> (Sender<T>, Receiver<T>) {
        let sender = Sender { value: watch::Sender::new(initial), wake: WakeOnDrop::default() };
        let receiver = sender.subscribe();
        (sender, receiver)
    }
}

pub(crate) struct Sender<T> {
    value: watch::Sender<T>,
    /// Dropped after `value`, so that the receivers then see whether the channel is closed.
    wake: WakeOnDrop,
}

#[derive(Clone, Default)]
struct WakeOnDrop(Arc<Notify>);

impl Drop for WakeOnDrop {
    fn drop(&mut self) {
        self.0.notify_waiters();
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self { value: self.value.clone(), wake: self.wake.clone() }
    }
}

impl<T: OptionalSend + OptionalSync> WatchSender<OrderedWatch, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        self.value.send(value).map_err(|unsent| SendError(unsent.0))?;
        self.wake.0.notify_waiters();
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        let is_modified = self.value.send_if_modified(modify);
        if is_modified {
            self.wake.0.notify_waiters();
        }
        is_modified
    }

    fn borrow_watched(&self) -> watch::Ref<'_, T> {
        self.value.borrow()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver { value: self.value.subscribe(), wake: Arc::clone(&self.wake.0) }
    }
}

pub(crate) struct Receiver<T> {
    value: watch::Receiver<T>,
    wake: Arc<Notify>,
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self { value: self.value.clone(), wake: Arc::clone(&self.wake) }
    }
}

impl<T: OptionalSend + OptionalSync> WatchReceiver<OrderedWatch, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        loop {
            // This counts as waiting from now on, so no change after the check is missed.
            let woken = self.wake.notified();
            // `has_changed` would hide the last value of a closed channel.
            if self.value.borrow_and_update().has_changed() {
                return Ok(());
            }
            if self.value.has_changed().is_err() {
                return Err(RecvError(()));
            }
            woken.await;
        }
    }

    fn borrow_watched(&self) -> watch::Ref<'_, T> {
        self.value.borrow()
    }

    fn borrow_and_update(&mut self) -> watch::Ref<'_, T> {
        self.value.borrow_and_update()
    }
}

#[tokio::test]
async fn wakes_receivers_in_the_order_in_which_they_began_to_wait() {
    let (sender, receiver) = OrderedWatch::channel(0);
    let (woken, mut order) = tokio::sync::mpsc::unbounded_channel();
    for number in 0..20 {
        let (mut receiver, woken) = (receiver.clone(), woken.clone());
        tokio::spawn(async move { woken.send((number, receiver.changed().await)) });
    }
    tokio::task::yield_now().await;
    sender.send(1).unwrap();
    for number in 0..20 {
        assert_eq!(order.recv().await, Some((number, Ok(()))));
    }
}

#[tokio::test]
async fn a_receiver_sees_the_last_value_and_then_the_end() {
    let (sender, mut receiver) = OrderedWatch::channel(0);
    let waiting = tokio::spawn({
        let mut receiver = receiver.clone();
        async move { (receiver.changed().await, receiver.changed().await) }
    });
    sender.send(1).unwrap();
    tokio::task::yield_now().await;
    drop(sender);
    assert_eq!(waiting.await.unwrap(), (Ok(()), Err(RecvError(()))));
    assert_eq!(receiver.changed().await, Ok(()));
    assert_eq!(receiver.changed().await, Err(RecvError(())));
}
