//! What sends a request, as far as its headers say. Anything can claim any name, so a name only ever
//! withholds a profile, or chooses words.

use std::sync::LazyLock;

use actix_web::HttpRequest;
use actix_web::http::header;

/// The most bytes of `User-Agent` that are read. Real ones have a few hundred.
const LEN_MAX: usize = 1024;

/// The names of preview bots and crawlers. `xtask/bots.py` writes the file.
static BOTS: LazyLock<BotNames> = LazyLock::new(|| BotNames::parse(include_str!("bots.txt")));

/// How the names of VPN clients begin, in lower case. OpenVPN for Android sends that of its library.
const VPN_CLIENTS: [&str; 6] =
    ["openvpn", "ics-openvpn", "net.openvpn", "tunnelblick", "viscosity", "okhttp/"];

/// Words by which the browser inside an app differs from the system's. The first is in Android's
/// WebView; the others are of apps that replace it, or add Safari's word on iOS.
const IN_APP: [&str; 14] = [
    "; wv)",
    "MicroMessenger/",
    "FBAN/",
    "FB_IAB/",
    "Instagram ",
    " Line/",
    "Snapchat/",
    "Telegram-Android/",
    "KAKAOTALK",
    "DingTalk/",
    "LinkedInApp",
    "BytedanceWebview",
    " QQ/",
    "Lark/",
];

/// Browsers for iOS that do not claim to be Safari.
const IOS_BROWSERS: [&str; 4] = ["CriOS/", "FxiOS/", "EdgiOS/", "OPT/"];

/// What Java accepts unless a program says otherwise.
const JAVA_ACCEPTS: &str = "text/html, image/gif, image/jpeg";

/// The sender of a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct UserAgent<'a> {
    name: &'a str,
    accepts: &'a str,
}

impl<'a> UserAgent<'a> {
    pub(super) fn from_request(request: &'a HttpRequest) -> Self {
        let text = |name| {
            let bytes = request.headers().get(name).map_or(&[][..], |value| value.as_bytes());
            let mut chunks = bytes.get(..LEN_MAX).unwrap_or(bytes).utf8_chunks();
            chunks.next().map_or("", |chunk| chunk.valid())
        };
        Self { name: text(header::USER_AGENT), accepts: text(header::ACCEPT) }
    }

    pub(super) const fn name(self) -> &'a str {
        self.name
    }

    /// Returns `true` for a known preview bot or crawler.
    pub(super) fn is_bot(self) -> bool {
        BOTS.has_one_in(self.name) && !self.is_vpn_client()
    }

    pub(super) fn is_vpn_client(self) -> bool {
        let begins_with = |client: &&str| {
            self.name.get(..client.len()).is_some_and(|start| start.eq_ignore_ascii_case(client))
        };
        VPN_CLIENTS.iter().any(begins_with)
    }

    /// Returns `true` for the browser inside an app, which may fetch a file and not save it.
    pub(super) fn is_in_app(self) -> bool {
        let has = |word: &&str| self.name.contains(*word);
        let is_ios_view = || {
            ["(iPhone;", "(iPad;"].iter().any(has)
                && !has(&"Safari/")
                && !IOS_BROWSERS.iter().any(has)
        };
        self.name.starts_with("Mozilla/") && (IN_APP.iter().any(has) || is_ios_view())
    }

    /// Returns `true` if it asks for `text/html`, as browsers do. `*/*` does not count.
    pub(super) fn reads_pages(self) -> bool {
        let mut types = self.accepts.split(',').filter_map(|range| range.split(';').next());
        types.any(|range| range.trim().eq_ignore_ascii_case("text/html"))
            && !self.accepts.starts_with(JAVA_ACCEPTS)
            && !self.is_vpn_client()
    }
}

/// Names that are looked for at the start of each word.
struct BotNames {
    /// Sorted, and no name begins with another. So a text can begin only with the last name that is
    /// not greater than the text. A name with `^` counts at the start of the header only.
    names: Vec<&'static str>,
    /// For each first byte of a name, a bit for each second byte. This rules out most words.
    starts: [u128; 128],
}

impl BotNames {
    fn parse(list: &'static str) -> Self {
        let mut names: Vec<_> = list.lines().filter(|line| !line.starts_with('#')).collect();
        names.sort_unstable();
        names.dedup_by(|later, kept| later.starts_with(*kept));
        let mut starts = [0; 128];
        for name in &names {
            if let [first, second, ..] = name.as_bytes()
                && let Some(seconds) = starts.get_mut(usize::from(*first))
            {
                *seconds |= 1_u128 << (second & 127);
            }
        }
        Self { names, starts }
    }

    fn has_one_in(&self, header: &str) -> bool {
        let mut is_in_word = false;
        let is_in_a_word = header.bytes().enumerate().any(|(at, byte)| {
            let is_start = !is_in_word;
            is_in_word = byte.is_ascii_alphanumeric();
            is_start && header.get(at..).is_some_and(|rest| self.has_start_of(rest))
        });
        let first = self.names.partition_point(|name| *name < "^");
        let mut anchored = self.names.iter().skip(first).map_while(|name| name.strip_prefix('^'));
        is_in_a_word || anchored.any(|name| header.starts_with(name))
    }

    fn has_start_of(&self, text: &str) -> bool {
        let [first, second, ..] = text.as_bytes() else { return false };
        let seconds = self.starts.get(usize::from(*first)).copied().unwrap_or_default();
        if (seconds >> (second & 127)) & 1 == 0 {
            return false;
        }
        let before = self.names.partition_point(|name| *name <= text).checked_sub(1);
        before.and_then(|at| self.names.get(at)).is_some_and(|name| text.starts_with(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_every_name_of_the_list_at_the_start_of_a_word() {
        let names = include_str!("bots.txt").lines().filter(|line| !line.starts_with('#'));
        for name in names {
            let header = match name.strip_prefix('^') {
                Some(name) => format!("{name} 1.0"),
                None => format!("Mozilla/5.0 (compatible; {name} 1.0)"),
            };
            assert!(name.is_ascii() && BOTS.has_one_in(&header), "{name}");
        }
        let few = BotNames::parse("Bot\nBotany\nBou\n^Silk/");
        for (header, is_bot) in [
            ("Botz", true),
            ("x Botanz", true),
            ("xBot", false),
            ("Bo", false),
            ("Silk/1", true),
            ("x Silk/1", false),
        ] {
            assert_eq!(few.has_one_in(header), is_bot, "{header}");
        }
    }
}
