//! Renders the pages below `/account`, and words each refusal for the user.

use actix_web::http::StatusCode;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_access::access::OwnDeviceVerdict;
use jeton_api::texts::share::{Html, Language};
use jeton_core::token::UnixSeconds;
use jeton_ledger::Note;
use jeton_net::web_security::set_cookie;

use crate::listeners::public::listener::PublicListener;
use crate::listeners::public::notice::Notice;
use crate::listeners::public::page::Site;
use crate::listeners::public::route::Route;
use crate::sign_in::{
    AccountCode, AccountView, NameObstacle, OwnDevice, RefusedSignIn, SessionText, SignInRefusal,
};

/// The pages for one request.
pub(super) struct AccountPages<'a> {
    site: Site<'a>,
    listener: &'a PublicListener,
}

/// The page of a person who is not signed in.
#[derive(Template)]
#[template(path = "welcome.html")]
struct WelcomePage<'a> {
    site: Site<'a>,
    language: Language,
    /// The messages that say why the person is not signed in, and what was therefore not done.
    remarks: &'a [&'static str],
    sign_in: String,
}

/// The page of a user's devices.
#[derive(Template)]
#[template(path = "account.html")]
struct OwnDevicesPage<'a> {
    site: Site<'a>,
    language: Language,
    now: UnixSeconds,
    view: &'a AccountView,
    /// The message that says what the last form has done.
    remark: Option<&'static str>,
    /// What is left of the device that was just revoked.
    revoked: Option<&'a OwnDeviceVerdict>,
    /// The path to which the forms are sent.
    action: String,
    form_token: &'a str,
    suggested_label: &'a str,
}

impl OwnDevicesPage<'_> {
    fn expiry(&self, device: &OwnDevice) -> Html {
        let id = if device.is_expired { "device-expired" } else { "device-valid-until" };
        let date = self.language.end(device.expires_at, self.now).date;
        self.language.message(id).markup("date", date).html()
    }

    /// Returns the message `id` about the device with this `name`.
    fn about(&self, id: &str, name: &str) -> Html {
        self.language.message(id).with("device", name).html()
    }

    fn due(&self, device: &OwnDevice) -> String {
        let relative = self.language.end(device.expires_at, self.now).relative;
        self.language.message("device-due").part("relative", relative).plain()
    }

    /// Says how many devices count for the limit, and what to do if there is no room for another.
    fn usage(&self) -> String {
        let (used, limit) = (self.view.devices_in_use() as u64, self.view.device_limit.into());
        // An administrator's links are not limited, and the limit may have been lowered.
        let id = if used > limit { "over-limit" } else { "add-count" };
        let usage = self.language.message(id).count("used", used).count("limit", limit).plain();
        if used == limit { format!("{usage} {}", self.language.text("limit-text")) } else { usage }
    }
}

impl<'a> AccountPages<'a> {
    pub(super) fn new(request: &HttpRequest, listener: &'a PublicListener) -> Self {
        Self { site: Site::for_request(request, listener), listener }
    }

