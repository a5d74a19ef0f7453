//! The commands of a verdict for which the pages have a button.

use jeton_api::json::verdict::StepAction;
use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::token::{AdminRole, UserName};

use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::reasons::Reasons;
use crate::access::decide::verdict::{JudgedUser, VerdictSubject, decide};

#[test]
fn each_step_has_the_command_that_its_doubt_names() {
    let [user, other] = ["mira", "mira2"].map(|name| UserName::new(name).unwrap());
    let (device, label) = ("mira.1".to_owned(), String::new());
    let subject = VerdictSubject::User(JudgedUser::new(user.clone()));
    let commands = CommandLines { config_file: Some("/a b.toml".into()), has_buttons: false };
    for (doubt, action) in [
        (
            Doubt::OlderProfile { device, label, last_seen: None, is_from_pki: false },
            StepAction::RevokeDevice,
        ),
        (Doubt::OpaqueProfile { user: user.clone() }, StepAction::CloseElsewhere),
        (Doubt::SimilarNames { user, related: vec![other] }, StepAction::Block),
        (Doubt::Unassigned { count: 2, similar: Vec::new() }, StepAction::Assign),
    ] {
        let reasons = Reasons { doubts: vec![doubt], ..Reasons::default() };
        let verdict = decide(&subject, &reasons, &commands);
        let ([step], [text]) = (&verdict.steps[..], &verdict.doubts[..]) else {
            panic!("{verdict:?}")
        };
        assert_eq!(step.action, action);
        assert!(text.contains(&format!("run `{}`", step.command)), "{text}");
        let words = step.text.as_deref().unwrap();
        assert!(step.doubt == Some(0) && !words.contains("`jeton "), "{step:?}");
    }
}

#[test]
fn a_step_names_its_line_and_the_role_that_it_needs() {
    let user = UserName::new("mira").unwrap();
    let older = |device: &str, is_from_pki| Doubt::OlderProfile {
        device: device.to_owned(),
        is_from_pki,
        label: String::new(),
        last_seen: None,
    };
    let reasons = Reasons {
        open_ways: [WayInKind::Device, WayInKind::Password]
            .map(|kind| WayIn::new(kind, "", ""))
            .into(),
        doubts: vec![Doubt::NoServer, older("mira.1", false), older("mira.2", true)],
        older_profiles_elsewhere: vec!["mira.1".to_owned(), "mira.3".to_owned()],
        ..Reasons::default()
    };
    let subject = VerdictSubject::User(JudgedUser::new(user));
    let steps = decide(&subject, &reasons, &CommandLines::default()).steps;
    let found = steps
        .iter()
        .map(|it| (it.target.as_deref().unwrap(), it.open_way, it.doubt, it.role.unwrap()));
    let expected = [
        ("mira", Some(1), None, AdminRole::Admin),
        ("mira.1", None, Some(1), AdminRole::Operator),
        ("mira.2", None, Some(2), AdminRole::Admin),
        ("mira.3", None, None, AdminRole::Admin),
    ];
    assert_eq!(Vec::from_iter(found), expected);
}
