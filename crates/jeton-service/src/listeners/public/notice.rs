//! The page that people see when a request is refused: what happened and what to do.
//!
//! The table of refusals has one line for programs. No arm is a `_` here either. The texts are in
//! `locales/`.

use jeton_api::texts::share::{Html, Language, LocalizedTime};
use jeton_core::token::UnixSeconds;
use jeton_net::http_server::UnknownClient;
use jeton_redeem::{Reason, Refusal};

use super::link_history::{DeliveredFiles, HolderAccess, LinkHistory};
use super::platform::ClientSystem;
use super::refusal::Denial;

/// A page without a profile.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Notice {
    language: Language,
    pub(super) title: String,
    /// A line above the text: when the link expired, or which account was refused.
    pub(super) when: Option<Html>,
    pub(super) text: String,
    /// A code for the administrator.
    pub(super) code: Option<String>,
    /// The address and the message of the page's button.
    pub(super) button: Option<(String, &'static str)>,
    /// The address at which the reader signs in with another account.
    pub(super) other_account: Option<String>,
    /// The message about a file that was downloaded before, and the system on which to import it.
    pub(super) import: Option<(&'static str, ClientSystem)>,
    pub(super) is_refusal: bool,
}

impl Notice {
    /// Returns the notice with the message `title`, and the message `text` below it.
    pub(super) fn new(language: Language, title: &str, text: &str) -> Self {
        let title = language.text(title);
        let text = language.text(text);
        Self {
            language,
            title,
            when: None,
            text,
            code: None,
            button: None,
            other_account: None,
            import: None,
            is_refusal: true,
        }
    }

    /// Returns the notice of `denial` at `now`.
    pub(super) fn for_denial(denial: &Denial, language: Language, now: UnixSeconds) -> Self {
        let notice = |title: &str, text: &str| Self::new(language, title, text);
        match denial {
            Denial::Redemption(refused) => refusal_notice(&refused.refusal, language, now),
            Denial::Link(_) => notice("not-found", "not-found-text"),
            Denial::Prefetch | Denial::Embedded | Denial::CrossSite => {
                notice("open-itself", "open-itself-text").unspent()
            }
            Denial::Range | Denial::Resume => notice("whole-file", "whole-file-text").unspent(),
            Denial::TooManyRequests(wait) => {
                let seconds = wait.as_secs().saturating_add(1);
                let text = language.message("too-many-text").count("count", seconds).plain();
                Self { text, ..notice("too-many", "try-again") }.unspent().try_again()
            }
            Denial::UnknownClient(cause) => {
                let text = match cause {
                    UnknownClient::NoHeader => "bad-proxy-text",
                    UnknownClient::OtherHeader | UnknownClient::NotAnAddress => {
                        "unreadable-address-text"
                    }
                    UnknownClient::OnlyProxies => "taken-for-proxy-text",
                };
                notice("bad-proxy", text).unspent()
            }
            Denial::PageInClient => notice("open-itself", "page-in-client").unspent(),
            Denial::BodyTooLarge | Denial::CertificateRequest(_) => {
                notice("bad-request", "bad-request-text").unspent()
            }
            Denial::BodyIncomplete => notice("incomplete", "incomplete-text").unspent().try_again(),
        }
    }

    /// Adapts the notice of a link that is refused for good, for this `reason`, to its `history`.
    pub(super) fn with_history(
        self,
        reason: Reason,
        history: LinkHistory,
        system: ClientSystem,
    ) -> Self {
        let language = self.language;
        let can_sign_in = history.is_from_account;
        // A reader who comes back to a used link wants to know why the VPN has stopped working.
        let title = match (history.files, reason) {
            (Some(DeliveredFiles::Revoked), Reason::UsedUp) => language.text("profile-revoked"),
            _ => self.title,
        };
        let text = match (history.files, reason) {
            // These readers cannot get a new link, so the page must not tell them to ask for one.
            _ if history.access == HolderAccess::Blocked => language.text("blocked-text"),
            _ if history.access == HolderAccess::PastLastDay => language.text("access-ended-text"),
            (Some(DeliveredFiles::Working), _) if can_sign_in => language.text("account-used-text"),
            _ if can_sign_in => language.text("account-new-link"),
            (Some(DeliveredFiles::Working), Reason::Revoked) => language.text("revoked-used-text"),
            (Some(DeliveredFiles::Revoked), Reason::Expired) => {
                let facts = ["repeat-revoked", "expired-used-text"].map(|id| language.text(id));
                format!("{} {}", self.text, facts.join(" "))
            }
            (Some(_), Reason::Expired) => {
                format!("{} {}", self.text, language.text("expired-used-text"))
            }
            _ => self.text,
        };
        let import = match history.files {
            Some(DeliveredFiles::Working) => Some(("file-still-works", system)),
            Some(DeliveredFiles::Unknown) => Some(("file-import", system)),
            Some(DeliveredFiles::Broken | DeliveredFiles::Revoked) | None => None,
        };
        Self { title, text, import, ..self }
    }

    /// Puts the message `id` before the text.
    pub(super) fn beginning_with(self, id: &str) -> Self {
        Self { text: format!("{} {}", self.language.text(id), self.text), ..self }
    }

    /// Adds that the download can be repeated for so many more seconds.
    pub(super) fn repeatable_for(self, seconds: u64) -> Self {
        Self {
            text: format!("{} {}", self.text, free_repeat_terms(self.language, seconds)),
            ..self
        }
    }

    fn at(self, id: &str, time: &LocalizedTime) -> Self {
        let when = self.language.message(id).markup("date", &time.date);
        Self { when: Some(when.part("relative", time.relative.clone()).html()), ..self }
    }

    /// Adds that nothing was used up.
    pub(super) fn unspent(self) -> Self {
        Self { text: format!("{} {}", self.text, self.language.text("nothing-used")), ..self }
    }

    pub(super) fn try_again(self) -> Self {
        self.leading_to(String::new(), "try-again")
    }

    /// Adds a button with the message `label`. An empty `address` is that of the page itself.
    pub(super) fn leading_to(self, address: String, label: &'static str) -> Self {
        Self { button: Some((address, label)), ..self }
    }

    pub(super) fn good_news(self) -> Self {
        Self { is_refusal: false, ..self }
    }
}

/// Says what repeating a download gives and costs, and that this ends in so many `seconds`.
pub(super) fn free_repeat_terms(language: Language, seconds: u64) -> String {
    language.message("free-repeat").part("relative", language.in_seconds(seconds)).plain()
}

/// Returns the notice of a refused redemption, in the order of the checks.
fn refusal_notice(refusal: &Refusal, language: Language, now: UnixSeconds) -> Notice {
    let notice = |title: &str, text: &str| Notice::new(language, title, text);
    match refusal {
        // The same for every token that is not verified.
        Refusal::Unverified(_) | Refusal::NotAProfileToken => notice("not-found", "not-found-text"),
        Refusal::NotYet(at) => notice("not-yet", "not-yet-text")
            .unspent()
            .at("valid-on", &language.beginning(*at, now)),
        Refusal::Expired(at) => {
            notice("expired", "ask-for-new").at("expired-on", &language.end(*at, now))
        }
        Refusal::ClockUncertain => notice("later", "later-text").unspent().try_again(),
        Refusal::OutsideNetwork(_) => notice("network", "network-text").unspent(),
        Refusal::Revoked => notice("revoked", "ask-for-new"),
        Refusal::BeforeLedger => notice("invalid", "before-ledger-text"),
        Refusal::AutologinDenied => notice("not-permitted", "not-permitted-text").unspent(),
        Refusal::NoProfile(_) => notice("no-profile", "no-profile-text").unspent(),
        Refusal::NotImportable | Refusal::NotSigned => {
            notice("bad-request", "bad-request-text").unspent()
        }
        Refusal::UsedUp => notice("used-up", "used-up-text"),
        Refusal::NotRepeatable { uses_left } => {
            let left = language.message("mail-fact").part("label", language.text("uses-left"));
            let count = uses_left.map_or_else(|| language.text("unlimited"), |it| it.to_string());
            let when = Some(left.part("value", count).html());
            // A browser is at `/t/T/R/profile.ovpn`, so this leads to the page of the link.
            Notice { when, ..notice("not-repeatable", "not-repeatable-text") }
                .leading_to("../".to_owned(), "paste-continue")
        }
        Refusal::DeviceLimit => notice("limit-title", "limit-link-text").unspent(),
        Refusal::AccessEnded => notice("invalid", "access-ended-text"),
        Refusal::ClaimsMismatch => notice("invalid", "ask-for-new"),
        Refusal::LedgerUnavailable(_)
        | Refusal::LedgerOverloaded
        | Refusal::ClientGone
        | Refusal::CannotConnect(_)
        | Refusal::KeyMissing(_)
        | Refusal::NoIssuer(_)
        | Refusal::ProfileUnreadable(_) => notice("shortly", "shortly-text").unspent().try_again(),
        Refusal::OutcomeUnknown(_) | Refusal::NotIssued(_) => {
            notice("shortly", "unfinished-text").try_again()
        }
    }
}