    pub(super) fn welcome(&self, status: StatusCode, remarks: &[&'static str]) -> HttpResponse {
        let site = self.site;
        let sign_in = self.path(Route::SignIn);
        let page = WelcomePage { site, language: site.language, remarks, sign_in };
        site.render(HttpResponse::build(status), &page)
    }

    pub(super) fn devices(
        &self,
        view: &AccountView,
        form_token: &str,
        suggested_label: &str,
        remark: Option<&'static str>,
        revoked: Option<&OwnDeviceVerdict>,
    ) -> HttpResponse {
        let page = OwnDevicesPage {
            site: self.site,
            language: self.site.language,
            now: self.listener.now(),
            view,
            remark,
            revoked,
            action: self.path(Route::Account),
            form_token,
            suggested_label,
        };
        self.site.render(HttpResponse::Ok(), &page)
    }

    pub(super) fn test_finished(&self) -> HttpResponse {
        self.show(StatusCode::OK, &self.notice("test-finished", "test-finished-text").good_news())
    }

    /// Returns the page for a form that is not the user's, or is out of date. `consequence` is the
    /// message that says what therefore remains as it was.
    pub(super) fn foreign_form(
        &self,
        status: StatusCode,
        consequence: Option<&str>,
    ) -> HttpResponse {
        let mut notice = self.about_devices("change-refused", "other-site-text");
        notice.when = consequence.map(|id| self.site.language.html(id));
        self.show(status, &notice)
    }

    pub(super) fn bad_label(&self) -> HttpResponse {
        let mut notice = self.about_devices("change-refused", "bad-label-text");
        let message = self.site.language.message("bad-label-text");
        notice.text = message.count("limit", Note::LEN_MAX as u64).plain();
        self.show(StatusCode::BAD_REQUEST, &notice)
    }

    pub(super) fn refusal(&self, refusal: SignInRefusal) -> HttpResponse {
        self.refused(&refusal.into())
    }

    /// Returns the page for a revocation that was refused. The device may be a lost phone, so the page
    /// must say that it still works.
    pub(super) fn not_revoked(&self, refusal: SignInRefusal) -> HttpResponse {
        if refusal == SignInRefusal::SessionEnded {
            return self.session_ended(&["not-revoked", "session-ended"]);
        }
        if !matches!(refusal, SignInRefusal::Unavailable(_) | SignInRefusal::TooOften) {
            return self.refusal(refusal);
        }
        let mut notice = self.about_devices("change-refused", "sign-in-unavailable-text");
        notice.when = Some(self.site.language.html("not-revoked"));
        self.show(refusal.status(), &notice)
    }

    fn session_ended(&self, remarks: &[&'static str]) -> HttpResponse {
        let mut response = self.welcome(SignInRefusal::SessionEnded.status(), remarks);
        set_cookie(&mut response, &SessionText::removal());
        response
    }

    /// Returns the page of a refusal. It names the account and offers another, because the provider
    /// would send the same account again without asking.
    pub(super) fn refused(&self, refused: &RefusedSignIn) -> HttpResponse {
        let refusal = &refused.refusal;
        let failed = |text| self.about_sign_in("sign-in-failed", text);
        let no_access = |text| self.notice("no-access", text);
        let later = |title| {
            let notice = self.notice(title, "sign-in-unavailable-text");
            notice.leading_to(self.path(Route::Account), "try-again")
        };
        let mut notice = match refusal {
            SignInRefusal::SessionEnded => return self.session_ended(&["session-ended"]),
            SignInRefusal::Unavailable(_) => later("sign-in-unavailable"),
            SignInRefusal::TooOften => later("too-many"),
            SignInRefusal::AttemptLost => failed("sign-in-lost-text"),
            SignInRefusal::Denied(_) => failed("sign-in-denied-text"),
            SignInRefusal::BadAnswer(_) => failed("sign-in-invalid-text"),
            SignInRefusal::NotAdmitted => no_access("not-admitted-text"),
            SignInRefusal::TooManyGroups => no_access("too-many-groups-text"),
            SignInRefusal::Blocked => no_access("blocked-text"),
            SignInRefusal::AccessEnded => no_access("access-ended-text"),
            SignInRefusal::NeedsApproval(obstacle, account) => {
                self.needs_approval(obstacle, AccountCode(*account))
            }
            SignInRefusal::NoDevice => self.about_devices("change-refused", "no-device-text"),
            SignInRefusal::DeviceLimit => self.about_devices("limit-title", "limit-text"),
            SignInRefusal::NoLink => self.about_devices("change-refused", "no-new-profile-text"),
            SignInRefusal::OutcomeUnknown => {
                self.about_devices("change-unknown", "change-unknown-text")
            }
        };
        let named =
            |name: &String| self.site.language.message("refused-account").with("user", name).html();
        notice.when = refused.account.as_ref().map(named);
        notice.other_account = refused.may_be_wrong_account().then(|| self.other_account());
        self.show(refusal.status(), &notice)
    }

    /// Returns the page of a code once more.
    pub(super) fn code(&self, code: AccountCode) -> HttpResponse {
        self.show(StatusCode::FORBIDDEN, &self.code_notice(code))
    }

    fn code_notice(&self, code: AccountCode) -> Notice {
        let mut notice = self.about_sign_in("needs-approval", "send-code");
        notice.code = Some(code.to_string());
        notice.other_account = Some(self.other_account());
        notice
    }

    fn other_account(&self) -> String {
        format!("{}?other=true", self.path(Route::SignIn))
    }

    fn needs_approval(&self, obstacle: &NameObstacle, code: AccountCode) -> Notice {
        let language = self.site.language;
        let cause = match obstacle {
            NameObstacle::Taken(user) => {
                language.message("name-taken-text").with("user", user.as_str()).plain()
            }
            NameObstacle::Missing | NameObstacle::Unusable => language.text("name-unusable-text"),
            NameObstacle::Unverified => language.text("name-unverified-text"),
            NameObstacle::ServerUnreadable | NameObstacle::AfterRestore => {
                language.text("names-unknown-text")
            }
        };
        let mut notice = self.code_notice(code);
        notice.text = format!("{cause} {}", notice.text);
        notice
    }

    fn about_sign_in(&self, title: &str, text: &str) -> Notice {
        self.notice(title, text).leading_to(self.path(Route::SignIn), "try-again")
    }

    fn about_devices(&self, title: &str, text: &str) -> Notice {
        self.notice(title, text).leading_to(self.path(Route::Account), "my-devices")
    }

    fn notice(&self, title: &str, text: &str) -> Notice {
        Notice::new(self.site.language, title, text)
    }

    fn show(&self, status: StatusCode, notice: &Notice) -> HttpResponse {
        self.site.notice(HttpResponse::build(status), notice)
    }

    fn path(&self, route: Route) -> String {
        self.listener.public_path(route.pattern())
    }
}
