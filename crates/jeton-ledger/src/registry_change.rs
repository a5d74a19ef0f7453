//! The changes to users, devices, links, machines and nodes. Pure.

use std::num::NonZeroU32;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::{
    AccountHash, CertificateKey, DeviceId, DeviceRef, DownloadSerial, EmailUpdate, LinkFacts,
    MachineCredential, NodeId, Note, PkiDevice, RefusedStaffList, RevocationCause, ServerName,
    StaffUpdate, StateVersion, TokenRecord,
};

/// One change. A change whose conditions do not hold does nothing.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum RegistryChange {
    /// Sets or removes the end of a user's access.
    SetLastDay {
        /// The user.
        user: UserName,
        /// The first second without access.
        until: Option<UnixSeconds>,
    },
    /// Revokes the devices of a user whose access has ended by the ledger's time.
    EnforceLastDay {
        /// The user.
        user: UserName,
        /// The date that the sender saw, which must still be the user's date.
        until: UnixSeconds,
        /// Whether an administrator has confirmed a date that is [held](super::LastDayState::Held).
        is_confirmed: bool,
        /// The user's valid certificates in the installer's PKI.
        certificates: Vec<PkiDevice>,
    },
    /// Sets or removes a user's mail address.
    SetEmail {
        /// The user.
        user: UserName,
        /// The address.
        email: Option<MailAddress>,
    },
    /// Notes whether a user's password has been disabled. The note ends when access is restored.
    SetClosedElsewhere {
        /// The user.
        user: UserName,
        /// Whether the password is disabled.
        is_closed: bool,
    },
    /// Records a minted link, as [`Command::Record`](super::Command::Record) does, with its purpose.
    RecordLink {
        /// The link's claims.
        record: TokenRecord,
        /// The operator's note.
        note: Note,
        /// The device of the same user that a download with this link replaces. With `limits`, the
        /// download also revokes that device, if jeton has issued its certificate.
        renews: Option<DeviceRef>,
        /// The limits of a link that its user got by signing in.
        limits: Option<SignInLimits>,
    },
    /// Notes that a recorded link was mailed. Stores the address, unless the user has an address.
    LinkMailed {
        /// The link.
        token: TokenId,
        /// The recipient.
        to: MailAddress,
    },
    /// Sets the label of a device.
    SetLabel {
        /// The device.
        device: DeviceRef,
        /// The label, which may be empty.
        label: Note,
    },
    /// Notes a connection. Senders first ask [`Registry::is_news`](super::Registry::is_news).
    Seen {
        /// The user.
        user: UserName,
        /// The device, if the VPN server shows more than the user's name.
        device: Option<DeviceRef>,
        /// When the user was connected.
        at: UnixSeconds,
    },
    /// Notes that a VPN server reports its connections.
    WatchConnections,
    /// Requests that a certificate be revoked in the installer's PKI.
    RevokeInPki {
        /// The certificate.
        certificate: PkiDevice,
        /// The reason.
        cause: RevocationCause,
    },
    /// Binds an account to a user, if [`State::check_binding`](super::State::check_binding) allows it.
    BindAccount {
        /// The account at the sign-in provider.
        account: AccountHash,
        /// The user.
        user: UserName,
        /// Whether the account may take a name that the ledger knows.
        may_adopt: bool,
    },
    /// Removes the binding of a user to an account. The name stays known.
    UnbindAccount(UserName),
    /// Adds a machine with VPN servers, or replaces its credential.
    AddMachine {
        /// The name of the machine.
        name: ServerName,
        /// The credential.
        credential: MachineCredential,
    },
    /// Notes that the user of a device was asked by mail to sign in and replace it.
    Reminded(DeviceRef),
    /// Notes in the settings of its user that a counted link has expired unused.
    InvitationExpired(TokenId),
    /// Notes whether a VPN server runs on the host of a persistent node.
    SetHostsVpn {
        /// The node.
        node: NodeId,
        /// Whether it hosts a VPN server.
        hosts_vpn: bool,
    },
    /// Notes that a node gives new devices their user's name as the common name.
    StartPlainNames(NodeId),
    /// Notes that a node no longer does that.
    EndPlainNames {
        /// The node.
        node: NodeId,
        /// When it stopped.
        at: UnixSeconds,
    },
    /// Adds a certificate of jeton's CA that a VPN server has seen, and that the ledger has lost.
    RecoverDevice(RecoveredDevice),
    /// Gives an older certificate to a user, and requests its revocation if that user must be out.
    SetOwner(Assignment),
    /// Notes that the PKI has carried out a requested revocation, which makes the request final.
    RevokedInPki(PkiDevice),
    /// Stores the email of a recorded link. One that was sent also counts as [`Self::LinkMailed`].
    RecordEmail(EmailUpdate),
    /// Does what [`Self::RecordLink`] does for a link without `limits`, and stores further facts.
    RecordLinkWithFacts {
        /// The link's claims.
        record: TokenRecord,
        /// The operator's note.
        note: Note,
        /// The device of the same user that a download with this link replaces.
        renews: Option<DeviceRef>,
        /// The facts.
        facts: LinkFacts,
    },
    /// Does what [`Self::SetOwner`] does, unless the certificate has another owner by now.
    ChangeOwner {
        /// The assignment.
        assignment: Assignment,
        /// The owner that the sender saw, if there was one.
        expected: Option<UserName>,
    },
    /// Stores the present login of the account that is bound to a user.
    SetLogin {
        /// The account at the sign-in provider.
        account: AccountHash,
        /// The user.
        user: UserName,
        /// The login.
        login: UserName,
    },
    /// Notes that these users are on the staff list.
    OnStaffList(Vec<UserName>),
    /// Does what [`Self::SetLastDay`] does, and notes that the day is a leaving date from a table.
    /// The next [`Self::SetLastDay`] removes that note.
    SetLastDayFromTable {
        /// The user.
        user: UserName,
        /// The first second without access.
        until: UnixSeconds,
    },
    /// Stores what a run of the staff job has found in a list that it has accepted.
    StaffFound(Vec<StaffUpdate>),
    /// Notes that the staff job has reported all its news.
    StaffSucceeded,
    /// Notes that the staff job has refused its list.
    StaffRefused(RefusedStaffList),
}

