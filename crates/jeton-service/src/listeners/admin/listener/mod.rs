//! The state of the admin listener. `admission` checks the admin token of each request, which gives
//! an `operator`; `audit` carries out and records each change.

mod admission;
mod audit;
mod operator;

use std::fmt::Debug;
use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption};
use jeton_core::token::{KeyId, UnixSeconds};
use jeton_ledger::{Ledger, Membership};
use jeton_openvpn::findings::VpnFinding;
use zeroize::Zeroizing;

use crate::base::activity::Activity;
use crate::base::metrics::Metrics;
use crate::certificates::acme::AcmeStatus;
use crate::enforce::coordinator::Coordinator;
use crate::listeners::admin::error::NoInvitation;
use crate::listeners::admin::session::Sessions;
use crate::mail::Mailer;
use crate::mint::Minter;
use crate::people::sources::PeopleSources;
use crate::redeem::Redeemer;
use crate::service::ways_in::sources::AccessSources;
use crate::sign_in::{AccountSources, SignIn, SignInSettings};

pub(super) use admission::{
    Exposed, LOGIN_PREFIX, TokenFault, client_address, is_logged_in, token_in_headers,
};
pub(super) use audit::{Changeable, MAILED_TO};
pub use operator::Operator;
pub(super) use operator::{Holder, StaleViewer};

/// The parts of a node that the admin listener shows and changes.
#[derive(Debug)]
pub struct AdminListener {
    pub(super) redeemer: Arc<Redeemer>,
    pub(super) ledger: Arc<dyn Ledger>,
    pub(super) cluster: Arc<dyn Membership>,
    /// `None` if this node does not listen for others.
    pub(super) inviter: Option<Arc<dyn Inviter>>,
    pub(super) activity: Arc<Activity>,
    pub(super) metrics: Arc<Metrics>,
    /// The certificate of the public listener, if it has TLS.
    pub(super) certificate: Option<Arc<dyn ServedCertificate>>,
    /// `None` if this node has no signing key.
    pub(super) minter: ArcSwapOption<Minter>,
    /// `None` if this node mails no links.
    pub(super) mailer: ArcSwapOption<Mailer>,
    pub(crate) access_sources: Arc<AccessSources>,
    /// The sessions of the pages.
    pub(super) sessions: Sessions,
    /// How the profiles and the VPN servers of this machine disagree.
    pub(crate) findings: ArcSwap<Vec<VpnFinding>>,
    pub(super) coordinator: Arc<Coordinator>,
    pub(crate) people_sources: Arc<PeopleSources>,
    pub(crate) sign_in: Arc<SignIn>,
}

/// The certificate that the public listener currently presents.
pub trait ServedCertificate: Debug + Send + Sync {
    /// Returns the first moment at which it is no longer valid.
    fn not_after(&self) -> UnixSeconds;

    /// Returns what is wrong with it, such as `expired at ...`.
    fn fault(&self) -> Option<String>;

    /// Returns `true` if clients refuse it because of that.
    fn is_refused(&self) -> bool;

    /// Returns how getting it goes, if the node does that itself.
    fn renewal(&self) -> Option<AcmeStatus> {
        None
    }
}

/// Creates invitations for new nodes.
pub trait Inviter: Debug + Send + Sync {
    /// Returns a join line and how long it is valid, in seconds.
    ///
    /// # Errors
    ///
    /// [`NoInvitation`].
    fn invite(&self, by: Operator) -> Result<(Zeroizing<String>, u64), NoInvitation>;
}

impl AdminListener {
    /// Creates the state of the admin listener. `inviter` is `None` if this node does not listen for
    /// others, and `certificate` if the public listener has no TLS. It does not mint before
    /// [`mint_with`](Self::mint_with).
    #[must_use]
    pub fn new(
        redeemer: Arc<Redeemer>,
        ledger: Arc<dyn Ledger>,
        cluster: Arc<dyn Membership>,
        inviter: Option<Arc<dyn Inviter>>,
        activity: Arc<Activity>,
        metrics: Arc<Metrics>,
        certificate: Option<Arc<dyn ServedCertificate>>,
    ) -> Self {
        let minter = ArcSwapOption::empty();
        let sessions = Sessions::default();
        let coordinator =
            Coordinator::new(Arc::clone(&redeemer), Arc::clone(&ledger), Arc::clone(&cluster));
        let people_sources =
            PeopleSources::new(Arc::clone(&redeemer), Arc::clone(&ledger), Arc::clone(&activity));
        let people_sources = Arc::new(people_sources);
        let sign_in = SignIn::new(AccountSources {
            redeemer: Arc::clone(&redeemer),
            ledger: Arc::clone(&ledger),
            people: Arc::clone(&people_sources),
            activity: Arc::clone(&activity),
        });
        Self {
            redeemer,
            ledger,
            cluster,
            inviter,
            activity,
            metrics,
            certificate,
            minter,
            mailer: ArcSwapOption::empty(),
            access_sources: Arc::default(),
            sessions,
            findings: ArcSwap::default(),
            coordinator: Arc::new(coordinator),
            people_sources,
            sign_in: Arc::new(sign_in),
        }
    }

    /// Uses the `coordinator` to which the node's own enforcement reports.
    pub(crate) fn with_coordinator(self, coordinator: Arc<Coordinator>) -> Self {
        Self { coordinator, ..self }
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

    /// Returns the time by which tokens are judged, which is never before the ledger's.
    pub(super) fn now(&self) -> UnixSeconds {
        self.redeemer.now()
    }
}
