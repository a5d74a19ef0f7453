//! `[acme]`.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use jeton_core::token::url::PublicUrl;
use jeton_net::acme::{AcmeSettings, ChallengeMethod, HTTP_PORT, HTTPS_PORT, LETS_ENCRYPT};

use super::document::Settings;
use super::setting::{FromSetting, Raw};

/// Returns the settings; `None` if the section has none, or they are incomplete. `listen` is the
/// public listener, and `is_plain` says that it has no TLS.
pub(super) fn read(
    settings: &mut Settings<'_>,
    url: Option<&PublicUrl>,
    (listen, is_plain): (SocketAddr, bool),
    ledger_dir: &Path,
) -> Option<AcmeSettings> {
    let origin = settings.origin("acme.agree_to_terms");
    let agrees = settings.take::<bool>("acme.agree_to_terms");
    let directory = settings.take("acme.directory").map(|DirectoryUrl(url)| url);
    let contact = settings.take("acme.contact").map(|AccountAddress(address)| address);
    let ca_file = settings.take_path("acme.ca_file");
    let eab_id = settings.take("acme.eab_key_id");
    let eab_file = settings.take_path("acme.eab_key_file");
    let challenge = settings.take("acme.challenge").unwrap_or(ChallengeKind::Automatic);
    let http_listen = settings.take::<SocketAddr>("acme.http_listen");

    let is_wanted =
        [&directory, &contact, &eab_id].iter().any(|set| set.is_some()) || ca_file.is_some();
    let fault = match agrees {
        Some(true) if is_plain => {
            Some("[acme] contradicts `public.plain_http`: the proxy has the certificate")
        }
        Some(true) if eab_id.is_some() != eab_file.is_some() => {
            Some("`acme.eab_key_id` and `acme.eab_key_file` need each other")
        }
        Some(true) => None,
        None if is_wanted => Some(
            "[acme] needs `acme.agree_to_terms`: true accepts the terms of the ACME server, and \
             false orders nothing",
        ),
        Some(false) | None => return None,
    };
    if let Some(what) = fault {
        settings.fault("acme.agree_to_terms", origin, what);
        return None;
    }

    let url = url?;
    let is_http = match challenge {
        ChallengeKind::Automatic => url.port() != HTTPS_PORT || http_listen.is_some(),
        ChallengeKind::TlsAlpn => false,
        ChallengeKind::Http => true,
    };
    let usual = SocketAddr::new(all_addresses(listen.ip()), HTTP_PORT);
    let http_listen = http_listen.unwrap_or(usual);
    let fallback = match challenge {
        ChallengeKind::Automatic if is_http => Some(ChallengeMethod::TlsAlpn),
        ChallengeKind::Automatic => Some(ChallengeMethod::Http(http_listen)),
        ChallengeKind::TlsAlpn | ChallengeKind::Http => None,
    };

    Some(AcmeSettings {
        directory: directory.unwrap_or_else(|| LETS_ENCRYPT.to_owned()),
        contact,
        ca_file,
        external_account: eab_id.zip(eab_file),
        http_listen: is_http.then_some(http_listen),
        fallback,
        host: url.host().to_owned(),
        dir: ledger_dir.join("acme"),
    })
}

/// A listener on loopback is behind another program, which passes on only its own port.
fn all_addresses(listen: IpAddr) -> IpAddr {
    match listen {
        IpAddr::V4(address) if address.is_loopback() => [0; 4].into(),
        IpAddr::V6(address) if address.is_loopback() => [0_u16; 8].into(),
        IpAddr::V4(_) | IpAddr::V6(_) => listen,
    }
}

struct DirectoryUrl(String);

impl FromSetting for DirectoryUrl {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let text = raw.text()?;
        let url = text.parse::<hyper::Uri>().ok().filter(|url| url.scheme_str() == Some("https"));
        url.map(|_| Self(text.to_owned()))
            .ok_or_else(|| format!("must be a URL such as {LETS_ENCRYPT}"))
    }
}

struct AccountAddress(String);

impl FromSetting for AccountAddress {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let text = raw.text()?;
        let address = text.strip_prefix("mailto:").unwrap_or(text).parse::<lettre::Address>();
        let address = address.map_err(|_| format!("must be one email address, not \"{text}\""))?;
        Ok(Self(address.to_string()))
    }
}

enum ChallengeKind {
    Automatic,
    TlsAlpn,
    Http,
}

impl FromSetting for ChallengeKind {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        match raw.text()?.to_ascii_lowercase().as_str() {
            "auto" => Ok(Self::Automatic),
            "tls-alpn-01" => Ok(Self::TlsAlpn),
            "http-01" => Ok(Self::Http),
            _ => Err("must be \"auto\", \"tls-alpn-01\" or \"http-01\"".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::node::config::{Config, Environment};

    #[test]
    fn only_auto_has_a_fallback() {
        let http = ChallengeMethod::Http("192.0.2.1:80".parse().unwrap());
        let tls = ChallengeMethod::TlsAlpn;
        for (port, challenge, preferred, fallback) in [
            (443, "auto", tls, Some(http)),
            (8443, "auto", http, Some(tls)),
            (443, "http-01", http, None),
            (8443, "tls-alpn-01", tls, None),
        ] {
            let text = format!(
                "public_url = 'https://vpn.test:{port}'\n[public]\nlisten = '192.0.2.1:{port}'\n\
             [acme]\nagree_to_terms = true\nchallenge = '{challenge}'"
            );
            let (config, _) =
                Config::parse(&text, &Environment::default(), Path::new("jeton.toml"));
            let settings = config.acme.unwrap();
            let method = settings.http_listen.map_or(tls, ChallengeMethod::Http);
            assert_eq!((method, settings.fallback), (preferred, fallback));
        }
    }
}
