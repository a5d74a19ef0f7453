//! The certificate of a listener, reloaded without a restart.
//!
//! TLS 1.2 and 1.3 by rustls with aws-lc-rs, which prefers the post-quantum hybrid key exchange:
//! profiles contain keys that are valid for years. There is no 0-RTT, because a replayed `GET`
//! would spend a use, no key log, and no application protocol but HTTP/1.1.

mod error;
mod renewal;
mod store;

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use arc_swap::ArcSwap;
use jeton_core::keyring;
use jeton_core::os::clock::Clock;
use jeton_core::os::file_version::{FileWatch, observe};
use jeton_core::os::input;
use jeton_core::problem::last_stretch;
use jeton_core::text::encoding;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::client::verify_server_name;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::{ClientHello, NoServerSessionStorage, ParsedCertificate, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::version::{TLS12, TLS13};

pub use self::error::{CertificateFault, TlsError};
pub use self::store::CertificateStore;

use crate::wake::FileEvents;

/// The only application protocol that an ACME server offers when it validates a host.
pub(crate) const TLS_ALPN_PROTOCOL: &[u8] = b"acme-tls/1";

/// How often the files and the certificate's dates are checked although no event has come.
const WATCH_INTERVAL: Duration = Duration::from_secs(10);

/// How often a pair that was rejected is tried again.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// How long before its end a certificate should have been replaced, in seconds. Renewal programs
/// replace one when a third of its lifetime is left, so for short ones it is a quarter of that.
const RENEWAL_MISSED: u64 = 14 * 24 * 60 * 60;

/// A certificate chain and its key, which can be replaced while connections are served. Each
/// handshake uses the pair that is current when it begins.
pub struct ReloadingCertificate {
    chain_path: PathBuf,
    key_path: PathBuf,
    /// The host that clients connect to; `None` if they see the certificate of a proxy.
    host: Option<String>,
    /// Has the renewal from another node, which replaces the two files.
    store: Option<CertificateStore>,
    clock: Arc<dyn Clock>,
    provider: Arc<CryptoProvider>,
    current: ArcSwap<Pair>,
    watched: Mutex<Watched>,
}

/// A chain and its key, checked to belong together.
struct Pair {
    certified: Arc<CertifiedKey>,
    leaf: Leaf,
}

/// What clients check of a certificate, apart from its chain.
struct Leaf {
    not_before: UnixSeconds,
    not_after: UnixSeconds,
    is_for_host: bool,
    is_self_issued: bool,
}

/// What the watcher found last.
struct Watched {
    files: FileWatch,
    /// The pair in these files was rejected. It may have been read while only half of it was
    /// written, so it is tried again.
    rejected: bool,
}

impl ReloadingCertificate {
    /// Reads a chain, the server's certificate first, and its key, both PEM. `host` is what clients
    /// connect to; `None` if they see the certificate of a proxy.
    ///
    /// # Errors
    ///
    /// Returns [`TlsError`] if either cannot be read, if others have access to the key file
    /// ([`keyring::is_private`]), or if the two do not match.
    pub fn load(
        chain: impl Into<PathBuf>,
        key: impl Into<PathBuf>,
        host: Option<String>,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, TlsError> {
        let chain_path = chain.into();
        let key_path = key.into();
        let provider = Arc::new(aws_lc_rs::default_provider());
        // Before the files are read, so that a change meanwhile is noticed later.
        let files = FileWatch::new([&chain_path, &key_path]);
        let current = Pair::read(&chain_path, &key_path, host.as_deref(), &provider)?;
        let current = ArcSwap::from_pointee(current);
        let watched = Mutex::new(Watched { files, rejected: false });
        Ok(Self { chain_path, key_path, host, store: None, clock, provider, current, watched })
    }

    /// Reads both files again. Keeps the old pair if the new one is rejected.
    ///
    /// # Errors
    ///
    /// As [`ReloadingCertificate::load`], and [`TlsError::Unusable`] if clients accept the old
    /// certificate and would refuse the new one.
    pub fn reload(&self) -> Result<(), TlsError> {
        let host = self.host.as_deref();
        let pair = Pair::read(&self.chain_path, &self.key_path, host, &self.provider)?;
        let pair = self.received_pair().unwrap_or(pair);
        let fault = pair.leaf.fault(self.clock.now()).filter(|fault| fault.is_refused());
        let is_old_refused = self.fault().is_some_and(CertificateFault::is_refused);
        if let Some(fault) = fault
            && !is_old_refused
        {
            return Err(TlsError::Unusable { path: self.chain_path.clone(), fault });
        }
        self.current.store(Arc::new(pair));
        Ok(())
    }

    fn received_pair(&self) -> Option<Pair> {
        let file = self.store.as_ref()?.file_replacing(&self.chain_path)?;
        Pair::read(file, file, self.host.as_deref(), &self.provider).ok()
    }

    /// Returns when the current certificate expires.
    #[must_use]
    pub fn not_after(&self) -> UnixSeconds {
        self.current.load().leaf.not_after
    }

    /// Returns what is wrong with the current certificate now.
    pub fn fault(&self) -> Option<CertificateFault> {
        self.current.load().leaf.fault(self.clock.now())
    }

    /// Returns `true` if clients see the current certificate, and it has signed itself.
    pub fn is_self_signed(&self) -> bool {
        self.host.is_some() && self.current.load().leaf.is_self_issued
    }

    /// Returns the configuration of a listener that presents the current certificate.
    ///
    /// # Errors
    ///
    /// [`TlsError::Setup`] if the provider lacks what TLS 1.2 or 1.3 needs.
    pub fn server_config(self: &Arc<Self>) -> Result<ServerConfig, TlsError> {
        let builder = ServerConfig::builder_with_provider(Arc::clone(&self.provider))
            .with_protocol_versions(&[&TLS13, &TLS12])
            .map_err(TlsError::Setup)?;
        let mut config = builder.with_no_client_auth().with_cert_resolver(self.clone());
        // A client rarely downloads a second profile. Resuming a session would save nothing, and
        // its secrets would stay in memory.
        config.send_tls13_tickets = 0;
        config.session_storage = Arc::new(NoServerSessionStorage {});
        // `curl --http1.0` offers only the old name.
        config.alpn_protocols = vec![b"http/1.1".to_vec(), b"http/1.0".to_vec()];
        Ok(config)
    }

    /// Reloads the files when they change, until the future is dropped. Logs when clients begin or
    /// cease to refuse the certificate.
    pub async fn watch(self: Arc<Self>) {
        let mut files = FileEvents::default();
        let mut known = None;
        loop {
            let certificate = Arc::clone(&self);
            let reloaded =
                tokio::task::spawn_blocking(move || observe(|| certificate.reload_if_changed()));
            match reloaded.await {
                Ok((result, observed)) => {
                    files.add(observed);
                    result.iter().for_each(|result| self.report(result));
                }
                Err(error) => {
                    tracing::error!(%error, "the certificate watcher failed");
                }
            }
            let fault = self.fault();
            if std::mem::replace(&mut known, fault) != fault {
                self.report_fault(fault);
            }
            let is_rejected = self.watched.lock().rejected;
            files.changed(if is_rejected { RETRY_AFTER } else { WATCH_INTERVAL }).await;
        }
    }

    fn report_fault(&self, fault: Option<CertificateFault>) {
        let chain = self.chain_path.display();
        match fault {
            None => tracing::info!(%chain, "the certificate is valid again"),
            Some(fault) if fault.is_refused() => {
                tracing::error!(%chain, "the certificate {fault}");
            }
            Some(fault) => {
                tracing::warn!(%chain, "the certificate {fault}");
            }
        }
    }

    /// Logs the result of a reload.
    fn report(&self, result: &Result<(), TlsError>) {
        let chain = self.chain_path.display();
        match result {
            Ok(()) => {
                let not_after = self.not_after();
                tracing::info!(%chain, %not_after, "certificate reloaded");
            }
            Err(error) => {
                let cause = std::error::Error::source(error).map(ToString::to_string);
                tracing::error!(
                    %chain, %error, cause,
                    "new certificate rejected, the old one stays in use"
                );
            }
        }
    }

    /// Reloads if a file changed or the last attempt failed. Returns `None` if there is nothing new
    /// to report.
    fn reload_if_changed(&self) -> Option<Result<(), TlsError>> {
        let mut watched = self.watched.lock();
        let changed = watched.files.has_changed();
        if !changed && !watched.rejected {
            return None;
        }

        let files = FileWatch::new([&self.chain_path, &self.key_path]);
        let result = self.reload();
        *watched = Watched { files, rejected: result.is_err() };
        (changed || result.is_ok()).then_some(result)
    }
}

impl ResolvesServerCert for ReloadingCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(&self.current.load().certified))
    }
}

