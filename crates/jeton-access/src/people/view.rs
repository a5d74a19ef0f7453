//! The view, and the search for a user or a device.

use std::path::PathBuf;
use std::sync::Arc;

use jeton_api::names::{NameIndex, NameQuestion, NameSource, NamesByWords};
use jeton_core::profile::DownloadName;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{CertificateKey, RegistryChange, State, UserSettings};
use jeton_openvpn::pki::UnindexedCertificate;
use thiserror::Error;

use super::binding::AdoptionError;
use super::device::Device;
use super::evidence::{ViewScope, serial_in};
use super::older::OlderCertificates;
use super::person::Person;

/// The most names that an error suggests.
const SUGGESTIONS_MAX: usize = 8;

/// Users and their devices at one moment: all users, or those whom a question is about.
#[derive(Clone, Debug)]
pub struct People {
    pub now: UnixSeconds,
    pub(crate) scope: ViewScope,
    pub(crate) has_all_users: bool,
    /// Whether a server reports to this node who is connected.
    pub knows_connections: bool,
    /// Since when connections are recorded; `None` if they are not, or no longer.
    pub watched_since: Option<UnixSeconds>,
    /// The PKIs whose indexes were read.
    pub(crate) pki_dirs: Vec<PathBuf>,
    /// Why certificates of a PKI may be missing, or be in another state.
    pub pki_doubts: Vec<String>,
    /// Whether a PKI has certificates that are older than the present certificate of its root.
    pub(crate) has_renewed_root: bool,
    /// The files which show that a CA signs certificates without its index.
    pub(crate) index_bypasses: Vec<PathBuf>,
    /// The CAs that a PKI has signed, in PEM, each with the directory of that PKI.
    pub(crate) intermediates: Vec<(PathBuf, String)>,
    /// The address of the node beside the VPN server, if this node is beside none.
    pub(crate) server_node: Option<String>,
    /// The ledger as the view has read it. A chain of renewals may lead to a user outside the view.
    pub(super) state: State,
    /// All certificates that jeton did not issue, whether or not this view covers their users.
    pub older: Arc<OlderCertificates>,
    /// The client certificates that a PKI has as files, although its index lacks them.
    pub(crate) unindexed: Vec<UnindexedCertificate>,
    /// Whether each device gets a certificate, so that any user can have a profile.
    pub serves_any_user: bool,
    pub(crate) has_plain_names: bool,
    /// The names that have had a certificate of a PKI, whether or not this view covers them.
    pub(crate) names_in_pki: Arc<NamesByWords>,
    /// Sorted by name.
    pub(super) persons: Vec<Person>,
}

/// Why a request about a user or a device cannot be carried out.
#[derive(Debug, Eq, Error, PartialEq)]
pub enum PeopleError {
    #[error("there is no user {name}{}", suggestion(.similar))]
    NoUser { name: UserName, similar: Vec<String> },
    // The name is not repeated, because it could be a link that was pasted by mistake.
    #[error("no device has this name or serial number{}", suggestion(.similar))]
    NoDevice { similar: Vec<String> },
    #[error("this node knows no user {name}, but the node {node} on the VPN server may")]
    NoUserHere { name: UserName, node: String },
    #[error("this node knows no such device, but the node {node} on the VPN server may")]
    NoDeviceHere { node: String },
    #[error("{} devices have this name{}", .0.len(), suggestion(.0))]
    AmbiguousDevice(Vec<String>),
    #[error("the last day of access, {0}, is in the past")]
    PastDate(UnixSeconds),
    #[error("{0} replaces devices by signing in, and a renewal link would bypass the provider")]
    SelfService(UserName),
    #[error(
        "{0} has a certificate for less than a year, and a renewal would last the full lifetime"
    )]
    Guest(UserName),
    #[error("a rule of the VPN server prevents this renewal: {0}")]
    NameRule(String),
    #[error("{0} does not replace devices by signing in")]
    NoSelfService(UserName),
    #[error("{0} has no email address")]
    NoAddress(UserName),
    #[error("{0} is blocked or past the last day of access, and gets no email")]
    NoAccess(UserName),
    #[error(
        "the device needs no link now: it has one, is replaced or revoked, or its user has no access"
    )]
    NeedlessRenewal,
    #[error("the device {0} is revoked, so it cannot be renewed")]
    RevokedDevice(String),
    #[error("the device {0} is already replaced, so it needs no renewal")]
    ReplacedDevice(String),
    #[error(transparent)]
    Adoption(#[from] AdoptionError),
}

