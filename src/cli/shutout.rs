//! What `user block`, `user confirm-last-day` and `device revoke` do once the node has recorded their
//! change: close the ways in that root can close, wait once, and say what stays open.

use std::collections::BTreeSet;
use std::time::Instant;

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::token::UserName;
use jeton_service::base::api::servers::{ServerConfirmation, ServerInfo};
use jeton_service::base::api::ways_in::{UserAccess, WayIn, WayInKind};
use jeton_service::enforce::pki::{PkiOutcome, PkiTarget};
use jeton_service::mint::signing::passphrase::Passphrase;
use jeton_service::node::config::Config;
use serde::Serialize;
use serde_json::{Value, json};

use super::confirmation::{self, WaitArgs};
use super::terminal::output;
use crate::client::{self, AdminClient};
use crate::setup::local_pki::{self, LocalPki};

/// A command that is about to record its change.
pub(super) struct Shutout<'a> {
    node: &'a AdminClient,
    config: &'a Config,
    wait: WaitArgs,
    pki: LocalPki<'a>,
}

/// What is closed, and what is not.
pub(super) struct ShutoutResult {
    pub(super) users: Vec<UserAccess>,
    confirmation: Option<ServerConfirmation>,
    /// The certificates of the PKI that were open at first, and are no longer.
    closed: Vec<PkiTarget>,
    warnings: Vec<Problem>,
}

impl<'a> Shutout<'a> {
    pub(super) fn begin(node: &'a AdminClient, config: &'a Config, wait: WaitArgs) -> Self {
        Self { node, config, wait, pki: LocalPki::lock(config) }
    }

    /// Takes the ways in of `users` as the node has answered them, and the `positions` that the
    /// servers have to confirm.
    pub(super) fn finish(
        self,
        mut users: Vec<UserAccess>,
        positions: &[u64],
    ) -> Result<ShutoutResult, Failure> {
        let mut closed = pki_targets(&users);
        let outcome = self.pki.revoke(&closed, &Passphrase::none());

        let deadline = self.wait.deadline();
        let mut confirmation = None;
        if !positions.is_empty() {
            confirmation = Some(self.wait.wait(self.node, positions.iter().copied())?);
        }
        review_pki_ways(self.node, &mut users, deadline)?;
        let still_open = pki_targets(&users);
        closed.retain(|target| !still_open.contains(target));

        // Without a position, no enforcement loop disconnects a user who was revoked by hand.
        let mut to_disconnect = revoked_users(&outcome);
        if confirmation.is_none() {
            let shut_out = users.iter().filter(|access| access.open_ways.is_empty());
            to_disconnect.extend(shut_out.map(|access| access.user.clone()));
        }
        let mut warnings = obstacle_warnings(&outcome);
        warnings.extend(local_pki::disconnect(self.config, &to_disconnect));

        let servers = confirmation.iter().flat_map(ServerConfirmation::all);
        let unconfirmed: Vec<_> = servers.filter_map(ServerInfo::open_way).collect();
        for access in &mut users {
            access.open_ways.retain(|way| way.kind != WayInKind::Device);
            access.open_ways.extend_from_slice(&unconfirmed);
        }
        Ok(ShutoutResult { users, confirmation, closed, warnings })
    }
}

fn pki_targets(users: &[UserAccess]) -> Vec<PkiTarget> {
    let mut targets = Vec::new();
    for UserAccess { user, open_ways, .. } in users {
        let serials = open_ways.iter().filter_map(|way| way.serial);
        targets.extend(serials.map(|serial| PkiTarget { serial, user: user.clone() }));
    }
    targets
}