/// A certificate of which only the user and the serial number are known.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RecoveredDevice {
    /// The user.
    pub user: UserName,
    /// The serial number.
    pub serial: DownloadSerial,
    /// The expiry of the CA, because the certificate must stay in the CRL until it has expired.
    pub not_after: UnixSeconds,
    /// The node that has found it.
    pub node: NodeId,
}

impl RegistryChange {
    /// Returns the first state version that has this change.
    #[must_use]
    pub const fn version(&self) -> StateVersion {
        match self {
            Self::SetLastDay { .. }
            | Self::EnforceLastDay { .. }
            | Self::SetEmail { .. }
            | Self::SetClosedElsewhere { .. }
            | Self::RecordLink { .. }
            | Self::LinkMailed { .. }
            | Self::SetLabel { .. }
            | Self::Seen { .. }
            | Self::WatchConnections
            | Self::RevokeInPki { .. }
            | Self::BindAccount { .. }
            | Self::UnbindAccount(_)
            | Self::AddMachine { .. }
            | Self::Reminded(_) => StateVersion::REGISTRY,
            Self::InvitationExpired(_) => StateVersion::INVITATIONS,
            Self::RecoverDevice(_) => StateVersion::RECOVERED_DEVICES,
            Self::RecordEmail(_) => StateVersion::EMAILS,
            Self::SetOwner(_) => StateVersion::OWNERS,
            Self::RevokedInPki(_) => StateVersion::FINISHED_REVOCATIONS,
            Self::SetHostsVpn { .. } | Self::StartPlainNames(_) | Self::EndPlainNames { .. } => {
                StateVersion::NODES
            }
            Self::RecordLinkWithFacts { .. }
            | Self::ChangeOwner { .. }
            | Self::SetLogin { .. }
            | Self::OnStaffList(_)
            | Self::SetLastDayFromTable { .. } => StateVersion::FACTS,
            Self::StaffFound(_) | Self::StaffSucceeded | Self::StaffRefused(_) => {
                StateVersion::STAFF
            }
        }
    }
}

/// What the ledger stores of a link beside its claims. A link works without these details.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct LinkDetails {
    /// When the link was last mailed.
    pub mailed_at: Option<UnixSeconds>,
    /// The device that a download with this link replaces.
    pub renews: Option<DeviceId>,
    /// The limits of a link that its user got by signing in.
    pub limits: Option<SignInLimits>,
}

/// The limits for a device that a user adds after signing in.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct SignInLimits {
    /// How many valid certificates from jeton the user may have, including the new certificate.
    pub devices: u32,
    /// For how many days the new certificate is valid at most.
    pub certificate_days: NonZeroU32,
}

impl SignInLimits {
    /// Returns the latest expiry of a certificate that is made at `made_at`.
    #[must_use]
    pub fn certificate_end(self, made_at: UnixSeconds) -> UnixSeconds {
        made_at.plus(u64::from(self.certificate_days.get()) * 24 * 60 * 60)
    }
}

/// Gives a certificate that jeton did not issue to a user.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Assignment {
    /// The certificate.
    pub key: CertificateKey,
    /// The first second at which the certificate is no longer valid.
    pub not_after: UnixSeconds,
    /// The name under which it was listed so far: its former owner, or its own name.
    pub from: UserName,
    /// The new owner.
    pub user: UserName,
}
