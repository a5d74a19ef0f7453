//! One profile beside all servers of this machine.

use std::path::Path;

use super::finding::{FindingName, VpnFinding};
use super::pair::{Calendar, ClientSide, Pairing, ServerSide};
use super::survey::Survey;
use super::transport::Fit;
use super::{ending, login, negotiation, transport, trust};
use crate::os::input;
use crate::profile::ClientOptions;
use crate::token::UnixSeconds;

/// The options of a profile that may name a file in place of a block.
const FILES: [&str; 6] = ["ca", "cert", "extra-certs", "tls-auth", "tls-crypt", "tls-crypt-v2"];

/// Returns why the complete profile `text` does not connect. It names files from `dir`.
pub(crate) fn of_profile(
    text: &str,
    dir: &Path,
    surveys: &[Survey],
    now: UnixSeconds,
) -> Vec<VpnFinding> {
    let mut options = ClientOptions::parse(text);
    for name in FILES {
        let file = options.value(&[name]).map(|file| dir.join(file));
        if let Some(body) = file.and_then(|file| input::secret(&file, input::KEY_MAX).ok()) {
            options.add_block(name, body);
        }
    }
    let sides: Vec<_> = surveys.iter().map(ServerSide::of).collect();
    let client = ClientSide::of(options, "the profile".to_owned());
    compare(&client, &sides, &[], &Calendar::at(now))
}

/// Returns `true` for what the running server reads again when it changes.
const fn is_read_again(name: FindingName) -> bool {
    matches!(
        name,
        FindingName::AuthorityRevoked
            | FindingName::ClientRevoked
            | FindingName::CrlExpired
            | FindingName::CrlInvalid
            | FindingName::CrlUnreadable
    )
}

fn with_server(
    client: &ClientSide<'_>,
    side: &ServerSide<'_>,
    calendar: &Calendar,
) -> Vec<VpnFinding> {
    let pair = Pairing { client, side, server: side.server, calendar };
    let found = transport::findings(&pair)
        .chain(negotiation::findings(&pair))
        .chain(trust::findings(&pair))
        .chain(login::findings(&pair))
        .chain(ending::of_verify_command(&pair));
    let placed = |finding: VpnFinding| {
        let is_doubtful = side.survey.has_other_options && !is_read_again(finding.name);
        let finding = if is_doubtful { finding.into_warning() } else { finding };
        let stops = finding.stops && (!side.survey.is_older || is_read_again(finding.name));
        VpnFinding { stops, ..finding.at(&side.server.file) }
    };
    found.map(placed).collect()
}

/// Returns the findings of a profile, but for those in `ignore`. One of them stops only if the
/// profile connects to none of the servers.
pub(super) fn compare(
    client: &ClientSide<'_>,
    sides: &[ServerSide<'_>],
    ignore: &[String],
    calendar: &Calendar,
) -> Vec<VpnFinding> {
    let is_heard = |finding: &VpnFinding| !finding.is_among(ignore);
    let mut found: Vec<_> = transport::hosts(client).into_iter().collect();
    let mut each = Vec::new();
    for side in sides {
        let mut own = with_server(client, side, calendar);
        own.retain(is_heard);
        each.push((transport::fit(client, side.server), own));
    }
    let stops_all = each.iter().all(|(_, own)| own.iter().any(|finding| finding.stops));
    // A profile for one instance is not at fault for differing from another.
    let best = each.iter().map(|(fit, _)| *fit).max().unwrap_or(Fit::None);
    each.retain(|(fit, _)| *fit == best);
    let has_good_one = each.iter().any(|(_, own)| !own.iter().any(VpnFinding::is_fault));
    for finding in each.into_iter().flat_map(|(_, own)| own) {
        let is_of_rules = finding.name == FindingName::NameRulesBypassed;
        let finding = if has_good_one && !is_of_rules { finding.into_warning() } else { finding };
        found.push(VpnFinding { stops: finding.stops && stops_all, ..finding });
    }
    for own in trust::own_dates(client, calendar) {
        if found.iter().all(|known| known.cause != own.cause) {
            found.push(own);
        }
    }
    found.retain(is_heard);
    found
}
