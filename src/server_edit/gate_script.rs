//! The script through which a server asks the gate, and the line that runs it.
//!
//! The script's arguments are the server's own `tls-crypt-v2-verify` command, if it has one. The
//! script sorts the keys by itself, so that command stays in force whatever becomes of jeton.

use std::io;
use std::path::Path;

use jeton_core::os::input;
use jeton_core::profile::KeyMetadata;
use jeton_core::profile::server::syntax::{
    ConfigLine, parse_options, readable_options, split_words,
};
use jeton_core::text::shell;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::Config;

use super::left_out::LeftOut;

pub(crate) const OPTION: &str = "tls-crypt-v2-verify";

/// Returns the script for `server`.
pub(crate) fn text(server: &VpnServer, config: &Config) -> io::Result<String> {
    let rules = config.gate_rules.as_deref().map(std::path::absolute).transpose()?;
    Ok(render(&std::env::current_exe()?, &server.directory, rules.as_deref()))
}

fn render(program: &Path, directory: &Path, rules: Option<&Path>) -> String {
    let (program, directory) = (shell::path(program), shell::path(directory));
    let rules = rules.map(|file| format!(" --rules {}", shell::path(file))).unwrap_or_default();
    let (kind, start, mark) = (KeyMetadata::TYPE, KeyMetadata::MARK_OFFSET, KeyMetadata::MARK);
    let len = mark.len();
    format!(
        r#"#!/bin/sh
# Arguments are the server's own command. It judges each key that jeton did not make.
is_from_jeton() {{
    [ "$metadata_type" = {kind} ] &&
        [ "$(dd if="$metadata_file" bs=1 skip={start} count={len} 2>/dev/null)" = {mark} ]
}}
if [ $# -gt 0 ] && ! is_from_jeton; then
    case $1 in */*) exec "$@" ;; *) exec ./"$@" ;; esac
fi

# OpenVPN refuses everyone if this script fails, so it admits clients when jeton is gone.
[ -x {program} ] || exit 0
cd {directory}
exec {program} gate{rules} ${{1:+--named-only}}
"#
    )
}

/// Returns the line that runs `script` with the command of the line at `own` as its arguments.
pub(crate) fn line_with_command_at(script: &Path, own: &ConfigLine) -> Result<String, LeftOut> {
    let text = input::bytes(&own.file, input::LIST_MAX).unwrap_or_default();
    let options = parse_options(&text, &own.file).unwrap_or_default();
    let line = options.iter().find(|option| option.place == *own && option.name() == OPTION);
    line.and_then(|line| line_with(script, line.value())).ok_or(LeftOut::OwnCommand)
}

/// Returns `None` unless OpenVPN would give `script` exactly the words of `command`.
fn line_with(script: &Path, command: &str) -> Option<String> {
    let both = format!("{} {command}", script.display());
    let line = format!("{OPTION} \"{}\"", both.replace('\\', "\\\\").replace('"', "\\\""));

    let parsed = readable_options(&format!("{line}\r\n"));
    let passed = split_words(parsed.first()?.value().as_bytes()).ok()?;
    let is_same = passed.get(1..)? == split_words(command.as_bytes()).ok()?.as_slice();
    (is_same && !line.contains(char::REPLACEMENT_CHARACTER)).then_some(line)
}

/// Returns a line of jeton's block for a plan: without the arguments of the server's own command,
/// which may be secrets.
pub(crate) fn shown(line: &str) -> String {
    let parsed = readable_options(line);
    let command = parsed.first().filter(|option| option.name() == OPTION);
    match command.and_then(|option| split_words(option.value().as_bytes()).ok()).as_deref() {
        Some([script, program, _, ..]) => {
            format!("{OPTION} \"{} {} ...\"", script.as_str(), program.as_str())
        }
        Some(_) | None => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    #[test]
    fn passes_the_words_of_the_own_command_or_no_line_at_all() {
        let script = Path::new("/g.sh");
        for (command, expected) in [
            ("/own.sh", Some(r#""/g.sh /own.sh""#)),
            (r#"'/my own' "a b" c\ d"#, Some(r#""/g.sh '/my own' \"a b\" c\\ d""#)),
            (&"/own".repeat(57), None),
            (&"a ".repeat(16), None),
            ("/caf\u{fffd}", None),
        ] {
            let expected = expected.map(|value| format!("{OPTION} {value}"));
            assert_eq!(line_with(script, command), expected, "{command}");
        }
    }

    #[test]
    fn shows_no_argument_of_the_own_command() {
        let line = line_with(Path::new("/g.sh"), "/own.sh sesame").unwrap();
        assert_eq!(shown(&line), format!("{OPTION} \"/g.sh /own.sh ...\""));
        assert_eq!(shown("port-share 127.0.0.1 8443 peers"), "port-share 127.0.0.1 8443 peers");
    }

    #[test]
    fn hands_each_key_that_jeton_did_not_make_to_the_own_command() {
        const OWN: [&str; 3] = ["/bin/sh", "-c", "echo own $metadata_type; exit 3"];
        let temp = tempfile::tempdir().unwrap();
        let marked = &b"\0\0\0\0\x6b\x49\xd2\0jt1\x01\0more"[..];
        // `echo` stands for jeton.
        for (program, command, kind, metadata, expected) in [
            ("/bin/echo", &OWN[..], "1", marked, ("gate --named-only\n", 0)),
            ("/bin/echo", &OWN, "0", marked, ("own 0\n", 3)),
            ("/bin/echo", &OWN, "1", &marked[..8], ("own 1\n", 3)),
            ("/bin/echo", &OWN, "0", b"", ("own 0\n", 3)),
            ("/bin/echo", &["true"], "0", b"", ("", 127)),
            ("/bin/echo", &[], "0", b"", ("gate\n", 0)),
            ("/gone", &OWN, "0", b"a listed key", ("own 0\n", 3)),
            ("/gone", &OWN, "1", marked, ("", 0)),
        ] {
            fs::write(temp.path().join("metadata"), metadata).unwrap();
            let done = Command::new("/bin/sh")
                .args(["-c", &render(Path::new(program), temp.path(), None), "script"])
                .args(command)
                .current_dir(temp.path())
                .env_clear()
                .envs([("metadata_type", kind), ("metadata_file", "metadata")])
                .output()
                .unwrap();
            let said = String::from_utf8(done.stdout).unwrap();
            assert_eq!((said.as_str(), done.status.code().unwrap()), expected, "{command:?}");
        }
    }
}
