//! What the lines that jeton has added to a VPN server need, and which of them no longer fit.

use std::path::{Path, PathBuf};

use jeton_core::os::durable;
use jeton_core::profile::server::syntax::readable_options;
use jeton_openvpn::findings::{GATE_RULES, ROOT_RULES};
use jeton_openvpn::server::{GATE_SCRIPT, VpnProtocol, VpnServer};

use super::confinement::{Confinement, StartingUser};
use super::gate_script;
use super::left_out::{LeftOut, RUN, SHARED_MEMORY};
use super::line_paths::{home, plain};
use super::named_file::NamedFile;
use super::server_file::ServerFile;
use crate::host::config_block;

/// Returns the lines that jeton has added to `server`.
pub(crate) fn read(server: &VpnServer) -> Vec<String> {
    ServerFile::read(&server.file).and_then(|file| file.own_lines()).unwrap_or_default()
}

pub(crate) fn is_port_share(line: &str) -> bool {
    config_block::option(line) == "port-share" && !config_block::outlasts(line)
}

pub(crate) fn has_port_share(server: &VpnServer) -> bool {
    read(server).iter().any(|line| is_port_share(line))
}

/// Returns the file or directory that one of jeton's lines specifies. The paths in the lines of a
/// container are not those of this machine.
fn path_in(line: &str, server: &VpnServer) -> Option<PathBuf> {
    if server.mounted_at.is_some() || !line.contains("jeton") {
        return None;
    }
    let options = readable_options(line);
    let option = options.first()?;
    let path = match option.name() {
        "capath" | "crl-verify" | "management" => option.arg(0)?,
        "port-share" => option.arg(2)?,
        gate_script::OPTION => option.arg(0)?.split(' ').next()?,
        _ => return None,
    };
    Some(home(server).join(path))
}

/// Returns what `line` needs and jeton can create again, if it has been deleted.
pub(crate) fn missing_file(
    line: &str,
    server: &VpnServer,
    confinement: &Confinement,
) -> Option<NamedFile> {
    let path = path_in(line, server)?;
    let owner = match confinement.starting_user {
        StartingUser::Other(user) => Some(user),
        StartingUser::Root | StartingUser::Unknown => None,
    };
    let file = match config_block::option(line) {
        "management" => NamedFile::SocketDir { dir: durable::parent(&path).to_owned(), owner },
        "port-share" => NamedFile::Peers(path),
        gate_script::OPTION if path.ends_with(GATE_SCRIPT) => NamedFile::Gate(path),
        _ => return None,
    };
    matches!(file.path().try_exists(), Ok(false)).then_some(file)
}

/// Returns why `server` cannot start with jeton's `line`, if only removing the line helps.
pub(crate) fn obstacle(
    line: &str,
    server: &VpnServer,
    confinement: &Confinement,
) -> Option<&'static str> {
    let has_tcp = server.listeners.iter().any(|listener| listener.protocol == VpnProtocol::Tcp);
    if is_port_share(line) && !has_tcp {
        return Some("OpenVPN accepts jeton's `port-share` line only with TCP");
    }
    let socket = path_in(line, server).filter(|_| config_block::option(line) == "management")?;
    if confinement.has_selinux && !socket.starts_with(RUN) {
        Some("SELinux does not allow jeton's management socket in its present place")
    } else if !confinement.sandbox.can_write(durable::parent(&socket)) {
        Some("the sandbox of its unit does not allow jeton's management socket")
    } else {
        None
    }
}

/// Returns the name of the management socket that jeton gives `server`.
pub(crate) fn socket_name(server: &VpnServer) -> String {
    format!("jeton-{}.sock", server.file.file_stem().unwrap_or_default().display())
}

/// Returns `true` if `line` was copied from a server next to `server`, and still has its socket. The
/// server that starts last takes the socket away from the other.
pub(crate) fn has_copied_socket(line: &str, server: &VpnServer) -> bool {
    let options = readable_options(line);
    let Some(socket) = options.first().filter(|option| option.name() == "management") else {
        return false;
    };
    let name = Path::new(socket.value()).file_name().unwrap_or_default().to_string_lossy();
    let Some(instance) = name.strip_circumfix("jeton-", ".sock") else {
        return false;
    };
    // After a mere renaming of the file, the socket works, and a new one would only cost a restart.
    let original = server.file.with_file_name(format!("{instance}.conf"));
    name != socket_name(server)
        && !is_same_file(&original, &server.file)
        && ServerFile::read(&original)
            .and_then(|file| file.own_lines())
            .is_ok_and(|lines| lines.iter().any(|it| it == line))
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().ok() == other.canonicalize().ok()
}

/// Returns the rules that OpenVPN's AppArmor profile needs for jeton's `line`. Canonical's profile
/// already lets OpenVPN read /etc/openvpn.
pub(crate) fn apparmor_rules(line: &str, server: &VpnServer) -> Result<Vec<String>, LeftOut> {
    if server.mounted_at.is_none() && line.split_whitespace().take(2).eq(["tmp-dir", SHARED_MEMORY])
    {
        return Ok(vec![format!("{SHARED_MEMORY}/openvpn_* rw,")]);
    }
    let Some(path) = path_in(line, server) else { return Ok(Vec::new()) };
    match config_block::option(line) {
        "capath" | "crl-verify" if path.starts_with("/etc/openvpn") => Ok(Vec::new()),
        "capath" => Ok(vec![rule(&path, "/* r,")?]),
        "crl-verify" => Ok(vec![rule(&path, " r,")?]),
        "management" => Ok(vec![rule(&path, " rw,")?]),
        "port-share" => Ok(vec![rule(&path, "/* rw,")?]),
        _ => gate_rules(&path, server),
    }
}

/// Returns the rules with which the gate's `script` and its programs run inside OpenVPN's profile.
fn gate_rules(script: &Path, server: &VpnServer) -> Result<Vec<String>, LeftOut> {
    let mut rules = vec![
        rule(script, " rix,")?,
        "/{,usr/}bin/{bash,dash,dd} rix,".to_owned(),
        // On Ubuntu with the Rust coreutils, /usr/bin/dd is a link to this file.
        "/usr/lib/cargo/bin/coreutils/dd rix,".to_owned(),
        rule(&std::env::current_exe().unwrap_or_default(), " mrix,")?,
        rule(&server.directory.join(ROOT_RULES), " r,")?,
        format!("{GATE_RULES} r,"),
    ];
    let tmp_dir = server.tmp_dir.as_ref().map_or_else(|| Path::new("/tmp"), |dir| &dir.value);
    rules.push(rule(tmp_dir, "/openvpn_* rw,")?);
    Ok(rules)
}

fn rule(path: &Path, rest: &str) -> Result<String, LeftOut> {
    // AppArmor compares the path after all symbolic links.
    let mut above = path.ancestors().skip(1);
    let real =
        above.find_map(|dir| Some(dir.canonicalize().ok()?.join(path.strip_prefix(dir).ok()?)));
    Ok(format!("{}{rest}", plain(real.unwrap_or_else(|| path.to_owned()))?.display()))
}

/// Returns the rules that jeton's `lines` need, and that AppArmor's local file does not contain.
pub(crate) fn missing_apparmor_rules<'a>(
    lines: impl IntoIterator<Item = &'a String>,
    server: &VpnServer,
    confinement: &Confinement,
) -> Vec<String> {
    let Some(file) = &confinement.apparmor_rules else { return Vec::new() };
    let rules = lines.into_iter().flat_map(|line| apparmor_rules(line, server).unwrap_or_default());
    file.missing(rules)
}