impl fmt::Debug for ReloadingCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReloadingCertificate")
            .field("chain_path", &self.chain_path)
            .field("key_path", &self.key_path)
            .field("not_after", &self.not_after())
            .finish_non_exhaustive()
    }
}

impl Pair {
    fn read(
        chain: &Path,
        key: &Path,
        host: Option<&str>,
        provider: &CryptoProvider,
    ) -> Result<Self, TlsError> {
        let certificates = read_chain(chain)?;
        let leaf = read_leaf(chain, &certificates, host)?;
        let certified = CertifiedKey::from_der(certificates, read_key(key)?, provider);
        let certified = certified.map_err(|source| TlsError::Pair {
            chain: chain.to_owned(),
            key: key.to_owned(),
            source,
        })?;
        Ok(Self { certified: Arc::new(certified), leaf })
    }
}

impl Leaf {
    /// Parses a certificate that clients of `host` see.
    fn parse(
        certificate: &CertificateDer<'_>,
        host: Option<&str>,
    ) -> Result<Self, x509_cert::der::Error> {
        let is_for = |host: &str| {
            let name = ServerName::try_from(host).ok();
            let parsed = ParsedCertificate::try_from(certificate).ok();
            name.zip(parsed)
                .is_some_and(|(name, parsed)| verify_server_name(&parsed, &name).is_ok())
        };
        let is_for_host = host.is_none_or(is_for);
        let parsed = Certificate::from_der(certificate)?;
        Ok(Self {
            not_before: parsed.not_before(),
            not_after: parsed.not_after(),
            is_for_host,
            is_self_issued: parsed.is_self_issued(),
        })
    }

