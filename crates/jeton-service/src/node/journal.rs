//! Gives each line on stderr a priority if stderr is systemd's journal, so that
//! `journalctl --priority warning` finds warnings and errors.
//!
//! Source: sd-daemon(3) for the prefix `<N>`, and systemd.exec(5) for `JOURNAL_STREAM`.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::sync::LazyLock;
use std::{env, fmt};

use jeton_core::failure::Failure;
use jeton_core::problem::{Level, Problem};
use tracing::Metadata;
use tracing_subscriber::fmt::MakeWriter;

/// A syslog priority.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Priority {
    Error = 3,
    Warning = 4,
    Info = 6,
    Debug = 7,
}

impl Priority {
    /// Returns `text` as it should be written to stderr.
    pub fn mark(self, text: &str) -> Cow<'_, str> {
        if *STDERR_IS_JOURNAL { self.prefix_lines(text).into() } else { text.into() }
    }

    fn prefix_lines(self, text: &str) -> String {
        let prefix = format!("<{}>", self as u8);
        text.split_inclusive('\n').flat_map(|line| [prefix.as_str(), line]).collect()
    }
}

impl From<Level> for Priority {
    fn from(level: Level) -> Self {
        match level {
            Level::Fault => Self::Error,
            Level::Warning => Self::Warning,
        }
    }
}

impl From<tracing::Level> for Priority {
    fn from(level: tracing::Level) -> Self {
        match level {
            tracing::Level::ERROR => Self::Error,
            tracing::Level::WARN => Self::Warning,
            tracing::Level::INFO => Self::Info,
            _ => Self::Debug,
        }
    }
}

/// What a command that runs as a service writes to stderr.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Remark {
    pub priority: Priority,
    pub text: String,
}

impl Remark {
    pub fn new(priority: Priority, text: impl fmt::Display) -> Self {
        Self { priority, text: text.to_string() }
    }

    pub fn info(text: impl fmt::Display) -> Self {
        Self::new(Priority::Info, text)
    }
}

impl From<&Problem> for Remark {
    fn from(problem: &Problem) -> Self {
        Self::new(problem.level.into(), problem.to_remark())
    }
}

impl From<&Failure> for Remark {
    fn from(failure: &Failure) -> Self {
        Self::new(Priority::Error, failure)
    }
}

static STDERR_IS_JOURNAL: LazyLock<bool> = LazyLock::new(|| {
    let Ok(stream) = env::var("JOURNAL_STREAM") else { return false };
    io::stderr().as_fd().try_clone_to_owned().is_ok_and(|stderr| is_stream(&stderr.into(), &stream))
});

/// Returns `true` if `file` has the `DEVICE:INODE` of `stream`. The variable alone proves nothing,
/// because a process inherits it even if its stderr is redirected.
fn is_stream(file: &File, stream: &str) -> bool {
    file.metadata().is_ok_and(|file| stream == format!("{}:{}", file.dev(), file.ino()))
}

/// Writes log lines to stderr, with this priority unless the event has a level.
pub(super) struct LogWriter(pub(super) Priority);

impl MakeWriter<'_> for LogWriter {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        Self(self.0)
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> Self {
        Self((*event.level()).into())
    }
}

impl Write for LogWriter {
    /// Writes all of `event`, which the subscriber passes in one piece.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        io::stderr().write_all(self.0.mark(&String::from_utf8_lossy(event)).as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stderr().flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_gets_the_priority() {
        for (priority, text, expected) in [
            (Priority::from(Level::Fault), "error: a\nhint: b", "<3>error: a\n<3>hint: b"),
            (Priority::from(Level::Warning), "a\n", "<4>a\n"),
            (Priority::from(tracing::Level::ERROR), "a", "<3>a"),
            (Priority::from(tracing::Level::WARN), "a", "<4>a"),
            (Priority::from(tracing::Level::INFO), "<0>a", "<6><0>a"),
            (Priority::from(tracing::Level::TRACE), "a", "<7>a"),
        ] {
            assert_eq!(priority.prefix_lines(text), expected);
        }
    }

    #[test]
    fn a_redirected_stderr_is_not_the_journal() {
        let [journal, other] = [(); 2].map(|()| tempfile::tempfile().unwrap());
        let metadata = journal.metadata().unwrap();
        let stream = format!("{}:{}", metadata.dev(), metadata.ino());
        assert!(is_stream(&journal, &stream));
        assert!(!is_stream(&other, &stream) && !is_stream(&journal, ""));
    }
}
