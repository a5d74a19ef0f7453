//! Mints the links of the staff job, and emails each once the ledger has it.

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::token::{Batch, Lifetime, NewUserName, ProfileKind, UseLimit, UserName};
use jeton_mail::journal::Journal;
use jeton_mail::{Destination, Mailer, recipients};
use jeton_mint::expiry::SENT_LIFETIME_S;
use jeton_mint::{Minter, Order};
use jeton_tables::joiners::Invitee;

use super::run;
use super::run_records::RunRecords;
use crate::client::recording::Recorder;

/// Invites `joiners`, and returns those who have not certainly got a link, each with the reason. An error
/// means that nothing was sent.
pub(crate) fn send(
    joiners: &[(&UserName, &Invitee)],
    minter: &Minter,
    mailer: &Mailer,
    recorder: &Recorder,
) -> Result<Vec<(UserName, String)>, Failure> {
    let orders = joiners.iter().map(|(user, invitee)| order(user, invitee));
    let orders = orders.collect::<Result<Vec<_>, _>>()?;
    let minted = minter.mint(&orders, Batch(random::bytes()?), SystemClock.now(), random::fill)?;

    let (mut failed, mut links, mut destinations) = (Vec::new(), Vec::new(), Vec::new());
    for (link, (user, Invitee { address, name, language, .. })) in minted.into_iter().zip(joiners) {
        // A joiner is invited once, so the link must be one that works.
        if let Some(reason) = recorder.inspect(&link)?.reason {
            failed.push(((*user).clone(), format!("jeton would refuse the link: {reason}")));
            continue;
        }
        let language = language.as_deref().and_then(|tag| tag.parse().ok());
        destinations.push(Destination::new(address.clone(), name.as_deref(), language));
        links.push(link);
    }

    let mut records = RunRecords::new(recorder, minter, &links, &[]);
    let mut postings = recipients::postings(links, destinations);
    let (journal, keeper) = (&mut Journal::default(), Some(&mut records as _));
    let stop = run::send(mailer, minter, journal, &mut postings, keeper, |_| {})?.err();
    for posting in postings.iter().filter(|it| !it.is_sent() && !records.is_passed_over(&it.minted))
    {
        let error = posting.error().map(|error| error.what.as_str());
        let error = error.or_else(|| stop.as_ref().map(Failure::reason)).unwrap_or_default();
        let fate = if posting.may_have_arrived { "may have failed" } else { "has failed" };
        failed.push((posting.minted.claims.user.clone(), format!("its email {fate}: {error}")));
    }
    Ok(failed)
}

fn order(user: &UserName, invitee: &Invitee) -> Result<Order, Failure> {
    Ok(Order {
        user: NewUserName::try_from(user.clone()).map_err(|error| Failure::bug(&error))?,
        kind: ProfileKind::default(),
        lifetime: Lifetime::from_seconds(SENT_LIFETIME_S).map_err(|error| Failure::bug(&error))?,
        uses: UseLimit::ONCE,
        network: invitee.network,
    })
}
