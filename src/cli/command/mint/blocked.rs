//! The users of a run of `jeton mint` who get no link, and for whom the command fails.

use std::collections::{BTreeMap, BTreeSet};

use jeton_api::json::access_limits::AccessLimits;
use jeton_api::mint::withholding::Withholding;
use jeton_api::names::ResolvedName;
use jeton_api::texts::humanize::first_names;
use jeton_core::failure::Failure;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_openvpn::findings::Stops;
use jeton_tables::orders_csv::Orders;

/// The most names of a table whose answers are held in memory together.
const PART_LEN: usize = 30_000;

const UNCLEAR_HINT: &str = "correct the row, and run the command again. --ignore-column COLUMN \
                            skips a column that does not matter";

/// The users of a run who get no link.
#[derive(Debug)]
pub(super) struct BlockedOrders {
    withheld: BTreeMap<UserName, Failure>,
    /// The users whose rows are unclear, each with the cells. They have no order.
    unclear: BTreeMap<UserName, String>,
    /// The users to whom this run has nothing to send, and for whom it therefore cannot fail.
    excused: BTreeSet<UserName>,
}

impl BlockedOrders {
    /// Starts with the unclear rows of `orders`. A row does not matter if its user has lost access
    /// according to `limits`, such as a leaver whose status has not caught up with the date.
    pub(super) fn new(
        orders: &Orders<'_>,
        limits: Option<&AccessLimits>,
        now: UnixSeconds,
    ) -> Self {
        let mut unclear = orders.unclear.clone();
        if let Some(AccessLimits { blocked, last_days, .. }) = limits {
            let ended = last_days.iter().filter(|day| day.until <= now).map(|day| &day.user);
            for user in blocked.iter().chain(ended) {
                unclear.remove(user);
            }
        }
        Self { withheld: BTreeMap::new(), unclear, excused: BTreeSet::new() }
    }

    /// Keeps the run from failing for `users`, and from warning of their names.
    pub(super) fn excuse(&mut self, users: BTreeSet<UserName>) {
        self.excused = users;
    }

    /// Adds those of `names` who get no link, and tells `orders` of the others.
    pub(super) fn add(
        &mut self,
        names: &[ResolvedName],
        sets_last_day: bool,
        orders: &mut Orders<'_>,
    ) {
        for name in names {
            match Withholding::find(name, sets_last_day) {
                Some(withholding) => {
                    self.withheld.insert(name.user.clone(), withholding.to_failure());
                }
                None if self.excused.contains(&name.user) => {}
                None => orders.new_names.add(name),
            }
        }
    }

    /// Does what [`Self::add`] does for the users of a table.
    pub(super) fn add_table(
        &mut self,
        orders: &mut Orders<'_>,
        resolve: impl Fn(&[UserName]) -> Result<Vec<ResolvedName>, Failure>,
    ) -> Result<(), Failure> {
        let users: BTreeSet<_> = orders.rows().flatten().map(|row| row.order.user.into()).collect();
        let cells = orders.full_cells();
        for part in Vec::from_iter(users).chunks(PART_LEN) {
            let mut names = resolve(part)?;

            // Without its domain, the stored address of a blocked user would pass for a new name.
            let new = names.iter().filter(|name| !name.is_user());
            let (users, texts): (Vec<_>, Vec<_>) = new
                .filter_map(|name| Some((name.user.clone(), cells.get(&name.user)?.clone())))
                .unzip();
            for (user, text) in users.into_iter().zip(resolve(&texts)?) {
                if let Some(withholding) = Withholding::find(&text, false) {
                    self.withheld.insert(user, withholding.to_failure());
                }
            }
            names.retain(|name| !self.withheld.contains_key(&name.user));
            self.add(&names, false, orders);
        }
        Ok(())
    }

    /// Adds the users whose new devices would bypass their rules on a server, according to `stops`.
    pub(super) fn add_rules(&mut self, orders: &Orders<'_>, stops: &Stops) {
        for order in orders.rows().flatten().map(|row| row.order) {
            if let Some(rule) = stops.bypassed_rule(order.user.name(), order.kind) {
                let cause = Failure::say(&rule.cause, rule.remedy.clone().unwrap_or_default());
                self.withheld.insert(order.user.name().clone(), cause);
            }
        }
    }

    /// Drops the orders of these users, unless the links `are_mailed`: that report has a row for each
    /// order. Fails at once if no order would be left.
    pub(super) fn take_out(
        &self,
        orders: &mut Orders<'_>,
        are_mailed: bool,
    ) -> Result<(), Failure> {
        if self.withheld.is_empty() {
            return Ok(());
        }
        if orders.rows().flatten().all(|row| self.withheld.contains_key(row.order.user.name())) {
            self.conclude()?;
        }
        if !are_mailed {
            orders.leave_out(self.withheld.keys().cloned());
        }
        Ok(())
    }

    /// Returns why the order for `name` gets no link, if that is so.
    pub(super) fn cause(&self, name: &UserName) -> Option<Failure> {
        self.withheld.get(name).map(|cause| Failure::say(cause.reason(), cause.hint()))
    }

    /// Returns `true` if `name` is due a link, but gets none.
    pub(super) fn fails_for(&self, name: &UserName) -> bool {
        self.withheld.contains_key(name) && !self.excused.contains(name)
    }

    /// Fails if a name is due a link, but gets none.
    pub(super) fn conclude(&self) -> Result<(), Failure> {
        let mut failed = self.withheld.iter().filter(|(name, _)| self.fails_for(name));
        let withheld = failed.clone().map(|(name, cause)| format!("{name} ({})", cause.reason()));
        let unclear = self.unclear.iter().map(|(name, cells)| format!("{name} ({cells})"));
        let names = Vec::from_iter(withheld.chain(unclear));
        if names.is_empty() {
            return Ok(());
        }
        let hint = failed.next().map_or(UNCLEAR_HINT, |(_, cause)| cause.hint());
        Err(Failure::say(format!("no link for {}", first_names(&names)), hint))
    }
}
