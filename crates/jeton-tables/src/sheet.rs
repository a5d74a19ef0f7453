//! `mint --sheet`: a page to print, with a QR code for each user.
//!
//! The file has all the links in it, so only its owner can read it. An existing file is never
//! overwritten.

use std::collections::BTreeSet;
use std::io::{self, BufWriter, Write};
use std::ops::RangeInclusive;
use std::path::Path;

use askama::Template;
use indicatif::ProgressBar;
use jeton_api::mint::recipient::Recipient;
use jeton_api::texts::share::{Language, Sender};
use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::problem::Problem;
use jeton_core::profile::Passwords;
use jeton_core::token::ProfileKind;
use jeton_core::token::url::PublicUrl;
use jeton_mint::qr::{QrDrawing, TooLong};
use jeton_mint::time::local_time;
use jeton_mint::{Links, Minted};
use jiff::tz::TimeZone;
use thiserror::Error;

/// The number of cards that browsers print without problems.
pub const CARDS_EASY_MAX: usize = 5_000;

/// How many characters a line of the printed address may have. 110 still fit between the margins.
const LINE_LENS: RangeInclusive<usize> = 60..=110;

const FOOT: &str = "</main>\n</body>\n</html>\n";

/// What the cards of a sheet have in common.
pub struct SheetDesign {
    pub sender: Sender,
    /// The language of recipients who have none of their own.
    pub language: Language,
    /// `None` if some profiles may ask for a password and others not.
    pub passwords: Option<Passwords>,
}

#[derive(Template)]
#[template(path = "sheet/head.html")]
struct SheetHead<'a> {
    sender: &'a Sender,
    batch: String,
    count: usize,
    minted: String,
}

#[derive(Template)]
#[template(path = "sheet/card.html")]
struct Card<'a> {
    sender: &'a Sender,
    language: Language,
    user: &'a str,
    site: String,
    batch: String,
    last_step: &'static str,
    expires: String,
    uses: String,
    network: Option<String>,
    qr: QrDrawing,
    share: &'a str,
    /// The number of characters after which `share` breaks.
    line_len: usize,
}

