//! A device: one certificate that can connect, or that could.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use jeton_api::json::people::{DeviceSource, DeviceState, Predecessor};
use jeton_core::profile::{DownloadName, UseNumber};
use jeton_core::text::hex;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use jeton_ledger::{
    DeviceDetails, DeviceId, DeviceRef, DownloadRecord, Note, PkiDevice, PkiRevocation,
    ProfileChange, State,
};
use jeton_openvpn::findings::Acceptance;
use jeton_openvpn::pki::OlderDetails;

use super::older;

pub(super) const DAY_S: u64 = 86_400;

/// For how long before and after its expiry a device is due for renewal.
const DUE_S: u64 = 30 * DAY_S;

/// For how long a device stays listed after it has expired or was revoked.
const LISTED_S: u64 = 400 * DAY_S;

/// A certificate from jeton or from the installer's PKI.
#[derive(Clone, Debug)]
pub struct Device {
    pub id: DeviceId,
    pub user: UserName,
    pub details: DeviceDetails,
    /// `None` if jeton has not delivered the profile.
    pub kind: Option<ProfileKind>,
    /// `None` for a certificate of the PKI, whose index lacks this date.
    pub created_at: Option<UnixSeconds>,
    /// When a certificate of the PKI became valid, if its file shows that.
    pub(crate) valid_from: Option<UnixSeconds>,
    /// The first second at which the certificate is no longer valid.
    pub expires_at: UnixSeconds,
    pub revoked_at: Option<UnixSeconds>,
    /// Whether every server refuses the CA of jeton that has signed the certificate.
    pub is_ca_refused: bool,
    /// What the servers do with a certificate of the PKI. That counts for more than its index.
    pub(crate) acceptance: Acceptance,
    pub state: DeviceState,
    /// The answer of [`State::is_replaced`], whatever the device's state is now.
    pub(super) is_replaced: bool,
    /// The device whose renewal link has delivered this one.
    pub replaces: Option<Box<Predecessor>>,
    /// The label or the common name of a predecessor, if the device has no label of its own.
    pub(super) inherited_label: Option<Note>,
    /// The working devices that have replaced this one, or may have.
    pub successors: Vec<Successor>,
    /// Where its link was emailed, if that is not its user's present address.
    pub link_mailed_to: Option<MailAddress>,
    pub outdated_by: Option<ProfileChange>,
    /// Whether the device expires soon or has just expired, and its user needs a successor.
    pub is_due: bool,
    /// From the email until the expiry of the latest unused link that renews this due device.
    pub(super) emailed_renewal: Option<Range<UnixSeconds>>,
    /// Whether the PKI may have issued the certificate for less than a year, as for a guest, and a
    /// successor from jeton would have the full lifetime because the user has no last day.
    pub is_temporary: bool,
    /// Whether a server lists the device under a name that fits no other.
    pub is_connected: bool,
    pub last_seen: Sighting,
    /// The PKI whose index lists the certificate.
    pub pki_dir: Option<Arc<Path>>,
    /// Whether a PKI has the certificate only as a file.
    pub(crate) is_unindexed: bool,
    /// Whether a server lists the certificate by its fingerprint.
    pub is_fingerprint: bool,
    /// Empty for a certificate from jeton, and for one that only the ledger shows.
    pub older: OlderDetails,
    /// A command's request to revoke the certificate in the PKI.
    pub revocation_request: Option<PkiRevocation>,
}

/// A working device that came from the renewal link of another, or from that of its successor.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Successor {
    /// Its name in lists.
    pub device: String,
    pub user: UserName,
    pub(super) id: DeviceId,
    pub(super) expires_at: UnixSeconds,
    /// `false` if the ledger knows only that the renewal link was used, and this is one of the
    /// devices that it may have delivered.
    pub is_certain: bool,
}

impl Successor {
    pub(crate) const fn is_from_pki(&self) -> bool {
        matches!(self.id, DeviceId::Pki(_))
    }
}

/// When a user or a device was last connected.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Sighting {
    /// jeton has not watched all the time, or the server does not tell the user's devices apart.
    Unknown,
    Never,
    At(UnixSeconds),
}

impl Sighting {
    pub const fn time(self) -> Option<UnixSeconds> {
        match self {
            Self::At(time) => Some(time),
            Self::Unknown | Self::Never => None,
        }
    }
}

