//! Decides what an assignment of older certificates changes. Pure.

use std::collections::{BTreeSet, HashMap};

use jeton_core::text::mail_address;
use jeton_core::token::{NewUserName, UserName, UserNameError};
use jeton_ledger::{Assignment, CertificateKey};
use jeton_openvpn::findings::some_of;
use thiserror::Error;

use super::device::Device;
use super::view::{People, PeopleError};
use crate::api::owners::NewOwner;
use crate::api::people::NotAsNamed;
use crate::names::NameIndex;

/// How many new names are compared with all users in search of a typo.
const TYPO_SEARCHES_MAX: usize = 20;

/// Why one of the assignments is wrong.
#[derive(Debug, Eq, Error, PartialEq)]
#[error("{place}{fault}")]
pub(crate) struct AssignmentError {
    /// Says which one it is, if there are several.
    place: String,
    fault: AssignmentFault,
}

#[derive(Debug, Eq, Error, PartialEq)]
enum AssignmentFault {
    #[error(transparent)]
    Device(PeopleError),
    #[error("jeton has issued {0}, so it belongs to the user of its link")]
    Issued(String),
    #[error("jeton does not find {0} in a PKI whose CA certificate it can read")]
    UnknownCa(String),
    #[error("several certificates have this name; give one of their IDs: {}", .0.join(", "))]
    SeveralCas(Vec<String>),
    #[error("{0} is given to both {1} and {2}")]
    TwoOwners(String, UserName, UserName),
    #[error("that is no possible name for a new user: {0}")]
    Name(UserNameError),
}

/// One assignment, and the device before it.
#[derive(Debug)]
pub(crate) struct PlannedOwner<'a> {
    pub(crate) device: &'a Device,
    pub(crate) change: Assignment,
}

impl PlannedOwner<'_> {
    /// Returns the device as it is listed afterwards.
    pub(crate) fn assigned_device(&self) -> Device {
        let mut device = Device { user: self.change.user.clone(), ..self.device.clone() };
        device.older.own_name.get_or_insert_with(|| self.device.user.clone());
        device
    }
}

/// Returns the `wanted` assignments without repetitions. `people` covers all users.
pub(crate) fn plan<'a>(
    people: &'a People,
    wanted: &[NewOwner],
) -> Result<Vec<PlannedOwner<'a>>, AssignmentError> {
    let finder = DeviceFinder::new(people);
    let mut owners = HashMap::new();
    let mut planned = Vec::new();
    for (number, new) in (1..).zip(wanted) {
        let at = |fault| {
            let place = match new.line {
                Some(line) => format!("line {line}: "),
                None if wanted.len() > 1 => format!("device {number} of {}: ", wanted.len()),
                None => String::new(),
            };
            AssignmentError { place, fault }
        };
        let (device, key) = finder.find(&new.device).map_err(at)?;
        // Its listed name, `pki-SERIAL`, is only a placeholder for a user.
        if device.older.is_nameless() && new.user == device.user {
            continue;
        }
        let user = owner_name(people, &new.user).map_err(at)?;
        match owners.insert(key, user.clone()) {
            Some(other) if other == user => {}
            Some(other) => return Err(at(AssignmentFault::TwoOwners(device.name(), other, user))),
            None => {
                let (not_after, from) = (device.expires_at, device.user.clone());
                let change = Assignment { key, not_after, from, user };
                planned.push(PlannedOwner { device, change });
            }
        }
    }
    Ok(planned)
}

/// Returns `user` as a link would have the name, unless jeton knows it in this very spelling. A pasted
/// `Name <ADDRESS>` stands for the address.
fn owner_name(people: &People, user: &UserName) -> Result<UserName, AssignmentFault> {
    let meant = UserName::new(mail_address::unwrapped(user.as_str()));
    let meant = meant.map_err(AssignmentFault::Name)?;
    if let Some(known) = [user, &meant].into_iter().find(|it| !it.is_doctor() && people.knows(it)) {
        return Ok(known.clone());
    }
    Ok(NewUserName::try_from(meant).map_err(AssignmentFault::Name)?.into())
}

