//! Log lines on stderr, as text or JSON.
//!
//! A line's target is its module, except for three streams that users filter: `jeton::audit`,
//! `jeton::redemption` and `jeton::request`. A filter matches by prefix, so `jeton` covers all crates.

use std::fmt::{self, Debug};
use std::io;

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::{safe_for_terminal, steers};
use tracing::field::Field;
use tracing_subscriber::Registry;
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::{Writer, debug_fn};
use tracing_subscriber::layer::{Layer, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::node::config::{LogConfig, LogFormat, LogLevel};
use crate::node::journal::{LogWriter, Priority};

/// Starts logging. Call this once. The command line overrides `RUST_LOG`, which overrides the
/// configuration.
pub fn start(
    format: Option<LogFormat>,
    level: Option<LogLevel>,
    log: &LogConfig,
) -> Result<(), Failure> {
    let filter = filter(level, std::env::var("RUST_LOG").ok(), log.level)?;
    let most = Layer::<Registry>::max_level_hint(&filter).unwrap_or(LevelFilter::TRACE);
    let lines =
        tracing_subscriber::fmt().with_max_level(most).with_writer(LogWriter(Priority::Info));
    let colors = anstream::AutoStream::choice(&io::stderr()) != anstream::ColorChoice::Never;
    let started = match format.unwrap_or(log.format) {
        LogFormat::Text => {
            let lines = lines.with_ansi(colors).fmt_fields(text_fields()).finish();
            lines.with(filter).try_init()
        }
        LogFormat::Json => lines.json().flatten_event(true).finish().with(filter).try_init(),
    };
    started.map_err(|error| Failure::bug(&error))
}

fn filter(
    flag: Option<LogLevel>,
    variable: Option<String>,
    configured: LogLevel,
) -> Result<Targets, Failure> {
    let directives = match (flag, variable) {
        (None, Some(directives)) if !directives.is_empty() => directives,
        (flag, _) => directives(flag.unwrap_or(configured)),
    };
    let targets: Targets = directives.parse().map_err(|error| {
        let hint = "use the form RUST_LOG=warn,jeton=debug, or unset it";
        Failure::say(format!("RUST_LOG is invalid: {error}"), hint)
    })?;
    // The HTTP client would log the bytes of its requests, which hold secrets.
    Ok(targets.with_targets([("ureq", LevelFilter::OFF), ("ureq_proto", LevelFilter::OFF)]))
}

/// Returns the filter for a level. Libraries log from `warn` on, with exceptions. actix's dispatcher
/// and rustls log whenever a client sends garbage or disconnects, so any client could fill the log.
/// openraft logs each failed heartbeat to a node that is down; `cluster` logs that once.
fn directives(level: LogLevel) -> String {
    let level = match level {
        LogLevel::Error => "error",
        LogLevel::Warn => "warn",
        LogLevel::Info => "warn,jeton=info,jeton::request=warn",
        LogLevel::Debug => "warn,jeton=debug",
        LogLevel::Trace => "warn,jeton=trace",
    };
    format!("{level},actix_http::h1::dispatcher=off,rustls=off,openraft=error")
}

/// Returns the form of the fields of a text line.
fn text_fields() -> impl for<'line> FormatFields<'line> + 'static {
    debug_fn(write_field).delimited(" ")
}

/// Writes a field of a text line as `name=value`. A value that is not one word is quoted, so that a
/// text from outside, such as a user's name, cannot pass for further fields or lines.
fn write_field(line: &mut Writer<'_>, field: &Field, value: &dyn Debug) -> fmt::Result {
    let text = format!("{value:?}");
    match field.name() {
        "message" => line.write_str(&safe_for_terminal(&text)),
        name if is_word(&text) || is_quoted(&text) => write!(line, "{name}={text}"),
        name => write!(line, "{name}={text:?}"),
    }
}

fn is_word(text: &str) -> bool {
    let is_plain =
        |c: char| c.is_alphanumeric() || (c.is_ascii_punctuation() && !"\"=".contains(c));
    !text.is_empty() && text.chars().all(is_plain)
}

