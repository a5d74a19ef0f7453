//! Writes paths into the lines of a server, and repairs relative paths in jeton's own lines.
//! With those, a server does not start from another working directory.

use std::path::{Path, PathBuf};

use jeton_core::profile::server::syntax::in_quotes;
use jeton_openvpn::server::VpnServer;

use super::ca_directory;
use super::left_out::LeftOut;
use crate::host::config_block::LineReplacement;

pub(super) const CRL: &str = "jeton-crl.pem";
pub(super) const PEERS: &str = "jeton-peers";

/// The most bytes of a path. OpenVPN reads lines of at most 256 bytes.
const PATH_LEN_MAX: usize = 190;

/// Returns `true` if `path` is one word for OpenVPN and AppArmor without quotes.
fn is_plain(path: &Path) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-@+".contains(c);
    path.to_str().is_some_and(|text| text.chars().all(is_plain))
}

/// Returns `path` if it is one word for OpenVPN and AppArmor without quotes.
pub(super) fn plain(path: PathBuf) -> Result<PathBuf, LeftOut> {
    if is_plain(&path) { Ok(path) } else { Err(LeftOut::UnusualPath(path)) }
}

/// Returns the directory in which the running server finds a relative path.
pub(super) fn home(server: &VpnServer) -> &Path {
    server.chroot.as_ref().map_or(&server.directory, |jail| &jail.value)
}

/// Returns `path` as an argument in OpenVPN's configuration.
pub(super) fn argument(path: &Path) -> Result<String, LeftOut> {
    let text = path.to_str().filter(|text| !text.contains(char::is_control));
    let word = text.map(|text| if is_plain(path) { text.to_owned() } else { in_quotes(text) });
    word.filter(|word| word.len() <= PATH_LEN_MAX)
        .ok_or_else(|| LeftOut::UnusualPath(path.to_owned()))
}

/// Returns `line` with an absolute path, if it is a line of jeton's with a relative path.
pub(super) fn repair(line: &str, server: &VpnServer) -> Option<LineReplacement> {
    let name = match line.split_whitespace().collect::<Vec<_>>().as_slice() {
        ["crl-verify", CRL, ..] => CRL,
        ["capath", ca_directory::NAME, ..] => ca_directory::NAME,
        ["port-share", _, _, PEERS, ..] => PEERS,
        _ => return None,
    };
    let path = server.name_for(name).filter(|path| path.is_absolute())?;
    let new = line.replacen(name, &argument(&path).ok()?, 1);
    server.directory.join(name).exists().then(|| LineReplacement { old: line.to_owned(), new })
}

#[cfg(test)]
mod tests {
    use jeton_core::profile::server::syntax::readable_options;

    use super::*;
    use crate::server_edit::tests::SERVER;
    use crate::test_machine::Machine;

    #[test]
    fn openvpn_reads_each_path_back_as_it_was() {
        for path in ["/etc/openvpn/a.pem", "/my vpn/#1", "/a\"b\\c'd", "/caf\u{e9}"] {
            let line = format!("crl-verify {}", argument(Path::new(path)).unwrap());
            assert_eq!(readable_options(&line)[0].args().collect::<Vec<_>>(), [path]);
        }
        for path in ["/a\nb", &"/a".repeat(96)] {
            argument(Path::new(path)).unwrap_err();
        }
    }

    #[test]
    fn repairs_only_jetons_relative_paths_outside_a_chroot() {
        let machine = Machine::new();
        machine.write(CRL, "");
        machine.create_dir(PEERS);
        for (more, line, expected) in [
            ("", "crl-verify jeton-crl.pem", Some("crl-verify @/jeton-crl.pem")),
            ("", "crl-verify jeton-crl.pem # a", Some("crl-verify @/jeton-crl.pem # a")),
            ("", "port-share ::1 8443 jeton-peers", Some("port-share ::1 8443 @/jeton-peers")),
            ("", "crl-verify crl.pem", None),
            ("", "crl-verify /etc/jeton-crl.pem", None),
            // The directory does not exist.
            ("", "capath jeton-cas", None),
            ("chroot .", "crl-verify jeton-crl.pem", None),
        ] {
            let file = machine.write("server.conf", &format!("{SERVER}{more}\n"));
            let repair = repair(line, &VpnServer::read(&file).unwrap());
            let root = machine.path("").display().to_string();
            let expected = expected.map(|line| line.replace('@', &root));
            assert_eq!(repair.map(|repair| repair.new), expected, "{line}");
        }
    }
}
