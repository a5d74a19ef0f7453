//! Chooses the common name in the certificates of devices. OpenVPN keeps one connection for each
//! common name, so the choice decides whether a user's phone disconnects her laptop.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::UserName;
use jeton_openvpn::findings::{UserFiles, is_of_pivpn, some_of};
use jeton_openvpn::server::{ConfigLine, NameRule, VpnServer};
use jeton_service::node::config::{Config, ProfilesConfig};

use crate::host::plan::{NoteKind, PlanStep, RunPlan};

const ONE_DEVICE: &str = "A user can connect only one device at a time";

/// How many devices of a user can be connected at a time.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum DevicesAtOnce {
    One,
    Several,
}

/// What the administrator wants.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum DevicesWish {
    Exactly(DevicesAtOnce),
    /// Several devices, unless an administrator has written a rule for a user's name.
    Recommended,
    /// Several devices only if no option can depend on the name. Scripts rely on this choice.
    Cautious,
}

/// The common name of new devices.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Naming {
    /// Such as `alice.4f3c2a10`.
    PerDevice,
    /// The user's name, with which one device is connected at a time.
    User,
    /// The user's name, on servers with `duplicate-cn`.
    SharedUser,
}

/// What depends on the common name at a machine's servers.
#[derive(Default)]
struct NameFacts<'a> {
    /// The first server without `duplicate-cn`.
    strict: Option<&'a VpnServer>,
    has_duplicate_cn: bool,
    /// The first option that can look a user up by name, even if it has nothing to find.
    option: Option<&'a NameRule>,
    /// The first option for which an administrator has written something.
    rule: Option<&'a NameRule>,
    /// The first such option that may affect any user, unlike a file in `client-config-dir`.
    general_rule: Option<&'a NameRule>,
    /// The names that have a rule in `client-config-dir`. With a name for each device, they get no link.
    names_with_rules: BTreeSet<String>,
    /// Whether some users have fixed addresses, or may get them.
    has_fixed_addresses: bool,
}

impl<'a> NameFacts<'a> {
    fn read(servers: impl IntoIterator<Item = &'a VpnServer>) -> Self {
        let mut facts = Self::default();
        for server in servers {
            let files = UserFiles::read(server);
            let is_general = |rule: &&NameRule| {
                rule.option != "client-config-dir" || files.is_incomplete || files.disables_others()
            };
            let is_written = |rule: &&NameRule| is_general(rule) || files.has_rules;
            // This is a rule only if OpenVPN never writes the file, which then has fixed addresses.
            let is_address_file = |rule: &NameRule| rule.option == "ifconfig-pool-persist";

            facts.strict = facts.strict.or_else(|| server.duplicate_cn.is_none().then_some(server));
            facts.has_duplicate_cn |= server.duplicate_cn.is_some();
            facts.option = facts.option.or_else(|| server.name_rules.first());
            facts.rule = facts.rule.or_else(|| server.name_rules.iter().find(is_written));
            facts.general_rule =
                facts.general_rule.or_else(|| server.name_rules.iter().find(is_general));
            facts.names_with_rules.extend(files.names_with_rules().map(str::to_owned));
            facts.has_fixed_addresses |= !files.with_address.is_empty()
                || files.is_incomplete
                || is_of_pivpn(server)
                || server.name_rules.iter().any(is_address_file);
        }
        facts
    }

    const fn all_have_duplicate_cn(&self) -> bool {
        self.has_duplicate_cn && self.strict.is_none()
    }

    fn naming(&self, wish: DevicesWish) -> Naming {
        let can_separate = match wish {
            DevicesWish::Exactly(DevicesAtOnce::One) => return Naming::User,
            // Where `duplicate-cn` allows several devices already, no name has to lose its links.
            DevicesWish::Exactly(DevicesAtOnce::Several) if !self.all_have_duplicate_cn() => {
                self.general_rule.is_none()
            }
            DevicesWish::Exactly(DevicesAtOnce::Several) | DevicesWish::Recommended => {
                self.rule.is_none()
            }
            DevicesWish::Cautious => self.option.is_none() && !self.has_duplicate_cn,
        };
        // With one name and `duplicate-cn`, a user's devices would share a fixed address.
        if self.all_have_duplicate_cn() && !(can_separate && self.has_fixed_addresses) {
            Naming::SharedUser
        } else if can_separate {
            Naming::PerDevice
        } else {
            Naming::User
        }
    }

