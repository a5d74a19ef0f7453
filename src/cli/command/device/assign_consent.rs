//! The questions that `jeton device assign` asks before it changes anything.

use std::collections::HashMap;

use jeton_access::enforce::pki::{PkiTarget, TypedCertificates};
use jeton_api::json::owners::{
    AssignedDevice, AssignedDevices, NewOwner, NewOwners, OwnerQuestion, OwnerQuestionKind,
};
use jeton_core::failure::Failure;
use jeton_core::text::counted;

use crate::cli::terminal::output;
use crate::dialog::Console;

/// What the administrator has said about some assignments.
pub(super) struct OwnerConsent<'a> {
    pub(super) console: &'a dyn Console,
    pub(super) yes: bool,
    pub(super) typed: TypedCertificates,
}

impl OwnerConsent<'_> {
    /// Asks what the `dry_run` of `new` calls for, and corrects the owners in `new` by the answers.
    /// `new` then holds only for the owners that the dry run has shown. Returns the certificates that
    /// root is to revoke.
    pub(super) fn obtain(
        &self,
        new: &mut NewOwners,
        dry_run: impl Fn(&NewOwners) -> Result<AssignedDevices, Failure>,
    ) -> Result<Vec<PkiTarget>, Failure> {
        let asks = !self.yes && self.console.can_ask();
        let mut plan = dry_run(new)?;
        if asks {
            if self.correct_owners(&plan.questions, new)? {
                plan = dry_run(new)?;
            }
            plan.questions.retain(|question| question.meant.is_none());
        }

        if !plan.devices.is_empty() {
            new.assignments = plan.devices.iter().map(as_planned).collect();
        }

        plan.warnings.iter().for_each(output::warn);
        // Root words the revocations itself, so that an answer covers exactly what it then revokes.
        plan.questions.retain(|question| question.kind != OwnerQuestionKind::Revokes);
        plan.questions.iter().for_each(|question| self.console.remark(&question.text));
        let targets = self.show_revocations(&plan.devices, asks);

        if self.yes || (plan.questions.is_empty() && targets.is_empty()) {
            return Ok(targets);
        }
        let action = match targets.len() {
            0 => format!("assign {}", counted(plan.devices.len(), "certificate")),
            count => format!("assign, and revoke {} for good", counted(count, "certificate")),
        };
        if asks && self.console.yes_or_no(&format!("Do you want to {action}?"), false)? {
            return Ok(targets);
        }
        Err(Failure::say(
            "nothing was changed",
            format!("correct the owner, or add --yes to {action}"),
        ))
    }

    /// Offers each user who may be meant. Returns `true` if an owner in `new` has changed.
    fn correct_owners(
        &self,
        questions: &[OwnerQuestion],
        new: &mut NewOwners,
    ) -> Result<bool, Failure> {
        let mut corrections = HashMap::new();
        for OwnerQuestion { user, meant, .. } in questions {
            if let Some(meant) = meant
                && !corrections.contains_key(meant)
                && self.console.yes_or_no(
                    &format!("{user} would be a new user. Assign to {meant} instead?"),
                    true,
                )?
            {
                corrections.insert(user, meant);
            }
        }
        for assignment in &mut new.assignments {
            if let Some(meant) = corrections.get(&assignment.user) {
                assignment.user = (*meant).clone();
            }
        }
        Ok(!corrections.is_empty())
    }

    /// Shows the certificates that the `plan` revokes, and returns them. Unless the administrator
    /// `is_asked` about this list, only those that were typed count as named.
    fn show_revocations(&self, plan: &[AssignedDevice], is_asked: bool) -> Vec<PkiTarget> {
        let mut targets = Vec::new();
        for AssignedDevice { device, .. } in plan.iter().filter(|one| one.revokes) {
            let (Some(key), Some(common_name)) = (device.certificate_id, &device.common_name)
            else {
                continue;
            };
            self.console.remark(&format!(
                "{} is blocked or past the last day, so this revokes the certificate \
                 \"{common_name}\" ({})",
                device.user, key.serial
            ));
            let name = key.serial.listed_name(common_name);
            let mut target =
                PkiTarget { serial: key.serial, name, key: Some(key), is_named: false };
            target.is_named = is_asked || self.typed.include(&target);
            targets.push(target);
        }
        targets
    }
}

