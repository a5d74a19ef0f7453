//! Finds the client options of the profiles that a server's users already have, for a generated
//! template. Some servers push no route, and put it into each profile instead.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

use jeton_core::os::file_access::check_writers;
use jeton_core::profile::server::syntax::{ConfigOption, in_quotes};
use jeton_core::profile::{ClientOptions, Subject, lint, read_unchecked_template};
use jeton_core::x509::Certificate;
use jeton_openvpn::client::routes::DEFAULT_ROUTE;
use jeton_openvpn::client::{self, VpnAddress, is_private};
use jeton_openvpn::pki;
use jeton_openvpn::probe::is_loopback_host;
use jeton_openvpn::server::{IMAGE_SETTINGS, VpnServer};
use rustix::process::geteuid;

use super::container::image_setting;
use super::remotes::parse_vpn_host;

/// The options that a generated template inherits. None contains a secret, a file, a program or a
/// user's name. Whatever must match the server comes from the server's configuration instead.
const INHERITED: &str = "allow-pull-fqdn auth-nocache auth-retry block-ipv6 \
    connect-retry connect-retry-max connect-timeout dhcp-option dns explicit-exit-notify float \
    hand-window inactive keepalive mssfix mute-replay-warnings persist-key persist-remote-ip ping \
    ping-exit ping-restart pull-filter push-peer-info rcvbuf redirect-gateway redirect-private \
    reneg-sec route route-delay route-ipv6 route-metric route-nopull \
    server-poll-timeout sndbuf static-challenge tls-version-min";

/// Inherited options that exist only on Windows. They become optional, for the other clients.
const INHERITED_ON_WINDOWS: [&str; 3] = ["block-outside-dns", "register-dns", "route-method"];

/// The maximum number of directory entries that are searched below each starting point.
const ENTRIES_MAX: usize = 5_000;

/// How many levels of subdirectories are searched, as for `clients/alice/alice.ovpn`.
const DEPTH_MAX: usize = 2;

/// The options that existing profiles have.
pub(super) struct ExistingOptions {
    /// Where they come from, for the plan.
    pub(super) source: String,
    pub(super) lines: Vec<String>,
    /// Where the profiles connect to, with the commonest address first.
    pub(super) addresses: Vec<VpnAddress>,
}

impl ExistingOptions {
    pub(super) fn find(server: &VpnServer) -> Option<Self> {
        of_most_profiles(server).or_else(|| of_image(server)).or_else(|| of_freedombox(server))
    }

    fn new(source: String, options: &ClientOptions) -> Self {
        let lines = options.as_slice().iter().filter_map(inherited_line).collect();
        Self { source, lines, addresses: Vec::new() }
    }
}

/// Returns each line that more than half of the profiles have, so that one user's special routes do
/// not spread to everyone.
fn of_most_profiles(server: &VpnServer) -> Option<ExistingOptions> {
    let cas = pki::certificates_at(server.ca.as_ref());
    let mut profiles: Vec<_> =
        trusted_files(server).iter().filter_map(|file| of_profile(file, &cas)).collect();
    let half = profiles.len() / 2;
    let mut common = count_profiles(&profiles, |profile| profile.lines.iter().cloned().collect());
    common.retain(|_, count| *count > half);

    // The order of filters and DNS servers matters, so it comes from the most complete profile.
    for profile in &mut profiles {
        profile.lines.retain(|line| common.contains_key(line));
    }
    profiles.sort_by_key(|profile| Reverse(profile.lines.len()));
    let all = profiles.iter().flat_map(|profile| &profile.lines);
    let lines = all.filter(|line| common.remove(*line).is_some()).cloned().collect();

    let source = match profiles.as_slice() {
        [] => return None,
        [only] => only.source.clone(),
        [first, ..] => format!("most existing profiles, such as {}", first.source),
    };
    Some(ExistingOptions { source, lines, addresses: usual_addresses(&profiles) })
}

/// Returns the addresses in `profiles` that may suit everyone, the commonest first. A private
/// address needs a majority, because a profile for the local network would not work outside.
fn usual_addresses(profiles: &[ExistingOptions]) -> Vec<VpnAddress> {
    let mut counts = count_profiles(profiles, |profile| {
        profile.addresses.iter().map(ToString::to_string).collect()
    });
    let mut counted = Vec::new();
    for address in profiles.iter().flat_map(|profile| &profile.addresses) {
        if let Some(count) = counts.remove(&address.to_string())
            && parse_vpn_host(&address.host).is_ok()
            && !is_loopback_host(&address.host)
            && (count > profiles.len() / 2 || !address.host.parse().is_ok_and(is_private))
        {
            counted.push((count, address));
        }
    }
    counted.sort_by_key(|(count, _)| Reverse(*count));
    counted.into_iter().take(VpnAddress::LISTED_MAX).map(|(_, address)| address.clone()).collect()
}

/// Returns how many of the `profiles` have each of their `items`.
fn count_profiles(
    profiles: &[ExistingOptions],
    items: impl Fn(&ExistingOptions) -> BTreeSet<String>,
) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for item in profiles.iter().flat_map(items) {
        *counts.entry(item).or_default() += 1;
    }
    counts
}

