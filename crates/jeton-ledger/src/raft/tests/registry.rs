//! The registry in a cluster: a client for the simulation, many changes, and an idle node.

use std::num::NonZeroU32;
use std::time::Duration;

use futures_util::future::join_all;
use jeton_core::token::{Batch, Nonce, UnixSeconds, UserName};
use tokio::time::{sleep, timeout};

use super::history::{ClientHistory, PATIENCE, random_node};
use super::link::on_device;
use super::spend;
use super::world::{NOW, World, simulate};
use crate::size::IS_SHIPPED;
use crate::{
    AccountHash, DeviceId, DeviceRef, Issuance, LastDayState, Ledger as _, MachineCredential,
    NodeId, Note, PkiDevice, PkiSerial, PublicKeyHash, RegistryChange, RevocationCause,
    SignInLimits, State, TokenRecord,
};

/// Each contractor has one link more than these limits allow devices.
const LIMITS: SignInLimits = SignInLimits { devices: 2, certificate_days: NonZeroU32::MAX };

/// A user whose access ends within a run, and what the nodes have confirmed about that user.
pub(super) struct Contractor {
    number: u32,
    hired_at: UnixSeconds,
    granted: usize,
    pub(super) is_shut_out: bool,
}

/// Takes contractors from their first link to their last day, until `history` ends.
pub(super) async fn run_administrator(world: World, history: ClientHistory) -> Vec<Contractor> {
    let mut contractors = Vec::new();
    for number in (1..u32::MAX).take_while(|_| !history.is_over()) {
        let mut contractor = Contractor::new(number, &world);
        if register(&world, contractor.first_changes()).await.is_some() {
            contractor.download_and_leave(&world).await;
            contractors.push(contractor);
        }
        sleep(Duration::from_secs(1)).await;
    }
    contractors
}

/// Sends changes to any node. Returns the state of that node, if the node confirms them.
async fn register(world: &World, changes: Vec<RegistryChange>) -> Option<State> {
    let call = world.call(random_node(world), async |ledger| {
        ledger.register(changes).await.ok().map(|()| ledger.copy().state)
    });
    timeout(PATIENCE, call).await.ok()??
}

impl Contractor {
    fn new(number: u32, world: &World) -> Self {
        Self {
            number,
            hired_at: UnixSeconds::new(world.true_time()),
            granted: 0,
            is_shut_out: false,
        }
    }

    fn user(&self) -> UserName {
        UserName::new(format!("contractor-{}", self.number)).unwrap()
    }

    fn old_certificate(&self) -> PkiDevice {
        let serial = PkiSerial::from_bytes(&self.number.to_be_bytes()).unwrap();
        PkiDevice { serial, user: self.user(), not_after: self.hired_at.plus(1_000_000) }
    }

    fn issuance(&self, link: u8) -> Issuance {
        let mut spend = spend(0, 1, self.number);
        spend.token.nonce = Nonce::new(Batch(self.number.to_be_bytes()), [link; 12]);
        let expires_at = self.hired_at.plus(3_600);
        Issuance {
            token: TokenRecord { user: self.user(), expires_at, ..spend.record() },
            request_id: spend.request_id,
            public_key: PublicKeyHash::default(),
            made_at: self.hired_at,
            not_after: self.hired_at.plus(1_000_000),
            node: NodeId(1),
        }
    }

    fn first_changes(&self) -> Vec<RegistryChange> {
        let device = DeviceRef::Pki(self.old_certificate());
        let account = AccountHash::new("issuer", self.user().as_str());
        let credential = MachineCredential::new(self.user().as_str(), self.hired_at);
        let mut changes = vec![
            RegistryChange::BindAccount { account, user: self.user(), may_adopt: true },
            RegistryChange::SetEmail { user: self.user(), email: "a@example.com".parse().ok() },
            RegistryChange::SetLabel { device: device.clone(), label: Note::new("old").unwrap() },
            RegistryChange::Seen { user: self.user(), device: None, at: self.hired_at },
            RegistryChange::WatchConnections,
            RegistryChange::AddMachine { name: "far".parse().unwrap(), credential },
        ];
        changes.extend((0..3).map(|link| RegistryChange::RecordLink {
            record: self.issuance(link).token,
            note: Note::default(),
            renews: Some(device.clone()),
            limits: Some(LIMITS),
        }));
        changes
    }

