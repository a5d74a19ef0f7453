//! Finds the link in a text that a person pasted, with all that mail and chat put around it and
//! into it: brackets, sentences, line breaks, marks of quotation, and the wrappers of mail filters.
//!
//! The claims of a token fix its length, so a token that was broken into lines ends where it is
//! whole. No character of a token is changed.

use super::url::{
    IMPORT_PREFIX, PublicUrl, REST_PATH, UrlError, origin_in_pasted, token_in_pasted,
};
use super::{TOKEN_LEN_MAX, UntrustedToken};
use crate::text::plain_text::{is_invisible, steers};

/// The most bytes of a pasted text: a whole mail.
pub const PASTED_LEN_MAX: usize = 16 << 10;

/// The most wrappers around a link. Each filter that forwards a mail adds one.
const WRAPPERS_MAX: usize = 4;

/// The most pieces into which lines may break a token.
const PIECES_MAX: usize = 24;

/// The domains of filters that lead to the link that they wrap.
const FILTERS: [&str; 6] = [
    "safelinks.protection.outlook.com",
    "safelinks.protection.office365.us",
    "urldefense.com",
    "urldefense.proofpoint.com",
    "linkprotect.cudasvc.com",
    "www.google.com",
];

/// The link in a pasted text.
#[derive(Clone, Eq, PartialEq)]
#[non_exhaustive]
pub struct PastedLink {
    /// The text of the token, which has only the characters of tokens. It is not verified.
    pub token: String,
    /// Where the link leads; `None` for a token alone, and if a line break leaves the host in doubt.
    pub origin: Option<PublicUrl>,
    /// Whether the link was inside of one to another host, which is not a known mail filter. The
    /// person may then not have seen [`PastedLink::origin`].
    pub is_disguised: bool,
}

/// Finds the link or the token in `text`. The same token may be there several times.
///
/// # Errors
///
/// [`UrlError::Missing`] if there is none, [`UrlError::Repeated`] for different links,
/// [`UrlError::Character`] for an altered link, [`UrlError::TooLong`] above [`PASTED_LEN_MAX`].
pub fn find(text: &str) -> Result<PastedLink, UrlError> {
    if text.len() > PASTED_LEN_MAX {
        return Err(UrlError::TooLong);
    }
    let layers = std::iter::successors(Some(without_mail_marks(text)), |text| unwrapped(text));
    let layers: Vec<_> = layers.take(WRAPPERS_MAX + 1).collect();
    let mut whole = layers.iter().flat_map(|layer| whole_tokens(layer));
    let Some(mut found) = whole.next() else { return damaged_token(&layers) };
    for other in whole {
        if other.token != found.token {
            return Err(UrlError::Repeated);
        }
        if found.origin.is_none() {
            found = other;
        }
    }
    Ok(found)
}

/// Returns `text` without the brackets, quotes, punctuation and invisible characters around it.
#[must_use]
pub fn trimmed(text: &str) -> &str {
    text.trim_matches(|c: char| !c.is_alphanumeric() && !"-_%=+#".contains(c))
}

/// Removes invisible characters, the `>` of quoted lines, and the escapes of HTML and of
/// quoted-printable. Leaves one blank between words.
fn without_mail_marks(text: &str) -> String {
    let text = text.trim().replace("=\r\n", "=\n");
    let is_encoded = text.contains("=3D") && !text.contains("token=A");
    let text = text.replace("token=\nA", "token= A").replace("=\n", "").replace("&amp;", "&");
    let text = if is_encoded { text.replace("=3D", "=") } else { text };
    let text = text.replace(|c: char| !c.is_whitespace() && (is_invisible(c) || steers(c)), "");
    let lines = text.split(['\r', '\n']).map(|line| line.trim_start_matches(['>', '|', ' ', '\t']));
    lines.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

/// Undoes the encoding of one wrapper; `None` if there is none.
fn unwrapped(text: &str) -> Option<String> {
    // Proofpoint's version 2 writes `_` for a slash and `-` for a percent sign.
    if let Some((before, rest)) = text.split_once("/v2/url?u=") {
        let (link, after) = rest.split_once('&').unwrap_or((rest, ""));
        let link = percent_decoded(&link.replace('_', "/").replace('-', "%"));
        return Some(format!("{before}/?{link} {after}"));
    }
    // Its version 3 has the link between `__` and `__;`, with `*` for characters such as `#`.
    if let Some((before, rest)) = text.split_once("/v3/__") {
        let (link, after) = rest.split_once("__;").unwrap_or((rest, ""));
        let link =
            if link.contains("://") { link.to_owned() } else { link.replacen(":/", "://", 1) };
        return Some(format!("{before}/?{link} {after}"));
    }
    let upper = text.to_ascii_uppercase();
    let is_encoded = ["%2F", "%3D", "%3F", "%23", "%25"].iter().any(|code| upper.contains(code));
    is_encoded.then(|| percent_decoded(text))
}

/// Decodes the escapes of ASCII characters, even if a line break splits an escape.
fn percent_decoded(text: &str) -> String {
    let mut parts = text.split('%');
    let mut decoded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let mut rest = part.chars();
        let mut digit = || rest.find(|c| *c != ' ')?.to_digit(16);
        let code = digit().zip(digit()).and_then(|(high, low)| char::from_u32(high * 16 + low));
        match code.filter(char::is_ascii) {
            Some(c) => decoded.extend([c].into_iter().chain(rest)),
            None => decoded.extend(["%", part]),
        }
    }
    decoded
}

