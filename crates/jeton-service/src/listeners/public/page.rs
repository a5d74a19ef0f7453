//! The pages for people, from the templates in `templates/`.
//!
//! Each page contains its style, which the policy allows by its hash. It has no script and loads
//! nothing: the logo is a part of it. Everything from outside is escaped.

use std::borrow::Borrow;
use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

use actix_web::http::StatusCode;
use actix_web::http::header::{self, AcceptLanguage, Header as _, HeaderName};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use askama::Template;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jeton_api::texts::share::{Html, Language, LocalizedTime, Sender};
use jeton_core::profile::{Passwords, Prompt};
use jeton_core::token::ProfileKind;
use jeton_ledger::Platform;
use sha2::{Digest as _, Sha256};

use super::listener::PublicListener;
use super::negotiation::negotiate;
use super::notice::{Notice, free_repeat_terms};
use super::platform::{ClientApp, ClientSystem};
use super::qr_codes::QrCode;

/// The style of all pages.
pub(super) const STYLE: &str = concat!(
    include_str!("../../../templates/palette.css"),
    include_str!("../../../templates/jeton.css")
);

const X_ROBOTS_TAG: HeaderName = HeaderName::from_static("x-robots-tag");

/// Allows a page its style and a form that is sent to this listener.
static POLICY: LazyLock<String> = LazyLock::new(|| {
    let hash = BASE64_STANDARD.encode(Sha256::digest(STYLE));
    format!(
        "default-src 'none'; style-src 'sha256-{hash}'; form-action 'self'; \
         frame-ancestors 'none'; base-uri 'none'"
    )
});

/// What all pages have: whose they are, and the language of their reader.
#[derive(Clone, Copy)]
pub(super) struct Site<'a> {
    host: &'a str,
    pub(super) sender: &'a Sender,
    pub(super) language: Language,
}

/// The messages that describe a kind of profile.
pub(super) struct KindTexts {
    /// `None` without passwords, because all kinds then work alike.
    name: Option<&'static str>,
    asks: &'static str,
    about: &'static str,
}

/// The page of a valid link.
#[derive(Template)]
#[template(path = "share.html")]
pub(super) struct SharePage<'a> {
    pub(super) site: Site<'a>,
    pub(super) language: Language,
    pub(super) user: &'a str,
    /// `None` if jeton cannot tell what the profile asks for.
    pub(super) kind: Option<KindTexts>,
    /// Uses left; `None` if unlimited.
    pub(super) uses_left: Option<u32>,
    pub(super) uses_unit: String,
    pub(super) expires: LocalizedTime,
    /// When a profile that is downloaded now stops working.
    pub(super) profile_end: Option<LocalizedTime>,
    /// The network that the link is bound to.
    pub(super) network: Option<String>,
    /// The clients that accept the profile, unless all do.
    pub(super) needs: Option<String>,
    pub(super) warns_of_network_manager: bool,
    pub(super) needs_tap: bool,
    pub(super) has_rejected_option: bool,
    /// The browser is inside an app, and may not save a file.
    pub(super) is_in_app: bool,
    /// The app to install first; `None` if none for this platform accepts the profile.
    pub(super) app: Option<ClientApp>,
    /// Whether the import is the main button, because the app is OpenVPN Connect.
    pub(super) prefers_import: bool,
    /// The link from which OpenVPN Connect imports the profile; `None` if it would reject it.
    pub(super) import: Option<&'a str>,
    /// The link for *Import from URL*, in pieces. It is one text for a person who copies it, and
    /// none for a scanner that searches the page's source.
    pub(super) address: Vec<&'a str>,
    /// The path to which the download form is sent.
    pub(super) action: &'a str,
    /// The download that this browser has begun, if it was counted and can be repeated.
    pub(super) repeat: Option<FreeRepeat>,
    /// Whether the button gives another key than the download that can be repeated.
    pub(super) is_for_another_device: bool,
    /// The device that a download revokes.
    pub(super) replaces: Option<String>,
    pub(super) qr: Option<Arc<QrCode>>,
    /// The path of the reader's devices, if the reader has signed in.
    pub(super) devices: Option<String>,
}

/// A download that can be repeated without spending a further use.
pub(super) struct FreeRepeat {
    /// The path of the file.
    pub(super) file: String,
    pub(super) seconds_left: u64,
}

/// When the page with the instructions downloads the file.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum DownloadStart {
    AtOnce,
    /// The reader has come back, and may already have the file.
    OnRequest,
}

/// The page that begins a download.
#[derive(Template)]
#[template(path = "download.html")]
struct InstructionsPage<'a> {
    site: Site<'a>,
    language: Language,
    steps: ImportSteps,
    start: DownloadStart,
    repeat: &'a FreeRepeat,
    /// The path of the reader's devices, if the reader has signed in.
    devices: Option<String>,
}

/// What to do with a file that was downloaded, as a part of a page.
#[derive(Template)]
#[template(path = "import_steps.html")]
struct ImportSteps {
    language: Language,
    system: ClientSystem,
}

/// The page where a person pastes a link.
#[derive(Template)]
#[template(path = "connect.html")]
pub(super) struct ConnectPage<'a> {
    pub(super) site: Site<'a>,
    pub(super) language: Language,
    /// The path to which the form is sent.
    pub(super) action: &'a str,
    /// What was pasted is not a link to a profile.
    pub(super) is_wrong: bool,
    /// The path at which a person signs in, if that is possible.
    pub(super) sign_in: Option<String>,
}

/// The page of a request that is refused.
#[derive(Template)]
#[template(path = "notice.html")]
struct NoticePage<'a> {
    site: Site<'a>,
    language: Language,
    notice: &'a Notice,
    /// The message about a file that was downloaded before, and how to import that file.
    import: Option<(&'static str, ImportSteps)>,
}