/// Why the sheet was not written.
#[derive(Debug, Error)]
enum SheetError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("a card cannot be rendered")]
    Template(#[from] askama::Error),
    #[error(transparent)]
    TooLong(#[from] TooLong),
}

/// Writes `minted` to a new file at `path`, completely or not at all. Each card is in the language
/// of its recipient.
pub fn write(
    path: &Path,
    minted: &[Minted],
    recipients: &[Recipient],
    design: &SheetDesign,
    progress: &ProgressBar,
) -> Result<(), Failure> {
    create(path, minted, recipients, design, progress).map_err(|error| {
        let what = format!("cannot write the sheet {}", path.display());
        let what = format!("{what}: {}", jeton_core::text::plain_text::error_chain(&error));
        Failure::say(what, "name a new file in a directory you may write to; no link was shown")
    })
}

/// Returns a warning if some recipients have a language that jeton lacks. This is no error, because
/// the export of a directory can have any language.
pub fn unknown_languages(recipients: &[Recipient], instead: Language) -> Option<String> {
    let unknown = recipients.iter().filter_map(|recipient| {
        let text = recipient.language.as_deref()?;
        Some((recipient.line, text, text.parse::<Language>().err()?))
    });
    let (line, _, expected) = unknown.clone().next()?;
    let names: BTreeSet<_> = unknown.map(|(_, text, _)| format!("{text:.20}")).collect();
    let names: Vec<_> = names.iter().take(10).map(|name| format!("{name:?}")).collect();

    let cause = format!(
        "jeton does not support the language {}, first in line {line}; those users get {instead}",
        names.join(", ")
    );
    Some(Problem::warning(cause).with_remedy(expected.to_string()).to_remark())
}

fn create(
    path: &Path,
    minted: &[Minted],
    recipients: &[Recipient],
    design: &SheetDesign,
    progress: &ProgressBar,
) -> Result<(), SheetError> {
    let dir = durable::parent(path);
    if path.symlink_metadata().is_ok() {
        return Err(io::Error::from(io::ErrorKind::AlreadyExists).into());
    }

    // The temporary file gets a new, random name and mode 0600, which the sheet keeps.
    let file = tempfile::Builder::new().prefix(".sheet-").suffix(".jeton-tmp").tempfile_in(dir)?;
    let mut out = BufWriter::new(file);
    fill(&mut out, minted, recipients, design, progress)?;
    let file = out.into_inner().map_err(io::IntoInnerError::into_error)?;
    file.as_file().sync_all()?;
    file.persist_noclobber(path).map_err(|error| error.error)?;
    Ok(durable::sync_name(path)?)
}

fn fill(
    out: &mut impl Write,
    minted: &[Minted],
    recipients: &[Recipient],
    design: &SheetDesign,
    progress: &ProgressBar,
) -> Result<(), SheetError> {
    if let Some(first) = minted.first() {
        let batch = first.claims.nonce.batch().to_string();
        let minted_at = local_time::on_paper(first.claims.issued_at);
        SheetHead { sender: &design.sender, batch, count: minted.len(), minted: minted_at }
            .write_into(out)?;
    }

    let zone = TimeZone::system();
    for (at, minted) in minted.iter().enumerate() {
        let own =
            recipients.get(at).and_then(|recipient| recipient.language.as_deref()?.parse().ok());
        Card::new(minted, design, own.unwrap_or(design.language), &zone)?.write_into(out)?;
        progress.inc(1);
    }
    out.write_all(FOOT.as_bytes())?;
    Ok(())
}

impl<'a> Card<'a> {
    fn new(
        minted: &'a Minted,
        design: &'a SheetDesign,
        language: Language,
        zone: &TimeZone,
    ) -> Result<Self, TooLong> {
        let Minted { claims, links, kind, .. } = minted;
        Ok(Self {
            sender: &design.sender,
            language,
            user: claims.user.as_str(),
            site: site(links),
            batch: claims.nonce.batch().to_string(),
            last_step: last_step(*kind, design.passwords),
            expires: language.end_date(minted.ends_at(), zone),
            uses: language.uses(claims.uses.count()),
            network: claims.network.map(|network| language.isolated(&network.to_string())),
            qr: QrDrawing::for_paper(&links.scan)?,
            share: &links.share,
            line_len: line_len(&links.share),
        })
    }
}

/// Returns the longest line with which `address` breaks at no hyphen. A reader would take a hyphen at
/// a break for hyphenation, and not type it.
fn line_len(address: &str) -> usize {
    let bytes = address.as_bytes();
    let is_clear = |len: &usize| {
        let mut breaks = (*len..bytes.len()).step_by(*len);
        breaks.all(|at| bytes.get(at - 1..=at).is_some_and(|around| !around.contains(&b'-')))
    };
    LINE_LENS.rev().find(is_clear).unwrap_or(*LINE_LENS.end())
}

/// Returns the host of the links, by which users recognize the site.
fn site(links: &Links) -> String {
    let url = links.share.split_once("/t/").and_then(|(origin, _)| origin.parse().ok());
    url.map_or_else(String::new, |url: PublicUrl| url.host().to_owned())
}

/// Returns the message of the last step of the instructions on a card.
const fn last_step(kind: ProfileKind, passwords: Option<Passwords>) -> &'static str {
    let Some(passwords) = passwords else { return "sheet-step-connect" };
    match kind {
        ProfileKind::UserLocked if passwords.are_asked_by(kind) => "sheet-step-password",
        ProfileKind::UserLocked | ProfileKind::Autologin => "sheet-step-none",
        ProfileKind::ServerLocked => "sheet-step-name",
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use crate::samples::{mint, order};

    fn write(
        path: &Path,
        minted: &[Minted],
        passwords: Passwords,
        bar: &ProgressBar,
    ) -> Result<(), Failure> {
        let design = SheetDesign {
            sender: Sender::default(),
            language: Language::english(),
            passwords: Some(passwords),
        };
        super::write(path, minted, &[], &design, bar)
    }

    fn minted() -> Vec<Minted> {
        mint(&[order("alice"), order("<b>&\"bob")], 1_795_435_200)
    }

    #[test]
    fn each_user_has_a_card_with_a_code_and_names_are_escaped() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("sheet.html");
        let minted = minted();
        write(&path, &minted, Passwords::Asked, &ProgressBar::hidden()).unwrap();
        let html = std::fs::read_to_string(&path).unwrap();
        assert_eq!((html.matches("<article>").count(), html.matches("<svg").count()), (2, 2));
        assert!(html.contains("batch 01010101") && html.ends_with(FOOT));
        assert!(html.contains(&minted[0].links.share));
        assert_eq!(html.matches("<p class=\"batch\">batch 01010101</p>").count(), 2);
        assert_eq!(html.matches("<p class=\"site\">vpn.example.com</p>").count(), 2);
        assert!(html.find("Scan the code") < html.find("As a last resort, type"));
        assert!(html.contains("VPN for <bdi>alice</bdi>"));
        assert!(html.contains("Link expires</dt><dd>23 November 2026, "));
        assert!(html.contains("one import or download"));
        assert!(!html.contains("<b>&\"bob") && !html.contains("<script"));
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn neither_follows_nor_replaces_a_dangling_link() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("sheet.html");
        std::os::unix::fs::symlink("elsewhere", &path).unwrap();
        assert!(write(&path, &minted(), Passwords::Asked, &ProgressBar::hidden()).is_err());
        assert!(path.is_symlink());
        assert_eq!(temp.path().read_dir().unwrap().count(), 1);
    }

    #[test]
    fn never_overwrites_a_file() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("sheet.html");
        std::fs::write(&path, "mine").unwrap();
        let message = write(&path, &minted(), Passwords::Asked, &ProgressBar::hidden())
            .unwrap_err()
            .to_string();
        assert!(message.contains("sheet.html") && message.contains("exists"), "{message}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "mine");
        assert_eq!(temp.path().read_dir().unwrap().count(), 1);
    }

    #[test]
    fn an_address_breaks_at_no_hyphen() {
        for (hyphens, expected) in
            [(&[5][..], 110), (&[109], 108), (&[110], 109), (&[219], 109), (&[109, 215], 107)]
        {
            let address: String =
                (0..250).map(|at| if hyphens.contains(&at) { '-' } else { 'a' }).collect();
            assert_eq!(line_len(&address), expected, "{hyphens:?}");
        }
    }
}
