//! What the API does with links once it has read a request: `minting` creates a link, `recording`
//! records one that was minted elsewhere, `mailing` emails it, and `corrections` ends the links that
//! it replaces or that went to a wrong address. `renewed` finds the device that a link renews, and
//! `idempotency` answers a repeated request with the link of the first.

pub(super) mod corrections;
pub(super) mod idempotency;
pub(super) mod mailing;
pub(super) mod minting;
pub(super) mod recording;
pub(super) mod renewed;
