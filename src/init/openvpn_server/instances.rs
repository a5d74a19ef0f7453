//! Which instances of OpenVPN a path stands for.

use std::path::{Path, PathBuf};
use std::{fs, io};

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use jeton_openvpn::pki::{certificates_at, share_a_key};
use jeton_openvpn::server::{ServerError, VpnServer};

use super::container;
use super::error::SearchError;
use super::fitting::are_alike;
use super::remotes::udp_listener;
use crate::host::plan::{NoteKind, PlanStep, RunPlan};

const NAME_THE_FILE: &str = "name the file that the server is started with, such as server.conf";

/// The instances that profiles are for, and the others in their directory.
pub(super) struct Instances {
    /// The instance whose PKI, TLS key and options count.
    pub(super) first: VpnServer,
    /// Further instances that accept the same clients.
    pub(super) further: Vec<VpnServer>,
    pub(super) left_out: Vec<VpnServer>,
}

impl Instances {
    /// Finds the instances at `paths`. Each path is a configuration, or a directory of them.
    /// Clients reach the first instance at `vpn_port`, if that is given.
    pub(super) fn find(
        paths: &[PathBuf],
        vpn_port: Option<u16>,
        remarks: &mut RunPlan,
    ) -> Result<Self, SearchError> {
        let mut named = Vec::new();
        let mut left_out = Vec::new();
        for path in paths {
            let path = std::path::absolute(path).map_err(unreadable(path))?;
            container::check_outside(&path)?;
            if fs::metadata(&path).map_err(unreadable(&path))?.is_dir() {
                let mut servers = near(&path, remarks)?;
                if servers.iter().any(|server| server.is_multi_client) {
                    left_out.extend(servers.extract_if(.., |server| !server.is_multi_client));
                }
                let (same_ca, other_cas) = split_by_ca(&path, servers)?;
                named.extend(same_ca);
                left_out.extend(other_cas);
            } else {
                named.push(VpnServer::read(&path)?);
                if let Some(Ok((beside, _))) = path.parent().map(in_directory) {
                    left_out.extend(beside);
                }
            }
        }

        let mut known_files = Vec::new();
        remove_known(&mut named, &mut known_files);
        remove_known(&mut left_out, &mut known_files);

        named.iter_mut().for_each(container::find_ports);
        let mut named = named.into_iter();
        let Some(mut first) = named.next() else {
            return Err(SearchError::NoServer(Failure::say("no server is named", NAME_THE_FILE)));
        };
        if let Some(listener) = first.listeners.first_mut() {
            listener.published_port = vpn_port.or(listener.published_port);
        }
        let instances = Self { first, further: named.collect(), left_out };
        instances.check_multi_client()?;
        instances.check_common_ca()?;

        remarks.extend(instances.left_out.iter().map(|other| instances.remark_on(other)));
        Ok(instances)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &VpnServer> {
        std::iter::once(&self.first).chain(&self.further)
    }

    /// Makes an instance with UDP the first, because TCP is a slower fallback. `server.conf` stays
    /// the first if profiles could not connect to both.
    pub(super) fn prefer_udp(&mut self) {
        if udp_listener(&self.first).is_some() {
            return;
        }
        let is_main = self.first.name() == "server.conf";
        for other in &mut self.further {
            if udp_listener(other).is_some() && (!is_main || are_alike(&self.first, other)) {
                return std::mem::swap(&mut self.first, other);
            }
        }
    }

    fn check_multi_client(&self) -> Result<(), Failure> {
        let Some(server) = self.all().find(|server| !server.is_multi_client) else { return Ok(()) };
        Err(Failure::say(
            format!(
                "{} is a point-to-point tunnel: it has one peer, and assigns no addresses to clients",
                server.file.display()
            ),
            "name a configuration with `server`, `server-bridge` or `mode server`: --openvpn FILE",
        ))
    }

    fn check_common_ca(&self) -> Result<(), Failure> {
        let Some(other) = self.further.iter().find(|other| !trust_alike(&self.first, other)) else {
            return Ok(());
        };
        Err(Failure::say(
            format!(
                "{} and {} trust different CAs",
                self.first.file.display(),
                other.file.display()
            ),
            "set jeton up once for each server, with its own --dir and --public-url",
        ))
    }

    fn remark_on(&self, other: &VpnServer) -> PlanStep {
        let file = other.file.display();
        let text = if trust_alike(&self.first, other) {
            format!(
                "{file} is left out, although it trusts the same CA. If that server runs, add it to \
                 `config` in [openvpn], so that jeton checks that it refuses revoked devices."
            )
        } else {
            format!("{file} is left out, because it trusts another CA.")
        };
        PlanStep::new(NoteKind::ServerLeftOut, text).about(file)
    }
}

/// Returns the servers that the options `--openvpn` stand for.
pub(crate) fn servers_at(paths: &[PathBuf]) -> Result<Vec<VpnServer>, Failure> {
    Ok(Instances::find(paths, None, &mut RunPlan::default())?.all().cloned().collect())
}

/// Returns the servers in `dir` that can be read.
pub(crate) fn servers_in(dir: &Path) -> Vec<VpnServer> {
    in_directory(dir).map(|(servers, _)| servers).unwrap_or_default()
}

/// Removes each server whose file is in `known_files`, and adds the files of the other servers.
fn remove_known(servers: &mut Vec<VpnServer>, known_files: &mut Vec<PathBuf>) {
    servers.retain(|server| {
        let is_new = !known_files.contains(&server.file);
        if is_new {
            known_files.extend_from_slice(&server.files);
        }
        is_new
    });
}

/// Returns `true` unless the servers are known to have no CA in common.
fn trust_alike(left: &VpnServer, right: &VpnServer) -> bool {
    if left.ca.is_some() != right.ca.is_some() {
        return false;
    }

    let left = certificates_at(left.ca.as_ref());
    let right = certificates_at(right.ca.as_ref());
    left.is_empty() || right.is_empty() || share_a_key(&left, &right)
}

/// Returns the servers in `dir` that trust the CA of `server.conf`, and the other servers.
fn split_by_ca(
    dir: &Path,
    mut servers: Vec<VpnServer>,
) -> Result<(Vec<VpnServer>, Vec<VpnServer>), SearchError> {
    let dir = dir.display();
    servers.sort_by_key(|server| server.name() != "server.conf");
    let Some(first) = servers.first().cloned() else {
        let what = format!("{dir} has no configuration of an OpenVPN server");
        return Err(SearchError::NoServer(Failure::say(what, NAME_THE_FILE)));
    };

    let names: Vec<_> = servers.iter().map(VpnServer::name).collect();
    let (alike, others): (Vec<_>, Vec<_>) =
        servers.into_iter().partition(|server| trust_alike(&first, server));
    if !others.is_empty() && first.name() != "server.conf" {
        return Err(SearchError::Other(Failure::say(
            format!("{dir} has several servers, with different CAs: {}", names.join(", ")),
            format!("name one of these files: --openvpn {}", shell::path(&first.file)),
        )));
    }
    Ok((alike, others))
}

/// Returns the servers in `dir`. OpenVPN's packages have both /etc/openvpn and /etc/openvpn/server,
/// so the other directory is searched if `dir` has no server.
fn near(dir: &Path, remarks: &mut RunPlan) -> Result<Vec<VpnServer>, SearchError> {
    let other = match dir.parent() {
        Some(parent) if dir.ends_with("server") => parent.to_owned(),
        Some(_) | None => dir.join("server"),
    };
    let (mut servers, mut errors) = in_directory(dir)?;
    if servers.is_empty() && errors.is_empty() && other.is_dir() {
        (servers, errors) = in_directory(&other)?;
    }

    for error in errors {
        if servers.is_empty() || error.is_permission_denied() {
            return Err(error.into());
        }
        let reason = Failure::from(error).reason().to_owned();
        // The error is all that is known of the file.
        remarks.add(
            PlanStep::new(NoteKind::ServerLeftOut, format!("A file is left out: {reason}."))
                .about(reason),
        );
    }
    Ok(servers)
}

/// Returns the servers in `dir` that no other server includes, and why other files cannot be read.
pub(super) fn in_directory(dir: &Path) -> Result<(Vec<VpnServer>, Vec<ServerError>), SearchError> {
    let entries = fs::read_dir(dir).map_err(unreadable(dir))?;
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|file| !file.is_dir());
    files.sort();
    let with_extension = |extension: &'static str| {
        files.iter().filter(move |file| file.extension().is_some_and(|own| own == extension))
    };

    let mut servers = Vec::new();
    let mut errors = Vec::new();
    for file in with_extension("conf") {
        match VpnServer::read(file) {
            Ok(server) => servers.push(server),
            Err(ServerError::NotAServer(_)) => {}
            Err(error) => errors.push(error),
        }
    }
    // Most of these files are client profiles, so their errors do not count.
    if servers.is_empty() {
        servers.extend(with_extension("ovpn").filter_map(|file| VpnServer::read(file).ok()));
    }

    let included: Vec<_> =
        servers.iter().flat_map(|server| server.files.iter().skip(1)).cloned().collect();
    servers.retain(|server| !included.contains(&server.file));
    Ok((servers, errors))
}

fn unreadable(path: &Path) -> impl Fn(io::Error) -> SearchError {
    move |error| {
        if error.kind() == io::ErrorKind::PermissionDenied {
            let hint = "run this with sudo, or as the user of the server";
            return SearchError::Other(Failure::cannot("read", path, hint)(error));
        }
        let hint = "name the server's configuration or its directory, such as /etc/openvpn/server";
        SearchError::NoServer(Failure::cannot("read", path, hint)(error))
    }
}
