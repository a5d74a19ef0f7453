//! The settings that a new node copies. This one list also says which of them the nodes keep
//! comparing, and which `jeton setup` changes only after a confirmation. Pure.

use self::Sharing::{Compared, Confirmed, OfProfiles, PerMachine};
use self::ValueKind::{Flag, List, Number, Set, Text};

/// A setting that names no file and no command, so that a node may take it from another node.
#[derive(Debug, Eq, PartialEq)]
pub struct SharedSetting {
    pub name: &'static str,
    pub kind: ValueKind,
    pub sharing: Sharing,
}

/// The type of a setting's value.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ValueKind {
    Text,
    Flag,
    Number,
    List,
    /// A list whose order has no effect.
    Set,
}

/// What happens to a setting after the join.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Sharing {
    /// It depends on the machine's addresses or memory, so it may differ.
    PerMachine,
    Compared,
    /// It is compared, but has to fit the VPN server for which it was chosen.
    OfProfiles,
    /// It is compared. A stolen node could pose as the one that the others follow, so the
    /// administrator has to confirm each change.
    Confirmed(SensitiveTopic),
}

/// The settings that the administrator confirms together.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum SensitiveTopic {
    PublicUrl,
    Proxies,
    SignIn,
}

pub const PUBLIC_URL: &str = "public_url";

const PROXIES: Sharing = Confirmed(SensitiveTopic::Proxies);
const SIGN_IN: Sharing = Confirmed(SensitiveTopic::SignIn);

const fn shared(name: &'static str, kind: ValueKind, sharing: Sharing) -> SharedSetting {
    SharedSetting { name, kind, sharing }
}

impl SharedSetting {
    pub const ALL: &'static [Self] = &[
        shared(PUBLIC_URL, Text, Confirmed(SensitiveTopic::PublicUrl)),
        shared("public.listen", Text, PerMachine),
        shared("public.plain_http", Flag, PROXIES),
        shared("public.proxy_protocol", Flag, PROXIES),
        shared("public.trusted_proxies", Set, PROXIES),
        shared("share.name", Text, Compared),
        shared("share.contact", Text, Compared),
        shared("share.languages", List, Compared),
        shared("acme.agree_to_terms", Flag, Compared),
        shared("acme.directory", Text, Compared),
        shared("acme.contact", Text, Compared),
        shared("acme.eab_key_id", Text, Compared),
        shared("acme.challenge", Text, Compared),
        shared("profiles.source", Text, OfProfiles),
        shared("profiles.passwords", Text, OfProfiles),
        shared("profiles.certificate_days", Number, OfProfiles),
        shared("profiles.common_name", Text, OfProfiles),
        shared("profiles.duplicate_cn", Flag, OfProfiles),
        shared("cluster.max_staleness_s", Number, Compared),
        shared("cluster.election_timeout_ms", Number, Compared),
        shared("cluster.voters", Number, Compared),
        shared("sign_in.issuer", Text, SIGN_IN),
        shared("sign_in.client_id", Text, SIGN_IN),
        shared("sign_in.users", Set, SIGN_IN),
        shared("sign_in.viewers", Set, SIGN_IN),
        shared("sign_in.operators", Set, SIGN_IN),
        shared("sign_in.admins", Set, SIGN_IN),
        shared("sign_in.devices", Number, SIGN_IN),
        shared("sign_in.certificate_days", Number, SIGN_IN),
        shared("sign_in.name_claim", Text, SIGN_IN),
        shared("sign_in.subject_claim", Text, SIGN_IN),
        shared("sign_in.groups_claim", Text, SIGN_IN),
        shared("sign_in.adopt_existing", Flag, SIGN_IN),
        shared("sign_in.trust_email", Flag, SIGN_IN),
        shared("sign_in.scopes", Set, SIGN_IN),
        shared("sign_in.trusted_audiences", Set, SIGN_IN),
        shared("limits.head_time_s", Number, Compared),
        shared("limits.handshake_time_s", Number, Compared),
        shared("limits.keep_alive_s", Number, Compared),
        shared("limits.unread_time_s", Number, Compared),
        shared("limits.stop_time_s", Number, Compared),
        shared("limits.rate_burst", Number, Compared),
        shared("limits.rate_per_second", Number, Compared),
        shared("limits.connections", Number, PerMachine),
        shared("limits.rate_clients", Number, PerMachine),
        shared("limits.cached_tokens", Number, PerMachine),
        shared("limits.cached_dead_tokens", Number, PerMachine),
        shared("limits.cached_profiles", Number, PerMachine),
    ];

    pub fn named(name: &str) -> Option<&'static Self> {
        Self::ALL.iter().find(|setting| setting.name == name)
    }
}

/// Returns the section of the setting `name`, which is empty for `public_url`.
pub fn section_of(name: &str) -> &str {
    name.split_once('.').map_or("", |(section, _)| section)
}

/// Returns `true` if a reload does not apply the shared setting or file `name`.
pub fn needs_restart(name: &str) -> bool {
    !["profiles", "sign_in"].contains(&section_of(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whatever_decides_who_gets_in_or_where_links_lead_needs_a_confirmation() {
        for setting in SharedSetting::ALL {
            let topic = match (section_of(setting.name), setting.name) {
                (_, "public.listen") => None,
                ("", _) => Some(SensitiveTopic::PublicUrl),
                ("public", _) => Some(SensitiveTopic::Proxies),
                ("sign_in", _) => Some(SensitiveTopic::SignIn),
                _ => None,
            };
            let found = if let Confirmed(topic) = setting.sharing { Some(topic) } else { None };
            assert_eq!(found, topic, "{}", setting.name);
        }
    }

    #[test]
    fn a_reload_applies_only_profiles_and_sign_in() {
        for (name, expected) in [
            ("public_url", true),
            ("share.logo", true),
            ("cluster.max_staleness_s", true),
            ("profiles.template", false),
            ("sign_in.admins", false),
        ] {
            assert_eq!(needs_restart(name), expected, "{name}");
        }
    }
}
