//! The mail that carries a link: text and HTML, in the recipient's language.

use std::time::{Duration, UNIX_EPOCH};

use askama::Template;
use jeton_api::json::renewals::RenewalReason;
use jeton_api::texts::share::{Language, Sender};
use jeton_core::os::random;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::{error_chain, one_line, steers};
use jeton_core::token::{Claims, Nonce, UnixSeconds};
use jeton_ledger::Note;
use jeton_mint::Minted;
use jiff::tz::TimeZone;
use lettre::address::{Address, Envelope};
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Attachment, Mailbox, Message, MessageBuilder, MultiPart, SinglePart};
use zeroize::Zeroizing;

use super::error::{MailEffect, MailError};
use super::settings::MailConfig;

/// The id by which the HTML refers to the logo.
const LOGO_ID: &str = "logo@jeton";

/// The most characters that are kept of a person's name.
const NAME_LEN_MAX: usize = 100;

/// The person who gets a mail.
#[derive(Clone)]
pub struct Destination {
    pub address: MailAddress,
    name: Option<String>,
    /// `None` for the sender's first language.
    pub language: Option<Language>,
    renewal: Option<RenewalNotice>,
}

/// What a mail says about the device that its link renews.
#[derive(Clone)]
pub struct RenewalNotice {
    pub reason: RenewalReason,
    pub expires_at: UnixSeconds,
    /// The listed name of the device.
    pub device: String,
    pub label: Note,
    /// The operating system, as people call it.
    pub platform: Option<String>,
}

/// An alert or a report for the administrators. It never contains a link.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct AdminNotice {
    pub subject: String,
    pub text: String,
}

/// What all mails of one sender have in common.
pub(super) struct Letterhead {
    from: MailAddress,
    from_name: Option<String>,
    /// `share.name`, or else the host of the links.
    name: String,
    sender: Sender,
}

/// A whole mail, ready to be sent. It may have a link, so there is no `Debug`.
pub struct Letter {
    pub(super) to: MailAddress,
    pub(super) bytes: Zeroizing<Vec<u8>>,
}

/// What a mail says. It knows no link but the share link, or the page where users sign in.
#[derive(Template)]
#[template(path = "mail/link.html")]
struct LinkMail<'a> {
    language: Language,
    name: &'a str,
    person: Option<&'a str>,
    /// The claims of the link's token; `None` for a reminder, which has no token.
    claims: Option<&'a Claims>,
    link: &'a str,
    /// Why the user needs a new profile.
    renewal: Option<String>,
    /// Labels and their values.
    facts: Vec<(String, String)>,
    sender: &'a Sender,
    logo_id: Option<&'static str>,
}

impl Destination {
    /// The `name` may be any text: it is made one short line.
    pub fn new(address: MailAddress, name: Option<&str>, language: Option<Language>) -> Self {
        let name = name.map(|name| one_line(name).chars().take(NAME_LEN_MAX).collect::<String>());
        Self { address, name: name.filter(|name| !name.is_empty()), language, renewal: None }
    }

    /// Makes the mail say which device its link renews, and why.
    pub fn renewing(self, renewal: Option<RenewalNotice>) -> Self {
        Self { renewal, ..self }
    }
}

impl RenewalNotice {
    /// Returns words that differ for each device of a user, even if the labels do not.
    fn device_title(&self) -> String {
        let label = Some(self.label.as_str()).filter(|label| !label.is_empty());
        match label.or(self.platform.as_deref()) {
            Some(title) => format!("{title} ({})", self.device),
            None => self.device.clone(),
        }
    }

    fn text(&self, language: Language, now: UnixSeconds) -> String {
        let id = match self.reason {
            RenewalReason::Due if now < self.expires_at => "renewal-expiring",
            RenewalReason::Due => "renewal-expired",
            RenewalReason::Outdated => "renewal-outdated",
            // For all that jeton knows, these profiles still work.
            RenewalReason::Pki | RenewalReason::All => "renewal-phased-out",
        };
        let date = language.end_date(self.expires_at, &TimeZone::system());
        language.message(id).part("date", date).plain()
    }
}

