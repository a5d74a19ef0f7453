//! `AddProfileToken`: mints a link. A reachable node checks the link and records it. Without one,
//! the link is minted anyway.

use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::slice;
use std::time::Duration;

use jeton_api::json::inspection::Would;
use jeton_api::mint::order_check::OrderCheck;
use jeton_api::mint::withholding::Withholding;
use jeton_api::names::{NameQuestion, NameSource};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{local_socket, random};
use jeton_core::problem::Problem;
use jeton_core::token::UserName;
use jeton_mint::permission::Permissions;
use jeton_mint::{Links, Minted, Order};
use jeton_service::node::config::{Config, source};
use jeton_tables::orders_csv::Orders;

use crate::cli::global::Global;
use crate::cli::minting::{self, MinterArgs, PermissionArgs};
use crate::cli::notice;
use crate::cli::terminal::output;
use crate::client::{AdminClient, ClientError};

/// The time limit for a connection that only tests whether a node listens.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// What is missing if no node is asked.
const UNCHECKED: &str = "user and permission are not checked, and ListProfileTokens does not list \
                         the link before its first use";

/// A reachable node, and what it knows about the user.
struct ReachableNode {
    client: AdminClient,
    check: OrderCheck,
}

/// Mints, and prints the link as `written`.
pub(super) fn run(
    order: &Order,
    minter: &MinterArgs,
    permission: &PermissionArgs,
    global: &Global,
    written: fn(&Links) -> String,
) -> Result<(), Failure> {
    let passwords = minting::passwords(global);
    let node = ReachableNode::find(order.user.name(), minter, global)?
        .map(|node| ReachableNode { check: node.check.with_passwords(passwords), ..node });
    let orders = match &node {
        Some(node) => node.accept(order)?,
        None => {
            let check = OrderCheck::offline(permission.read()?).with_passwords(passwords);
            Orders::given(vec![order.clone()], &check)?
        }
    };
    minter.wait_for_ledger(global);
    let minted = minter.open(global)?.mint_one(order, SystemClock.now(), random::fill)?;
    let remark = match &node {
        Some(node) => node.check_and_record(&minted)?,
        None => None,
    };
    output::secret().show(&written(&minted.links))?;
    output::remark(&share_advice(&minted, io::stderr().is_terminal()));
    if let Ok(config) = global.loaded() {
        minting::warn_of_imports(&orders, config, SystemClock.now());
    }
    orders.remarks.all().iter().chain(&remark).for_each(|remark| output::remark(remark));
    if let Some(problem) = node.and_then(|node| notice::urgent_problem(&node.client)) {
        notice::mention(&problem);
    }
    Ok(())
}

/// Says which link to send. It has the token only if a person reads it: a script's stderr is a log.
fn share_advice(minted: &Minted, is_read: bool) -> String {
    const REASON: &str = "a link preview that opens the import URL can receive the private key";
    let share = &minted.links.share;
    if is_read {
        return format!("By email or chat, send this share link instead: {REASON}.\n{share}");
    }
    let prefix = share.strip_suffix(minted.token.as_str()).unwrap_or("/t/");
    format!(
        "By email or chat, send the share link instead: {REASON}.\n\
         To get the share link, append the token in the import URL to {prefix}"
    )
}

impl ReachableNode {
    /// Finds the service on this machine. A machine that only mints may have no configuration,
    /// admin key or service; then a remark says what is not checked.
    fn find(
        user: &UserName,
        minter: &MinterArgs,
        global: &Global,
    ) -> Result<Option<Self>, Failure> {
        let node = match Config::load(global.config.as_deref()) {
            Ok(config) => match AdminClient::open(&config, None, &minter.passphrase) {
                Ok(client) => Self::ask(client, user)?.map(|node| node.with_profiles(&config)),
                Err(failure) => {
                    if is_listening(&config.admin.socket) {
                        output::remark(&cannot_ask(&failure));
                        return Ok(None);
                    }
                    None
                }
            },
            Err(_) => None,
        };
        if node.is_none() {
            output::remark(&format!("The service is not reachable: {UNCHECKED}."));
        }
        Ok(node)
    }

    /// Also checks the profiles on this machine, which tell a revoked user from an unknown one.
    fn with_profiles(self, config: &Config) -> Self {
        let source = config.profiles.as_ref().and_then(|profiles| source::open(profiles).ok());
        let Some(source) = source else { return self };
        Self { check: self.check.with_profiles(source, SystemClock.now()), ..self }
    }

