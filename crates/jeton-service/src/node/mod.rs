//! A running node: what `serve` and `demo` run.
//!
//! [`Node::open`] checks everything before it changes anything, and opens the ledger last.
//! `opening` opens the parts, and `reload` replaces them at run time. `tasks` lists all
//! background work. [`cluster_link`] connects the
//! node with other nodes. [`config`] reads `jeton.toml`, and
//! [`vpn_watch`] compares the profiles with the VPN servers.
//! `enforcing` keeps those current. `minter` mints, [`signals`] stop and reload the node,
//! `open_files` limits the connections, `public_port` says when users can connect,
//! `socket_units` takes the sockets of systemd, and
//! [`audit_target`] checks the path of the audit log. [`logging`] sets up the
//! process. `inviting` admits new nodes, `ephemeral` has the extra steps of a download node that keeps
//! nothing, and [`handle`] lets the caller follow the cluster.

pub mod audit_target;
mod certificate;
pub(crate) mod cluster_link;
pub mod config;
mod enforcing;
mod ephemeral;
pub mod handle;
mod inviting;
pub mod journal;
pub mod logging;
mod mailer;
mod minter;
mod open_files;
pub mod opening;
mod people_watch;
mod public_port;
mod reload;
pub mod signals;
mod socket_units;
pub mod startup;
mod tasks;
pub mod vpn_watch;

use std::future::Future;
use std::io;
use std::net::TcpListener;
use std::num::NonZeroUsize;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jeton_access::activity::metrics::{Metrics, TimedLedger};
use jeton_core::failure::Failure;
use jeton_core::os::disk_fault::DiskFault;
use jeton_core::token::KeyPurpose;
use jeton_core::token::url::PublicUrl;
use jeton_ledger::raft::{Identity, RaftLedger};
use jeton_ledger::{Ledger, Unready};
use jeton_net::acme::Acme;
use jeton_net::tls::{ReloadingCertificate, TlsError};
use jeton_redeem::Redeemer;
use parking_lot::Mutex;
use rustls::ServerConfig;
use sd_notify::NotifyState;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use self::cluster_link::ClusterLink;
use self::handle::NodeHandle;
use self::open_files::Connections;
use self::public_port::PublicPort;
use self::socket_units::SocketUnits;
use self::vpn_watch::VpnWatch;
use crate::listeners::admin::{self, AdminListener, AdminSocket};
use crate::listeners::cluster;
use crate::listeners::public::{
    self, PublicLimits, PublicListener, RandomRequestIds, RedemptionLog, TrustedProxies,
};
use crate::node::config::Config;
use crate::service::Service;

/// The time limit for writing the last lines of the audit log.
const AUDIT_LOG_TIME: Duration = Duration::from_secs(2);

/// The time limit for writing when the VPN servers have last reported.
const REPORTS_TIME: Duration = Duration::from_secs(1);

/// A node that is ready to serve.
pub struct Node {
    public: PublicPort,
    operators: AdminSockets,
    cluster: Option<TcpListener>,
    runner: Runner,
}

/// The sockets of the admin listener.
struct AdminSockets {
    address: Option<TcpListener>,
    /// For the command line.
    socket: Option<UnixListener>,
    metrics: Option<TcpListener>,
    /// For SSH tunnels.
    pages: Option<UnixListener>,
}

impl AdminSockets {
    /// Binds the addresses. The socket for the command line needs the ledger's lock, and comes later.
    fn bind(
        config: &Config,
        has_operators: bool,
        pages: Option<UnixListener>,
    ) -> Result<Self, Failure> {
        let listen = config.admin.listen.filter(|_| has_operators);
        let address = listen.map(|address| opening::bind("admin.listen", address)).transpose()?;
        let metrics =
            config.metrics.map(|address| opening::bind("metrics.listen", address)).transpose()?;
        // The socket stands in for a loopback address, so it must offer no more than that address.
        let pages = pages.filter(|_| address.is_some() && !config.admin.is_exposed());
        Ok(Self { address, socket: None, metrics, pages })
    }
}

/// Runs the service, and reloads it. Each listener owns its socket, so that a stopping node refuses
/// connections at once.
struct Runner {
    config: Config,
    /// The configuration that a reload applies, on a node whose cluster supplies it.
    supplied: watch::Sender<Option<Config>>,
    public_url: PublicUrl,
    certificate: Option<Arc<ReloadingCertificate>>,
    acme: Option<Arc<Acme>>,
    ledger: Arc<RaftLedger>,
    service: Arc<Service>,
    admin_listener: Arc<AdminListener>,
    link: Option<Arc<ClusterLink>>,
    vpn_watch: VpnWatch,
    /// The certificate of the authority, as of the last reload.
    ca_cert: Arc<Mutex<Option<PathBuf>>>,
}