impl Device {
    /// Creates a valid device of which nothing else is known.
    pub(super) fn new(id: DeviceId, user: UserName, expires_at: UnixSeconds) -> Self {
        Self {
            id,
            user,
            details: DeviceDetails::default(),
            kind: None,
            created_at: None,
            valid_from: None,
            expires_at,
            revoked_at: None,
            is_ca_refused: false,
            acceptance: Acceptance::AsIndexed,
            state: DeviceState::Valid,
            is_replaced: false,
            replaces: None,
            inherited_label: None,
            successors: Vec::new(),
            link_mailed_to: None,
            outdated_by: None,
            is_due: false,
            emailed_renewal: None,
            is_temporary: false,
            is_connected: false,
            last_seen: Sighting::Unknown,
            pki_dir: None,
            is_unindexed: false,
            is_fingerprint: false,
            older: OlderDetails::default(),
            revocation_request: None,
        }
    }

    /// Creates the device with a certificate that jeton has issued.
    pub fn issued(record: &DownloadRecord, state: &State) -> Self {
        let id = DeviceId::Jeton(record.id);
        Self {
            details: state.registry().device(id).cloned().unwrap_or_default(),
            kind: (!record.id.is_recovered()).then_some(record.kind),
            created_at: Some(record.made_at),
            revoked_at: record.ended_at,
            ..Self::new(id, record.user.clone(), record.not_after)
        }
    }

    /// Returns the name in lists: `alice.4f3c2a10`, or `mira.pki-1a2b3c4d`.
    pub fn name(&self) -> String {
        match self.id {
            DeviceId::Jeton(_) => self.id.name(&self.user),
            DeviceId::Pki(serial) => older::device_name(serial, &self.user, &self.older),
        }
    }

    /// Returns the common name of a certificate that jeton did not issue.
    pub fn older_common_name(&self) -> Option<&str> {
        matches!(self.id, DeviceId::Pki(_)).then(|| self.older.common_name(&self.user))
    }

    /// Returns the name under which the servers list a certificate that jeton did not issue.
    pub(crate) fn older_tunnel_name(&self) -> Option<&str> {
        matches!(self.id, DeviceId::Pki(_)).then(|| self.older.tunnel_name(&self.user))
    }

    /// Returns `true` if it is an older certificate whose common name is not the name of its user.
    pub fn has_other_name(&self) -> bool {
        self.older_common_name().is_some_and(|name| name != self.user.as_str())
    }

    /// Returns the label, or else the common name of an assigned certificate, or else the name of the
    /// device that this one replaces. A listed name shows only the owner, but people know the device
    /// as `laptop`.
    pub fn shown_label(&self) -> Note {
        if !self.details.label.is_empty() {
            return self.details.label.clone();
        }
        match self.older_common_name().filter(|_| self.is_reassigned()) {
            Some(name) => Note::new(name).unwrap_or_default(),
            None => self.inherited_label.clone().unwrap_or_default(),
        }
    }

    /// Returns the listed name for a sentence: `laptop (anna.pki-1a2b3c4d)` for an assigned certificate.
    pub fn described(&self) -> String {
        match self.older_common_name().filter(|_| self.is_reassigned()) {
            Some(name) => format!("{} ({})", one_line(name), self.name()),
            None => self.name(),
        }
    }

    /// Returns `true` if `name` may be the common name of the certificate. The ledger does not record
    /// that for a device from jeton, which may have its user's name if it dates from `plain_until`.
    pub(crate) fn may_have_name(&self, name: &str, plain_until: Option<UnixSeconds>) -> bool {
        if let Some(own) = self.older_tunnel_name() {
            return own == name;
        }
        self.name() == name || (self.user.as_str() == name && self.created_at <= plain_until)
    }

    /// Returns the serial number as `openssl x509 -serial` prints it.
    pub fn serial(&self) -> String {
        match self.id {
            DeviceId::Jeton(id) => hex::upper(&id.serial()),
            DeviceId::Pki(serial) => serial.to_string(),
        }
    }

    pub const fn source(&self) -> DeviceSource {
        match self.id {
            DeviceId::Jeton(_) => DeviceSource::Jeton,
            DeviceId::Pki(_) => DeviceSource::Pki,
        }
    }

