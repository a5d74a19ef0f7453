//! The parts of the running service.

use std::fmt::Debug;
use std::sync::{Arc, OnceLock};

use arc_swap::{ArcSwap, ArcSwapOption};
use jeton_access::access::{Access, AccessParts};
use jeton_access::activity::Activity;
use jeton_access::activity::metrics::Metrics;
use jeton_access::enforce::coordinator::Coordinator;
use jeton_access::people::sources::PeopleSources;
use jeton_core::os::file_version::FileWatch;
use jeton_core::token::{KeyId, UnixSeconds};
use jeton_ledger::raft::DailyBackups;
use jeton_ledger::{Ledger, Membership};
use jeton_mail::Mailer;
use jeton_mint::Minter;
use jeton_net::acme::AcmeStatus;
use jeton_net::peers::caller::NodeCaller;
use jeton_net::peers::node_files::Comparisons;
use jeton_net::tls::{CertificateFault, ReloadingCertificate};
use jeton_openvpn::findings::VpnFinding;
use jeton_redeem::Redeemer;
use tokio::sync::watch;

use super::health::links::checks::LinkChecks;
use super::health::survey::Surveys;
use super::jobs::ConfiguredJobs;
use super::link_records::LinkRecords;
use super::reloads::ReloadRequests;
use crate::sign_in::{ACCOUNT_PATH, AccountSources, SignIn, SignInSettings};

/// All that the listeners and the background work of a node share.
#[derive(Debug)]
pub struct Service {
    /// Also has the trusted keys, the profiles and the issuing of certificates.
    pub redeemer: Arc<Redeemer>,
    pub ledger: Arc<dyn Ledger>,
    pub cluster: Arc<dyn Membership>,
    pub(super) nodes: Arc<NodeCaller>,
    pub activity: Arc<Activity>,
    pub metrics: Arc<Metrics>,
    /// The certificate of the public listener, if it has TLS.
    pub certificate: Option<Arc<dyn ServedCertificate>>,
    /// `None` if this node has no signing key.
    pub minter: ArcSwapOption<Minter>,
    /// `None` if this node mails no links.
    pub mailer: ArcSwapOption<Mailer>,
    /// Not set on an ephemeral node.
    pub(crate) backups: OnceLock<DailyBackups>,
    pub(crate) access: Access,
    /// How the profiles and the VPN servers of this machine disagree.
    pub findings: ArcSwap<Vec<VpnFinding>>,
    /// The versions of the files from which `findings` were made. Sent after each comparison.
    pub(crate) compared_files: watch::Sender<Option<FileWatch>>,
    pub(crate) coordinator: Arc<Coordinator>,
    pub(crate) people_sources: Arc<PeopleSources>,
    pub sign_in: Arc<SignIn>,
    pub(crate) reloads: ReloadRequests,
    pub(crate) surveys: Surveys,
    pub(crate) jobs: ConfiguredJobs,
    pub(crate) links: LinkChecks,
    pub(crate) comparisons: Comparisons,
    pub(crate) link_records: Arc<LinkRecords>,
    /// Held from the plan of an assignment until the ledger has it.
    pub(crate) assigning: tokio::sync::Mutex<()>,
}

/// The certificate that the public listener currently presents.
pub trait ServedCertificate: Debug + Send + Sync {
    /// Returns the first moment at which it is no longer valid.
    fn not_after(&self) -> UnixSeconds;

    /// Returns what is wrong with it.
    fn fault(&self) -> Option<CertificateFault>;

    /// Returns `true` if recipients see it, and it has signed itself.
    fn is_self_signed(&self) -> bool {
        false
    }

    /// Returns `true` if it is self-signed, and serves only until the ACME server issues one.
    fn is_placeholder(&self) -> bool {
        false
    }

    /// Returns it if it comes from files, so that the nodes pass a renewal on.
    fn of_files(&self) -> Option<&ReloadingCertificate> {
        None
    }