impl Node {
    /// Reads keys, profiles and the certificate, binds the listeners, and opens the ledger.
    pub async fn open(config: Config) -> Result<Self, Failure> {
        let keys = opening::trusted_keys(&config)?;
        opening::check_signing_keys(&config)?;
        let profiles = opening::profiles(&config)?;
        let issuer = opening::issuer(&config)?;
        let certificate = opening::certificate(&config)?;
        audit_target::check(&config)?;
        let public_url = config.public_url.clone();
        let public_url = public_url.ok_or_else(|| config.missing("public_url"))?;
        let minter = minter::open(&config, &keys, &public_url)?;
        let units = SocketUnits::take()?;
        let public = PublicPort::bind(&config, units.public)?;
        // Without a trusted admin key every request would be refused.
        let has_operators = keys.has(KeyPurpose::Admin);
        let mut operators = AdminSockets::bind(&config, has_operators, units.pages)?;
        let identity = Identity::read(&config.ledger.dir);
        let identity =
            identity.map_err(|error| opening::explain_ledger_of(&config, &error.into()))?;
        let link = ClusterLink::open(&config, identity)?.map(Arc::new);
        let cluster = config.cluster.listener.as_ref();
        let cluster =
            cluster.map(|socket| opening::bind("cluster.listen", socket.listen)).transpose()?;
        let ledger = open_ledger(&config, identity, link.as_deref()).await?;
        let acme = certificate::acme(&config, link.as_ref().map(|link| link.acme_nodes(&ledger)))?;
        let certificate = acme.as_deref().map(Acme::served).or(certificate);
        let socket = has_operators.then_some(&config.admin.socket);
        operators.socket = socket.map(|path| opening::admin_socket(path)).transpose()?;
        let metrics = Arc::new(Metrics::default());
        let timed: Arc<dyn Ledger> =
            Arc::new(TimedLedger::new(ledger.clone(), Arc::clone(&metrics)));
        let redeemer = Redeemer::new(keys, profiles, Arc::clone(&timed), config.limits.cache);
        let peers = link.as_ref().map(|link| link.issuers(&ledger));
        let redeemer = Arc::new(peers.into_iter().fold(redeemer, Redeemer::with_peers));
        redeemer.issuing.replace_issuer(issuer);
        let activity = Arc::new(opening::activity(&config, ledger.rollback_guard())?);
        let served = certificate::reported(certificate.as_ref(), acme.as_ref());
        let service =
            Arc::new(Service::new(redeemer, timed, ledger.clone(), activity, metrics, served));
        let inviter = link.clone().map(|link| link as _);
        let admin_listener = Arc::new(AdminListener::new(Arc::clone(&service), inviter));
        if let Some(link) = &link {
            service.reach_nodes(link.other_nodes(&ledger));
            service.share_files(config.file_sources());
        }
        service.links.aim_at(public_url.clone(), config.public.listen, identity.ledger_id);
        service.coordinator.rollback.get_or_init(|| Arc::clone(ledger.rollback_guard()));
        service.mint_with(minter);
        service.mail_with(mailer::open(&config, &public_url));
        service.back_up_to(opening::daily_backups(&config));
        service.jobs.follow(config.job_runs(), config.job_reader());
        let runner = Runner {
            vpn_watch: VpnWatch::new(&config),
            ca_cert: Arc::new(Mutex::new(config.ca_cert().map(PathBuf::from))),
            supplied: watch::Sender::new(config.cluster.is_ephemeral.then(|| config.clone())),
            config,
            public_url,
            certificate,
            acme,
            ledger,
            service,
            admin_listener,
            link,
        };
        Ok(Self { public, operators, cluster, runner })
    }

    /// Returns the ledger, for changes to make before the node serves.
    pub fn ledger(&self) -> &dyn Ledger {
        self.runner.ledger.as_ref()
    }

    /// Returns a view of the node for the time in which it serves.
    pub fn handle(&self) -> NodeHandle {
        let Runner { ledger, service, supplied, .. } = &self.runner;
        NodeHandle::new(Arc::clone(ledger), Arc::clone(service), supplied.clone())
    }