impl Letterhead {
    pub(super) fn new(config: &MailConfig, sender: Sender, host: &str) -> Self {
        Self {
            from: config.from.clone(),
            from_name: config.from_name.clone().or_else(|| sender.name.clone()),
            name: sender.name.clone().unwrap_or_else(|| host.to_owned()),
            sender,
        }
    }

    pub(super) fn language(&self) -> Language {
        self.sender.languages.first()
    }

    /// Writes the mail with the share link of `minted`.
    pub(super) fn link(
        &self,
        to: &Destination,
        minted: &Minted,
        now: UnixSeconds,
    ) -> Result<Letter, MailError> {
        // With the id of the token, a mail that is sent again is the same mail to a mailbox.
        self.write(to, Some(minted), &minted.links.share, minted.claims.nonce, now)
    }

    /// Writes the mail that asks a user to sign in at `page` and replace a device.
    pub(super) fn reminder(
        &self,
        to: &Destination,
        page: &str,
        now: UnixSeconds,
    ) -> Result<Letter, MailError> {
        self.write(to, None, page, Nonce(random::bytes().map_err(unwritable)?), now)
    }

    fn write(
        &self,
        to: &Destination,
        minted: Option<&Minted>,
        link: &str,
        id: Nonce,
        now: UnixSeconds,
    ) -> Result<Letter, MailError> {
        let language = to.language.unwrap_or_else(|| self.language());
        // Mail programs show no SVG.
        let logo = self.sender.logo.as_ref().filter(|logo| logo.media_type() != "image/svg+xml");
        let mut facts = minted.map(|minted| token_facts(minted, language)).unwrap_or_default();
        let device = to.renewal.as_ref().map(RenewalNotice::device_title);
        if let Some(device) = &device {
            facts.insert(0, (language.text("renewal-device"), device.clone()));
        }

        let mail = LinkMail {
            language,
            name: &self.name,
            person: to.name.as_deref(),
            claims: minted.map(|minted| &minted.claims),
            link,
            renewal: to.renewal.as_ref().map(|renewal| renewal.text(language, now)),
            facts,
            sender: &self.sender,
            logo_id: logo.map(|_| LOGO_ID),
        };
        let html = SinglePart::html(mail.render().map_err(unwritable)?);
        let body = MultiPart::alternative().singlepart(SinglePart::plain(mail.text()));
        let body = match logo {
            Some(logo) => {
                let media_type = ContentType::parse(logo.media_type()).map_err(unwritable)?;
                let logo =
                    Attachment::new_inline(LOGO_ID.into()).body(logo.bytes().to_vec(), media_type);
                body.multipart(MultiPart::related().singlepart(html).singlepart(logo))
            }
            None => body.singlepart(html),
        };

        let subject = if to.renewal.is_some() { "renewal-subject" } else { "mail-subject" };
        let subject = language.message(subject).with("name", &self.name).plain();
        // Mail programs fold emails with the same subject into one thread.
        let subject = [Some(subject), device].into_iter().flatten().collect::<Vec<_>>().join(" - ");
        let head = self.head(to, id, now);
        let head = head.subject(subject.replace(steers, ""));
        let head = head.raw_header(header("Content-Language", language.tag()));
        letter(to, head.multipart(body))
    }

    /// Writes the mail of `jeton mail test`.
    pub(super) fn test(
        &self,
        to: &Destination,
        id: Nonce,
        now: UnixSeconds,
    ) -> Result<Letter, MailError> {
        let text = format!(
            "This is a test by `jeton mail test`.\n\nLinks to VPN profiles from {} can \
             reach you this way.\n",
            self.name
        );
        let head = self.head(to, id, now).subject(format!("{}: test email from jeton", self.name));
        letter(to, head.singlepart(SinglePart::plain(text)))
    }

    /// Writes an email in plain text to an administrator. The subject is made one line.
    pub(super) fn notice(
        &self,
        to: &Destination,
        notice: &AdminNotice,
        id: Nonce,
        now: UnixSeconds,
    ) -> Result<Letter, MailError> {
        let head = self.head(to, id, now).subject(one_line(&notice.subject));
        letter(to, head.singlepart(SinglePart::plain(notice.text.clone())))
    }

