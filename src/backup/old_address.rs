//! Finds what still leads to the old machine after a move: the lines of a restored server that contain
//! its address, and the host in the profiles.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use jeton_core::os::address::is_own;
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::ConfigOption;
use jeton_openvpn::probe::{LeadsHere, is_loopback_host};

use crate::host::plan::{Due, PlanStep, TaskKind};
use crate::host::wording;
use crate::setup::{Surroundings, url_at};

/// Returns the addresses of this machine in the lines of the servers with these configuration `files`.
pub(super) fn of_this_machine(files: &[PathBuf]) -> BTreeSet<IpAddr> {
    let lists = files.iter().flat_map(|file| OptionList::read(file, |_| {}));
    let options: Vec<_> = lists.flat_map(|list| list.options).collect();
    let mut addresses = addresses_outside_tunnels(&options);
    addresses.retain(|address| is_own(*address));
    addresses
}

/// Returns the addresses in the `restored` lines in whose place the `present` ones, which the install
/// script has written, have an address of this machine. Older backups record no addresses.
pub(super) fn by_comparison(
    restored: &[ConfigOption],
    present: &[ConfigOption],
    is_own: impl Fn(IpAddr) -> bool,
) -> BTreeSet<IpAddr> {
    let mut own = addresses_outside_tunnels(present);
    own.retain(|address| is_own(*address));
    let mut old = addresses_outside_tunnels(restored);
    // An address that both have, such as that of a second DNS server, belongs to neither machine.
    old.retain(|address| !present.iter().flat_map(addresses_in).any(|it| it == *address));
    old.retain(|&old| {
        let mut lines = restored.iter().filter(|line| addresses_in(line).any(|it| it == old));
        lines.any(|line| {
            let mut replaced = own.iter().map(|new| {
                words(line).map(move |word| {
                    if address_in(word) == Some(old) {
                        word.replace(&old.to_string(), &new.to_string())
                    } else {
                        word.to_owned()
                    }
                })
            });
            replaced.any(|new| present.iter().any(|other| new.clone().eq(words(other))))
        })
    });
    old
}

/// Returns the task for the `options` of the server `file` that contain one of the `lost` addresses.
pub(super) fn lines_task(
    file: &Path,
    options: &[ConfigOption],
    lost: &BTreeSet<IpAddr>,
) -> Option<PlanStep> {
    let (mut lines, mut found) = (Vec::new(), BTreeSet::new());
    // `restore` and `setup` correct `local` themselves.
    for option in options.iter().filter(|option| option.name() != "local") {
        let contained: Vec<_> =
            addresses_in(option).filter(|address| lost.contains(address)).collect();
        if !contained.is_empty() {
            lines.push(format!(
                "{}: {}",
                option.place,
                words(option).collect::<Vec<_>>().join(" ")
            ));
            found.extend(contained.iter().map(IpAddr::to_string));
        }
    }
    let text = format!(
        "This machine does not have the old machine's address {}. Correct these lines, and restart the \
         VPN server:{}",
        wording::listed(&Vec::from_iter(found)),
        wording::indented(&lines)
    );
    (!lines.is_empty())
        .then(|| PlanStep::new(TaskKind::CorrectOldAddress, text).about(file.display()))
}

/// Returns `true` if this machine takes `host` for itself without asking DNS, so that jeton cannot see
/// whether the name still leads users to the old machine.
pub(super) fn is_answered_here(host: &str, surroundings: &dyn Surroundings) -> bool {
    match LeadsHere::decide(host, &surroundings.resolve(host), |it| surroundings.is_own(it)) {
        // nss-myhostname and systemd-resolved answer for the machine's own name with the addresses
        // of its interfaces, wherever DNS leads.
        LeadsHere::Yes => {
            !is_loopback_host(host)
                && (surroundings.hostname().matches(host) || surroundings.is_in_hosts_file(host))
        }
        LeadsHere::CannotTell => true,
        LeadsHere::No => false,
    }
}

/// Returns the task to point the `host` name of the profiles at this machine, unless it leads here. The
/// `old` machine had these addresses, and perhaps others.
pub(super) fn host_task(
    host: &str,
    old: &BTreeSet<IpAddr>,
    surroundings: &dyn Surroundings,
) -> Option<PlanStep> {
    let resolved = surroundings.resolve(host);
    let elsewhere = match LeadsHere::decide(host, &resolved, |address| surroundings.is_own(address))
    {
        LeadsHere::Yes if !is_answered_here(host, surroundings) => return None,
        LeadsHere::Yes | LeadsHere::CannotTell => None,
        LeadsHere::No => resolved.first(),
    };
    let is_behind_nat =
        url_at(host, 443, "").is_some_and(|url| surroundings.address_behind_nat(&url).is_some());
    let (text, due) = match elsewhere {
        Some(address) if !is_behind_nat || old.contains(address) => (
            format!(
                "{host} still leads to {address}. Point that name at this machine, and stop the old VPN server."
            ),
            Due::Now,
        ),
        // jeton sees neither where a router forwards, nor the DNS record behind a local answer.
        Some(_) | None => (
            format!(
                "If you have not done so yet, point {host} or your router here, and stop the old VPN server."
            ),
            Due::Later,
        ),
    };
    Some(PlanStep::new(TaskKind::PointHostHere, text).about(host).due(due))
}

