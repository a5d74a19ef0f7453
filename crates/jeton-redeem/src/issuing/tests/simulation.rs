//! A revocation never goes back: two issuers with real signatures, the writer's choice of lists, and
//! a model of OpenVPN, under random faults and in virtual time.
//!
//! `JETON_SEEDS=n` runs more seeds. A failure names its seed and all steps.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds};
use jeton_ledger::{
    AccessChange, Command, DownloadId, DownloadRule, DownloadSerial, Issuance, NodeId,
    PublicKeyHash, State, TokenRecord,
};
use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::replica::{Replica, Replicas};
use super::{NOW, claims, new_issuer};
use crate::ca::RevocationList;
use crate::ca::crl_choice::{CrlChoice, CrlSource, choose};
use crate::issuing::{Issuer, Issuing, IssuingError, NoPeers};

const SEEDS: u64 = 100;
const STEPS: usize = 50;

/// A fault in jeton, which the simulation has to find.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Planted {
    /// An issuer has the date of its last list only in memory.
    DateInMemory,
    /// An issuer adopts no serial numbers.
    NoAdoption,
    /// An issuer that lags compares a list with its old state.
    NoBarrier,
    /// The writer keeps no copy of what it wrote.
    NoCopy,
    /// The writer takes each list with a later date.
    LaterListWins,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Step {
    Issue,
    End,
    Wait,
    RestartVpn,
    // The faults.
    Reboot,
    /// The clocks of the issuers stood still while their machines were off.
    RebootWithOldClock,
    /// All clocks leap ahead, or are corrected.
    ClocksJump,
    /// The clock of one issuer is half a minute behind.
    Skew,
    Restore,
    SetBack,
    /// The writer turns to the other issuer, which lags.
    OtherIssuer,
    SecondAuthority,
    /// An installer overwrites the file while no node answers.
    Overwrite,
}

const WORK: [Step; 7] =
    [Step::Issue, Step::Issue, Step::End, Step::End, Step::Wait, Step::Wait, Step::RestartVpn];
const FAULTS: [Step; 9] = [
    Step::Reboot,
    Step::RebootWithOldClock,
    Step::ClocksJump,
    Step::Skew,
    Step::Restore,
    Step::SetBack,
    Step::OtherIssuer,
    Step::SecondAuthority,
    Step::Overwrite,
];

/// A list of jeton's authority.
#[derive(Clone)]
struct Signed {
    pem: Arc<str>,
    list: RevocationList,
}

/// The lists that an OpenVPN server has in memory, the oldest first.
#[derive(Default)]
struct OpenVpn(Vec<RevocationList>);

impl OpenVpn {
    /// Reads a changed file. Version 2.6 skips some old lists when it drops them
    /// (`backend_tls_ctx_reload_crl`).
    fn reload(&mut self, file: Option<&Signed>, random: &mut SmallRng) {
        self.0.retain(|_| random.random());
        self.0.extend(file.map(|file| file.list.clone()));
    }

    /// OpenSSL prefers a list that is valid now, then the later one, then the first (`get_crl_sk`).
    /// OpenVPN ignores that there is none (`verify_callback`), and admits no one by one from the future.
    fn admits(&self, serial: DownloadSerial, now: UnixSeconds) -> bool {
        let best = self.0.iter().rev().max_by_key(|list| (list.date <= now, list.date));
        best.is_none_or(|list| list.date <= now && !list.serials.contains_key(&serial))
    }
}

struct Run {
    random: SmallRng,
    planted: Option<Planted>,
    /// jeton's authority, and a second one of the same name.
    authorities: [Arc<Issuer>; 2],
    ledger: Arc<Mutex<Replicas>>,
    issuers: [Issuing; 2],
    backup: State,
    /// The issuer that the writer and the operator ask.
    node: usize,
    /// The last list of each issuer.
    offers: [Option<Signed>; 2],
    last_date: UnixSeconds,
    file: Option<Signed>,
    kept: Vec<Signed>,
    vpn: OpenVpn,
    vpn_ahead: i64,
    issued: Vec<DownloadId>,
    /// The certificates whose end was confirmed, and their expiries.
    confirmed: BTreeMap<DownloadSerial, UnixSeconds>,
    steps: Vec<Step>,
}

