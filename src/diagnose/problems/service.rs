//! Asks the service on this machine for its problems.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use jeton_api::json::links::LinkOverview;
use jeton_api::json::people::ProblemInfo;
use jeton_core::keyring::SigningKeys;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::problem::ProblemName;
use jeton_core::token::KeyPurpose;
use jeton_ledger::raft::Identity;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_net::tls;
use jeton_service::node::config::Config;
use jeton_service::node::opening;
use jeton_service::service::{CertificateState, PublicEndpoint};
use serde::Deserialize;

use crate::client::AdminClient;
use crate::client::health::{self, ProxyHeader};
use crate::diagnose::check::is_self_signed;

/// How long to wait for what the service already knows. If it hangs, the files are still checked.
const RECENT_WITHIN: Duration = Duration::from_secs(3);

/// How long to wait while the service checks again, which can take 8 seconds for the links alone.
const FRESH_WITHIN: Duration = Duration::from_secs(15);

/// The part of the API's overview or status that concerns problems.
#[derive(Default, Deserialize)]
pub(crate) struct ServiceProblems {
    pub(crate) problems: Vec<ProblemInfo>,
    pub(crate) links: Option<LinkOverview>,
    /// The number of VPN servers on all machines. Only `jeton status` needs it.
    #[serde(skip)]
    pub(crate) server_count: usize,
}

impl ServiceProblems {
    /// Returns the results of the service's last checks.
    pub(super) fn recent(config: &Config) -> Option<Self> {
        Self::ask(config, "status", RECENT_WITHIN)
    }

    /// Has the service check again, as for `jeton status`. A node that is cut off refuses that.
    pub(super) fn fresh(config: &Config) -> Option<Self> {
        Self::ask(config, "overview", FRESH_WITHIN).or_else(|| Self::recent(config))
    }

    /// Returns `None` unless the service answers in time, and the admin key needs no passphrase.
    fn ask(config: &Config, route: &'static str, within: Duration) -> Option<Self> {
        if !config.admin.socket.exists() {
            return None;
        }
        SigningKeys::load(config.keys.dir_to_sign_with(KeyPurpose::Admin).ok()?, None).ok()?;
        let node = AdminClient::open(config, None, &PassphraseArgs::default()).ok()?;

        let (sender, receiver) = mpsc::channel();
        thread::Builder::new()
            .spawn(move || sender.send(node.get::<Self>(route).ok()).is_ok())
            .ok()?;
        let mut answer: Self = receiver.recv_timeout(within).ok()??;
        answer.problems.iter_mut().for_each(ProblemInfo::lower);
        Some(answer)
    }

    /// Returns what the service would say about the HTTPS certificate in its files.
    pub(super) fn from_files(config: &Config) -> Self {
        let now = SystemClock.now();
        // With `[acme]`, the service can replace this file, and root may run this command.
        let pem = config
            .certificate_file()
            .and_then(|path| input::regular_or_linked(&path, input::KEY_MAX).ok());
        let fault =
            pem.and_then(|pem| tls::fault_of_pem(&pem, opening::certificate_host(config), now));
        let certificate = CertificateState {
            fault,
            is_self_signed: is_self_signed(config),
            order: config.acme.as_ref().and_then(|acme| acme.stored_status(now).ok()),
        };
        Self {
            problems: certificate.problems().into_iter().map(Into::into).collect(),
            ..Self::default()
        }
    }

    /// Runs the service's check of `public_url` in this process if a ready service has not reported
    /// on it, because it could not be asked, or was started with another URL.
    pub(super) fn with_configured_url(mut self, config: &Config) -> Self {
        let (Some(url), public) = (&config.public_url, &config.public) else { return self };
        if self.links.as_ref().is_some_and(|links| links.url == url.to_string())
            || config.openvpn.ignores(ProblemName::LinksUnreachable)
            || !config.admin.socket.exists()
            || !matches!(
                health::ask(&health::local(public), ProxyHeader::expected_by(public)),
                Ok((200, _))
            )
        {
            return self;
        }
        let endpoint = PublicEndpoint {
            url: url.clone(),
            listen: public.listen,
            has_tls: !public.plain_http,
            has_other_nodes: config.cluster.listener.is_some(),
        };
        let ledger_id = Identity::read(&config.ledger.dir).ok().map(|identity| identity.ledger_id);
        let (links, problem) = endpoint.check(ledger_id, SystemClock.now());
        self.problems.retain(|known| !known.is_named(ProblemName::LinksUnreachable));
        self.problems.extend(problem.map(Into::into));
        Self { links: Some(links), ..self }
    }
}
