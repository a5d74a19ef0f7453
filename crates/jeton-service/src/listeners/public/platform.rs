//! What a client runs on, for the instructions on its page and for the list of devices.

use actix_web::HttpRequest;
use jeton_api::texts::share::Html;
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

const CONNECT: &str = "OpenVPN Connect";

/// What a browser runs on, as far as the steps to connect differ.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ClientSystem {
    /// A Chromebook, which counts as Linux in the list of devices, but runs Android's apps.
    ChromeOs,
    Other(Platform),
}

/// A VPN app, and where to get it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct ClientApp {
    name: &'static str,
    pub(super) address: &'static str,
}

impl ClientSystem {
    pub(super) fn from_request(request: &HttpRequest) -> Self {
        Self::from_agent(UserAgent::from_request(request).name())
    }

    fn from_agent(agent: &str) -> Self {
        if agent.contains("CrOS") { Self::ChromeOs } else { Self::Other(platform_in(agent)) }
    }
}

impl ClientApp {
    pub(super) const TUNNELBLICK: Self =
        Self { name: "Tunnelblick", address: "https://tunnelblick.net/" };

    pub(super) const COMMUNITY: Self =
        Self { name: "OpenVPN", address: "https://openvpn.net/community-downloads/" };

    /// Returns the app to recommend on `system`. OpenVPN Connect does not exist for Linux.
    pub(super) const fn for_system(system: ClientSystem, connect_accepts: bool) -> Option<Self> {
        use ClientSystem::{ChromeOs, Other};
        match system {
            Other(Platform::Linux) => Some(Self::COMMUNITY),
            _ if connect_accepts => Some(Self::connect_for(system)),
            Other(Platform::Macos) => Some(Self::TUNNELBLICK),
            Other(Platform::Windows | Platform::Unknown) => Some(Self::COMMUNITY),
            ChromeOs | Other(Platform::Android | Platform::Ios) => None,
        }
    }

    /// Returns OpenVPN Connect in the store of `system`.
    pub(super) const fn connect_for(system: ClientSystem) -> Self {
        let address = match system {
            ClientSystem::ChromeOs | ClientSystem::Other(Platform::Android) => {
                "https://play.google.com/store/apps/details?id=net.openvpn.openvpn"
            }
            ClientSystem::Other(Platform::Ios) => {
                "https://apps.apple.com/app/openvpn-connect/id590379981"
            }
            ClientSystem::Other(_) => "https://openvpn.net/client/",
        };
        Self { name: CONNECT, address }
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
            let app =
                ClientApp::for_system(ClientSystem::Other(platform), connect_accepts).unwrap();
            assert!(app.link().to_string().contains(&format!("href=\"https://{host}")), "{app:?}");
            assert_eq!(app.is_connect(), is_connect, "{app:?}");
        }
        assert_eq!(ClientApp::for_system(ClientSystem::Other(Platform::Ios), false), None);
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
