//! The inotify instance that all tasks of a process share, and the thread that reads its events.

use std::collections::{HashMap, HashSet};
use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Once};
use std::thread;
use std::time::{Duration, Instant};

use inotify::{Event, EventMask, Inotify, WatchDescriptor, WatchMask, Watches};
use parking_lot::Mutex;
use rustix::io::Errno;
use rustix::process::geteuid;
use tokio::sync::Notify;

use super::POLL;
use super::places::{ENTRIES, Interest, Places};

/// How long the files must be quiet before their tasks wake, so that these rarely see half a change.
/// A program that never stops writing wakes them once in [`POLL`].
const DEBOUNCE: Duration = Duration::from_millis(40);

/// The bytes of events that are read at a time: at most 8,192 events with a name. If another program
/// causes more than this thread reads, the kernel drops some and says so.
const BUFFER_LEN: usize = 256 * 1024;

/// The instance of this process, unless the system gives it none.
pub(super) static SHARED: LazyLock<Option<Arc<Notifier>>> =
    LazyLock::new(|| Notifier::start().inspect_err(warn_once).ok());

/// One task that waits for files.
#[derive(Debug, Default)]
pub(super) struct Subscriber {
    pub(super) woken: Notify,
    /// Whether an event has come since its places were found. They may be others now.
    pub(super) has_event: AtomicBool,
}

/// The watches of one subscriber.
#[derive(Debug)]
struct Subscription {
    subscriber: Arc<Subscriber>,
    interests: HashMap<WatchDescriptor, HashSet<Interest>>,
}

/// What has become of a subscription.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) enum Coverage {
    /// Every change since the last call causes an event.
    #[default]
    Unbroken,
    /// A watch is new, so a change just before this call has caused no event.
    Extended,
    /// A watch is missing.
    Incomplete,
}

#[derive(Debug)]
pub(super) struct Notifier {
    pub(super) inner: Mutex<Inner>,
    /// Whether the thread has ended after an error.
    pub(super) is_broken: AtomicBool,
}

#[derive(Debug)]
pub(super) struct Inner {
    watches: Watches,
    subscriptions: Vec<Subscription>,
}

impl Notifier {
    /// Creates an instance, and a thread that runs until the process ends.
    pub(super) fn start() -> io::Result<Arc<Self>> {
        let mut inotify = Inotify::init()?;
        let inner = Inner { watches: inotify.watches(), subscriptions: Vec::new() };
        let notifier = Arc::new(Self { inner: inner.into(), is_broken: false.into() });
        let shared = Arc::clone(&notifier);
        thread::Builder::new().name("file-events".into()).spawn(move || {
            let mut buffer = vec![0; BUFFER_LEN];
            let error = loop {
                if let Err(error) = shared.deliver(&mut inotify, &mut buffer) {
                    break error;
                }
            };
            warn_once(&error);
            shared.is_broken.store(true, Ordering::Relaxed);
            shared
                .inner
                .lock()
                .subscriptions
                .iter()
                .for_each(|it| it.subscriber.woken.notify_one());
        })?;
        Ok(notifier)
    }