/// Reads the profile in `file`; `None` if it is for a server with other `cas`, or comes from jeton.
fn of_profile(file: &Path, cas: &[Certificate]) -> Option<ExistingOptions> {
    let text = read_unchecked_template(file).ok()?;
    let options = ClientOptions::parse(&text);
    let own_cas = match options.block("ca") {
        Some(pem) => Certificate::parse_pem(pem.as_bytes()).flatten().collect(),
        None => pki::read_certificates(&file.parent()?.join(options.value(&["ca"])?)),
    };
    let is_model = (options.has("client") || options.has("tls-client"))
        && pki::share_a_key(&own_cas, cas)
        && !client::routes::is_generated(&options);
    is_model.then(|| ExistingOptions {
        addresses: VpnAddress::all_in(&text),
        ..ExistingOptions::new(file.display().to_string(), &options)
    })
}

/// Returns the options that the image kylemanna/openvpn writes into profiles.
fn of_image(server: &VpnServer) -> Option<ExistingOptions> {
    let file = server.file.with_file_name(IMAGE_SETTINGS);
    if !file.is_file() {
        return None;
    }

    // This is a Bash array, such as `([0]="route 10.1.0.1" [1]="float")`.
    let extra = image_setting(server, "OVPN_EXTRA_CLIENT_CONFIG").unwrap_or_default();
    let elements = extra.split("]=\"").skip(1).filter_map(|rest| rest.rsplit_once('"'));
    let mut lines: Vec<_> = elements.map(|(line, _)| line.replace("\\\"", "\"")).collect();
    if image_setting(server, "OVPN_DEFROUTE").as_deref() != Some("0") {
        lines.push(DEFAULT_ROUTE.to_owned());
    }
    Some(ExistingOptions::new(file.display().to_string(), &ClientOptions::parse(&lines.join("\n"))))
}

/// Returns the route of the profiles that FreedomBox renders. It keeps none of them on disk.
fn of_freedombox(server: &VpnServer) -> Option<ExistingOptions> {
    let source = "FreedomBox's profiles".to_owned();
    (server.name() == "freedombox.conf")
        .then(|| ExistingOptions::new(source, &ClientOptions::parse(DEFAULT_ROUTE)))
}

/// Returns `option` as a line without its comment; `None` if it is not inherited, or if a client
/// would reject it.
fn inherited_line(option: &ConfigOption) -> Option<String> {
    let name = option.name();
    let is_for_windows = INHERITED_ON_WINDOWS.contains(&name);
    if option.is_inline || !(is_for_windows || INHERITED.split(' ').any(|known| known == name)) {
        return None;
    }

    let prefix = if is_for_windows || option.is_optional { "setenv opt " } else { "" };
    let words: Vec<_> = std::iter::once(name).chain(option.args()).map(quote).collect();
    let line = format!("{prefix}{}", words.join(" "));
    let findings = lint(&line, Subject::Template);
    // The findings without a line number are about what a whole template lacks.
    findings.0.iter().all(|finding| finding.line.is_none()).then_some(line)
}

fn quote(word: &str) -> String {
    let is_plain = word.chars().all(|c| c.is_ascii_alphanumeric() || "./:_-".contains(c));
    if is_plain && !word.is_empty() { word.to_owned() } else { in_quotes(word) }
}

/// Returns the `.ovpn` files near the server, in home directories and in the working directory that
/// only an administrator can have written. Another user must not choose everyone's DNS server.
fn trusted_files(server: &VpnServer) -> Vec<PathBuf> {
    let mut administrators = vec![geteuid().as_raw()];
    administrators.extend(env::var("SUDO_UID").ok().and_then(|user| user.parse::<u32>().ok()));
    administrators.extend(fs::metadata(&server.file).map(|data| data.uid()));

    let mut dirs = pki::server_directories(server);
    dirs.extend(env::current_dir());
    dirs.extend(pki::homes());
    dirs.retain(|dir| dir.parent().is_some() && check_writers(dir, &administrators).is_ok());
    let files: BTreeSet<_> = dirs.into_iter().flat_map(profiles_below).collect();
    files.into_iter().filter(|file| check_writers(file, &administrators).is_ok()).collect()
}

/// Returns the `.ovpn` files below `top`, without following links or entering hidden directories.
fn profiles_below(top: PathBuf) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut queue = VecDeque::from([(top, 0)]);
    let mut entries_left = ENTRIES_MAX;
    while let Some((dir, depth)) = queue.pop_front() {
        for entry in fs::read_dir(dir).into_iter().flatten().flatten().take(entries_left) {
            entries_left -= 1;
            let Ok(kind) = entry.file_type() else { continue };
            let path = entry.path();
            let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
            if kind.is_dir() && depth < DEPTH_MAX && !is_hidden {
                queue.push_back((path, depth + 1));
            } else if kind.is_file() && path.extension().is_some_and(|own| own == "ovpn") {
                files.push(path);
            }
        }
    }
    files
}
