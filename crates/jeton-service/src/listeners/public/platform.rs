//! What a client runs on, for the instructions on its page and for the list of devices.

use actix_web::HttpRequest;
use jeton_ledger::Platform;

use super::agent::UserAgent;
use crate::texts::share::Html;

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

const CONNECT: &str = "OpenVPN Connect";

/// A VPN app, and where to get it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct ClientApp {
    name: &'static str,
    address: &'static str,
}

impl ClientApp {
    /// Returns the app to recommend on `platform`. OpenVPN Connect does not exist for Linux.
    pub(super) const fn for_platform(platform: Platform, connect_accepts: bool) -> Option<Self> {
        let (name, address) = match (platform, connect_accepts) {
            (Platform::Android, true) => {
                (CONNECT, "https://play.google.com/store/apps/details?id=net.openvpn.openvpn")
            }
            (Platform::Ios, true) => {
                (CONNECT, "https://apps.apple.com/app/openvpn-connect/id590379981")
            }
            (Platform::Windows | Platform::Macos | Platform::Unknown, true) => {
                (CONNECT, "https://openvpn.net/client/")
            }
            (Platform::Macos, false) => ("Tunnelblick", "https://tunnelblick.net/"),
            (Platform::Linux, _) | (Platform::Windows | Platform::Unknown, false) => {
                ("OpenVPN", "https://openvpn.net/community-downloads/")
            }
            (Platform::Android | Platform::Ios, false) => return None,
        };
        Some(Self { name, address })
    }

    pub(super) fn is_connect(self) -> bool {
        self.name == CONNECT
    }

    pub(super) fn link(self) -> Html {
        Html::element("a", &[("href", self.address), ("rel", "noreferrer")], self.name)
    }
}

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
    fn recommends_an_app_that_runs_on_the_platform_and_accepts_the_profile() {
        for (platform, connect_accepts, host, is_connect) in [
            (Platform::Android, true, "play.google.com", true),
            (Platform::Ios, true, "apps.apple.com", true),
            (Platform::Windows, true, "openvpn.net/client", true),
            (Platform::Linux, true, "openvpn.net/community", false),
            (Platform::Windows, false, "openvpn.net/community", false),
            (Platform::Macos, false, "tunnelblick.net", false),
        ] {
            let app = ClientApp::for_platform(platform, connect_accepts).unwrap();
            assert!(app.link().to_string().contains(&format!("href=\"https://{host}")), "{app:?}");
            assert_eq!(app.is_connect(), is_connect, "{app:?}");
        }
        assert_eq!(ClientApp::for_platform(Platform::Ios, false), None);
    }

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
