//! Formats minted links for people and for programs.

use std::io::{self, IsTerminal as _};

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::token::ProfileKind;
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::minter::Minted;
use crate::terminal::labeled_lines::Facts;
use crate::terminal::{output, qr};
use crate::time::local_time;

/// The note for output that contains more than the share link.
pub const SEND_THE_SHARE_LINK: &str = "Anyone who has a link can use it. Send the share link, which \
    `--format share` prints. If you send the import or download link, an email scanner or a chat \
    preview can use it up and get the private key.";

/// The name of a field, and the function that returns its value.
type LinkField = (&'static str, fn(&Minted) -> Value);

/// The fields of a link in JSON and CSV, in order.
pub const FIELDS: &[LinkField] = &[
    ("id", |minted| minted.token.id().nonce.to_string().into()),
    ("key_id", |minted| minted.token.id().key_id.to_string().into()),
    ("batch", |minted| minted.claims.nonce.batch().to_string().into()),
    ("user", |minted| minted.claims.user.as_str().into()),
    ("profile_type", |minted| minted.kind.as_str().into()),
    ("uses", |minted| minted.claims.uses.count().into()),
    ("network", |minted| minted.claims.network.map(|network| network.to_string()).into()),
    ("issued_at", |minted| minted.claims.issued_at.to_string().into()),
    ("expires_at", |minted| minted.claims.expires_at().to_string().into()),
    ("import_url", |minted| minted.links.import.as_str().into()),
    ("download_url", |minted| minted.links.download.as_str().into()),
    ("share_url", |minted| minted.links.share.as_str().into()),
    ("token", |minted| minted.token.as_str().into()),
];

/// The output formats that need no table.
#[derive(Clone, Copy, Debug, Eq, PartialEq, clap::ValueEnum)]
pub enum LinksFormat {
    /// The share link on a terminal; labeled lines in a pipe, or with --verbose
    Text,
    /// One line per link, each a JSON object
    Json,
    /// One import link per line, and nothing else
    Url,
    /// One link to the share page per line, and nothing else
    Share,
}

impl LinksFormat {
    /// Formats `minted` for stdout. `Text` gives the labeled lines; see [`brief`] for the short form.
    pub fn render(self, minted: &[Minted]) -> Result<String, Failure> {
        let minted = minted.iter();
        match self {
            Self::Text => {
                let is_terminal = io::stdout().is_terminal();
                Ok(minted.map(|link| block(link, is_terminal)).collect::<Vec<_>>().join("\n"))
            }
            Self::Json => minted.map(|link| output::to_json(&LinkObject(link))).collect(),
            Self::Url => Ok(minted.map(|link| format!("{}\n", link.links.import)).collect()),
            Self::Share => Ok(minted.map(|link| format!("{}\n", link.links.share)).collect()),
        }
    }
}

/// Serializes the [`FIELDS`] of a link.
struct LinkObject<'a>(&'a Minted);

impl Serialize for LinkObject<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(FIELDS.iter().map(|(name, value)| (name, value(self.0))))
    }
}

/// Returns the QR code of a link with its caption, for stderr.
pub fn qr_code(minted: &Minted) -> Result<String, Failure> {
    Ok(format!(
        "{}: scan this code with a phone on which OpenVPN Connect is installed.\n{}",
        minted.claims.user,
        qr::draw(&minted.links.scan, &io::stderr())?
    ))
}

/// Returns a sentence about a link, and its share link. Every command shows links like this on a
/// terminal, because the other forms of a link must not be emailed. `renews` has the name and the
/// label of the device that the link renews.
pub fn brief(minted: &Minted, renews: Option<(&str, &str)>) -> String {
    let Minted { kind, claims, links, .. } = minted;
    let device = match renews {
        None => String::new(),
        Some((name, "")) => format!(" renews {name},"),
        Some((name, label)) => format!(" renews {name} ({label}),"),
    };
    let kind = if *kind == ProfileKind::default() { String::new() } else { format!("{kind} ") };
    let uses = match claims.uses.count() {
        Some(1) => "once".to_owned(),
        Some(count) => counted(count, "time"),
        None => "any number of times".to_owned(),
    };
    let network = claims.network.map(|network| format!(" from {network}")).unwrap_or_default();
    let expiry = local_time::on_paper(minted.ends_at());
    format!(
        "The {kind}link for {}{device} works {uses}{network}, and expires on {expiry}:\n{}\n",
        claims.user, links.share
    )
}

/// Returns the lines of one link. On a terminal the share link leads, because it is the one to
/// send. Scripts rely on the other order.
fn block(minted: &Minted, is_terminal: bool) -> String {
    let Minted { kind, claims, token, links, .. } = minted;
    let mut facts = Facts::default();
    if is_terminal {
        facts.add("share", &links.share);
    }
    facts.add("user", claims.user.as_str());
    facts.add("import", &links.import);
    facts.add("download", &links.download);
    if !is_terminal {
        facts.add("share", &links.share);
    }
    facts.add("id", token.id().nonce.to_string());
    facts.add("batch", claims.nonce.batch().to_string());
    facts.add("kind", kind.as_str());
    facts.add("uses", claims.uses.to_string());
    if let Some(network) = claims.network {
        facts.add("network", network.to_string());
    }
    facts.add("expires", local_time::both(minted.ends_at()));
    facts.to_text()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{mint, order};

    #[test]
    fn the_share_link_leads_only_on_a_terminal() {
        let minted = mint(&[order("alice")], 1_795_435_200);
        let labels = |is_terminal| {
            let text = anstream::adapter::strip_str(&block(&minted[0], is_terminal)).to_string();
            text.lines().filter_map(|line| line.split(' ').next()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(labels(true), "share user import download id batch kind uses expires");
        assert_eq!(labels(false), "user import download share id batch kind uses expires");
    }
}