    /// Fails if the servers cannot grant `wish`. Only a node that `issues` chooses common names.
    fn check(&self, wish: DevicesWish, issues: bool) -> Result<(), Failure> {
        let DevicesWish::Exactly(wanted) = wish else { return Ok(()) };
        if self.all_have_duplicate_cn() {
            return match wanted {
                DevicesAtOnce::Several => Ok(()),
                DevicesAtOnce::One => Err(Failure::say(
                    "--one-device contradicts `duplicate-cn` of the server",
                    "remove that line, or leave out --one-device",
                )),
            };
        }

        let (what, remedy) = match (wanted, self.general_rule) {
            (DevicesAtOnce::Several, _) if !issues => (
                "--several-devices needs a certificate for each device".to_owned(),
                "see \"Create the CA yourself\" in the manual, or leave out --several-devices",
            ),
            (DevicesAtOnce::Several, Some(NameRule { option, place, .. })) => (
                format!("--several-devices would bypass `{option}` at {place}"),
                "remove the rules for single users, or leave out --several-devices",
            ),
            _ => return Ok(()),
        };
        let instead = "for several devices at once, add `duplicate-cn` to the server instead";
        Err(Failure::say(what, if self.has_fixed_addresses { remedy } else { instead }))
    }

    /// Fails if one of the `served` users has a rule, which their next device would bypass.
    fn check_served(&self, served: Option<&BTreeSet<UserName>>) -> Result<(), Failure> {
        let Some(served) = served else {
            return Err(Failure::say(
                format!(
                    "cannot tell whether --several-devices would bypass `client-config-dir` for {}",
                    some_of(&self.names_with_rules)
                ),
                "start jeton, so that it can look up their links and devices, and run this again",
            ));
        };
        let affected =
            served.iter().map(UserName::as_str).filter(|it| self.names_with_rules.contains(*it));
        let affected = some_of(affected);
        if affected.is_empty() {
            return Ok(());
        }
        Err(Failure::say(
            format!(
                "--several-devices would bypass `client-config-dir` for users who have links or \
                 devices from jeton: {affected}"
            ),
            "remove their files from that directory, or leave out --several-devices",
        ))
    }

    /// Returns the note that the names with rules get no links once each device has its own name.
    fn names_without_links(&self) -> Option<PlanStep> {
        let names = some_of(&self.names_with_rules);
        let text = format!(
            "These names keep their rules in `client-config-dir`, and so get no links: {names}."
        );
        (!names.is_empty()).then(|| PlanStep::new(NoteKind::DevicesAtOnce, text))
    }

    /// Says that one device is connected at a time, and how to allow more if that is possible.
    fn one_device(&self) -> String {
        match (self.general_rule, self.strict) {
            (Some(NameRule { option, .. }), Some(server)) if !self.has_fixed_addresses => format!(
                "{ONE_DEVICE}, because `{option}` needs the user's name. For more, add \
                 `duplicate-cn` to {} and restart OpenVPN.",
                server.file.display()
            ),
            (Some(NameRule { option, .. }), _) => format!(
                "{ONE_DEVICE}, because `{option}` needs the user's name, and a fixed address fits \
                 only one device."
            ),
            (None, _) if !self.names_with_rules.is_empty() => format!(
                "{ONE_DEVICE}, because `client-config-dir` has rules for {}. If these names need no \
                 links, run `jeton setup --several-devices` for more.",
                some_of(&self.names_with_rules)
            ),
            (None, _) => format!("{ONE_DEVICE}. For more, run `jeton setup --several-devices`."),
        }
    }
}

/// Returns the lines of `[profiles]` that choose the common name for `servers`, and says why.
pub(super) fn choose(
    servers: &[&VpnServer],
    wish: DevicesWish,
    remarks: &mut RunPlan,
) -> Result<&'static str, Failure> {
    let facts = NameFacts::read(servers.iter().copied());
    facts.check(wish, true)?;
    let is_chosen_by_jeton = !matches!(wish, DevicesWish::Exactly(_));
    match facts.naming(wish) {
        Naming::PerDevice => {
            // On a terminal, this is a detail of the plan.
            if wish == DevicesWish::Cautious {
                remarks.add(PlanStep::new(
                    NoteKind::DevicesAtOnce,
                    "A user can connect several devices at once. Each device has its own name in \
                     OpenVPN's log, such as alice.4f3c2a10.",
                ));
            }
            remarks.extend(facts.names_without_links());
            Ok("common_name = \"per-download\"")
        }
        Naming::User => {
            // Without a rule that needs the user's name, the limit is probably unwanted.
            if is_chosen_by_jeton && facts.rule.is_none() {
                let problem = Problem::warning(facts.one_device());
                remarks.add_problem(problem.named(ProblemName::OneDeviceAtATime));
            } else if is_chosen_by_jeton {
                remarks.add(PlanStep::new(NoteKind::DevicesAtOnce, facts.one_device()));
            }
            Ok("common_name = \"user\"")
        }
        Naming::SharedUser => {
            remarks.add(PlanStep::new(NoteKind::DevicesAtOnce, "A user can connect several devices at once, because the server has `duplicate-cn`."));
            Ok("common_name = \"user\"\nduplicate_cn = true")
        }
    }
}