    fn head(&self, to: &Destination, id: Nonce, date: UnixSeconds) -> MessageBuilder {
        let (_, domain) = self.from.parts();
        let domain = if domain.is_ascii() { domain } else { "jeton.invalid" };
        let mut head = Message::builder()
            .from(Mailbox::new(self.from_name.clone(), address(&self.from)))
            .to(Mailbox::new(to.name.clone(), address(&to.address)))
            .date(UNIX_EPOCH + Duration::from_secs(date.get()))
            .message_id(Some(format!("<{id}@{domain}>")))
            // An automatic reply could quote the link. Sources: RFC 3834, and MS-OXCMAIL.
            .raw_header(header("Auto-Submitted", "auto-generated"))
            .raw_header(header("X-Auto-Response-Suppress", "OOF, AutoReply"));
        // Otherwise lettre would parse the header for the envelope, and its parser refuses some names.
        if let Ok(envelope) = Envelope::new(None, vec![address(&to.address)]) {
            head = head.envelope(envelope);
        }
        let contact = self.sender.contact.as_ref().and_then(|contact| contact.address());
        if let Some(contact) = contact.and_then(|contact| contact.parse::<MailAddress>().ok()) {
            head = head.reply_to(address(&contact).into());
        }
        head
    }
}

/// Returns the limits of a token, as labels and their values.
fn token_facts(minted: &Minted, language: Language) -> Vec<(String, String)> {
    let claims = &minted.claims;
    let mut facts = vec![
        (language.text("expires"), language.end_date(minted.ends_at(), &TimeZone::system())),
        (language.text("valid-for"), language.uses(claims.uses.count())),
    ];
    facts.extend(claims.network.map(|network| (language.text("works-from"), network.to_string())));
    facts
}

impl LinkMail<'_> {
    fn instruction(&self) -> String {
        self.language.text(if self.claims.is_some() { "mail-how" } else { "reminder-how" })
    }

    fn button(&self) -> String {
        self.language.text(if self.claims.is_some() { "mail-button" } else { "my-devices" })
    }

    /// Returns the mail as plain text. The link has a line of its own, so that it is found whole.
    fn text(&self) -> String {
        let language = self.language;
        let facts = self.facts.iter().map(|(label, value)| {
            language.message("mail-fact").with("label", label).with("value", value).plain()
        });
        let greeting =
            self.person.map(|name| language.message("mail-greeting").with("person", name));
        let intro = language.message("mail-intro").with("name", self.name);
        let contact = self.sender.contact.as_ref();
        let contact =
            contact.map(|contact| language.message("contact").with("contact", contact.text()));
        let paragraphs = [
            greeting.map(|greeting| greeting.plain()),
            self.claims.map(|claims| intro.with("user", claims.user.as_str()).plain()),
            self.renewal.clone(),
            Some(self.instruction()),
            Some(self.link.to_owned()),
            (!self.facts.is_empty()).then(|| facts.collect::<Vec<_>>().join("\n")),
            self.claims.map(|_| language.text("dont-share")),
            contact.map(|contact| contact.plain()),
        ];
        paragraphs.into_iter().flatten().collect::<Vec<_>>().join("\n\n") + "\n"
    }
}

/// Converts an address, which has passed its own check.
pub(super) fn address(address: &MailAddress) -> Address {
    let (local, domain) = address.parts();
    Address::new_dangerous(local, domain)
}

fn header(name: &'static str, value: &str) -> HeaderValue {
    HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned())
}

fn letter(
    to: &Destination,
    message: Result<Message, lettre::error::Error>,
) -> Result<Letter, MailError> {
    Ok(Letter {
        to: to.address.clone(),
        bytes: Zeroizing::new(message.map_err(unwritable)?.formatted()),
    })
}

fn unwritable(error: impl std::error::Error + 'static) -> MailError {
    let what = format!("cannot write the email: {}", error_chain(&error));
    MailError::new(
        MailEffect::Rejected,
        what,
        "check the address of the recipient, and `mail.from`",
    )
}
