//! Opens the certificate of the listeners, which comes from two files or from an ACME server.

use std::io;
use std::sync::Arc;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_ledger::NodeId;
use jeton_net::acme::{Acme, AcmeStatus};
use jeton_net::peers::calls::NodeCalls;
use jeton_net::tls::{CertificateFault, ReloadingCertificate};
use jeton_redeem::ca::self_signed;
use zeroize::Zeroizing;

use crate::node::config::{Config, Public};
use crate::service::ServedCertificate;

/// Opens `[acme]`, if the configuration has it. Call this when the ledger is open: its lock keeps a
/// second node from writing the files.
pub(super) fn acme(
    config: &Config,
    cluster: Option<(NodeId, Arc<dyn NodeCalls>)>,
) -> Result<Option<Arc<Acme>>, Failure> {
    let Some(settings) = &config.acme else { return Ok(None) };
    let provisional = || provisional(&config.public, &settings.host);
    let acme = Acme::open(settings.clone(), provisional, cluster, Arc::new(SystemClock));
    let acme = acme.map_err(|error| {
        Failure::say(
            format!("cannot keep the certificate in {}: {error}", settings.dir.display()),
            "`jeton config check` lists every problem",
        )
    })?;
    Ok(Some(Arc::new(acme)))
}

/// Returns what the admin listener reports on.
pub(super) fn reported(
    served: Option<&Arc<ReloadingCertificate>>,
    acme: Option<&Arc<Acme>>,
) -> Option<Arc<dyn ServedCertificate>> {
    acme.map(|acme| Arc::clone(acme) as _).or_else(|| served.map(|served| Arc::clone(served) as _))
}

/// Returns the key and the chain that serve until the ACME server has issued a certificate.
fn provisional(public: &Public, host: &str) -> io::Result<Zeroizing<String>> {
    let (chain, key) = match public.tls_cert.as_ref().zip(public.tls_key.as_ref()) {
        Some((chain, key)) => {
            (input::pem(chain, input::KEY_MAX)?, input::pem(key, input::KEY_MAX)?)
        }
        None => {
            let (chain, key) =
                self_signed::create(host, SystemClock.now()).map_err(io::Error::other)?;
            (chain.into(), key)
        }
    };
    Ok(Zeroizing::new([&key, "\n", &chain].concat()))
}

impl ServedCertificate for ReloadingCertificate {
    fn not_after(&self) -> UnixSeconds {
        Self::not_after(self)
    }

    fn fault(&self) -> Option<CertificateFault> {
        Self::fault(self)
    }

    fn is_self_signed(&self) -> bool {
        Self::is_self_signed(self)
    }

    fn of_files(&self) -> Option<&ReloadingCertificate> {
        Some(self)
    }
}

impl ServedCertificate for Acme {
    fn not_after(&self) -> UnixSeconds {
        self.served().not_after()
    }

    fn fault(&self) -> Option<CertificateFault> {
        self.served().fault()
    }

    fn is_placeholder(&self) -> bool {
        self.served().is_self_signed()
    }

    fn renewal(&self) -> Option<AcmeStatus> {
        Some(self.status())
    }
}