    /// Serves until `stopped` is canceled, and cancels it if the ledger stops for good and needs a restart.
    /// Then finishes the downloads that have begun. Reloads the files each time `reload` completes.
    pub async fn serve(
        self,
        stopped: CancellationToken,
        reload: impl AsyncFnMut(),
    ) -> Result<(), Failure> {
        self.runner.vpn_watch.begin(&self.runner.service).await;
        self.runner.expect_enforcement();
        self.runner.examine_checkpoints();
        self.runner.open_sign_in();
        self.announce();
        let Self { public, operators, cluster, runner } = self;
        let wanted = runner.config.limits.public.connections;
        let connections = open_files::divide(wanted, cluster.is_some());
        let stop = stopped.clone().cancelled_owned();
        let long_polls = runner.service.coordinator.work.closed.clone();
        let stopping = (long_polls.drop_guard(), stopped.clone().drop_guard());
        let ledger = Arc::clone(&runner.ledger);
        let end = tokio::spawn(async move {
            let end = tokio::select! {
                () = stop => Ok(()),
                why = ledger.stopped() => Err(ledger_stopped(&why, ledger.status().disk)),
            };
            tracing::info!("stopping: finishing the downloads that have begun");
            drop(stopping);
            end
        });
        // The cluster listener closes last: unfinished downloads may need the other nodes.
        let cluster_closed = CancellationToken::new();
        let closing_cluster = cluster_closed.clone().drop_guard();
        let listeners = async {
            if runner.link.is_some() {
                let ready =
                    public_port::wait_for_majority(&*runner.ledger, runner.ledger.failover_time());
                stopped.run_until_cancelled(ready).await;
            }
            if runner.config.cluster.is_ephemeral {
                stopped.run_until_cancelled(Box::pin(runner.prepare_ephemeral())).await;
            }
            let open = Box::pin(runner.open_listeners(public, operators, connections, &stopped));
            let served = tokio::select! {
                served = open => served,
                never = runner.run_tasks(reload) => never,
            };
            if runner.config.cluster.is_ephemeral {
                runner.leave().await;
            }
            cluster_link::transfer_leadership(&runner.ledger).await;
            drop(closing_cluster);
            served
        };
        let cluster_listener =
            runner.cluster_listener(cluster, connections.cluster, cluster_closed.cancelled_owned());
        let (served, ()) = tokio::join!(listeners, cluster_listener);
        if served.is_err() {
            // Nothing has stopped the listeners, so this still waits, and owns the ledger.
            end.abort();
        }
        runner.close().await;
        tracing::info!("stopped");
        served.map_err(|error| Failure::new(&error, "see the log lines above"))?;
        // Both listeners closed because it has ended.
        end.await.unwrap_or(Ok(()))
    }

    fn announce(&self) {
        let tls = if self.runner.certificate.is_some() { "https" } else { "plain http" };
        if let Ok(address) = self.public.local_addr() {
            tracing::info!(%address, tls, "public listener open");
        }
        match self.operators.address.as_ref().and_then(|socket| socket.local_addr().ok()) {
            Some(address) => tracing::info!(%address, "admin listener open"),
            None => tracing::info!("admin listener closed: no admin key is trusted, or it is off"),
        }
        if let Some(address) =
            self.operators.metrics.as_ref().and_then(|socket| socket.local_addr().ok())
        {
            tracing::info!(%address, "metrics open");
        }
        if self.operators.socket.is_some() {
            let socket = self.runner.config.admin.socket.display();
            tracing::info!(%socket, "admin listener open to the command line");
        }
        if let Some(link) = &self.runner.link {
            tracing::info!(address = %link.address(), "cluster listener open");
        }
        let status = self.runner.ledger.status();
        if let Some(key_id) = self.runner.service.mints_with() {
            tracing::info!(
                %key_id, "the admin pages and the API can mint links"
            );
        }
        tracing::info!(
            born_at = %status.born_at, node_id = %status.node_id, "ledger ready"
        );
    }
}

impl Runner {
    fn open_sign_in(&self) {
        if let Some(link) = &self.link {
            self.service.sign_in.relay_to(link.other_nodes(&self.ledger));
        }
        self.service.sign_in_with(self.config.sign_in.as_ref());
    }

    async fn open_listeners(
        &self,
        public: PublicPort,
        AdminSockets { address, socket, metrics, pages }: AdminSockets,
        connections: Connections,
        stopped: &CancellationToken,
    ) -> io::Result<()> {
        let (public, stop) = public.open(stopped.clone())?;
        tell_systemd(NotifyState::Ready);
        let public = self.public_listener(public, connections.public, stop);
        let tls = self.admin_tls().map_err(io::Error::other)?;
        let address = address.map(|address| AdminSocket::Address(address, connections.admin, tls));
        let listener = |socket| self.admin_listener(socket, stopped.clone().cancelled_owned());
        let address = listener(address);
        let socket = listener(socket.map(AdminSocket::Local));
        let metrics = listener(metrics.map(AdminSocket::Metrics));
        let pages = listener(pages.map(AdminSocket::Tunnels));
        tokio::try_join!(public, address, socket, metrics, pages).map(|_| ())
    }

    /// Returns the certificate of the admin listener, which it needs if other machines reach it.
    fn admin_tls(&self) -> Result<Option<Arc<ServerConfig>>, TlsError> {
        if !self.config.admin.is_exposed() {
            return Ok(None);
        }
        self.certificate.as_ref().map(|served| served.server_config().map(Arc::new)).transpose()
    }

