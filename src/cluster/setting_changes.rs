//! Which settings a member takes from the node that it follows. Pure.

use jeton_net::peers::node_files::{SensitiveTopic, SettingValues, SharedSetting, Sharing};
use serde_json::Value;

use crate::host::settings_file::SettingChange;

#[derive(Debug, Default, PartialEq)]
pub(super) struct SettingChanges {
    pub(super) taken: Vec<SettingChange>,
    pub(super) unconfirmed: Vec<SensitiveChange>,
    /// Whether a setting of `[profiles]` stays, because it was chosen for this machine's VPN server.
    pub(super) keeps_profiles: bool,
}

/// Settings that wait for the administrator's confirmation.
#[derive(Debug, PartialEq)]
pub(crate) struct SensitiveChange {
    pub(crate) topic: SensitiveTopic,
    /// Each setting with its old and its new value, on a line of its own.
    lines: String,
}

impl SettingChanges {
    /// Returns the changes of the settings `names`, from their `own` to their `wanted` values. Only
    /// those of the `confirmed` topics are taken among the sensitive ones.
    pub(super) fn new(
        names: &[String],
        (own, wanted): (&SettingValues, &SettingValues),
        confirmed: &[SensitiveTopic],
        follows_profiles: bool,
    ) -> Self {
        let mut changes = Self::default();
        for &SharedSetting { name, sharing, .. } in
            names.iter().filter_map(|name| SharedSetting::named(name))
        {
            let [old, new] =
                [own, wanted].map(|all| all.get(name).filter(|value| !value.is_null()));
            match sharing {
                Sharing::PerMachine => {}
                Sharing::OfProfiles if !follows_profiles => changes.keeps_profiles = true,
                Sharing::Confirmed(topic) if !confirmed.contains(&topic) => {
                    let [old, new] = [old, new].map(|value| {
                        value.map_or_else(|| "its default".to_owned(), Value::to_string)
                    });
                    changes.hold_back(topic, &format!("\n  `{name}` from {old} to {new}"));
                }
                Sharing::Compared | Sharing::OfProfiles | Sharing::Confirmed(_) => {
                    changes.taken.push((name.to_owned(), new.cloned()));
                }
            }
        }
        changes
    }

    fn hold_back(&mut self, topic: SensitiveTopic, line: &str) {
        match self.unconfirmed.iter_mut().find(|change| change.topic == topic) {
            Some(change) => change.lines += line,
            None => self.unconfirmed.push(SensitiveChange { topic, lines: line.to_owned() }),
        }
    }
}

impl SensitiveChange {
    pub(crate) const fn subject(&self) -> &'static str {
        match self.topic {
            SensitiveTopic::PublicUrl => "another public URL",
            SensitiveTopic::Proxies => "other settings for proxies",
            SensitiveTopic::SignIn => "other sign-in settings",
        }
    }

    /// Says what following the node at `other` would change.
    pub(crate) fn describe(&self, other: &str) -> String {
        let what = self.subject();
        format!("{other} has {what}. Following it would change:{}", self.lines)
    }

    /// Says how to confirm the change. The command leaves out the value, which the administrator must
    /// know from elsewhere.
    pub(super) fn remedy(&self) -> &'static str {
        match self.topic {
            SensitiveTopic::PublicUrl => "If you made that change: jeton setup --public-url URL",
            SensitiveTopic::Proxies | SensitiveTopic::SignIn => {
                "If you made that change, run `jeton setup` in a terminal without --yes, and confirm it."
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use SensitiveTopic::{Proxies, PublicUrl, SignIn};
    use serde_json::json;

    use super::*;
    use crate::host::settings_file::describe;

    fn changes(
        wanted: &Value,
        confirmed: &[SensitiveTopic],
        follows_profiles: bool,
    ) -> SettingChanges {
        let wanted: SettingValues = serde_json::from_value(wanted.clone()).unwrap();
        let own = SettingValues::from([("sign_in.users".to_owned(), json!(["group:old"]))]);
        let names: Vec<_> = wanted.keys().cloned().collect();
        SettingChanges::new(&names, (&own, &wanted), confirmed, follows_profiles)
    }

    #[test]
    fn takes_a_sensitive_setting_only_if_its_own_topic_is_confirmed() {
        let wanted = json!({
            "public_url": "https://b", "public.trusted_proxies": ["0.0.0.0/0"],
            "sign_in.admins": ["group:all"], "share.name": "B",
        });
        for (confirmed, taken, unconfirmed) in [
            (vec![], "share.name", vec![Proxies, PublicUrl, SignIn]),
            (vec![PublicUrl], "public_url share.name", vec![Proxies, SignIn]),
            (vec![Proxies], "public.trusted_proxies share.name", vec![PublicUrl, SignIn]),
            (vec![SignIn], "share.name sign_in.admins", vec![Proxies, PublicUrl]),
        ] {
            let found = changes(&wanted, &confirmed, true);
            let names: Vec<_> = found.taken.iter().map(|(name, _)| name.as_str()).collect();
            let topics: Vec<_> = found.unconfirmed.iter().map(|change| change.topic).collect();
            assert_eq!((names.join(" ").as_str(), topics), (taken, unconfirmed));
        }
    }

    #[test]
    fn takes_no_path_no_command_and_nothing_about_the_machine() {
        let wanted = json!({
            "mail.sendmail": "/bin/sh", "admin.signing_key": "k", "profiles.template": "/etc/shadow",
            "public.listen": "0.0.0.0:22", "limits.connections": 1,
        });
        assert_eq!(
            changes(&wanted, &[PublicUrl, Proxies, SignIn], true),
            SettingChanges::default()
        );
    }

    #[test]
    fn keeps_only_profiles_on_a_node_that_does_not_follow_them() {
        let wanted = json!({ "profiles.certificate_days": 9, "share.name": null });
        for (follows, steps) in [
            (true, "set `profiles.certificate_days` to 9, remove `share.name`"),
            (false, "remove `share.name`"),
        ] {
            let found = changes(&wanted, &[], follows);
            assert_eq!(found.taken.iter().map(describe).collect::<Vec<_>>().join(", "), steps);
            assert_eq!(found.keeps_profiles, !follows);
        }
    }

    #[test]
    fn shows_the_old_and_the_new_value_of_each_setting_of_a_topic() {
        let found =
            changes(&json!({ "sign_in.admins": ["a\nb"], "sign_in.users": null }), &[], true);
        assert_eq!(
            found.unconfirmed.iter().map(|change| change.describe("n1")).collect::<String>(),
            "n1 has other sign-in settings. Following it would change:\n  \
             `sign_in.admins` from its default to [\"a\\nb\"]\n  \
             `sign_in.users` from [\"group:old\"] to its default"
        );
    }
}