/// Fails if `servers` cannot grant `wish` with the certificates of the PKI.
pub(super) fn check_without_issuing(
    servers: &[&VpnServer],
    wish: DevicesWish,
) -> Result<(), Failure> {
    NameFacts::read(servers.iter().copied()).check(wish, false)
}

/// Returns `true` if the existing `config` needs a name for each device, so that a user can connect
/// several. Fails if its servers cannot allow that. `served_users` looks up who has a link or a device
/// from jeton.
pub(crate) fn needs_device_names(
    config: &Config,
    served_users: impl FnOnce() -> Option<BTreeSet<UserName>>,
) -> Result<bool, Failure> {
    let Some(profiles) = &config.profiles else { return Ok(false) };
    if !profiles.has_plain_names() {
        return Ok(false);
    }
    let servers = config.openvpn.config.iter().map(|file| VpnServer::read(file));
    let servers = servers.collect::<Result<Vec<_>, _>>()?;
    let facts = NameFacts::read(&servers);
    let wish = DevicesWish::Exactly(DevicesAtOnce::Several);
    let issues = matches!(profiles, ProfilesConfig::Issue { .. });
    facts.check(wish, issues)?;
    let is_needed = issues && facts.naming(wish) == Naming::PerDevice;
    if is_needed && !facts.names_with_rules.is_empty() {
        facts.check_served(served_users().as_ref())?;
    }
    Ok(is_needed)
}

/// Returns the note that some names get no links once each device has its own name on `servers`.
pub(crate) fn names_without_links(servers: &[PathBuf]) -> Option<PlanStep> {
    let servers: Vec<_> = servers.iter().flat_map(|file| VpnServer::read(file)).collect();
    NameFacts::read(&servers).names_without_links()
}

/// Returns the text with which `server` wants each common name to begin.
pub(super) fn prefix(server: &VpnServer) -> Option<(&str, &ConfigLine)> {
    let check = server.peer.x509_name.as_ref()?;
    let (prefix, part) = &check.value;
    (part == "name-prefix").then_some((prefix.as_str(), &check.place))
}

/// Returns the remark for a link with several uses, if only one of its devices can be connected
/// at a time.
pub(crate) fn one_device_remark(config: &Config) -> Option<String> {
    let Some(ProfilesConfig::Issue { plain_names: true, duplicate_cn, .. }) = &config.profiles
    else {
        return None;
    };
    let servers: Vec<_> =
        config.openvpn.config.iter().flat_map(|file| VpnServer::read(file)).collect();
    if servers.is_empty() {
        let cause = "because all of a user's devices have the same common name";
        return (!duplicate_cn).then(|| format!("{ONE_DEVICE}, {cause}."));
    }
    let facts = NameFacts::read(&servers);
    facts.strict.map(|_| facts.one_device())
}

#[cfg(test)]
mod tests {
    use super::DevicesAtOnce::{One, Several};
    use super::DevicesWish::{Cautious, Exactly, Recommended};
    use super::Naming::{PerDevice, SharedUser, User};
    use super::*;
    use crate::test_machine::{Machine, assert_has};

    const CCD: &str = "client-config-dir ccd";
    const ADDRESS: &str = "ifconfig-push 10.8.0.2 255.255.255.0\n";
    const PIVPN: (&str, &str) = ("pki/Default.txt", "client\n");
    const OLGA: (&str, &str) = ("ccd/olga", ADDRESS);
    const ROUTE: (&str, &str) = ("ccd/olga", "push \"route 10.1.0.0 255.255.0.0\"\n");

    fn server(machine: &Machine, lines: &str, files: &[(&str, &str)]) -> VpnServer {
        for (name, text) in files {
            machine.write(name, text);
        }
        let text = format!("server 10.8.0.0 255.255.255.0\nca pki/ca.crt\n{lines}\n");
        VpnServer::read(&machine.write("server.conf", &text)).unwrap()
    }

