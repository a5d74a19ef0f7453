//! Writes results to stdout and notes to stderr. Only terminals get colors.

use std::borrow::Cow;
use std::io::{self, IsTerminal as _, Write};
use std::ops::ControlFlow;

use jeton_core::failure::Failure;
#[cfg(unix)]
use jeton_core::problem::Problem;
use jeton_core::text::plain_text::{steers, visible_json};
use serde::Serialize;

/// Writes a result, which ends with a line feed, to stdout. A closed pipe, as after `| head`, is
/// not an error.
pub fn show(result: &str) -> Result<(), Failure> {
    show_part(result).map(|_flow| ())
}

/// The writer for links, tokens, credentials and backups on stdout.
#[derive(Clone, Copy, Debug)]
pub struct SecretOutput(());

/// Returns the writer for secrets. If stdout is a file that every user can read, as after `> FILE`
/// with the usual umask, that file first gets the mode 0600.
pub fn secret() -> SecretOutput {
    #[cfg(unix)]
    {
        static PROTECTED: std::sync::Once = std::sync::Once::new();
        PROTECTED.call_once(|| protect(io::stdout()));
    }
    SecretOutput(())
}

impl SecretOutput {
    /// Does what [`show`] does.
    pub fn show(self, result: &str) -> Result<(), Failure> {
        show(result)
    }

    /// Writes a result that cannot be shown again. A closed pipe is an error.
    pub fn show_all(self, result: &str) -> Result<(), Failure> {
        if show_part(result)?.is_continue() {
            return Ok(());
        }
        let hint = "check the program that reads the output";
        Err(Failure::say("cannot write the result: the pipe is closed", hint))
    }

    /// Returns stdout, for a secret that is not text.
    pub fn bytes(self) -> impl Write {
        io::stdout().lock()
    }
}

/// Does what [`remark`] does for a secret, such as a QR code, and protects a file as [`secret`] does.
pub fn secret_remark(text: &str) {
    #[cfg(unix)]
    protect(io::stderr());
    remark(text);
}

/// Gives `stream` the mode 0600 if it is a regular file that every user can read. Access for only a
/// group is taken to be deliberate.
#[cfg(unix)]
fn protect(stream: impl std::os::fd::AsFd) {
    use std::fs::{File, Permissions};
    use std::os::unix::fs::PermissionsExt as _;

    let protected = stream.as_fd().try_clone_to_owned().map(File::from).and_then(|file| {
        let data = file.metadata()?;
        if data.is_file() && data.permissions().mode() & 0o004 != 0 {
            file.set_permissions(Permissions::from_mode(0o600))?;
        }
        Ok(())
    });
    if let Err(error) = protected {
        let cause = format!("every user can read the output file, which contains secrets: {error}");
        remark(
            &Problem::warning(cause).with_remedy("run `chmod 600` on it as its owner").to_remark(),
        );
    }
}

/// Writes a part of a result to stdout, and returns `Break` if the pipe is closed, so that the rest
/// need not be made.
pub fn show_part(part: &str) -> Result<ControlFlow<()>, Failure> {
    let part = if io::stdout().is_terminal() { for_terminal(part) } else { part.into() };
    // Removing colors from a long list that has none would take a tenth of its time.
    let mut stdout: Box<dyn Write> =
        if part.contains('\x1b') { Box::new(anstream::stdout()) } else { Box::new(io::stdout()) };
    match stdout.write_all(part.as_bytes()).and_then(|()| stdout.flush()) {
        Ok(()) => Ok(ControlFlow::Continue(())),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(ControlFlow::Break(())),
        Err(error) => {
            let hint = "check that the disk is not full";
            Err(Failure::say(format!("cannot write the result: {error}"), hint))
        }
    }
}

/// Writes a note and a line feed to stderr.
pub fn remark(text: &str) {
    // There is no other place to report an error of stderr.
    let _ = writeln!(anstream::stderr().lock(), "{}", for_terminal(text));
}

/// Returns `value` as one line of JSON.
pub fn to_json(value: &impl Serialize) -> Result<String, Failure> {
    let json = serde_json::to_string(value).map_err(|error| Failure::bug(&error))?;
    Ok(visible_json(json) + "\n")
}

/// Returns `text` without what could steer a terminal, other than tabs, line ends and colors.
pub fn for_terminal(text: &str) -> Cow<'_, str> {
    let is_harmless = |(at, c): (usize, char)| {
        let rest = || text.get(at + 1..).unwrap_or_default();
        match c {
            '\t' | '\n' => true,
            '\r' => rest().starts_with('\n'),
            '\x1b' => rest().strip_prefix('[').is_some_and(|style| {
                style.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').starts_with('m')
            }),
            _ => !steers(c),
        }
    };
    if text.char_indices().all(is_harmless) {
        return text.into();
    }
    text.char_indices().map(|(at, c)| if is_harmless((at, c)) { c } else { '\u{fffd}' }).collect()
}

#[cfg(test)]
mod tests {
    use super::for_terminal;

    #[test]
    #[cfg(unix)]
    fn only_a_file_that_every_user_can_read_gets_another_mode() {
        use std::os::unix::fs::PermissionsExt as _;

        let file = tempfile::tempfile().unwrap();
        for (before, after) in [(0o644, 0o600), (0o666, 0o600), (0o640, 0o640), (0o400, 0o400)] {
            file.set_permissions(std::fs::Permissions::from_mode(before)).unwrap();
            super::protect(&file);
            assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, after);
        }
    }

    #[test]
    fn only_layout_and_colors_reach_a_terminal() {
        let styled = "\x1b[1;97ma\tb\x1b[0m\r\n";
        assert_eq!(for_terminal(styled), styled);
        let shown = for_terminal("a\x1b[2J\x1b]0;t\x07\rb\u{202e}\u{9b}").replace('\u{fffd}', "?");
        assert_eq!(shown, "a?[2J?]0;t??b??");
    }
}
