//! Which instances of OpenVPN a path stands for.

use std::fs;
use std::path::{Path, PathBuf};

use super::certificates::{certificates_of, share_a_key};
use crate::failure::Failure;
use crate::text::shell;
use crate::vpn::server::{ServerError, VpnServer};

/// The instances that profiles are for, and the others in their directory.
pub(super) struct Instances {
    /// The one whose PKI, TLS key and options count.
    pub(super) first: VpnServer,
    /// Further ones that take the same clients.
    pub(super) further: Vec<VpnServer>,
    pub(super) left_out: Vec<VpnServer>,
}

impl Instances {
    /// Finds the instances at `paths`: each is a configuration, or a directory with some.
    pub(super) fn find(paths: &[PathBuf], remarks: &mut Vec<String>) -> Result<Self, Failure> {
        let (mut named, mut left_out) = (Vec::new(), Vec::new());
        for path in paths {
            let path = std::path::absolute(path).map_err(unreadable(path))?;
            if fs::metadata(&path).map_err(unreadable(&path))?.is_dir() {
                let (taken, others) = of_one_authority(&path, near(&path, remarks)?)?;
                named.extend(taken);
                left_out.extend(others);
            } else {
                named.push(VpnServer::read(&path)?);
                let beside = path.parent().and_then(|dir| in_directory(dir).ok());
                left_out.extend(beside.into_iter().flat_map(|(servers, _)| servers));
            }
        }
        let (mut taken, mut others) = (Vec::new(), Vec::new());
        for (server, is_named) in with(named, true).chain(with(left_out, false)) {
            let is_known = |other: &VpnServer| other.files.contains(&server.file);
            if !taken.iter().chain(&others).any(is_known) {
                if is_named { &mut taken } else { &mut others }.push(server);
            }
        }
        let mut taken = taken.into_iter();
        let first = taken.next().ok_or_else(|| Failure::say("no server is named", NAME_IT))?;
        let instances = Self { first, further: taken.collect(), left_out: others };
        if let Some(other) =
            instances.further.iter().find(|one| !trust_alike(&instances.first, one))
        {
            let (one, other) = (instances.first.file.display(), other.file.display());
            let what = format!("{one} and {other} trust different authorities");
            return Err(Failure::say(what, "create a node for each, with --dir and --public-url"));
        }
        remarks.extend(instances.left_out.iter().map(|other| instances.remark_on(other)));
        Ok(instances)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &VpnServer> {
        std::iter::once(&self.first).chain(&self.further)
    }

    fn remark_on(&self, other: &VpnServer) -> String {
        let file = other.file.display();
        if trust_alike(&self.first, other) {
            format!(
                "{file} is left out, although it trusts the same authority. If it runs, add it to \
                 `config` in [openvpn], so that jeton checks what it refuses."
            )
        } else {
            format!("{file} is left out, because it trusts another authority.")
        }
    }
}

const NAME_IT: &str = "name the file that the server is started with, such as server.conf";

fn with(servers: Vec<VpnServer>, is_named: bool) -> impl Iterator<Item = (VpnServer, bool)> {
    servers.into_iter().map(move |server| (server, is_named))
}

/// Returns `true` unless the servers are known to have no authority in common.
fn trust_alike(one: &VpnServer, other: &VpnServer) -> bool {
    let [of_one, of_other] = [one, other].map(|server| certificates_of(server.ca.as_ref()));
    one.ca.is_some() == other.ca.is_some()
        && (of_one.is_empty() || of_other.is_empty() || share_a_key(&of_one, &of_other))
}

/// Splits the servers in `dir` into those that trust the authority of `server.conf`, and the rest.
fn of_one_authority(
    dir: &Path,
    mut servers: Vec<VpnServer>,
) -> Result<(Vec<VpnServer>, Vec<VpnServer>), Failure> {
    servers.sort_by_key(|server| server.name() != "server.conf");
    let Some(first) = servers.first().cloned() else {
        let what = format!("{} has no configuration of an OpenVPN server", dir.display());
        return Err(Failure::say(what, NAME_IT));
    };
    let names: Vec<_> = servers.iter().map(VpnServer::name).collect();
    let (alike, others): (Vec<_>, Vec<_>) =
        servers.into_iter().partition(|server| trust_alike(&first, server));
    if !others.is_empty() && first.name() != "server.conf" {
        let (dir, names) = (dir.display(), names.join(", "));
        return Err(Failure::say(
            format!("{dir} has several servers, with different authorities: {names}"),
            format!("name one of these files: --openvpn {}", shell::path(&first.file)),
        ));
    }
    Ok((alike, others))
}

/// Returns the servers in `dir`. The packages of OpenVPN have both /etc/openvpn and
/// /etc/openvpn/server, so if there is none, this looks in the other one.
fn near(dir: &Path, remarks: &mut Vec<String>) -> Result<Vec<VpnServer>, Failure> {
    let above = dir.parent().filter(|_| dir.ends_with("server"));
    let other = above.map_or_else(|| dir.join("server"), Path::to_owned);
    let (mut servers, mut errors) = in_directory(dir)?;
    if servers.is_empty() && errors.is_empty() && other.is_dir() {
        (servers, errors) = in_directory(&other)?;
    }
    for error in errors {
        if servers.is_empty() || error.is_permission_denied() {
            return Err(error.into());
        }
        remarks.push(format!("A file is left out: {}.", Failure::from(error).reason()));
    }
    Ok(servers)
}

/// Returns the servers in `dir` that no other one includes, and why other files cannot be read.
pub(super) fn in_directory(dir: &Path) -> Result<(Vec<VpnServer>, Vec<ServerError>), Failure> {
    let entries = fs::read_dir(dir).map_err(unreadable(dir))?;
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    files.sort();
    let (mut servers, mut errors) = (Vec::new(), Vec::new());
    for extension in ["conf", "ovpn"] {
        let is_config = |file: &&PathBuf| file.extension().is_some_and(|own| own == extension);
        for file in files.iter().filter(is_config).filter(|file| !file.is_dir()) {
            match VpnServer::read(file) {
                Ok(server) => servers.push(server),
                Err(error)
                    if extension == "conf" && !matches!(error, ServerError::NotAServer(_)) =>
                {
                    errors.push(error);
                }
                Err(_) => {}
            }
        }
        if !servers.is_empty() {
            break;
        }
    }
    let included: Vec<_> =
        servers.iter().flat_map(|server| server.files.iter().skip(1)).cloned().collect();
    servers.retain(|server| !included.contains(&server.file));
    Ok((servers, errors))
}

fn unreadable(path: &Path) -> impl Fn(std::io::Error) -> Failure {
    move |error| {
        let hint = if error.kind() == std::io::ErrorKind::PermissionDenied {
            "run this as root, or as the user of the server"
        } else {
            "name the server's configuration or its directory, such as /etc/openvpn/server"
        };
        Failure::cannot("read", path, hint)(error)
    }
}