    #[test]
    fn only_a_written_rule_keeps_an_interactive_setup_from_naming_each_device() {
        let shared = "client-config-dir ccd\nduplicate-cn";
        let used = [("ipp.txt", "olga,10.8.0.2,\n")];
        let closed = ("ccd/DEFAULT", "disable\n");
        // The result is for a script, for a terminal, and for --several-devices.
        for (lines, files, expected) in [
            ("", &[][..], [PerDevice; 3]),
            ("ifconfig-pool-persist ipp.txt", &used, [PerDevice; 3]),
            ("ifconfig-pool-persist ipp.txt 0", &used, [User; 3]),
            (CCD, &[], [User, PerDevice, PerDevice]),
            (CCD, &[("ccd/DEFAULT", "push x")], [User, PerDevice, PerDevice]),
            (CCD, &[OLGA], [User, User, PerDevice]),
            (CCD, &[OLGA, closed], [User; 3]),
            (CCD, &[PIVPN], [User, PerDevice, PerDevice]),
            (CCD, &[PIVPN, OLGA], [User, PerDevice, PerDevice]),
            (CCD, &[PIVPN, ROUTE], [User, User, PerDevice]),
            ("client-config-dir ccd\nccd-exclusive", &[PIVPN, OLGA], [User; 3]),
            ("client-config-dir ccd\nclient-connect x", &[OLGA], [User; 3]),
            ("client-connect x", &[], [User; 3]),
            ("verify-x509-name a name-prefix", &[], [User; 3]),
            ("duplicate-cn", &[], [SharedUser; 3]),
            (shared, &[OLGA], [SharedUser; 3]),
            (shared, &[PIVPN, OLGA], [SharedUser, PerDevice, PerDevice]),
        ] {
            let machine = Machine::new();
            let server = server(&machine, lines, files);
            let facts = NameFacts::read([&server]);
            let found = [Cautious, Recommended, Exactly(Several)].map(|wish| facts.naming(wish));
            assert_eq!(found, expected, "{lines} {files:?}");
            assert_eq!(facts.naming(Exactly(One)), User);
            let is_possible = facts.check(Exactly(Several), true).is_ok();
            assert_eq!(is_possible, expected[2] != User, "{lines} {files:?}");
            assert_eq!(facts.check(Exactly(One), true).is_ok(), expected[0] != SharedUser);
        }
    }

    #[test]
    fn a_file_prevents_several_devices_only_if_jeton_serves_its_name() {
        let machine = Machine::new();
        let server = server(&machine, CCD, &[OLGA]);
        let facts = NameFacts::read([&server]);
        let check = |name| facts.check_served(Some(&[UserName::new(name).unwrap()].into()));
        check("anna").unwrap();
        assert_has(check("olga").unwrap_err().reason(), "from jeton: olga");
        assert_has(facts.check_served(None).unwrap_err().reason(), "cannot tell");
        for words in ["rules for olga", "`jeton setup --several-devices`"] {
            assert_has(&facts.one_device(), words);
        }
    }

    #[test]
    fn one_server_without_duplicate_cn_decides() {
        let machine = Machine::new();
        let servers = ["duplicate-cn", ""].map(|lines| server(&machine, lines, &[]));
        let facts = NameFacts::read(&servers);
        assert_eq!([Cautious, Recommended].map(|wish| facts.naming(wish)), [User, PerDevice]);
    }

    #[test]
    fn never_advises_duplicate_cn_where_users_have_fixed_addresses() {
        let scripted = "client-config-dir ccd\nclient-connect x";
        for (lines, files, advises_it) in [
            ("client-connect x", &[][..], true),
            (scripted, &[ROUTE], true),
            (scripted, &[OLGA], false),
            (scripted, &[PIVPN, ROUTE], false),
            ("ifconfig-pool-persist ipp.txt 0", &[], false),
        ] {
            let machine = Machine::new();
            let server = server(&machine, lines, files);
            let facts = NameFacts::read([&server]);
            let refusal = |issues| facts.check(Exactly(Several), issues).unwrap_err().to_string();
            for text in [facts.one_device(), refusal(true), refusal(false)] {
                assert_eq!(text.contains("duplicate-cn"), advises_it, "{text}");
            }
        }

        let machine = Machine::new();
        let pivpn = server(&machine, CCD, &[PIVPN, OLGA]);
        assert_has(&NameFacts::read([&pivpn]).one_device(), "run `jeton setup --several-devices`");
    }
}