/// Returns the name and the arguments of `option`, which `push` has in one string.
fn words(option: &ConfigOption) -> impl Iterator<Item = &str> + Clone {
    let args: Vec<_> =
        option.args().filter(|_| !option.is_inline).flat_map(str::split_whitespace).collect();
    [option.name()].into_iter().chain(args)
}

/// Returns the address in a word such as `192.0.2.1`, `192.0.2.1:53` or `2001:db8::1/128`.
fn address_in(word: &str) -> Option<IpAddr> {
    let word = word.split('/').next()?;
    word.parse().ok().or_else(|| Some(word.parse::<SocketAddr>().ok()?.ip()))
}

fn addresses_in(option: &ConfigOption) -> impl Iterator<Item = IpAddr> {
    words(option).filter_map(address_in)
}

/// Returns the addresses in `options`, except those that every machine with these servers has.
fn addresses_outside_tunnels(options: &[ConfigOption]) -> BTreeSet<IpAddr> {
    let mut in_tunnels = BTreeSet::new();
    for option in options {
        // With `server`, OpenVPN takes the first address of the network.
        in_tunnels.extend(addresses_in(option).next().and_then(|first| {
            match (option.name(), first) {
                ("server", IpAddr::V4(network)) => {
                    Some(IpAddr::from((network.to_bits() | 1).to_be_bytes()))
                }
                ("server-ipv6", IpAddr::V6(network)) => {
                    Some(IpAddr::from((network.to_bits() | 1).to_be_bytes()))
                }
                ("ifconfig" | "ifconfig-ipv6", own) => Some(own),
                _ => None,
            }
        }));
    }
    let all = options.iter().flat_map(addresses_in);
    all.filter(|it| !it.is_loopback() && !it.is_unspecified() && !in_tunnels.contains(it)).collect()
}

#[cfg(test)]
mod tests {
    use jeton_core::profile::server::syntax::readable_options;

    use super::*;

    const OLD: &str = "192.168.1.50";
    const NEW: &str = "192.168.1.77";

    #[test]
    fn finds_the_old_address_where_the_install_script_has_written_the_new_one() {
        let dns = |address: &str| format!("push \"dhcp-option DNS {address}\"\n");
        let tunnel = |number: u8| {
            format!("server 10.{number}.0.0 255.255.255.0\n{}", dns(&format!("10.{number}.0.1")))
        };
        for (restored, present, is_found) in [
            (dns(OLD), dns(NEW), true),
            (dns(OLD) + &dns("9.9.9.9"), dns(NEW) + &dns("9.9.9.9"), true),
            (format!("local {OLD}"), format!("local {NEW}"), true),
            (dns(OLD), dns("9.9.9.9"), false),
            (dns(OLD), format!("local {NEW}"), false),
            (tunnel(8), tunnel(9), false),
        ] {
            let [restored, present] = [&restored, &present].map(|text| readable_options(text));
            let is_own =
                |address: IpAddr| [NEW, "10.9.0.1"].contains(&address.to_string().as_str());
            let expected = BTreeSet::from_iter(is_found.then(|| OLD.parse().unwrap()));
            assert_eq!(by_comparison(&restored, &present, is_own), expected);
        }
    }

    #[test]
    fn names_each_line_with_a_lost_address_except_local() {
        for (line, is_named) in [
            ("push \"dhcp-option DNS 192.168.1.50\"", true),
            ("push \"dns server 1 address 192.168.1.50:5353\"", true),
            ("push \"route 192.168.1.50 255.255.255.255\"", true),
            ("management 192.168.1.50 7505", true),
            ("push \"dhcp-option DNS 192.168.1.5\"", false),
            ("# push \"dhcp-option DNS 192.168.1.50\"", false),
            ("local 192.168.1.50", false),
        ] {
            let task =
                lines_task("a".as_ref(), &readable_options(line), &[OLD.parse().unwrap()].into());
            assert_eq!(
                task.map(|task| task.text().contains(&line.replace('"', ""))),
                is_named.then_some(true),
                "{line}"
            );
        }
    }
}