fn suggestion(names: &[String]) -> String {
    if names.is_empty() {
        return String::new();
    }
    let first = names.get(..SUGGESTIONS_MAX).unwrap_or(names);
    format!("; did you mean {}?", first.join(" or "))
}

impl People {
    /// Returns the users, sorted by name.
    pub fn users(&self) -> impl Iterator<Item = &Person> {
        self.holders().filter(|person| !person.is_placeholder())
    }

    /// Returns the users, and the placeholders for certificates that have neither owner nor user name.
    pub fn holders(&self) -> impl Iterator<Item = &Person> {
        self.without_doctor().filter(|person| !person.is_former)
    }

    /// Returns the devices, sorted by user.
    pub fn devices(&self) -> impl Iterator<Item = &Device> {
        self.without_doctor().flat_map(|person| &person.devices)
    }

    fn without_doctor(&self) -> impl Iterator<Item = &Person> {
        self.persons.iter().filter(|person| !person.name.is_doctor())
    }

    /// Returns a user, even a user whom [`Self::users`] leaves out.
    pub fn user(&self, name: &UserName) -> Option<&Person> {
        let index = self.persons.binary_search_by(|person| person.name.cmp(name)).ok()?;
        self.persons.get(index)
    }

    /// Returns `true` if jeton knows more of `user` than a block.
    pub(crate) fn knows(&self, user: &UserName) -> bool {
        let is_known = |person: &Person| {
            self.has_own_profile(person)
                || person.may_autologin
                || !person.devices.is_empty()
                || !person.links.is_empty()
                || person.missed_link.is_some()
                || person.settings != UserSettings::default()
        };
        self.user(user).is_some_and(is_known)
    }

    /// Returns `true` if a device that jeton knows may have `user` as its common name.
    pub(crate) fn has_plain_certificate(&self, user: &UserName) -> bool {
        let mut devices = self.user(user).into_iter().flat_map(|person| &person.devices);
        devices.any(|it| self.has_plain_names || !(it.is_from_jeton() || it.has_other_name()))
            || self.older.called(user.as_str()).next().is_some()
    }

    /// Returns `true` if the source of profiles has files of `person`.
    pub(crate) const fn has_own_profile(&self, person: &Person) -> bool {
        person.has_profile && !self.serves_any_user
    }

    /// Returns the index of the names and mail addresses of the users in this view.
    pub fn name_index(&self) -> NameIndex {
        NameIndex::new(self.users().map(|person| (&person.name, person.settings.email.as_ref())))
    }

    /// Returns a user, or an error that suggests other spellings.
    pub fn find_user(&self, name: &UserName) -> Result<&Person, PeopleError> {
        self.user(name).ok_or_else(|| {
            if let Some(node) = self.server_node.clone() {
                return PeopleError::NoUserHere { name: name.clone(), node };
            }
            let near =
                self.known_users().resolve(name, NameQuestion::to_end(NameSource::Program)).near;
            let similar = near.iter().map(|near| near.user.to_string()).collect();
            PeopleError::NoUser { name: name.clone(), similar }
        })
    }

    /// Returns why users or devices may be missing from this view, or be in another state.
    pub fn doubts(&self) -> Vec<String> {
        let elsewhere = self.server_node.iter().map(|node| {
            format!(
                "only the node {node}, on the VPN server, sees all certificates of your \
                 PKI and who is connected"
            )
        });
        self.pki_doubts.iter().cloned().chain(elsewhere).collect()
    }

    /// Returns the other users whose login `name` may be.
    pub fn namesakes(&self, name: &UserName) -> Vec<&Person> {
        self.name_index().namesakes(name.as_str()).filter_map(|user| self.user(user)).collect()
    }