impl<'a> Site<'a> {
    pub(super) fn for_request(request: &HttpRequest, listener: &'a PublicListener) -> Self {
        let accepted = AcceptLanguage::parse(request).unwrap_or(AcceptLanguage(Vec::new()));
        let language = negotiate(&listener.sender.languages, &accepted);
        Self { host: listener.public_url().host(), sender: &listener.sender, language }
    }

    pub(super) fn name(self) -> &'a str {
        let name = self.sender.name.as_deref().unwrap_or(self.host);
        // An IP address in the place of a brand looks like phishing.
        let is_address = name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        if is_address { "VPN" } else { name }
    }

    /// Returns the sentence that says whom to ask.
    pub(super) fn contact(self) -> Option<Html> {
        let contact = self.sender.contact.as_ref()?;
        Some(self.language.message("contact").markup("contact", contact.html()).html())
    }

    /// Returns the page that begins the download of `repeat`.
    pub(super) fn download(
        self,
        system: ClientSystem,
        repeat: &FreeRepeat,
        start: DownloadStart,
        devices: Option<String>,
    ) -> HttpResponse {
        let mut head = HttpResponse::Ok();
        if start == DownloadStart::AtOnce {
            head.insert_header((header::REFRESH, format!("0; url={}", repeat.file)));
        }
        self.render(
            head,
            &InstructionsPage {
                site: self,
                language: self.language,
                steps: ImportSteps { language: self.language, system },
                start,
                repeat,
                devices,
            },
        )
    }

    /// Returns a page with a notice. `head` has its status.
    pub(super) fn notice(self, head: HttpResponseBuilder, notice: &Notice) -> HttpResponse {
        let language = self.language;
        let import = notice.import.map(|(lead, system)| (lead, ImportSteps { language, system }));
        self.render(head, &NoticePage { site: self, language, notice, import })
    }

    pub(super) fn render(
        self,
        mut head: HttpResponseBuilder,
        page: &impl Template,
    ) -> HttpResponse {
        let images = if self.sender.logo.is_some() { "; img-src data:" } else { "" };
        match page.render() {
            Ok(html) => head
                .insert_header((header::CONTENT_TYPE, "text/html; charset=utf-8"))
                .insert_header((header::CONTENT_LANGUAGE, self.language.tag()))
                .insert_header((header::VARY, "Accept, Accept-Language, User-Agent"))
                .insert_header((header::CONTENT_SECURITY_POLICY, format!("{}{images}", *POLICY)))
                .insert_header((X_ROBOTS_TAG, "noindex"))
                .body(html),
            Err(error) => {
                tracing::error!(target: "jeton::request", %error, "a page cannot be rendered");
                head.status(StatusCode::INTERNAL_SERVER_ERROR).finish()
            }
        }
    }
}

impl KindTexts {
    /// Returns the messages for a profile of `kind` whose text has this `prompt`, or `None` if the
    /// profile may or may not ask for something.
    pub(super) fn new(kind: ProfileKind, prompt: Prompt, passwords: Passwords) -> Option<Self> {
        let (asks, about) = match prompt {
            _ if kind == ProfileKind::ServerLocked => ("asks-name", "about-name"),
            _ if passwords.are_asked_by(kind) => ("asks-password", "about-password"),
            Prompt::Login => ("asks-password", "about-password"),
            Prompt::Passphrase => ("asks-passphrase", "about-passphrase"),
            Prompt::Nothing => ("asks-nothing", "about-nothing"),
            Prompt::Unknown => return None,
        };
        let name = match kind {
            ProfileKind::UserLocked => "kind-user-locked",
            ProfileKind::Autologin => "kind-autologin",
            ProfileKind::ServerLocked => "kind-server-locked",
        };
        Some(Self { name: (passwords != Passwords::None).then_some(name), asks, about })
    }
}

impl ImportSteps {
    /// Returns the step with the message `id`, which links to OpenVPN Connect and to Tunnelblick.
    fn install(&self, id: &str) -> Html {
        let step = self.language.message(id).markup("app", ClientApp::TUNNELBLICK.link()).html();
        step.linking(ClientApp::connect_for(self.system).address)
    }
}

impl FreeRepeat {
    fn terms(&self, language: impl Borrow<Language>) -> String {
        free_repeat_terms(*language.borrow(), self.seconds_left)
    }
}

/// Returns the command that connects without a desktop.
fn command() -> Html {
    Html::element("code", &[("dir", "ltr")], "sudo openvpn --config FILE")
}

/// Returns the end of the name of a profile.
fn ending() -> Html {
    Html::element("b", &[("dir", "ltr")], ".ovpn")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn says_that_no_password_is_needed_only_if_nothing_asks_for_one() {
        use ProfileKind::{Autologin, ServerLocked, UserLocked};
        for (kind, prompt, passwords, asks) in [
            (UserLocked, Prompt::Nothing, Passwords::None, Some("asks-nothing")),
            (UserLocked, Prompt::Passphrase, Passwords::None, Some("asks-passphrase")),
            (UserLocked, Prompt::Login, Passwords::None, Some("asks-password")),
            (UserLocked, Prompt::Unknown, Passwords::None, None),
            (UserLocked, Prompt::Nothing, Passwords::Asked, Some("asks-password")),
            (Autologin, Prompt::Nothing, Passwords::Asked, Some("asks-nothing")),
            (ServerLocked, Prompt::Login, Passwords::Asked, Some("asks-name")),
        ] {
            let texts = KindTexts::new(kind, prompt, passwords);
            assert_eq!(texts.map(|texts| texts.asks), asks, "{kind} {prompt:?} {passwords:?}");
        }
    }
}