/// Asks the node again about the certificates of the PKI that were open.
fn review_pki_ways(
    node: &AdminClient,
    users: &mut [UserAccess],
    deadline: Instant,
) -> Result<(), Failure> {
    let has_serial =
        |access: &&mut UserAccess| access.open_ways.iter().any(|way| way.serial.is_some());
    let concerned: Vec<_> = users.iter_mut().filter(has_serial).collect();
    let names: Vec<_> = concerned.iter().map(|access| access.user.clone()).collect();
    let current = client::blocks::ways_in(node, &names, deadline).map_err(|error| {
        let cause = format!("recorded, but it is not known whether a way in is left: {error}");
        Failure::say(cause, "it is safe to repeat this command")
    })?;

    for (access, current) in concerned.into_iter().zip(current) {
        let update = |way: &WayIn| match way.serial {
            Some(_) => current.open_ways.iter().find(|open| open.serial == way.serial).cloned(),
            None => Some(way.clone()),
        };
        access.open_ways = access.open_ways.iter().filter_map(update).collect();
        access.pki_certificate = current.pki_certificate;
        access.doubts = current.doubts;
    }
    Ok(())
}

pub(super) fn revoked_users(outcome: &PkiOutcome) -> BTreeSet<UserName> {
    outcome.revoked.iter().map(|target| target.user.clone()).collect()
}

pub(super) fn obstacle_warnings(outcome: &PkiOutcome) -> Vec<Problem> {
    let causes = outcome.obstacles.iter().map(|obstacle| &obstacle.cause);
    causes
        .map(|cause| Problem::warning(format!("a certificate is not revoked in the PKI: {cause}")))
        .collect()
}

/// Returns the line for a revoked certificate. No handshake confirms it, because jeton signs no
/// probe with the PKI's key.
pub(super) fn revoked_line(PkiTarget { serial, user }: &PkiTarget) -> String {
    format!("written, not confirmed: the PKI has revoked the certificate {serial} of {user}")
}

impl ShutoutResult {
    /// Returns the users who can still connect, as a list for a sentence.
    pub(super) fn open_users(&self) -> Option<String> {
        let open = self.users.iter().filter(|access| !access.open_ways.is_empty());
        let names: Vec<_> = open.map(|access| access.user.to_string()).collect();
        (!names.is_empty()).then(|| names.join(", "))
    }

    /// Returns the open ways that the lines about the servers do not name.
    fn other_ways(&self) -> impl Iterator<Item = &WayIn> {
        let ways = self.users.iter().flat_map(|access| &access.open_ways);
        ways.filter(|way| way.kind != WayInKind::Device)
    }

    /// Returns the lines about the servers, the PKI and the open ways. `what` was revoked.
    pub(super) fn lines(&self, what: &str) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(confirmation) = &self.confirmation {
            let is_partial = self.other_ways().next().is_some();
            let what = if is_partial { "what jeton itself can revoke" } else { what };
            lines.extend(confirmation::lines(confirmation, what).lines().map(str::to_owned));
        }
        lines.extend(self.closed.iter().map(revoked_line));
        for way in self.other_ways() {
            lines.push(format!("still open: {}", way.cause));
            lines.push(format!("  to close it: {}", way.remedy));
        }
        lines
    }

    /// Returns the fields of `recorded`, updated by those of `access` and of the servers.
    pub(super) fn to_json(&self, recorded: &impl Serialize, access: &UserAccess) -> Value {
        let mut fields = serde_json::Map::new();
        for part in [json!(recorded), json!(access), json!(self.confirmation)] {
            if let Value::Object(part) = part {
                fields.extend(part);
            }
        }
        // A handshake says nothing about the PKI's certificates, or about another way in.
        if !access.open_ways.is_empty()
            || self.closed.iter().any(|target| target.user == access.user)
        {
            fields.insert("proof".to_owned(), "none".into());
        }
        fields.into()
    }

    /// Prints the doubts, and fails if a way in is open.
    pub(super) fn conclude(&self) -> Result<(), Failure> {
        self.warnings.iter().for_each(output::report);
        let doubts: BTreeSet<_> = self.users.iter().flat_map(|access| &access.doubts).collect();
        for doubt in doubts {
            output::warn(format!("another way in may be open: {doubt}"));
        }

        self.confirmation.as_ref().map_or(Ok(()), confirmation::conclude)?;
        let Some(way) = self.other_ways().next() else { return Ok(()) };
        Err(Failure::say(
            format!("recorded, but {}", way.cause),
            "the output says how to close each way in. Then repeat this command, which also \
             disconnects the user",
        ))
    }
}