    /// Returns the device that `text` names: by its listed name, its serial number, the first line
    /// of its profile, or a common name that no other working device has.
    pub fn find_device(&self, text: &str) -> Result<&Device, PeopleError> {
        self.only_device(text, &self.devices_called(text, self.devices()))
    }

    /// Returns the one device that was `found` for `text`.
    pub(super) fn only_device<'a>(
        &self,
        text: &str,
        found: &[&'a Device],
    ) -> Result<&'a Device, PeopleError> {
        match found {
            // Certificates of two PKIs with the same user and serial number are revoked together.
            [first, rest @ ..]
                if rest.iter().all(|other| other.id == first.id && other.user == first.user) =>
            {
                Ok(found.iter().copied().find(|device| device.is_working()).unwrap_or(first))
            }
            [] => {
                let owner = UserName::new(text).ok().and_then(|name| self.user(&name));
                let devices = owner.into_iter().flat_map(Person::working_devices);
                let similar: Vec<_> = devices.map(Device::name).collect();
                Err(match self.server_node.clone() {
                    Some(node) if similar.is_empty() => PeopleError::NoDeviceHere { node },
                    Some(_) | None => PeopleError::NoDevice { similar },
                })
            }
            _ => Err(PeopleError::AmbiguousDevice(found.iter().map(|it| it.name()).collect())),
        }
    }

    /// Returns those of `devices` that `text` may name. Of those that have it only as their common
    /// name, it prefers the working ones.
    pub(super) fn devices_called<'a>(
        &self,
        text: &str,
        devices: impl Iterator<Item = &'a Device>,
    ) -> Vec<&'a Device> {
        let serial = serial_in(text).map(|serial| serial.to_string());
        let download = text.parse::<DownloadName>().ok();
        let key = text.parse::<CertificateKey>().ok();
        let is_named_after = |device: &Device, user: &UserName| {
            text.starts_with(user.as_str()) && device.id.name(user) == text
        };

        // A name such as `ada` may be a serial number, too.
        let (mut found, mut with_common_name) = (Vec::new(), Vec::new());
        for device in devices {
            let plain_name = self.has_plain_names.then(|| device.user.as_str());
            if is_named_after(device, &device.user)
                || device.older.own_name.as_ref().is_some_and(|own| is_named_after(device, own))
                || serial.as_ref().is_some_and(|serial| device.serial() == *serial)
                || download.is_some_and(|name| device.download_name() == Some(name))
                || (key.is_some() && device.older.key == key)
            {
                found.push(device);
            } else if device.older_common_name().or(plain_name) == Some(text) {
                with_common_name.push(device);
            }
        }
        if with_common_name.iter().any(|device| device.is_working()) {
            with_common_name.retain(|device| device.is_working());
        }
        [found, with_common_name].concat()
    }

    /// Returns the changes that make final each request which the PKI has carried out.
    pub fn finished_revocations(&self) -> Vec<RegistryChange> {
        let finished = self.devices().filter(|device| {
            device.revoked_at.is_some()
                && device.revocation_request.is_some_and(|it| !it.is_final())
        });
        finished.filter_map(Device::pki_certificate).map(RegistryChange::RevokedInPki).collect()
    }

    /// Returns `true` if `person` has had a device for `seconds`, and was not connected in that
    /// time. Returns `false` if jeton has not watched the connections for that long.
    pub fn is_idle(&self, person: &Person, seconds: u64) -> bool {
        let start = self.now.minus(seconds);
        let could_connect = |device: &Device| {
            (device.is_working() || device.is_due)
                && device.created_at.is_none_or(|created_at| created_at <= start)
        };
        self.has_watched_for(seconds)
            && !person.is_connected
            && person.last_seen.time().is_none_or(|seen_at| seen_at < start)
            && person.devices.iter().any(could_connect)
    }

    /// Returns `true` if connections have been recorded for at least `seconds`.
    pub fn has_watched_for(&self, seconds: u64) -> bool {
        self.watched_since.is_some_and(|since| since.plus(seconds) <= self.now)
    }
}