    /// Returns what is wrong with the certificate at `now`.
    fn fault(&self, now: UnixSeconds) -> Option<CertificateFault> {
        let lifetime = self.not_after.get().saturating_sub(self.not_before.get());
        let renewed_before = self.not_after.minus(RENEWAL_MISSED.min(lifetime / 4));
        if now < self.not_before {
            Some(CertificateFault::NotYetValid(self.not_before))
        } else if now >= self.not_after {
            Some(CertificateFault::Expired(self.not_after))
        } else if !self.is_for_host {
            Some(CertificateFault::OtherHost)
        } else {
            let error_from = last_stretch(self.not_before, self.not_after);
            (now >= renewed_before)
                .then_some(CertificateFault::ExpiresSoon(self.not_after, error_from))
        }
    }
}

/// Returns what is wrong at `now` with the certificate in a file, which clients of `host` see.
///
/// # Errors
///
/// Returns [`TlsError`] if the file contains no certificate.
pub fn fault_of_file(
    path: &Path,
    host: Option<&str>,
    now: UnixSeconds,
) -> Result<Option<CertificateFault>, TlsError> {
    Ok(read_leaf(path, &read_chain(path)?, host)?.fault(now))
}

/// Does what [`fault_of_file`] does for the content of a file. Returns `None` if that is damaged.
pub fn fault_of_pem(pem: &[u8], host: Option<&str>, now: UnixSeconds) -> Option<CertificateFault> {
    let leaf = Certificate::parse_pem(pem).next()?.ok()?;
    Leaf::parse(&leaf.der().into(), host).ok()?.fault(now)
}