fn as_planned(AssignedDevice { device, former_owner, .. }: &AssignedDevice) -> NewOwner {
    NewOwner::of_listed(device, device.user.clone(), former_owner.clone())
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use serde_json::{Value, json};

    use super::*;

    /// A terminal with these answers, or no terminal.
    struct Answers(Option<RefCell<Vec<bool>>>);

    impl Console for Answers {
        fn show(&self, _: &str) -> Result<(), Failure> {
            Ok(())
        }

        fn remark(&self, _: &str) {}

        fn can_ask(&self) -> bool {
            self.0.is_some()
        }

        fn ask(&self, question: &str) -> Result<String, Failure> {
            panic!("unexpected question: {question}")
        }

        fn yes_or_no(&self, _: &str, _: bool) -> Result<bool, Failure> {
            Ok(self.0.as_ref().unwrap().borrow_mut().remove(0))
        }
    }

    fn id(serial: &str) -> String {
        format!("{serial}-{}", "0".repeat(64))
    }

    /// Returns a plan that revokes these certificates, each a common name and a serial number.
    fn plan(revoked: &[(&str, &str)], questions: &Value) -> AssignedDevices {
        let device = |(name, serial): &(&str, &str)| {
            let device = json!({
                "name": name, "user": "gone", "source": "pki", "label": "", "platform": "unknown",
                "state": "valid", "expires_at": "2040-01-01T00:00:00Z", "never_seen": false,
                "connected": false, "due": false, "serial": serial, "common_name": name,
                "certificate_id": id(serial),
            });
            json!({ "device": device, "from": name, "revokes": true })
        };
        let devices: Vec<_> = revoked.iter().map(device).collect();
        let plan = json!({
            "devices": devices, "unassigned": 0, "recheck": [], "revoked_links": [],
            "warnings": [], "questions": questions,
        });
        serde_json::from_value(plan).unwrap()
    }

    /// Assigns `typed` to `mira.hotl`. Returns the final owner, and whether each target is named.
    fn outcome(
        typed: &str,
        yes: bool,
        answers: Option<&[bool]>,
        dry_run: impl Fn(&str) -> AssignedDevices,
    ) -> Option<(String, Vec<bool>)> {
        let console = Answers(answers.map(|answers| answers.to_vec().into()));
        let consent =
            OwnerConsent { console: &console, yes, typed: TypedCertificates::new([typed]) };
        let owner = NewOwner {
            device: typed.to_owned(),
            user: "mira.hotl".parse().unwrap(),
            line: None,
            expected_owner: None,
        };
        let mut new = NewOwners { assignments: vec![owner], dry_run: true };
        let targets = consent.obtain(&mut new, |new| Ok(dry_run(new.assignments[0].user.as_str())));
        assert!(console.0.is_none_or(|left| left.borrow().is_empty()), "an answer is left");
        let named = targets.ok()?.iter().map(|target| target.is_named).collect();
        Some((new.assignments[0].user.to_string(), named))
    }

    #[test]
    fn root_counts_a_certificate_as_named_only_if_it_was_typed_or_agreed_to_in_a_list() {
        let lie = |_: &str| plan(&[("client1", "0A"), ("staff", "0B")], &json!([]));
        for typed in ["client1", "client1.pki-0a", "0a", &id("0A")] {
            assert_eq!(outcome(typed, true, None, lie).unwrap().1, [true, false], "{typed}");
        }
        assert_eq!(outcome("client1", false, Some(&[true]), lie).unwrap().1, [true, true]);
        assert_eq!(outcome("client1", false, Some(&[false]), lie), None);
        assert_eq!(outcome("client1", false, None, lie), None);
    }

    #[test]
    fn the_assignment_expects_the_owner_that_the_dry_run_has_shown() {
        let console = Answers(None);
        let consent =
            OwnerConsent { console: &console, yes: true, typed: TypedCertificates::new([]) };
        let mut new = NewOwners { assignments: Vec::new(), dry_run: true };
        let dry_run = |_: &NewOwners| {
            let mut plan = plan(&[("client1", "0A"), ("client2", "0B")], &json!([]));
            plan.devices[1].former_owner = "anna".parse().ok();
            Ok(plan)
        };
        consent.obtain(&mut new, dry_run).unwrap();
        let expected = new.assignments.into_iter().map(|one| (one.device, one.expected_owner));
        assert!(expected.eq([(id("0A"), Some(None)), (id("0B"), Some("anna".parse().ok()))]));
    }

    #[test]
    fn a_terminal_offers_the_near_user_and_a_script_needs_yes() {
        let near = json!([{ "question_type": "near_user", "user": "mira.hotl", "meant": "mira.holt", "text": "" }]);
        let none = json!([]);
        let dry_run = |owner: &str| plan(&[], if owner == "mira.hotl" { &near } else { &none });
        for (yes, answers, expected) in [
            (false, None, None),
            (true, None, Some("mira.hotl")),
            (true, Some(&[][..]), Some("mira.hotl")),
            (false, Some(&[true][..]), Some("mira.holt")),
            (false, Some(&[false][..]), Some("mira.hotl")),
        ] {
            let owner = outcome("client1", yes, answers, dry_run).map(|(owner, _)| owner);
            assert_eq!(owner.as_deref(), expected, "{yes} {answers:?}");
        }
    }

    #[test]
    fn choosing_a_near_user_who_is_blocked_asks_again() {
        let near = json!([{ "question_type": "near_user", "user": "mira.hotl", "meant": "gone", "text": "" }]);
        let dry_run = |owner: &str| match owner {
            "gone" => plan(&[("client1", "0A")], &json!([])),
            _ => plan(&[], &near),
        };
        assert_eq!(outcome("client1", false, Some(&[true, false]), dry_run), None);
    }
}