const fn is_of_token(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '-' || c == '_'
}

/// Returns each token in `text` that has all its characters.
fn whole_tokens(text: &str) -> impl Iterator<Item = PastedLink> {
    // The version, which is the first byte, makes each token begin with this letter.
    text.match_indices('A').filter_map(|(at, _)| {
        let (before, rest) = text.split_at(at);
        if before.ends_with(is_of_token) {
            return None;
        }
        let token = whole_token(rest)?;
        Some(link_of(before, token))
    })
}

/// Returns the token at the start of `text`, joined from as many words as it needs.
fn whole_token(text: &str) -> Option<String> {
    let mut token = String::new();
    for word in text.split(' ').take(PIECES_MAX) {
        let (piece, after) = word.split_at(word.find(|c| !is_of_token(c)).unwrap_or(word.len()));
        token.push_str(piece);
        if UntrustedToken::parse(&token).is_ok_and(|token| token.untrusted_claims().is_ok()) {
            // Padding would be a second spelling.
            return (!after.starts_with(['=', '+'])).then_some(token);
        }
        if !after.is_empty() || token.len() > TOKEN_LEN_MAX {
            break;
        }
    }
    None
}

/// Returns the link of `token`, given the text `before` it.
fn link_of(before: &str, token: String) -> PastedLink {
    let lower = before.to_ascii_lowercase();
    let scheme = lower.rfind("https://");
    let start = scheme.unwrap_or_else(|| {
        let is_of_link = |c: char| is_of_token(c) || "./:?=&".contains(c);
        before.trim_end().trim_end_matches(is_of_link).len()
    });
    let (outside, link) = before.split_at(start);
    let link = link.get(scheme.map_or(0, |_| "https://".len())..).unwrap_or_default();
    let origin = origin_in_pasted(&format!("https://{}x", link.replace(' ', "")));
    // The words on both sides of a break may not belong together.
    let origin = origin.filter(|origin| {
        let is_unbroken = format!("https://{link}").starts_with(&origin.to_string());
        is_unbroken && (scheme.is_some() || !before.replace(' ', "").contains("://"))
    });
    let outside = outside.rsplit(' ').next().unwrap_or_default();
    let outside = outside.strip_suffix(IMPORT_PREFIX).unwrap_or(outside);
    let mut hosts = outside.split("://").skip(1).filter_map(|rest| rest.split(['/', '?']).next());
    let is_filter = |host: &str| {
        let mut subdomains = FILTERS.iter().filter_map(|filter| host.strip_suffix(filter));
        host.chars().all(|c| is_of_token(c) || c == '.')
            && subdomains.any(|subdomain| subdomain.is_empty() || subdomain.ends_with('.'))
    };
    PastedLink { token, origin, is_disguised: !hosts.all(is_filter) }
}