/// Returns the first certificate in `pem`, and what is wrong with it at `now` for clients of `host`.
/// Returns `None` unless `pem` also has its key.
pub fn examine_pair(
    pem: &str,
    host: Option<&str>,
    now: UnixSeconds,
) -> Option<(CertificateDer<'static>, Option<CertificateFault>)> {
    let chain: Vec<_> =
        CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<_, _>>().ok()?;
    let leaf = chain.first()?.clone();
    let key = PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok()?;
    CertifiedKey::from_der(chain, key, &aws_lc_rs::default_provider()).ok()?;
    let fault = Leaf::parse(&leaf, host).ok()?.fault(now);
    Some((leaf, fault))
}

fn read_leaf(
    path: &Path,
    chain: &[CertificateDer<'_>],
    host: Option<&str>,
) -> Result<Leaf, TlsError> {
    let leaf = chain.first().ok_or_else(|| TlsError::NoCertificate { path: path.to_owned() })?;
    Leaf::parse(leaf, host)
        .map_err(|source| TlsError::Certificate { path: path.to_owned(), source })
}

/// Reads the certificates in a file, at least one. The file may have the key, too.
pub fn read_chain(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    // Root reads the ACME certificate in the service's directory, where a pipe could stall it.
    let bytes =
        input::regular_or_linked(path, input::KEY_MAX).map_err(|source| io_error(path, source))?;
    let text = encoding::decode_pem(&bytes).map_err(|error| io_error(path, error.into()))?;

    let error = match CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>()
    {
        Ok(chain) if !chain.is_empty() => return Ok(chain),
        Ok(_) => pem::Error::NoItemsFound,
        Err(error) => error,
    };
    let none = || TlsError::NoCertificate { path: path.to_owned() };
    Err(damage(path, &error).unwrap_or_else(none))
}

fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, TlsError> {
    let error = |source| io_error(path, source);
    let file = input::open(path).map_err(error)?;
    let metadata = file.metadata().map_err(error)?;
    if !keyring::is_private(&metadata) {
        return Err(TlsError::KeyMode { path: path.to_owned(), mode: metadata.mode() & 0o777 });
    }
    parse_key(path, &input::opened(&file, input::KEY_MAX).map_err(error)?)
}

/// Returns the private key in `text`, which is from `path`.
pub fn parse_key(path: &Path, text: &[u8]) -> Result<PrivateKeyDer<'static>, TlsError> {
    let none = || TlsError::NoKey { path: path.to_owned() };
    let text = encoding::decode_pem(text).map_err(|error| io_error(path, error.into()))?;
    PrivateKeyDer::from_pem_slice(text.as_bytes())
        .map_err(|error| damage(path, &error).unwrap_or_else(none))
}

/// Names the cause of the parser's `error`, which itself quotes the file and must not be shown.
/// Returns `None` if the file only lacks what was looked for.
fn damage(path: &Path, error: &pem::Error) -> Option<TlsError> {
    let cause = if matches!(error, pem::Error::NoItemsFound) {
        return None;
    } else if matches!(error, pem::Error::Base64Decode(_)) {
        "a PEM block is not plain base64, or has a passphrase"
    } else {
        "a PEM block is missing a whole BEGIN or END line"
    };
    Some(TlsError::Pem { path: path.to_owned(), cause })
}

fn io_error(path: &Path, source: io::Error) -> TlsError {
    TlsError::Io { path: path.to_owned(), source }
}