fn start(ledger: &Arc<Mutex<Replicas>>, authority: &Arc<Issuer>) -> [Issuing; 2] {
    [0, 1].map(|node| {
        let issuing = Issuing::new(Arc::new(Replica(Arc::clone(ledger), node)), Arc::new(NoPeers));
        issuing.issuer.store(Some(Arc::clone(authority)));
        issuing
    })
}

fn require(holds: bool, violation: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(violation) }
}

impl Run {
    fn new(seed: u64, planted: Option<Planted>, authorities: [Arc<Issuer>; 2]) -> Self {
        let ledger = Replicas::new(match planted {
            Some(Planted::DateInMemory) => |one| matches!(one, AccessChange::DateCrl { .. }),
            Some(Planted::NoAdoption) => |one| matches!(one, AccessChange::Adopt { .. }),
            Some(Planted::NoBarrier) => |one| matches!(one, AccessChange::Barrier),
            Some(Planted::NoCopy | Planted::LaterListWins) | None => |_| false,
        });
        let (backup, ledger) = (ledger.head.clone(), Arc::new(Mutex::new(ledger)));
        Self {
            random: SmallRng::seed_from_u64(seed),
            planted,
            issuers: start(&ledger, &authorities[0]),
            authorities,
            ledger,
            backup,
            node: 0,
            offers: [None, None],
            last_date: UnixSeconds::default(),
            file: None,
            kept: Vec::new(),
            vpn: OpenVpn::default(),
            vpn_ahead: 0,
            issued: Vec::new(),
            confirmed: BTreeMap::new(),
            steps: Vec::new(),
        }
    }