    /// Returns `true` if a node grants the download.
    async fn download(&self, world: &World, link: u8) -> bool {
        let spend = on_device(self.issuance(link));
        let call =
            world.call(random_node(world), async |ledger| ledger.spend_on_device(spend).await);
        matches!(timeout(PATIENCE, call).await, Ok(Some(Ok(Ok(_)))))
    }

    async fn download_and_leave(&mut self, world: &World) {
        let race = join_all((0..3).map(|link| self.download(world, link))).await;
        self.granted = race.into_iter().filter(|is_granted| *is_granted).count();

        let user = self.user();
        let until = self.hired_at.plus(2);
        let token = self.issuance(0).token.token;
        let changes = vec![
            RegistryChange::SetLastDay { user: self.user(), until: Some(until) },
            RegistryChange::LinkMailed { token, to: "b@example.com".parse().unwrap() },
        ];
        let Some(state) = register(world, changes).await else { return };
        assert_eq!(state.registry().access_until(&user), Some(until), "confirmed, but not applied");

        sleep(Duration::from_secs(world.roll(5) as u64)).await;
        let cause = RevocationCause::Device;
        let changes = vec![
            RegistryChange::SetClosedElsewhere { user: self.user(), is_closed: true },
            RegistryChange::UnbindAccount(self.user()),
            RegistryChange::Reminded(DeviceRef::Pki(self.old_certificate())),
            RegistryChange::RevokeInPki { certificate: self.old_certificate(), cause },
            RegistryChange::EnforceLastDay {
                user,
                until,
                is_confirmed: false,
                certificates: Vec::new(),
            },
        ];
        self.is_shut_out =
            register(world, changes).await.is_some_and(|state| self.has_left(&state));
        if self.is_shut_out {
            assert!(!self.download(world, 3).await, "a use was granted after the last day");
        }
    }

    fn has_left(&self, state: &State) -> bool {
        let last_day = state.registry().user(&self.user()).unwrap().last_day;
        last_day.is_some_and(|last_day| last_day.state == LastDayState::Enforced)
    }

    /// Checks what the nodes have confirmed against the final state.
    pub(super) fn check(&self, state: &State) {
        let user = self.user();
        let settings = state.registry().user(&user).unwrap();
        assert_eq!(settings.email, "a@example.com".parse().ok());
        assert_eq!(settings.last_seen, Some(self.hired_at));

        let devices: Vec<_> = state.downloads().iter().filter(|one| one.user == user).collect();
        assert!((self.granted..=LIMITS.devices as usize).contains(&devices.len()), "{devices:?}");
        assert!(devices.iter().all(|device| device.ended_at.is_some() == self.has_left(state)));

        let old = state.registry().pki_device(self.old_certificate().serial).unwrap();
        let is_replaced = devices.iter().any(|device| {
            let details = state.registry().device(DeviceId::Jeton(device.id));
            details.is_some_and(|details| details.label.as_str() == "old")
        });
        assert_eq!(old.details.replaced_at.is_some(), is_replaced);
        if self.is_shut_out {
            assert!(self.has_left(state) && old.revocation.is_some(), "a revocation was lost");
        }
    }
}

#[test]
fn a_follower_has_applied_many_changes_when_it_confirms_them() {
    IS_SHIPPED.set(true);
    simulate(1, async |world| {
        world.create_cluster(3).await;
        world.converged().await;
        let follower = 1 + world.leader().await % 3;
        let ledger = world.node(follower);
        let changes = (0..150).flat_map(|number| Contractor::new(number, &world).first_changes());
        ledger.register(changes.collect()).await.unwrap();
        assert_eq!(ledger.copy().state.links().count(), 450);
    });
}

#[test]
fn an_idle_lone_node_keeps_its_time_current_while_a_last_day_is_pending() {
    for until in [None, Some(UnixSeconds::new(NOW + 1_000_000))] {
        simulate(1, async |world| {
            world.create_cluster(1).await;
            let ledger = world.node(1);
            let user = UserName::new("alice").unwrap();
            ledger.register(vec![RegistryChange::SetLastDay { user, until }]).await.unwrap();

            // The entries of the start come first.
            sleep(Duration::from_secs(2)).await;
            let before = ledger.status().applied;
            sleep(Duration::from_secs(30)).await;
            assert_eq!(ledger.status().applied - before, u64::from(until.is_some()));
        });
    }
}