    /// Replaces the watches of `subscriber`.
    pub(super) fn subscribe(&self, subscriber: &Arc<Subscriber>, places: Places) -> Coverage {
        // While this lock is held, no event is read that a new watch causes.
        let Inner { watches, subscriptions } = &mut *self.inner.lock();
        let mut interests: HashMap<_, HashSet<_>> = HashMap::new();
        let mut is_complete = true;
        for (path, interest) in places {
            match watches.add(path, interest.mask() | WatchMask::MASK_ADD) {
                Ok(watch) => _ = interests.entry(watch).or_default().insert(interest),
                Err(error) if is_harmless(&error) => {}
                Err(error) => {
                    warn_once(&error);
                    is_complete = false;
                }
            }
        }

        let at = subscriptions.iter().position(|it| Arc::ptr_eq(&it.subscriber, subscriber));
        let old = at.map(|at| subscriptions.swap_remove(at).interests).unwrap_or_default();
        let is_known = |(watch, new): (_, &HashSet<_>)| {
            old.get(watch).is_some_and(|known| new.is_subset(known))
        };
        let coverage = if !is_complete {
            Coverage::Incomplete
        } else if interests.iter().all(is_known) {
            Coverage::Unbroken
        } else {
            Coverage::Extended
        };

        if !interests.is_empty() {
            subscriptions.push(Subscription { subscriber: Arc::clone(subscriber), interests });
        }
        for watch in old.into_keys() {
            if subscriptions.iter().all(|it| !it.interests.contains_key(&watch)) {
                // This fails if the kernel has removed the watch together with its inode.
                let _ = watches.remove(watch);
            }
        }
        coverage
    }

    /// Waits for a burst of events, and wakes the subscribers that it concerns.
    fn deliver(&self, inotify: &mut Inotify, buffer: &mut [u8]) -> io::Result<()> {
        let mut concerned = Vec::new();
        self.collect(inotify.read_events_blocking(buffer), &mut concerned)?;
        let began = Instant::now();
        loop {
            thread::sleep(DEBOUNCE);
            let has_more = self.collect(inotify.read_events(buffer), &mut concerned)?;
            if !has_more || began.elapsed() + DEBOUNCE > POLL {
                break;
            }
        }
        concerned.iter().for_each(|subscriber| subscriber.woken.notify_one());
        Ok(())
    }

    /// Adds the subscribers that `events` concern. Returns `true` if there are any.
    fn collect<'a>(
        &self,
        events: io::Result<impl Iterator<Item = Event<&'a OsStr>>>,
        concerned: &mut Vec<Arc<Subscriber>>,
    ) -> io::Result<bool> {
        let events: Vec<_> = match events {
            Ok(events) => events.collect(),
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                return Ok(false);
            }
            Err(error) => return Err(error),
        };

        let mut has_any = false;
        for subscription in &self.inner.lock().subscriptions {
            if events.iter().any(|event| subscription.is_concerned(event)) {
                has_any = true;
                let subscriber = &subscription.subscriber;
                subscriber.has_event.store(true, Ordering::Release);
                if !concerned.iter().any(|known| Arc::ptr_eq(known, subscriber)) {
                    concerned.push(Arc::clone(subscriber));
                }
            }
        }
        Ok(has_any)
    }
}

impl Subscription {
    fn is_concerned(&self, event: &Event<&OsStr>) -> bool {
        if event.mask.contains(EventMask::Q_OVERFLOW) {
            return true;
        }
        let Some(interests) = self.interests.get(&event.wd) else { return false };
        let Some(name) = event.name else { return true };
        let is_about_entries = event.mask.bits() & ENTRIES.bits() != 0;
        (is_about_entries && interests.contains(&Interest::Entries))
            || interests.contains(&Interest::Entry(name.to_owned()))
            || interests.contains(&Interest::EntryAndContent(name.to_owned()))
    }
}

/// Returns `true` if a task need not poll although a watch has failed with `error`.
///
/// A path that is gone has caused an event in its directory. The service cannot watch what it may not
/// read, but it gets such a file as a copy from root, which it can watch.
fn is_harmless(error: &io::Error) -> bool {
    match Errno::from_io_error(error) {
        Some(Errno::NOENT | Errno::NOTDIR | Errno::LOOP | Errno::NAMETOOLONG) => true,
        Some(Errno::ACCESS) => !geteuid().is_root(),
        Some(_) | None => false,
    }
}

fn warn_once(error: &io::Error) {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        tracing::warn!(
            %error,
            "cannot watch files, so jeton polls them and uses more CPU; check the limits \
             fs.inotify.max_user_watches and fs.inotify.max_user_instances"
        );
    });
}