    async fn run(&mut self) -> Result<(), &'static str> {
        // Each run has only some kinds of faults, so that none hides another.
        let faults: Vec<_> =
            FAULTS.into_iter().filter(|_| self.random.random_ratio(1, 3)).collect();
        let steps = [&WORK[..], &faults].concat();
        for _ in 0..STEPS {
            let step = steps[self.random.random_range(0..steps.len())];
            self.steps.push(step);
            self.step(step).await?;
            self.enforce(step != Step::Overwrite).await?;
        }
        self.correct_clocks();
        sleep(Duration::from_secs(60)).await;
        for _ in 0..2 {
            self.enforce(true).await?;
        }
        require(self.enforce(true).await?, "an ending is never confirmed")?;
        require(self.vpn.admits(DownloadSerial([0; 16]), self.vpn_clock()), "all are locked out")?;
        let has_lost = self.has(&[Step::Restore, Step::SetBack]);
        require(has_lost || self.ledger.lock().head.access().loss().adopted == 0, "a false alarm")
    }

    fn has(&self, steps: &[Step]) -> bool {
        self.steps.iter().any(|step| steps.contains(step))
    }

    fn vpn_clock(&self) -> UnixSeconds {
        self.ledger.lock().clock(self.vpn_ahead)
    }

    async fn step(&mut self, step: Step) -> Result<(), &'static str> {
        match step {
            Step::Issue => self.issue(),
            Step::End => {
                if let Some(id) = self.issued.pop() {
                    let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
                    self.ledger.lock().commit(self.node, Command::EndDownloads(rule));
                }
            }
            Step::Wait => {
                sleep(Duration::from_secs(self.random.random_range(1..150))).await;
                if self.random.random_ratio(1, 4) {
                    self.backup = self.ledger.lock().head.clone();
                }
            }
            Step::RestartVpn => self.restart_vpn(),
            Step::Reboot | Step::RebootWithOldClock => {
                let off = self.random.random_range(0..300_u32);
                sleep(Duration::from_secs(off.into())).await;
                let mut ledger = self.ledger.lock();
                ledger.has_booted = true;
                ledger.log_ahead -= i64::from(off);
                if step == Step::RebootWithOldClock {
                    ledger.clocks_ahead = ledger.clocks_ahead.map(|ahead| ahead - i64::from(off));
                }
                self.issuers = start(&self.ledger, &self.authorities[0]);
            }
            Step::ClocksJump if self.vpn_ahead != 0 => self.correct_clocks(),
            Step::ClocksJump => {
                let mut ledger = self.ledger.lock();
                (self.vpn_ahead, ledger.clocks_ahead, ledger.log_ahead) =
                    (7_200, [7_200; 2], 7_200);
            }
            Step::Skew => self.ledger.lock().clocks_ahead[self.node] = self.vpn_ahead - 30,
            Step::Restore | Step::SetBack => {
                let mut ledger = self.ledger.lock();
                ledger.head = self.backup.clone();
                if step == Step::Restore {
                    ledger.head = self.backup.clone().with_new_birth(ledger.clock(60));
                }
                ledger.copies = [ledger.head.clone(), ledger.head.clone()];
                self.issuers = start(&self.ledger, &self.authorities[0]);
            }
            Step::OtherIssuer => self.node = 1 - self.node,
            Step::SecondAuthority => {
                let now = self.vpn_clock();
                let pem = self.authorities[1].authority.crl(&BTreeMap::new(), now).unwrap();
                let answer = self.issuers[self.node].take_back(&pem, now).await;
                let is_refused = matches!(answer, Err(IssuingError::ForeignList));
                require(
                    is_refused && self.verified(&pem.into()).is_none(),
                    "a foreign list counts",
                )?;
            }
            Step::Overwrite => {
                self.file = None;
                self.restart_vpn();
            }
        }
        Ok(())
    }

    /// Issues a certificate. Half of them expire during the run.
    fn issue(&mut self) {
        let mut ledger = self.ledger.lock();
        let (request_id, made_at) = (ledger.request_id(), ledger.clock(self.vpn_ahead));
        let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce(request_id.0) };
        let record = TokenRecord {
            issued_at: made_at.max(ledger.head.born_at()),
            expires_at: NOW.plus(1_000_000),
            ..TokenRecord::of(token, ProfileKind::UserLocked, &claims(1, 1))
        };
        let not_after = made_at.plus(if self.random.random() { 400 } else { 1_000_000 });
        let (public_key, node) = (PublicKeyHash::default(), NodeId(1));
        let issuance = Issuance { token: record, request_id, public_key, made_at, not_after, node };
        ledger.commit(self.node, Command::Issue(issuance));
        self.issued.push(DownloadId { token, number: 1 });
    }

    /// Sets all clocks right, and has the ledger follow them.
    fn correct_clocks(&mut self) {
        let mut ledger = self.ledger.lock();
        (self.vpn_ahead, ledger.clocks_ahead, ledger.log_ahead) = (0, [0; 2], 0);
        ledger.has_booted = false;
        let now = ledger.clock(0);
        ledger.commit(self.node, Command::SetTimeBack(now));
    }

    fn restart_vpn(&mut self) {
        self.vpn = OpenVpn::default();
        self.vpn.reload(self.file.as_ref(), &mut self.random);
    }

    fn verified(&self, pem: &Arc<str>) -> Option<Signed> {
        let list = self.authorities[0].authority.signed_crls(pem.as_bytes()).pop()?;
        Some(Signed { pem: Arc::clone(pem), list })
    }

    /// Returns the list of the issuer, and checks the date of a new one.
    async fn offer(&mut self) -> Result<Signed, &'static str> {
        let pem = self.issuers[self.node].crl_for_writer().await.unwrap();
        if let Some(last) =
            self.offers[self.node].as_ref().filter(|last| Arc::ptr_eq(&last.pem, &pem))
        {
            return Ok(last.clone());
        }
        let new = self.verified(&pem).unwrap();
        let is_excused =
            self.has(&[Step::Restore, Step::SetBack, Step::ClocksJump, Step::RebootWithOldClock]);
        require(
            is_excused || self.last_date < new.list.date,
            "a list is not dated after the last",
        )?;
        self.last_date = new.list.date;
        Ok(self.offers[self.node].insert(new).clone())
    }

    /// Does one round of the writer, and checks the server. Returns `true` if the writer confirms.
    async fn enforce(&mut self, node_answers: bool) -> Result<bool, &'static str> {
        let known = self.ledger.lock().copies[self.node].clone();
        let offered = if node_answers { Some(self.offer().await?) } else { None };
        let (now, held): (_, Vec<_>) =
            (self.vpn_clock(), self.file.iter().chain(&self.kept).cloned().collect());
        let lists: Vec<_> = held.iter().map(|one| one.list.clone()).collect();
        let mut choice = choose(&lists, offered.as_ref().map(|one| &one.list), now);
        let is_later = |offered: &Signed| lists.iter().all(|list| list.date < offered.list.date);
        if self.planted == Some(Planted::LaterListWins) && offered.as_ref().is_some_and(is_later) {
            let (write, keep) = (Some(CrlSource::Offered), vec![CrlSource::Offered]);
            choice = CrlChoice { write, keep, ..CrlChoice::default() };
        }
        if self.planted == Some(Planted::NoCopy) {
            choice.keep.clear();
        }
        let get = |source| match source {
            CrlSource::Offered => offered.clone().unwrap(),
            CrlSource::Held(at) => held[at].clone(),
        };
        self.kept = choice.keep.into_iter().map(get).collect();
        let written = choice.write.map(get);
        if written.as_ref().map(|one| &one.pem) != self.file.as_ref().map(|one| &one.pem) {
            self.file = written;
            self.vpn.reload(self.file.as_ref(), &mut self.random);
        }
        let confirms = node_answers && choice.shortfall.is_none();
        if confirms {
            let ended = known.revoked_certificates(now).into_iter();
            self.confirmed.extend(ended.map(|(serial, dates)| (serial, dates.not_after)));
        }
        self.confirmed.retain(|_, not_after| now < *not_after);
        let is_back = self.confirmed.keys().any(|serial| self.vpn.admits(*serial, now));
        // A running server may keep a list from the future, and prefer it when its date comes. The
        // writer then has to notice, and have a later one signed.
        let is_noticed = self.has(&[Step::ClocksJump]) && choice.shortfall.is_some();
        require(!is_back || is_noticed, "a revocation went back")?;
        for Signed { pem, .. } in choice.to_adopt.into_iter().map(get) {
            self.issuers[self.node].take_back(&pem, now).await.unwrap();
        }
        Ok(confirms)
    }
}