    /// Returns the name in the first line of the profile, if jeton issued the certificate.
    pub fn download_name(&self) -> Option<DownloadName> {
        let DeviceId::Jeton(id) = self.id else { return None };
        (!id.is_recovered()).then_some(DownloadName {
            token: id.token.nonce,
            number: UseNumber::Counted(id.number),
        })
    }

    /// Returns the device as a command of the ledger names it.
    pub fn to_ref(&self) -> DeviceRef {
        match self.id {
            DeviceId::Jeton(id) => DeviceRef::Jeton(id),
            DeviceId::Pki(serial) => DeviceRef::Pki(PkiDevice {
                serial,
                user: self.user.clone(),
                not_after: self.expires_at,
            }),
        }
    }

    /// Returns the certificate, if the PKI issued it.
    pub fn pki_certificate(&self) -> Option<PkiDevice> {
        match self.to_ref() {
            DeviceRef::Pki(certificate) => Some(certificate),
            DeviceRef::Jeton(_) => None,
        }
    }

    /// Returns `true` if jeton has delivered a profile with this certificate.
    pub const fn is_from_jeton(&self) -> bool {
        matches!(self.id, DeviceId::Jeton(_)) || self.details.origin.is_some()
    }

    /// Returns the owner of an older certificate, if it has one.
    pub fn owner(&self) -> Option<&UserName> {
        self.older.has_owner().then_some(&self.user)
    }

    /// Returns `true` for an older certificate with an owner of another name.
    pub(crate) fn is_reassigned(&self) -> bool {
        self.older.has_owner() && self.has_other_name()
    }

    /// Returns `true` if the certificate is neither expired nor revoked.
    pub const fn is_working(&self) -> bool {
        !matches!(self.state, DeviceState::Expired | DeviceState::Revoked)
    }

    /// Returns `true` if the device works, or if only its CA was revoked, so that it needs a successor.
    pub const fn is_in_use(&self) -> bool {
        self.is_working() || (self.is_ca_refused && !self.is_replaced())
    }

    /// Returns `true` if the device's renewal link was used, and has led to a working device of its user.
    pub const fn is_replaced(&self) -> bool {
        self.is_replaced
    }

    /// Returns `true` if the device is replaced or revoked, or if its revocation was requested.
    pub const fn is_retired(&self) -> bool {
        self.revoked_at.is_some()
            || matches!(self.acceptance, Acceptance::Refused)
            || self.revocation_request.is_some()
            || self.is_replaced
    }

    pub(super) fn state_at(&self, now: UnixSeconds) -> DeviceState {
        if self.refused_since().is_some_and(|at| at < self.expires_at || now < self.expires_at) {
            DeviceState::Revoked
        } else if self.expires_at <= now {
            DeviceState::Expired
        } else if self.is_ca_refused || self.acceptance == Acceptance::Refused {
            DeviceState::Revoked
        } else if self.is_replaced {
            DeviceState::Replaced
        } else if self.outdated_by.is_some() {
            DeviceState::Outdated
        } else if self.is_near_expiry(now) {
            DeviceState::Expiring
        } else {
            DeviceState::Valid
        }
    }

    /// Returns from when a due device needs a new renewal link.
    pub(super) fn needs_link_from(&self) -> UnixSeconds {
        let link_end = self.emailed_renewal.as_ref().map(|link| link.end);
        self.expires_at.minus(DUE_S).max(link_end.unwrap_or_default())
    }

    pub(super) const fn is_near_expiry(&self, now: UnixSeconds) -> bool {
        self.expires_at.get().abs_diff(now.get()) <= DUE_S
    }

    pub(super) fn is_listed(&self, now: UnixSeconds) -> bool {
        // A request may be years younger than a revocation that had never reached the servers.
        let requested_at = self.revocation_request.map(|request| request.requested_at);
        let last_change = self.ends_at().max(requested_at.unwrap_or_default().min(self.expires_at));
        now < last_change.plus(LISTED_S)
    }

    /// Returns when the certificate was revoked, unless a server still admits it.
    pub(super) fn refused_since(&self) -> Option<UnixSeconds> {
        self.revoked_at.filter(|_| self.acceptance != Acceptance::Admitted)
    }

    /// Returns when the certificate was revoked or expires, whichever is earlier.
    pub(super) fn ends_at(&self) -> UnixSeconds {
        self.refused_since().map_or(self.expires_at, |at| at.min(self.expires_at))
    }
}
