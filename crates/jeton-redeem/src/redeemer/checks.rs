//! The checks of a redemption. Pure.

use std::net::IpAddr;

use jeton_core::profile::{Profile, ProfileError};
use jeton_core::token::{Claims, ProfileKind, UnixSeconds, UserName};
use jeton_ledger::{LinkAnswer, LinkRefusal, Standing, TimeRange};
use jeton_openvpn::findings::Stops;

use super::refusal::Refusal;

/// Returns when a profile that is downloaded `now` stops working. `issued_until` is the expiry that
/// this node proposes for a new certificate; the ledger limits it as this function does.
pub(super) fn profile_end(
    profile: &Profile,
    issued_until: Option<UnixSeconds>,
    standing: Standing,
    now: UnixSeconds,
) -> Option<UnixSeconds> {
    let limited_end = standing.limits.map(|limits| limits.certificate_end(now));
    // A last day ends only the links of an export, which jeton cannot revoke.
    let last_day = standing.access_until.filter(|_| !profile.is_export());
    let ends = [issued_until, limited_end, profile.not_after(), last_day];
    ends.into_iter().flatten().min()
}

/// Checks that a token with these claims is valid now, and for this client.
pub(super) fn check_time_and_network(
    claims: &Claims,
    time: TimeRange,
    client: IpAddr,
) -> Result<(), Refusal> {
    claims.validate_time(time.latest).map_err(|error| {
        if time.proves(&error) { error.into() } else { Refusal::ClockUncertain }
    })?;
    let outside = claims.network.filter(|network| !network.contains(client));
    outside.map_or(Ok(()), |network| Err(Refusal::OutsideNetwork(network)))
}

/// Checks that the link delivers a profile according to its `standing`, and returns until when.
pub(super) fn check_standing(
    standing: Standing,
    kind: ProfileKind,
    claims: &Claims,
    time: TimeRange,
    is_repeatable: bool,
) -> Result<UnixSeconds, Refusal> {
    let LinkAnswer { refusal, ends_at } =
        standing.answer(kind, claims.uses, claims.expires_at(), time.latest);
    let Some(refusal) = refusal else { return Ok(ends_at) };
    Err(match refusal {
        // Counts only grow, so a token that is used up here is used up on every node. Let a retry
        // through, because its first attempt may have spent the last use.
        LinkRefusal::UsedUp if is_repeatable && standing.permits(kind) => return Ok(ends_at),
        // A ledger may have been created while the clock was ahead.
        LinkRefusal::BeforeLedger if time.earliest != time.latest => Refusal::ClockUncertain,
        LinkRefusal::AccessEnded if time.earliest < ends_at => Refusal::ClockUncertain,
        LinkRefusal::Expired => Refusal::Expired(claims.expires_at()),
        LinkRefusal::Revoked => Refusal::Revoked,
        LinkRefusal::BeforeLedger => Refusal::BeforeLedger,
        LinkRefusal::AccessEnded => Refusal::AccessEnded,
        LinkRefusal::UsedUp => Refusal::UsedUp,
        LinkRefusal::AutologinDenied => Refusal::AutologinDenied,
    })
}

/// Refuses a profile that cannot connect, or that would bypass the rules for its user.
pub(super) fn check_stops(
    stops: &Stops,
    user: &UserName,
    kind: ProfileKind,
) -> Result<(), Refusal> {
    if let Some(cause) = stops.cause_for_all(kind) {
        return Err(Refusal::CannotConnect(cause.to_string()));
    }
    if let Some(cause) = stops.cause_for(user, kind) {
        let error =
            ProfileError::ServerRefuses { user: user.clone(), kind, cause: cause.to_string() };
        return Err(Refusal::NoProfile(error));
    }
    if let Some(cause) = stops.bypassed_rule(user, kind) {
        let error = ProfileError::BypassesRule { user: user.clone(), cause: cause.to_string() };
        return Err(Refusal::NoProfile(error));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use jeton_core::problem::Problem;

    use super::*;

    #[test]
    fn refuses_only_a_certificate_that_would_bypass_the_rule_for_its_user() {
        let mut stops = Stops::default();
        stops.bypasses.insert("mira".to_owned(), Problem::warning("ccd/mira has `disable`"));
        let check = |user, kind| check_stops(&stops, &UserName::new(user).unwrap(), kind);
        for kind in [ProfileKind::UserLocked, ProfileKind::Autologin] {
            let refusal = check("mira", kind).unwrap_err();
            assert_matches!(refusal, Refusal::NoProfile(ProfileError::BypassesRule { .. }));
            assert_matches!(check("olga", kind), Ok(()));
        }
        assert_matches!(check("mira", ProfileKind::ServerLocked), Ok(()));
    }
}