    /// Returns how getting it goes, if the node does that itself.
    fn renewal(&self) -> Option<AcmeStatus> {
        None
    }
}

impl Service {
    /// Creates the service around `redeemer`, which spends in `ledger`. It does not mint before
    /// [`mint_with`](Self::mint_with).
    #[must_use]
    pub fn new(
        redeemer: Arc<Redeemer>,
        ledger: Arc<dyn Ledger>,
        cluster: Arc<dyn Membership>,
        activity: Arc<Activity>,
        metrics: Arc<Metrics>,
        certificate: Option<Arc<dyn ServedCertificate>>,
    ) -> Self {
        let coordinator = Arc::new(Coordinator::new(
            Arc::clone(&redeemer.profiles),
            Arc::clone(&redeemer.issuing),
            Arc::clone(&ledger),
            Arc::clone(&cluster),
        ));
        let people_sources = Arc::new(PeopleSources::new(
            Arc::clone(&redeemer.profiles),
            Arc::clone(&ledger),
            Arc::clone(&activity),
        ));
        let sign_in = Arc::new(SignIn::new(AccountSources {
            keys: Arc::clone(&redeemer.keys),
            ledger: Arc::clone(&ledger),
            people: Arc::clone(&people_sources),
            activity: Arc::clone(&activity),
        }));
        let nodes = Arc::<NodeCaller>::default();
        Self {
            access: Access::new(AccessParts {
                ledger: Arc::clone(&ledger),
                profiles: Arc::clone(&redeemer.profiles),
                coordinator: Arc::clone(&coordinator),
                people: Arc::clone(&people_sources),
                activity: Arc::clone(&activity),
                nodes: Arc::clone(&nodes),
            }),
            redeemer,
            ledger,
            cluster,
            nodes,
            activity,
            metrics,
            certificate,
            minter: ArcSwapOption::empty(),
            mailer: ArcSwapOption::empty(),
            backups: OnceLock::new(),
            findings: ArcSwap::default(),
            compared_files: watch::Sender::default(),
            reloads: ReloadRequests::default(),
            coordinator,
            people_sources,
            sign_in,
            surveys: Surveys::default(),
            jobs: ConfiguredJobs::default(),
            links: LinkChecks::default(),
            comparisons: Comparisons::default(),
            link_records: Arc::default(),
            assigning: tokio::sync::Mutex::default(),
        }
    }

    /// Sets the place for daily backups, which only a restart changes.
    pub(crate) fn back_up_to(&self, backups: Option<DailyBackups>) {
        if let Some(backups) = backups {
            self.backups.get_or_init(|| backups);
        }
    }

    /// Mints with `minter` from now on, or no longer.
    pub fn mint_with(&self, minter: Option<Minter>) {
        self.minter.store(minter.map(Arc::new));
    }

    /// Signs people in by `settings` and with the present minter from now on, or no longer.
    pub(crate) fn sign_in_with(&self, settings: Option<&SignInSettings>) {
        self.sign_in.configure(settings, self.minter.load_full());
    }

    /// Mails with `mailer` from now on, or no longer.
    pub(crate) fn mail_with(&self, mailer: Option<Mailer>) {
        self.mailer.store(mailer.map(Arc::new));
    }

    /// Returns the key that this node mints with, if it has one.
    #[must_use]
    pub fn mints_with(&self) -> Option<KeyId> {
        self.minter.load().as_ref().map(|minter| minter.key_id())
    }

    /// Returns the address of the page where users sign in; `None` if no user can, or if this
    /// node does not mint.
    pub(crate) fn account_page(&self) -> Option<String> {
        if !self.sign_in.admits_users() {
            return None;
        }
        Some(format!("{}{ACCOUNT_PATH}", self.minter.load_full()?.public_url()))
    }

    /// Returns the time by which tokens are judged, which is never before the ledger's.
    pub fn now(&self) -> UnixSeconds {
        self.ledger.now()
    }
}