    /// Asks the service about `user`; returns `None` if it is unreachable.
    fn ask(client: AdminClient, user: &UserName) -> Result<Option<Self>, ClientError> {
        match client.users_around(&[user]) {
            Ok(list) => {
                Ok(Some(Self { client, check: OrderCheck::from_users(list, Permissions::Unknown) }))
            }
            Err(ClientError::Unreachable { .. } | ClientError::Forbidden { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Rejects an order whose user gets no link, and warns of a name that is near another user's.
    fn accept(&self, order: &Order) -> Result<Orders<'static>, Failure> {
        let question = NameQuestion::to_give(NameSource::Program);
        let names = self.client.resolve_names(slice::from_ref(order.user.name()), question)?;
        // A block also revokes the user's links and certificate, so it explains those errors.
        if let Some(withholding) = names.iter().find_map(|name| Withholding::find(name, false)) {
            return Err(withholding.to_failure());
        }
        let mut orders = Orders::given(vec![order.clone()], &self.check)?;
        names.iter().for_each(|name| orders.new_names.add(name));
        orders.remarks.warnings.extend(orders.new_names.warning());
        Ok(orders)
    }

    /// Rejects a link that the service would refuse, and records the others. Returns a warning if
    /// the service did not record the link.
    fn check_and_record(&self, minted: &Minted) -> Result<Option<String>, Failure> {
        let user = &minted.claims.user;
        let forecast = self.client.inspect(minted.token.as_str(), None)?;
        if forecast.would == Would::Refuse {
            self.check.check_profile(user).map_err(|error| self.check.explain(&error))?;
            return Err(Failure::say(
                format!(
                    "the service would refuse the link: {}",
                    forecast.reason.as_deref().unwrap_or("it gave no reason")
                ),
                "no link was shown; `jeton status` lists the problems, and `jeton config check` \
                 checks every profile",
            ));
        }
        let recorded = self.client.record(slice::from_ref(&minted.token), None);
        Ok(recorded.err().map(|error| {
            let cause =
                format!("the service did not record the link: {}", Failure::from(error).reason());
            let remedy = "the link works; ListProfileTokens lists it from its first use on";
            Problem::warning(cause).with_remedy(remedy).to_remark()
        }))
    }
}

/// Returns `true` if a node listens on `socket`, or if this user cannot tell.
fn is_listening(socket: &Path) -> bool {
    let connected = local_socket::connect(socket, CONNECT_TIMEOUT);
    connected.map_or_else(|error| error.kind() == io::ErrorKind::PermissionDenied, |_| true)
}

fn cannot_ask(failure: &Failure) -> String {
    let reason = failure.reason();
    let cause = format!("cannot sign in to the service on this machine, so {UNCHECKED}: {reason}");
    Problem::warning(cause).with_remedy(failure.hint()).to_remark()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::fake_node::{FakeNode, USERS, client_of};
    use crate::samples::{mint, order};

    const DELIVER: &str = r#"{"would":"deliver","reason":null,"uses_left":1}"#;
    const NO: &str = r#"{"error":{"code":"x","message":"no","hint":"ask"}}"#;

    fn ask(client: AdminClient) -> Result<Option<ReachableNode>, ClientError> {
        ReachableNode::ask(client, &"alice".parse().unwrap())
    }

    fn asked(fake: &FakeNode) -> ReachableNode {
        ask(fake.client()).unwrap().unwrap()
    }

    fn minted(user: &str) -> Minted {
        mint(&[order(user)], 1_000).remove(0)
    }

    #[test]
    fn only_a_terminal_gets_the_token_of_the_share_link() {
        let minted = minted("alice");
        let has_token = |is_read| share_advice(&minted, is_read).contains(minted.token.as_str());
        assert_eq!([true, false].map(has_token), [true, false]);
    }

    #[test]
    fn the_node_checks_and_records_the_token() {
        let fake = FakeNode::answering([(200, USERS), (200, DELIVER), (200, "{}")]);
        let node = asked(&fake);
        let minted = minted("alice");
        assert_eq!(node.check_and_record(&minted).unwrap(), None);
        let requests = fake.requests();
        assert_eq!(requests[1].line(), "POST /api/v1/inspect HTTP/1.1");
        assert_eq!(requests[2].line(), "POST /api/v1/records HTTP/1.1");
        assert_eq!(requests[2].body()["tokens"][0], minted.token.as_str());
    }

    #[test]
    fn does_not_show_a_link_that_would_be_refused() {
        let refuse = r#"{"would":"refuse","reason":"no such profile"}"#;
        for (user, message) in [
            ("eve", "error: unknown user eve\nhint: "),
            ("bob", "error: the service would refuse the link: no such profile\nhint: "),
        ] {
            let fake = FakeNode::answering([(200, USERS), (200, refuse)]);
            let failure = asked(&fake).check_and_record(&minted(user)).unwrap_err().to_string();
            assert!(failure.starts_with(message), "{failure}");
        }
    }

    #[test]
    fn warns_about_a_link_that_is_not_recorded() {
        let fake = FakeNode::answering([(200, USERS), (200, DELIVER), (503, NO)]);
        let minted = minted("alice");
        let warning = asked(&fake).check_and_record(&minted).unwrap().unwrap();
        assert!(warning.starts_with("warning: the service did not record the link: no\nhint: "));
        assert!(!warning.contains(minted.token.as_str()));
    }

    #[test]
    fn recognizes_a_running_node_that_cannot_be_asked() {
        let temp = tempfile::tempdir().unwrap();
        let socket = temp.path().join("admin.sock");
        assert!(!is_listening(&socket));
        let _listener = local_socket::listen(&socket).unwrap();
        assert!(is_listening(&socket));
        let warning = cannot_ask(&Failure::say("there is no key", "create one"));
        assert!(warning.ends_with("its first use: there is no key\nhint: create one"), "{warning}");
        assert!(!warning.contains("reachable"), "{warning}");
    }

    #[test]
    fn tolerates_an_unreachable_node_and_fails_on_a_refusal() {
        assert!(ask(client_of(FakeNode::unused_address())).unwrap().is_none());
        let fake = FakeNode::answering([(403, NO)]);
        assert!(ask(fake.client()).is_err());
    }
}
