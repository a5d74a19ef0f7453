//! The second half of `jeton mint`, after all checks and questions.

use jeton_core::failure::Failure;
use jeton_core::os::random;
use jeton_core::token::Batch;
use jeton_tables::mint_in_parts;

use super::mailing::Mailing;
use super::outlook::LinkOutlook;
use super::service::{CheckedLink, MintService};
use super::{CheckedRun, MintArgs, last_days, save};
use crate::cli::global::Global;
use crate::cli::minting;
use crate::cli::terminal::output;

impl CheckedRun<'_> {
    /// Stores the last days, and then mints and hands out the links. Returns whether they will work.
    pub(super) fn carry_out(
        self,
        args: &MintArgs,
        service: Option<&MintService>,
        global: &Global,
    ) -> Result<LinkOutlook, Failure> {
        let Self { orders, blocked, mut last_days, mailing, has_permissions, now } = self;
        let minter = args.minter.open(global)?;
        args.store_last_days(&mut last_days, service, global)?;
        let last_days = last_days.with_stored(service.map(|service| &service.limits));

        let is_repeat = mailing.as_ref().is_some_and(Mailing::is_repeat);
        let resumed = mailing.as_ref().and_then(|mailing| mailing.batch(now));
        let batch = resumed.unwrap_or(Batch(random::bytes()?));
        let mint_at =
            |at| last_days::limit(mint_in_parts(&minter, orders.rows(), batch, at), &last_days);
        let (parts, CheckedLink { outlook, dates }) = match service.filter(|_| !args.unchecked) {
            Some(service) => service.mint_checked(mint_at, now, blocked, has_permissions)?,
            None => (mint_at(now), CheckedLink::default()),
        };

        let recorder = service.filter(|_| !matches!(outlook, LinkOutlook::Untrusted(_)));
        let addresses = match (mailing, args.save.as_ref().zip(service)) {
            (_, Some((path, service))) => {
                args.details().show_with_warnings(&orders.remarks);
                save::run(path, parts, service, global).map(|()| None)?
            }
            (Some(mailing), None) => {
                args.mail(mailing, &minter, parts, &orders, blocked, recorder)?
            }
            (None, None) => args.print(parts, &orders, batch, recorder, global).map(|()| None)?,
        };
        if let Some(config) = args.own_config(global).filter(|_| args.qr) {
            minting::warn_of_imports(&orders, config, now);
        }
        // A repeated run keeps its earlier links, and has stated their dates.
        let dates = dates.filter(|_| !is_repeat && args.save.is_none() && !args.is_brief());
        let remarks: Vec<_> = dates.into_iter().chain(addresses).collect();
        if !remarks.is_empty() {
            output::remark(&remarks.join(" "));
        }
        Ok(outlook)
    }
}
