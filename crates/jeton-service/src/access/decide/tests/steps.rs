//! The commands of a verdict for which the pages have a button.

use jeton_core::token::UserName;

use crate::access::decide::doubt::{CommandLines, Doubt};
use crate::access::decide::reasons::Reasons;
use crate::access::decide::verdict::{JudgedUser, VerdictSubject, decide};
use crate::api::verdict::StepAction;

#[test]
fn each_step_has_the_command_that_its_doubt_names() {
    let [user, other] = ["mira", "mira2"].map(|name| UserName::new(name).unwrap());
    let (device, label) = ("mira.1".to_owned(), String::new());
    let subject = VerdictSubject::User(JudgedUser::new(user.clone()));
    let commands = CommandLines { config_file: Some("/a b.toml".into()) };
    for (doubt, action) in [
        (Doubt::OlderProfile { device, label, last_seen: None }, StepAction::RevokeDevice),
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
    }
}
