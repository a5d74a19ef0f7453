//! Reads the action of an operator from its sentence, which is all that lines before 0.11 have. No
//! other code reads a sentence. Pure.

use jeton_core::token::UserName;
use jeton_ledger::EmailOutcome;

use super::action::{ActionKind, EmailFacts, LinkAction, LinkStep, OperatorAction};

/// Precedes the email address.
const MAILED_TO: &str = " mailed to ";

/// How the sentence about an attempt to email a link begins.
const ATTEMPTS: [(&str, EmailOutcome); 3] = [
    ("had the link ", EmailOutcome::Sent),
    ("may have had the link ", EmailOutcome::Unknown),
    ("failed to have the link ", EmailOutcome::Failed),
];

/// Returns the action that `did` describes. `user` is the field of that name in the line.
pub(super) fn action(did: &str, user: Option<&UserName>) -> OperatorAction {
    let certain = did.strip_prefix("perhaps ");
    let is_uncertain = certain.is_some();
    let did = certain.unwrap_or(did);
    let kind = if let Some(link) = user.and_then(|user| link_action(did, user)) {
        ActionKind::Link(Box::new(link))
    } else if let Some(user) = user
        && let Some(changes) = did.strip_prefix(&format!("set for {user}: "))
    {
        ActionKind::Settings { user: user.clone(), changes: changes.to_owned() }
    } else if let Some(change) = did.strip_prefix("cluster: ") {
        ActionKind::Cluster(change.to_owned())
    } else if let Some((start, _address)) = did.split_once(MAILED_TO) {
        // Viewers would see an address that stays in the sentence.
        ActionKind::Other(format!("{start}{MAILED_TO}[hidden]"))
    } else {
        ActionKind::Other(did.to_owned())
    };
    OperatorAction { kind, is_uncertain }
}

fn link_action(did: &str, user: &UserName) -> Option<LinkAction> {
    let attempt = ATTEMPTS.into_iter().find_map(|(start, it)| Some((did.strip_prefix(start)?, it)));
    let (step, kind, rest) = if let Some((rest, _outcome)) = attempt {
        (LinkStep::Emailed, None, rest)
    } else {
        let (verb, rest) = did.split_once(' ')?;
        let step = match verb {
            "minted" => LinkStep::Minted,
            "recorded" => LinkStep::Recorded,
            _ => return None,
        };
        let (kind, rest) = rest.split_once("token ")?;
        (step, kind.trim_end().parse().ok(), rest)
    };
    let (id, rest) = rest.split_once(' ')?;
    let rest = rest.strip_prefix(&format!("for {user}"))?;

    let email = if rest.is_empty() {
        None
    } else {
        let (joint, rest) = rest.split_once(MAILED_TO)?;
        let outcome = match attempt {
            Some((_, outcome)) => outcome,
            None if joint == "," => EmailOutcome::Sent,
            None => EmailOutcome::Unknown,
        };
        let (to, problem) = rest.split_once(": ").map_or((rest, None), |(to, it)| (to, Some(it)));
        Some(EmailFacts { to: to.parse().ok(), outcome, problem: problem.map(str::to_owned) })
    };
    Some(LinkAction { step, id: id.parse().ok()?, user: user.clone(), kind, email })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "AAAAAAEBAQEBAQEBAQEBAQ";

    #[test]
    fn reads_each_sentence_into_fields_that_say_the_same() {
        use EmailOutcome::{Failed, Sent, Unknown};
        let user = UserName::new("a mailed to b").unwrap();
        for (start, end, outcome) in [
            ("minted token", "", None),
            ("perhaps minted autologin token", ", to be mailed to secret@a.org", Some(Unknown)),
            ("recorded user-locked token", ", mailed to secret@a.org", Some(Sent)),
            ("had the link", " mailed to secret@a.org", Some(Sent)),
            ("may have had the link", " mailed to secret@a.org: no answer", Some(Unknown)),
            (
                "failed to have the link",
                " mailed to secret@a.org: 550: <secret@a.org>",
                Some(Failed),
            ),
        ] {
            let did = format!("{start} {ID} for {user}{end}");
            let mut read = action(&did, Some(&user));
            assert_eq!(read.to_string(), did);
            let link = read.link().unwrap();
            assert_eq!(link.email.as_ref().map(|email| email.outcome), outcome, "{did}");
            read.hide_address();
            assert!(!format!("{read} {read:?}").contains("secret"), "{read:?}");
        }
    }

    #[test]
    fn a_sentence_of_another_form_loses_its_address() {
        let read = action(&format!("minted token {ID} for bob, mailed to secret@a.org"), None);
        assert_eq!(read.to_string(), format!("minted token {ID} for bob, mailed to [hidden]"));
    }

    #[test]
    fn tells_the_other_changes_apart() {
        let user = UserName::new("bob").unwrap();
        let changes = "no last day".to_owned();
        for (did, kind) in [
            ("set for bob: no last day", ActionKind::Settings { user: user.clone(), changes }),
            ("cluster: removed 1", ActionKind::Cluster("removed 1".to_owned())),
            ("blocked user bob", ActionKind::Other("blocked user bob".to_owned())),
        ] {
            assert_eq!(action(did, Some(&user)), kind.into());
        }
    }
}
