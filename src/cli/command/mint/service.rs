//! What `jeton mint` asks of the running service, and what it records there.
//!
//! Links work without the service. Unless an option needs the service, its failure is one remark.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use indicatif::ProgressBar;
use jeton_api::json::access_limits::AccessLimits;
use jeton_api::json::inspection::Forecast;
use jeton_api::json::notice::ServiceNotice;
use jeton_api::json::people::ProblemInfo;
use jeton_api::mint::order_check::OrderCheck;
use jeton_api::names::{NameQuestion, NameSource, ResolvedName};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{Token, UnixSeconds, UserName};
use jeton_ledger::Note;
use jeton_mint::Minted;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::time::local_time;
use jeton_redeem::Reason;
use jeton_service::node::config::Config;
use jeton_tables::orders_csv::Orders;
use jeton_tables::{MintedPart, MintedParts};

use super::blocked::BlockedOrders;
use super::outlook::LinkOutlook;
use crate::cli::terminal::{output, progress};
use crate::cli::{minting, notice};
use crate::client::recording::Recorder;
use crate::client::{AdminClient, ClientError, FIRST_ANSWER_TIME, START_HINT};

/// How long `mint` waits for each answer but the first, which may follow a write to the disk.
const ANSWER_TIME: Duration = Duration::from_secs(10);

/// Recording more links takes long enough to be interrupted.
const QUICK_RECORDS_MAX: usize = 1_000;

/// A service that has answered.
pub(super) struct MintService {
    pub(super) recorder: Recorder,
    /// Whether a failure of the service fails the command.
    pub(super) is_required: bool,
    pub(super) limits: AccessLimits,
}

/// What the service has said about the first link of a run.
#[derive(Default)]
pub(super) struct CheckedLink {
    pub(super) outlook: LinkOutlook,
    /// A remark on when the link and its profile expire.
    pub(super) dates: Option<String>,
}

/// The links that were shown.
#[derive(Default)]
pub(super) struct ShownLinks {
    pub(super) tokens: Vec<Token>,
    pub(super) notes: Vec<Option<Note>>,
}

/// Returns `true` if `name` has a profile on this machine, or is a user whom the service knows.
pub(super) fn is_user(name: &str, service: Option<&MintService>, check: &OrderCheck) -> bool {
    let is_listed = |service: &MintService| {
        let list = service.recorder.node().users();
        list.is_ok_and(|list| list.users.iter().any(|info| info.user.as_str() == name))
    };
    check.users_with_profiles().iter().any(|user| user.as_str() == name)
        || service.is_some_and(is_listed)
}

impl MintService {
    /// Uses the service that `--record` asks for.
    pub(super) fn required(recorder: Recorder) -> Result<Self, Failure> {
        let limits = recorder.node().access_limits()?;
        Ok(Self { recorder, is_required: true, limits })
    }

    /// Uses the service of this machine if it answers within a second. Never asks for a passphrase.
    pub(super) fn nearby(config: &Config, passphrase: &PassphraseArgs) -> Result<Self, Failure> {
        let node =
            AdminClient::open_unattended(config, passphrase)?.with_timeout(FIRST_ANSWER_TIME);
        let limits = node.access_limits().map_err(|error| {
            if matches!(error, ClientError::Unreachable { .. }) {
                // The remark has no line for a hint.
                return Failure::say(format!("{error} ({START_HINT})"), START_HINT);
            }
            error.into()
        })?;
        let recorder = Recorder::new(node.with_timeout(ANSWER_TIME), None);
        Ok(Self { recorder, is_required: false, limits })
    }

    /// Returns whom each of `names` means.
    pub(super) fn resolve(
        &self,
        names: &[UserName],
        source: NameSource,
    ) -> Result<Vec<ResolvedName>, Failure> {
        let question = NameQuestion::to_give(source);
        let has_limits = !self.limits.blocked.is_empty() || !self.limits.last_days.is_empty();
        match self.recorder.node().resolve_names(names, question) {
            // Nobody's link could be withheld, so the answer would only give warnings.
            Err(_) if !self.is_required && !has_limits => {
                Ok(names.iter().map(|name| ResolvedName::unknown(name, question)).collect())
            }
            answer => Ok(answer?),
        }
    }