/// Finds many older certificates, each without a look at all devices.
struct DeviceFinder<'a> {
    people: &'a People,
    by_spelling: HashMap<String, Vec<&'a Device>>,
}

impl<'a> DeviceFinder<'a> {
    fn new(people: &'a People) -> Self {
        let mut by_spelling = HashMap::<_, Vec<_>>::new();
        for device in people.devices() {
            let Some(common_name) = device.older_common_name() else { continue };
            let own_name = device.id.name(device.older.name(&device.user));
            let mut spellings =
                BTreeSet::from([device.name(), own_name, device.serial(), common_name.to_owned()]);
            spellings.extend(device.older.key.map(|key| key.to_string()));
            for spelling in spellings {
                by_spelling.entry(spelling).or_default().push(device);
            }
        }
        Self { people, by_spelling }
    }

    fn find(&self, text: &str) -> Result<(&'a Device, CertificateKey), AssignmentFault> {
        let found = match self.by_spelling.get(text) {
            Some(devices) => self.people.devices_called(text, devices.iter().copied()),
            None => self.people.devices_called(text, self.people.devices()),
        };
        let device = self.people.only_device(text, &found).map_err(AssignmentFault::Device)?;
        let keys: BTreeSet<_> = found.iter().filter_map(|device| device.older.key).collect();
        match device.older.key {
            Some(_) if keys.len() > 1 => {
                Err(AssignmentFault::SeveralCas(keys.iter().map(ToString::to_string).collect()))
            }
            Some(key) => Ok((device, key)),
            None if device.older_common_name().is_some() => {
                Err(AssignmentFault::UnknownCa(device.name()))
            }
            None => Err(AssignmentFault::Issued(device.name())),
        }
    }
}

/// Returns what the administrator may not expect of the `planned` assignments. `is_from_pki` says
/// whether links deliver the certificates of the PKI.
pub(crate) fn warnings(
    people: &People,
    planned: &[PlannedOwner<'_>],
    is_from_pki: bool,
) -> Vec<String> {
    let mut warnings = Vec::new();
    let owners = planned.iter().map(|one| &one.change.user);
    let new_users: BTreeSet<_> = owners.filter(|user| people.user(user).is_none()).collect();
    if !new_users.is_empty() {
        // The name of a certificate is no sign of a typo: `anna` may well get `anna1`.
        let users = people.users().filter(|person| person.is_blocked || !person.is_only_in_pki());
        let index = NameIndex::of_names(users.map(|person| &person.name));
        for (number, user) in new_users.into_iter().enumerate() {
            if let Some(meant) = index.look_alike(user.as_str(), || number < TYPO_SEARCHES_MAX) {
                warnings.push(format!("{user} is a new user; did you mean {meant}?"));
            }
        }
    }

    let mut taken = BTreeSet::new();
    for PlannedOwner { device, change } in planned {
        let name = device.older.name(&device.user);
        if is_from_pki && device.is_working() && *name != change.user {
            taken.insert(name.as_str());
        }
    }
    if !taken.is_empty() {
        warnings.push(format!(
            "links for {} will stop working, because jeton delivers a certificate only to its owner",
            some_of(taken)
        ));
    }
    warnings
}

/// Returns why the unassigned `device` does not go to the user of its own name.
pub(crate) fn not_as_named(people: &People, device: &Device) -> Option<NotAsNamed> {
    let namesakes = people.older.called(device.user.as_str());
    let mut others = namesakes.filter(|one| one.details.key != device.older.key);
    if device.older.is_nameless() {
        Some(NotAsNamed::OddName)
    } else if device.older.is_ca {
        Some(NotAsNamed::Ca)
    } else if people.user(&device.user).is_some_and(|person| !person.has_access(people.now)) {
        Some(NotAsNamed::Blocked)
    } else if others.any(|one| one.is_valid(people.now)) {
        Some(NotAsNamed::SharedName)
    } else if device.older.file_name.is_some() {
        Some(NotAsNamed::OtherFileName)
    } else {
        None
    }
}