    fn proxies(&self) -> TrustedProxies {
        TrustedProxies::new(self.config.public.trusted_proxies.clone())
    }

    async fn public_listener(
        &self,
        socket: TcpListener,
        connections: NonZeroUsize,
        stop: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let tls = self.certificate.as_ref().map(ReloadingCertificate::server_config);
        let listener = PublicListener::new(
            Arc::clone(&self.service.redeemer),
            Arc::clone(&self.service.ledger),
            self.public_url.clone(),
            self.proxies()
                .announcing(self.config.public.proxy_protocol)
                .sharing_port(self.config.public.port_share_dir.clone()),
            &self.config.limits.public,
            Box::new(RandomRequestIds),
            RedemptionLog {
                activity: Arc::clone(&self.service.activity),
                metrics: Arc::clone(&self.service.metrics),
            },
        );
        // Links must work, and be revocable, without a logo.
        let listener = listener.with_sender(self.config.share.open().unwrap_or_else(|failure| {
            tracing::error!(error = failure.reason(), "the pages have no logo");
            self.config.share.without_logo()
        }));
        let listener = listener.with_accounts(Arc::clone(&self.service));
        let limits = PublicLimits { connections, ..self.config.limits.public };
        let mut tls = tls.transpose().map_err(io::Error::other)?;
        self.acme.iter().zip(&mut tls).for_each(|(acme, tls)| acme.attach(tls));
        public::run(socket, tls, Arc::new(listener), limits, None, stop).await
    }

    async fn admin_listener(
        &self,
        socket: Option<AdminSocket>,
        stop: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let Some(socket) = socket else {
            stop.await;
            return Ok(());
        };
        let mut names = self.config.admin.hosts.clone();
        names.push(self.public_url.host().to_owned());
        admin::run(socket, Arc::clone(&self.admin_listener), names, self.proxies(), stop).await
    }

    async fn cluster_listener(
        &self,
        socket: Option<TcpListener>,
        slots: NonZeroUsize,
        stop: impl Future<Output = ()> + Send + 'static,
    ) {
        let (Some(socket), Some(link)) = (socket, &self.link) else { return };
        let listener =
            link.listener(&self.ledger, &self.service, self.acme.clone(), &self.public_url);
        if let Err(error) = cluster::run(socket, link.tls(), listener, slots, stop).await {
            tracing::error!(%error, "the cluster listener has closed");
        }
    }

    /// Closes the ledger and the audit log.
    async fn close(self) {
        let Self { config, ledger, service, admin_listener, link, acme, .. } = self;
        // After a reboot, the time of the last entry is what a wrong clock is checked against.
        let _ = timeout(REPORTS_TIME, service.coordinator.save_report_times()).await;
        let activity = Arc::clone(&service.activity);
        if config.gate_status.is_some() {
            let clients = service.people_sources.connections.names();
            activity.last_seen.add_missed(clients.last_listed.clone());
            jeton_access::people::connections::gate_status::save(
                &activity,
                &*ledger,
                &config.ledger.dir,
            )
            .await;
        }
        // The log closes only when nothing else owns the ledger. An open invitation does.
        drop((service, admin_listener, link, acme));
        RaftLedger::close_shared(ledger).await;
        if !activity.close_audit_log(AUDIT_LOG_TIME) {
            tracing::error!("cannot write the last lines of the audit log in time");
        }
    }
}

/// Opens the ledger, and checks that its members fit the cluster `link`.
async fn open_ledger(
    config: &Config,
    identity: Identity,
    link: Option<&ClusterLink>,
) -> Result<Arc<RaftLedger>, Failure> {
    let options = cluster_link::options(&config.cluster, link);
    let ledger = Arc::new(opening::ledger(&config.ledger.dir, identity, options).await?);
    if config.cluster.is_ephemeral {
        ledger.mark_ephemeral();
    }
    cluster_link::check_members(&ledger, &config.ledger.dir, link)?;
    link.map_or(Ok(()), |link| link.persist(config))?;
    Ok(ledger)
}

/// Returns why a node ends by itself.
fn ledger_stopped(why: &Unready, disk: Option<DiskFault>) -> Failure {
    let cause = disk.map_or("see the log lines above", DiskFault::remedy);
    tracing::error!("{why}");
    let hint = format!("{cause}. Then start jeton again: it has lost nothing that it confirmed");
    Failure::say(why.to_string(), hint)
}

/// Reports to systemd, if it has started this node.
fn tell_systemd(state: NotifyState<'_>) {
    if let Err(error) = sd_notify::notify(&[state]) {
        tracing::warn!(%error, "cannot report to systemd");
    }
}
