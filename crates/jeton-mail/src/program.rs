//! Runs `sendmail` and `mail.token_command`, for a limited time.

use std::io::{self, Read, Write as _};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use jeton_core::os::input;
use zeroize::Zeroizing;

use super::error::{MailEffect, MailError, quote};
use super::settings::{PASSWORD_VARIABLE, Program};

/// The most bytes of each output. Access tokens have a few thousand.
const OUTPUT_LEN_MAX: usize = 1 << 20;

/// The interval at which a running program is checked.
const POLL: Duration = Duration::from_millis(2);

/// The exit codes of sysexits.h for an unknown user, an unknown host, and a temporary failure.
const EX_NOUSER: i32 = 67;
const EX_NOHOST: i32 = 68;
const EX_TEMPFAIL: i32 = 75;

/// One output of a program. It arrives when the program and all its children have closed it.
type Captured = Receiver<Zeroizing<Vec<u8>>>;

/// Hands `message` to a program that has the interface of sendmail.
pub(super) fn sendmail(
    program: &Program,
    (from, to): (&str, &str),
    message: &[u8],
    timeout: Duration,
) -> Result<(), MailError> {
    // sendmail expects the line ends of this system.
    let message = String::from_utf8_lossy(message).replace("\r\n", "\n");
    run(program, "mail.sendmail", &["-i", "-f", from, "--", to], message, timeout).map(drop)
}

/// Returns the first line that a program prints.
pub(super) fn token(program: &Program, timeout: Duration) -> Result<Zeroizing<String>, MailError> {
    let stdout = run(program, "mail.token_command", &[], String::new(), timeout)?;
    let stdout = stdout.recv_timeout(timeout).unwrap_or_default();
    let line = str::from_utf8(&stdout).ok().and_then(|text| text.trim().lines().next());
    line.map(|line| Zeroizing::new(line.trim().to_owned())).ok_or_else(|| {
        let what = format!("{} prints no token", program.path.display());
        MailError::fatal(what, "`mail.token_command` must print an access token, and nothing else")
    })
}

/// Runs the program of a `setting`. Returns its stdout if it succeeds.
fn run(
    program: &Program,
    setting: &str,
    arguments: &[&str],
    input: String,
    timeout: Duration,
) -> Result<Captured, MailError> {
    let name = program.path.display();
    let has_mail = !input.is_empty();
    let hint = format!("check `{setting}`, and run it by hand as this user");
    let (status, stdout, stderr) = wait_for(program, arguments, input, timeout)
        .map_err(|error| MailError::fatal(format!("cannot run {name}: {error}"), &hint))?;

    let unfinished = |what: String| {
        let error = MailError::new(MailEffect::Interrupted, what, &hint);
        if has_mail { error.in_doubt() } else { error }
    };
    let Some(status) = status else {
        return Err(unfinished(format!("{name} did not finish within {} s", timeout.as_secs())));
    };
    let effect = match status.code() {
        Some(0) => return Ok(stdout),
        Some(EX_TEMPFAIL) if has_mail => MailEffect::Deferred,
        Some(EX_TEMPFAIL) => MailEffect::Interrupted,
        Some(EX_NOUSER | EX_NOHOST) if has_mail => MailEffect::Rejected,
        Some(_) => MailEffect::Fatal,
        None => return Err(unfinished(format!("{name} was killed by {status}"))),
    };

    let said = stderr.recv_timeout(timeout).unwrap_or_default();
    let said = quote(&String::from_utf8_lossy(&said), &[]);
    let what = format!("{name} failed with {status}: {said}");
    let error = MailError::new(effect, what.trim_end_matches([':', ' ']), hint);
    // By sendmail(8), a mail that cannot be sent at once may have been queued.
    Err(MailError { is_in_doubt: effect == MailEffect::Deferred, ..error })
}

/// Returns how the program ended, or `None` if it was killed after `timeout`, and its outputs.
fn wait_for(
    program: &Program,
    arguments: &[&str],
    input: String,
    timeout: Duration,
) -> io::Result<(Option<ExitStatus>, Captured, Captured)> {
    let mut child = Command::new(&program.path)
        .args(&program.arguments)
        .args(arguments)
        .env_remove("JETON_PASSPHRASE")
        .env_remove(PASSWORD_VARIABLE)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let stdin = child.stdin.take();
    let input = Zeroizing::new(input);
    // A program that does not read its input says why by its exit code.
    thread::spawn(move || stdin.map(|mut stdin| stdin.write_all(input.as_bytes())));
    let stdout = capture(child.stdout.take());
    let stderr = capture(child.stderr.take());

    let started = Instant::now();
    while started.elapsed() < timeout {
        if let Some(status) = child.try_wait()? {
            return Ok((Some(status), stdout, stderr));
        }
        thread::sleep(POLL);
    }
    child.kill()?;
    child.wait()?;
    Ok((None, stdout, stderr))
}

fn capture(output: Option<impl Read + Send + 'static>) -> Captured {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || sender.send(input::stream(output?, OUTPUT_LEN_MAX).ok()?).ok());
    receiver
}
