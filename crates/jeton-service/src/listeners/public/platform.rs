//! What a client runs on, for the instructions on its page and for the list of devices.

use actix_web::HttpRequest;
use jeton_ledger::Platform;

use super::agent::UserAgent;

/// The words by which clients name a platform. The first word that occurs counts.
const WORDS: [(&str, Platform); 9] = [
    ("Android", Platform::Android),
    ("iPhone", Platform::Ios),
    ("iPad", Platform::Ios),
    ("Windows", Platform::Windows),
    ("Macintosh", Platform::Macos),
    ("macOS", Platform::Macos),
    ("iOS", Platform::Ios),
    ("Linux", Platform::Linux),
    ("X11", Platform::Linux),
];

/// Returns the platform that the `User-Agent` of `request` names.
pub(super) fn client_platform(request: &HttpRequest) -> Platform {
    platform_in(UserAgent::from_request(request).name())
}

fn platform_in(agent: &str) -> Platform {
    let found = WORDS.into_iter().find(|(word, _)| agent.contains(word));
    found.map_or(Platform::Unknown, |(_, platform)| platform)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_what_browsers_say() {
        for (agent, platform) in [
            ("Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36", Platform::Android),
            ("Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X)", Platform::Ios),
            ("Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:140.0)", Platform::Windows),
            ("Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7)", Platform::Macos),
            ("Mozilla/5.0 (X11; Linux x86_64; rv:140.0)", Platform::Linux),
            ("Mozilla/5.0 (X11; CrOS x86_64 14541.0.0)", Platform::Linux),
            ("OpenVPN Connect/3.5 (iOS 18.5)", Platform::Ios),
            ("curl/8.5.0", Platform::Unknown),
            ("", Platform::Unknown),
        ] {
            assert_eq!(platform_in(agent), platform, "{agent}");
        }
    }
}