    /// Starts minting at `now`, and asks what the first link would deliver. Rejects a link that can
    /// never work, or any refused link if the service is required.
    pub(super) fn mint_checked<'a>(
        &self,
        mint: impl Fn(UnixSeconds) -> MintedParts<'a>,
        now: UnixSeconds,
        blocked: &BlockedOrders,
        has_permissions: bool,
    ) -> Result<(MintedParts<'a>, CheckedLink), Failure> {
        let mut parts = mint(now).peekable();
        let mut first = self.inspect_first(parts.peek(), blocked)?;
        if first.as_ref().is_some_and(|(_, it)| it.refused_for() == Some(Reason::Revoked)) {
            // A revocation of the user covers all links up to the end of its second.
            thread::sleep(Duration::from_secs(1));
            parts = mint(SystemClock.now()).peekable();
            first = self.inspect_first(parts.peek(), blocked)?;
        }

        let mut checked = CheckedLink::default();
        if let Some((link, forecast)) = first {
            checked.outlook = LinkOutlook::judge(&forecast, link.token.id().key_id)?;
            checked.dates = Some(dates_remark(link, forecast.profile_valid_until));
            if self.is_required {
                Recorder::accept(&forecast, link, has_permissions)?;
            }
        }
        Ok((Box::new(parts), checked))
    }

    /// Returns the first link of `part` whose user has access, and the service's forecast for it.
    fn inspect_first<'a>(
        &self,
        part: Option<&'a Result<MintedPart, Failure>>,
        blocked: &BlockedOrders,
    ) -> Result<Option<(&'a Minted, Forecast)>, Failure> {
        let Some(Ok(MintedPart { links, .. })) = part else { return Ok(None) };
        let Some(link) = links.iter().find(|link| blocked.cause(&link.claims.user).is_none())
        else {
            return Ok(None);
        };
        match self.recorder.inspect(link) {
            Ok(forecast) => Ok(Some((link, forecast))),
            Err(error) if self.is_required => Err(error.into()),
            Err(_) => Ok(None),
        }
    }

    /// Warns of each user among the `orders` whose link delivers the key of a revoked device. Returns
    /// `true` if there is one.
    pub(super) fn warn_of_lost_keys(&self, orders: &Orders<'_>) -> bool {
        if self.limits.lost_keys.is_empty() {
            return false;
        }
        let users = orders.rows().flatten().map(|row| UserName::from(row.order.user));
        let users: BTreeSet<_> = users.filter(|it| self.limits.lost_keys.contains(it)).collect();
        for user in &users {
            let cause = format!("the links of {user} deliver the key of a revoked device");
            output::report(&Problem::warning(cause).with_remedy(format!(
                "revoke that certificate at your VPN server, export a new profile, and run `jeton \
                 setup --profiles FILE {}`",
                shell::option("--user", user.as_str())
            )));
        }
        !users.is_empty()
    }

    /// Warns, in at most one line, of whatever keeps the links from working, or else of the service's
    /// most urgent problem. `url` is the public URL in the service's `jeton.toml`.
    pub(super) fn warn(&self, outlook: &LinkOutlook, url: Option<&PublicUrl>, has_lost_key: bool) {
        if let Some(warning) = outlook.warning() {
            return output::warn(warning);
        }
        let Some(ServiceNotice { public_url, problem }) = self.recorder.node().notice() else {
            return;
        };
        if let Some((configured, running)) = url.zip(public_url)
            && configured.to_string() != running
        {
            output::warn(format!(
                "the link may not work, because the service runs with the public URL {running}; if \
                 you have changed `public_url`, run `systemctl restart jeton`"
            ));
        } else if let Some(problem) = problem.filter(|it| !is_repetition(it, has_lost_key)) {
            notice::mention(&problem);
        }
    }

    /// Records links that were shown.
    pub(super) fn record(&self, ShownLinks { tokens, notes }: &ShownLinks) -> Result<(), Failure> {
        let bar = if tokens.len() > QUICK_RECORDS_MAX {
            output::remark(
                "Recording the links. If this is interrupted, all links still work, but \
                 `jeton list` lists the unrecorded ones only from their first use on.",
            );
            progress::bar(tokens.len(), "recording")
        } else {
            ProgressBar::hidden()
        };

        let recorded = self.recorder.record(tokens, notes, &bar);
        bar.finish_and_clear();
        match recorded {
            Err(failure) if !self.is_required => {
                remark_unrecorded(&failure);
                Ok(())
            }
            recorded => recorded,
        }
    }
}

/// Returns `true` if this run has warned of a lost key, which the service reports as `problem` too.
fn is_repetition(problem: &ProblemInfo, has_lost_key: bool) -> bool {
    has_lost_key && problem.is_named(ProblemName::WayInOpen)
}

/// Says why the links are not recorded.
pub(super) fn remark_unrecorded(cause: &Failure) {
    output::remark(&format!(
        "Not recorded: {}. A link needs no record, and is listed from its first use on.",
        cause.reason()
    ));
}

fn dates_remark(link: &Minted, profile_valid_until: Option<UnixSeconds>) -> String {
    let claims = &link.claims;
    let expiry = local_time::on_paper(link.ends_at());
    let remark = format!("The link for {} expires on {expiry}.", claims.user);
    let Some(until) = profile_valid_until else { return remark };

    let span = minting::profile_span(claims.issued_at, until);
    format!("{remark} Its profile is valid for {span}, until {}.", local_time::on_paper(until))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_of_a_lost_key_hides_no_other_problem() {
        for (name, has_lost_key, is_hidden) in [
            (ProblemName::WayInOpen, true, true),
            (ProblemName::WayInOpen, false, false),
            (ProblemName::LinksUnreachable, true, false),
        ] {
            let problem = Problem::fault("a cause").named(name).into();
            assert_eq!(is_repetition(&problem, has_lost_key), is_hidden, "{name}");
        }
    }
}
