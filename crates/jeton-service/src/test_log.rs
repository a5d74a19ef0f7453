//! Lets a test read what it logs, while other tests run in the same process.

use std::io::{Read as _, Seek as _};
use std::sync::{Arc, LazyLock};

use tracing::{Dispatch, Subscriber};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;

/// A subscriber that receives nothing, and only has to exist.
///
/// tracing decides once for the whole process whether a log statement is enabled. While there is
/// only one subscriber, it asks that of the first thread to reach the statement. A test without a
/// subscriber would thus turn the statement off for a test that has one. From two subscribers on,
/// tracing asks them all.
static BYSTANDER: LazyLock<Dispatch> =
    LazyLock::new(|| Dispatch::new(tracing_subscriber::registry().with(LevelFilter::OFF)));

/// Returns what `run` logs on this thread, through the subscriber that `subscriber` makes.
pub(crate) fn capture<S: Subscriber + Send + Sync>(
    subscriber: impl FnOnce(BoxMakeWriter) -> S,
    run: impl FnOnce(),
) -> String {
    LazyLock::force(&BYSTANDER);
    let file = Arc::new(tempfile::tempfile().unwrap());
    tracing::subscriber::with_default(subscriber(BoxMakeWriter::new(Arc::clone(&file))), run);

    let mut text = String::new();
    (&*file).rewind().unwrap();
    (&*file).read_to_string(&mut text).unwrap();
    text
}

#[test]
fn a_thread_without_a_subscriber_does_not_disable_a_statement() {
    let log = || tracing::info!("a line");
    let text = capture(
        |writer| tracing_subscriber::fmt().with_writer(writer).finish(),
        || {
            std::thread::spawn(log).join().unwrap();
            log();
        },
    );
    assert_eq!(text.matches("a line").count(), 1, "{text}");
}
