//! Decides who gets no link. `mint`, `sacli`, the API and the pages all ask this. Pure.
//!
//! The ledger refuses the links of a user who is blocked or past the last day. It knows only exact
//! names, so it would accept a link for `Lars` while `lars` is blocked. That link is withheld, too.

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use jeton_core::token::UserName;
use thiserror::Error;

use super::access_end::set_until_command;
use crate::names::{NameState, ResolvedName};

/// Why a name gets no link.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
#[error("{user} is {}", self.state())]
pub struct Withholding {
    /// The user who has no access.
    user: UserName,
    /// `false` if the user is past the last day.
    pub is_blocked: bool,
    /// Whether the link is for another name, which may be the same login.
    is_other_name: bool,
}

impl Withholding {
    /// Returns why `name` gets no link, if that is so. If the administrator `sets_last_day` for that
    /// very user, the stored day does not count.
    pub fn find(name: &ResolvedName, sets_last_day: bool) -> Option<Self> {
        let (user, state) = match name.state {
            // A block of a stray spelling must not lock out the real user.
            Some(NameState::Active) => return None,
            Some(state @ NameState::Blocked) => (&name.user, state),
            Some(state @ NameState::PastLastDay) if !sets_last_day => (&name.user, state),
            Some(NameState::PastLastDay | NameState::Idle) | None => {
                let near = name.near.iter().find(|it| !it.is_typo && it.state.is_shut_out())?;
                (&near.user, near.state)
            }
        };
        Some(Self {
            user: user.clone(),
            is_blocked: state == NameState::Blocked,
            is_other_name: *user != name.user,
        })
    }

    const fn state(&self) -> &'static str {
        if self.is_blocked { "blocked" } else { "past the last day of access" }
    }

    /// Returns the error, with the command that gives the user access again.
    pub fn to_failure(&self) -> Failure {
        let user = &self.user;
        let command = if self.is_blocked {
            format!("jeton user unblock {}", shell::operand(user.as_str()))
        } else {
            set_until_command(user, "WHEN")
        };
        let advice = if self.is_other_name {
            ". Both names may be one login, so another person needs a clearly different name"
        } else {
            ""
        };
        Failure::new(self, format!("if {user} should have access again, run `{command}`{advice}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::names::NameHistory::{HadDevice, NoDevice, OnlyBlocked};
    use crate::names::NameState::{Active, Blocked, Idle, PastLastDay};
    use crate::names::{KnownUser, KnownUsers, NameQuestion, NameSource};

    fn withheld(name: &str, source: NameSource, sets_last_day: bool) -> Option<String> {
        let users = [
            ("lars", Blocked, HadDevice),
            ("old", PastLastDay, HadDevice),
            ("zoe\u{308}", Blocked, OnlyBlocked),
            ("Tom Weber <tom@x.test>", Blocked, HadDevice),
            ("Tim", Blocked, OnlyBlocked),
            ("tim", Active, NoDevice),
            ("Ex", Blocked, HadDevice),
            ("ex", Idle, NoDevice),
        ];
        let users = KnownUsers::new(users.map(|(name, state, history)| KnownUser {
            name: name.parse().unwrap(),
            address: (name == "lars").then(|| "l.berg@x.test".parse().unwrap()),
            state,
            history,
            devices: 0,
            until: None,
        }));
        let name = users.resolve(&name.parse().unwrap(), NameQuestion::to_give(source));
        Withholding::find(&name, sets_last_day).map(|it| it.user.as_str().to_owned())
    }

    #[test]
    fn withholds_a_link_that_would_be_refused_or_would_bypass_a_block() {
        for (names, expected) in [
            ("lars|Lars|lars,|lars@x.test|Lars <lars@x.test>|l.berg@x.test", Some("lars")),
            ("old|OLD|old;", Some("old")),
            ("ZO\u{cb}", Some("zoe\u{308}")),
            ("Tom Weber <tom@x.test>|tom@x.test", Some("Tom Weber <tom@x.test>")),
            ("Tim|TIM", Some("Tim")),
            ("ex", Some("Ex")),
            ("anna|tim|lasr|lars2|lars-phone", None),
        ] {
            for name in names.split('|') {
                for source in NameSource::ALL {
                    assert_eq!(withheld(name, source, false).as_deref(), expected, "{name}");
                }
            }
        }
    }

    #[test]
    fn a_new_last_day_helps_only_the_user_who_gets_it() {
        for (name, expected) in [("old", None), ("OLD", Some("old")), ("lars", Some("lars"))] {
            assert_eq!(withheld(name, NameSource::Typed, true).as_deref(), expected, "{name}");
        }
    }
}