/// Runs seeds until one violates something. Returns what, and how to get there.
async fn first_violation(seeds: u64, planted: Option<Planted>) -> Option<(&'static str, String)> {
    let dir = tempfile::tempdir().unwrap();
    let authorities = [(); 2].map(|()| Arc::new(new_issuer(dir.path())));
    for seed in 0..seeds {
        let mut run = Run::new(seed, planted, authorities.clone());
        if let Err(violation) = run.run().await {
            return Some((violation, format!("seed {seed}: {:?}", run.steps)));
        }
    }
    None
}

#[tokio::test(start_paused = true)]
async fn simulated_faults_take_no_revocation_back() {
    let seeds = std::env::var("JETON_SEEDS").map_or(SEEDS, |seeds| seeds.parse().unwrap());
    assert_eq!(first_violation(seeds, None).await, None);
}

#[tokio::test(start_paused = true)]
async fn the_simulation_finds_each_planted_fault() {
    for (planted, expected) in [
        (Planted::DateInMemory, "a list is not dated after the last"),
        (Planted::NoAdoption, "an ending is never confirmed"),
        (Planted::NoBarrier, "a false alarm"),
        (Planted::NoCopy, "a revocation went back"),
        (Planted::LaterListWins, "a revocation went back"),
    ] {
        let found = first_violation(SEEDS, Some(planted)).await;
        assert_eq!(found.as_ref().map(|found| found.0), Some(expected), "{planted:?}: {found:?}");
    }
}
