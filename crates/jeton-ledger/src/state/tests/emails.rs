//! The emails of links.

use super::*;
use crate::{EmailOutcome, EmailUpdate};

pub(super) fn email(outcome: EmailOutcome, language: Option<&str>) -> RegistryChange {
    RegistryChange::RecordEmail(EmailUpdate {
        token: link(1).token,
        to: "alice@example.com".parse().unwrap(),
        outcome,
        problem: Note::default(),
        language: language.map(str::to_owned),
    })
}

fn with_link(version: StateVersion) -> TestLedger {
    let mut ledger = TestLedger::with_version(version);
    ledger.record(link(1), "phone", None);
    ledger
}

#[test]
fn only_a_sent_email_stores_the_address_of_its_user() {
    for outcome in EmailOutcome::ALL {
        let mut ledger = with_link(StateVersion::EMAILS);
        ledger.register(email(EmailOutcome::Unknown, Some("de")));
        ledger.register(email(outcome, None));
        let emails = ledger.state.emails();
        assert_eq!(emails.of_link(&link(1)).map(|it| (it.outcome, it.at)), Some((outcome, START)));
        assert_eq!(emails.language(&alice()), Some("de"));
        assert_eq!(ledger.settings().email.is_some(), outcome == EmailOutcome::Sent);
    }
}

#[test]
fn the_email_goes_with_its_link_and_the_rest_with_the_settings_of_the_user() {
    let mut ledger = with_link(StateVersion::EMAILS);
    ledger.register(email(EmailOutcome::Sent, Some("de")));
    let restored = ledger.state.clone().with_new_birth(day(1));
    assert_eq!(restored.emails().of_user(&alice()).count(), 0);

    ledger.run_until(day(33));
    let emails = ledger.state.emails();
    assert_eq!((ledger.state.token(link(1).token), emails.of_user(&alice()).count()), (None, 0));
    assert_eq!(emails.invitation(&alice()).map(|terms| terms.note.as_str()), Some("phone"));
    assert_eq!(emails.language(&alice()), Some("de"));

    ledger.register(RegistryChange::SetEmail { user: alice(), email: None });
    assert_eq!(ledger.state.emails().language(&alice()), None);
    ledger.run_until(day(93));
    assert_eq!(ledger.state.emails(), &crate::Emails::default());
}

#[test]
fn version_6_stores_nothing_about_emails() {
    let mut state = with_link(StateVersion::NODES).state;
    let changes =
        [email(EmailOutcome::Sent, None), RegistryChange::InvitationExpired(link(1).token)];
    let commands = changes
        .into_iter()
        .zip(100..)
        .map(|(change, number)| Command::Register { request_id: RequestId([number; 16]), change });
    state.apply(&Entry { timestamp: START, commands: commands.collect() });
    assert_eq!(state.emails(), &crate::Emails::default());
}