/// Returns what stands in the place of a token, so that its verification can say what is wrong.
fn damaged_token(layers: &[String]) -> Result<PastedLink, UrlError> {
    let mut error = UrlError::Missing;
    for layer in layers.iter().rev() {
        let is_alone = !layer.contains(' ');
        for word in layer.split(' ').map(trimmed).filter(|word| is_alone || word.contains('/')) {
            let (outside, link) = word.split_at(word.rfind("https://").unwrap_or(0));
            let has_query = link.contains(&format!("{REST_PATH}?"));
            let link = if has_query { link } else { link.split('&').next().unwrap_or(link) };
            let has_no_scheme = link.contains('/') && !link.contains("://");
            let link = if has_no_scheme { format!("https://{link}") } else { link.to_owned() };
            match token_in_pasted(&link) {
                Ok(token) => {
                    let before = link.rsplit_once(token).map_or("", |(before, _)| before);
                    return Ok(link_of(&[outside, before].concat(), token.to_owned()));
                }
                Err(UrlError::Missing) => {}
                Err(other) => error = other,
            }
        }
    }
    Err(error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::token::{
        Batch, Claims, Lifetime, Nonce, ProfileKind, Purpose, SigningKey, UnixSeconds, UseLimit,
        UserName, sign,
    };

    const ORIGIN: &str = "https://vpn.example.com";

    /// Returns a token with `-` and `__`, which wrappers treat specially.
    fn token(user: &str) -> String {
        let claims = Claims {
            purpose: Purpose::Profile(ProfileKind::UserLocked),
            nonce: Nonce::new(Batch([0xff; 4]), [0xfb; 12]),
            issued_at: UnixSeconds::new(1_800_000_000),
            lifetime: Lifetime::HOUR,
            uses: UseLimit::ONCE,
            user: UserName::new(user).unwrap(),
            network: None,
        };
        sign(&claims, &SigningKey::from_seed(&[7; 32])).unwrap().as_str().to_owned()
    }

    fn escaped(link: &str) -> String {
        link.replace('%', "%25")
            .replace(':', "%3A")
            .replace('/', "%2F")
            .replace('=', "%3D")
            .replace('?', "%3F")
            .replace('&', "%26")
    }

    #[test]
    fn finds_the_link_in_what_mail_puts_around_it() {
        let token = token("alice");
        for path in ["/t/", "/rest/GetProfileViaToken?token="] {
            let link = format!("{ORIGIN}{path}{token}");
            let safe = |link: &str| {
                format!(
                    "https://eur05.safelinks.protection.outlook.com/?url={}&data=05%7C",
                    escaped(link)
                )
            };
            let version_2 = escaped(&link)
                .replace('-', "%2D")
                .replace('_', "%5F")
                .replace("%2F", "_")
                .replace('%', "-");
            for text in [
                format!("<{link}>"),
                format!("\u{feff}\u{201c}{link}\u{201d}"),
                format!("Your link: {link}. Thanks"),
                format!("[VPN]({link}) or openvpn://import-profile/{link}"),
                format!("<a href=\"{link}/\">"),
                link.replace("https://", ""),
                link.replace("https", "HTTPS"),
                safe(&link),
                safe(&safe(&link)),
                format!("https://www.google.com/url?q={}&sa=D", link.replace('=', "%3D")),
                format!("https://urldefense.proofpoint.com/v2/url?u={version_2}&d=DwM"),
                format!("https://urldefense.com/v3/__{link}__;!!ab$"),
            ] {
                let found = find(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
                assert_eq!(found.token, token, "{text}");
                assert_eq!(found.origin, ORIGIN.parse().ok(), "{text}");
                assert!(!found.is_disguised, "{text}");
            }
        }
    }

    #[test]
    fn joins_a_link_that_is_broken_at_any_place_and_guesses_no_host() {
        let token = token("alice");
        let link = format!("{ORIGIN}/t/{token}");
        for (at, end) in
            (1..link.len()).flat_map(|at| ["\r\n", "\n> ", "=\n", " "].map(|end| (at, end)))
        {
            let text = format!("{}{end}{}\nThanks", &link[..at], &link[at..]);
            let found = find(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(found.token, token, "{text}");
            assert!(found.origin.is_none_or(|origin| origin.to_string() == ORIGIN), "{text}");
        }
    }

    #[test]
    fn changes_no_token_and_chooses_between_none() {
        let (one, other) = (token("alice"), token("bob"));
        for (text, error) in [
            (format!("{ORIGIN}/t/{one} {ORIGIN}/t/{other}"), UrlError::Repeated),
            (format!("{one}=="), UrlError::Character),
            (format!("{ORIGIN}/t/%41{}", &one[1..]), UrlError::Character),
            (format!("see {ORIGIN}/"), UrlError::Missing),
            ("a".repeat(PASTED_LEN_MAX + 1), UrlError::TooLong),
        ] {
            assert_eq!(find(&text).err(), Some(error), "{text}");
        }
        assert_eq!(find(&format!("<{ORIGIN}/t/{}>", &one[..90])).unwrap().token, one[..90]);
    }

    #[test]
    fn notices_a_link_inside_of_one_to_an_unknown_host() {
        for host in ["vpn.example.org", "noturldefense.com", "urldefense.com.example"] {
            let text =
                format!("https://{host}/?url={}{}", escaped(&format!("{ORIGIN}/t/")), token("a"));
            assert!(find(&text).unwrap().is_disguised, "{host}");
        }
    }
}