/// Returns `true` if `text` is one string in quotes, as `Debug` writes it.
fn is_quoted(text: &str) -> bool {
    let inner = text.strip_circumfix('"', '"');
    let mut is_escaped = false;
    let is_inside = |c: char| {
        let is_end = c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        !is_end && !steers(c)
    };
    inner.is_some_and(|inner| inner.chars().all(is_inside)) && !is_escaped
}

#[cfg(test)]
mod tests {
    use jeton_core::text::plain_text::STEERING;

    use super::*;
    use crate::test_log;

    /// Returns what the closure logs as text, without time and level.
    fn text_of(log: impl FnOnce()) -> String {
        let lines = tracing_subscriber::fmt()
            .fmt_fields(text_fields())
            .without_time()
            .with_level(false)
            .with_target(false)
            .with_ansi(false);
        test_log::capture(|writer| lines.with_writer(writer).finish(), log)
    }

    #[test]
    fn a_field_of_a_text_line_is_one_word_or_quoted() {
        let none: Option<u8> = None;
        let text = text_of(|| {
            tracing::info!(
                user = %"J\u{fc}rgen", client = %"2001:db8::1", reason = "used-up", count = 2_u8, none,
                error = %"no such file", empty = %"", debug = ?Some("a b"), "a message"
            );
        });
        let expected = "a message user=J\u{fc}rgen client=2001:db8::1 reason=\"used-up\" count=2 \
                        error=\"no such file\" empty=\"\" debug=\"Some(\\\"a b\\\")\"\n";
        assert_eq!(text, expected);
    }

    #[test]
    fn a_hostile_name_makes_no_second_field_or_line() {
        let steering = STEERING.map(|range| format!("x{}{}", range.start(), range.end()));
        let forged = [
            "bob kind=autologin client=6.6.6.6",
            "bob=x",
            "\"bob\" kind=autologin client=\"6.6.6.6\"",
            "\"bob\\\\\" kind=autologin \"",
            "\"bob\\\"",
            "\"",
            "bob\u{200b}",
            "bob\u{a0}kind",
        ];
        for name in forged.map(str::to_owned).iter().chain(&steering) {
            let text = text_of(|| tracing::info!(user = %name, kind = %"user-locked", "m"));
            assert_eq!(text, format!("m user={name:?} kind=user-locked\n"));
            let text = text_of(|| tracing::info!("by {name}"));
            assert!(!text.trim_end_matches('\n').contains(steers), "{text:?}");
        }
    }

    #[test]
    fn requests_are_logged_only_for_debugging() {
        let is_logged = |level| {
            let filter = filter(None, None, level).unwrap();
            filter.would_enable("jeton::request", &tracing::Level::INFO)
        };
        assert!(!is_logged(LogLevel::Info) && is_logged(LogLevel::Debug));
    }

    #[test]
    fn a_level_covers_all_crates_of_jeton_and_no_library() {
        let by_option = filter(Some(LogLevel::Debug), None, LogLevel::Error);
        let by_variable = filter(None, Some("jeton=debug".to_owned()), LogLevel::Error);
        for filter in [by_option.unwrap(), by_variable.unwrap()] {
            let is_logged = |target| filter.would_enable(target, &tracing::Level::DEBUG);
            assert!(
                [module_path!(), "jeton_ledger::raft", "jeton::cli"].into_iter().all(is_logged)
            );
            assert!(!is_logged("hyper"));
        }
    }

    #[test]
    fn the_option_overrides_the_variable_and_the_variable_overrides_the_file() {
        let set = || Some("jeton=trace".to_owned());
        let shown = |flag, variable| filter(flag, variable, LogLevel::Error).unwrap().to_string();
        assert!(shown(Some(LogLevel::Warn), set()).ends_with("warn"));
        assert_eq!(shown(None, set()), "ureq_proto=off,jeton=trace,ureq=off");
        assert!(shown(None, Some(String::new())).ends_with("error"));
        assert!(shown(None, None).ends_with("error"));
        assert!(filter(None, Some("jeton=loud".to_owned()), LogLevel::Info).is_err());
    }
}
