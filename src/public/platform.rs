//! What a browser runs on, to say there what to do with a profile.

use actix_web::HttpRequest;

use super::agent::UserAgent;

/// What a browser runs on.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Platform {
    Android,
    Ios,
    Windows,
    /// An iPad says so, too.
    Macos,
    Linux,
    Other,
}

impl Platform {
    /// The words by which browsers name it. The first one that occurs counts.
    const WORDS: [(&str, Self); 7] = [
        ("Android", Self::Android),
        ("iPhone", Self::Ios),
        ("iPad", Self::Ios),
        ("Windows", Self::Windows),
        ("Macintosh", Self::Macos),
        ("Linux", Self::Linux),
        ("X11", Self::Linux),
    ];

    pub(super) fn of(request: &HttpRequest) -> Self {
        Self::named(UserAgent::of(request).name())
    }

    fn named(agent: &str) -> Self {
        let found = Self::WORDS.into_iter().find(|(word, _)| agent.contains(word));
        found.map_or(Self::Other, |(_, platform)| platform)
    }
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
            ("", Platform::Other),
        ] {
            assert_eq!(Platform::named(agent), platform, "{agent}");
        }
    }
}
