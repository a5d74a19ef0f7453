//! The options that decide the claims of a link.

use jeton_core::failure::Failure;
use jeton_core::text::mail_address;
use jeton_core::token::{
    IpNetwork, Lifetime, NewUserName, ProfileKind, UnixSeconds, UseLimit, UserNameError,
};
use jiff::Span;

use crate::expiry::{Expiry, SENT_LIFETIME_S};
use crate::minter::Order;

#[derive(clap::Args)]
pub struct LinkArgs {
    /// Kind of profile: user-locked (with a password if the server asks for one), autologin (needs
    /// no password) or server-locked (for any user, with a password)
    #[arg(long, value_name = "KIND", default_value_t)]
    pub profile_type: ProfileKind,

    /// When the link expires: a span such as 90m, 1h, 7d, `2 weeks`, the end of a day such as
    /// 2026-12-01, or a time such as 2026-12-01T12:00Z; at most 366 days [default: 1h; 7d for a link
    /// that jeton emails or puts on a sheet]
    #[arg(long, value_name = "WHEN", allow_hyphen_values = true)]
    expires: Option<Expiry>,

    /// Number of uses, or `unlimited`
    #[arg(long, value_name = "N", default_value_t = UseLimit::ONCE)]
    uses: UseLimit,

    /// Network from which the link can be used, such as 192.0.2.0/24 [default: any]
    #[arg(long, value_name = "CIDR")]
    network: Option<IpNetwork>,
}

impl LinkArgs {
    /// Returns when the links expire: after an hour, as in Access Server, unless the option is given.
    pub fn expires(&self) -> Expiry {
        self.expires.clone().unwrap_or_else(|| Expiry::After(Span::new().hours(1)))
    }

    /// Returns when links expire that are emailed or printed.
    pub fn expires_if_sent(&self) -> Expiry {
        self.expires.clone().unwrap_or_else(|| Expiry::After(Span::new().seconds(SENT_LIFETIME_S)))
    }

    /// Returns the order for `user`, with a lifetime from [`lifetime`].
    pub fn order(&self, user: &NewUserName, lifetime: Lifetime) -> Order {
        Order {
            user: user.clone(),
            kind: self.profile_type,
            lifetime,
            uses: self.uses,
            network: self.network,
        }
    }
}

/// Parses the value of `--user`. A pasted `Name <ADDRESS>` stands for the address.
pub fn user_name(text: &str) -> Result<NewUserName, UserNameError> {
    mail_address::unwrapped(text).parse()
}

/// Returns the lifetime that `--expires` gives a link that is minted `now`.
pub fn lifetime(expires: &Expiry, now: UnixSeconds) -> Result<Lifetime, Failure> {
    expires.lifetime(now).map_err(|error| {
        Failure::new(&error, "--expires takes a span such as 1h or 7d, or a time in the future")
    })
}
