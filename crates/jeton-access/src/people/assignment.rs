//! Decides what an assignment of older certificates changes. Pure.

use std::collections::{BTreeSet, HashMap, HashSet};

use jeton_api::json::owners::NewOwner;
use jeton_api::json::people::NotAsNamed;
use jeton_api::names::{KnownUsers, NameQuestion, NameSource};
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{NewUserName, UnixSeconds, UserName, UserNameError};
use jeton_ledger::{Assignment, CertificateKey, DeviceId, State, TokenRecord};
use jeton_openvpn::findings::some_of;
use thiserror::Error;

use super::device::Device;
use super::evidence::{ViewOf, serial_in};
use super::older::OlderCertificates;
use super::person::{Person, must_be_out};
use super::view::{People, PeopleError};

/// For more assignments than this, a view of all users is cheaper than a search for each name.
const SMALL_REQUEST_MAX: usize = 100;

/// Why one of the assignments is wrong.
#[derive(Debug, Eq, Error, PartialEq)]
#[error("{place}{fault}")]
pub struct AssignmentError {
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
    #[error(
        "{0} has the serial number of {1} from another PKI, so the revocation of one would reach the \
         other. Revoke both, or assign it to a separate user"
    )]
    SharedSerial(String, String),
    #[error("that is no possible name for a new user: {0}")]
    Name(UserNameError),
    #[error("the certificate {0} has meanwhile been assigned to {1}")]
    OwnerChanged(String, UserName),
    #[error("the certificate {0} has no owner, instead of the expected one")]
    NoOwner(String),
}

/// One assignment, and the device before it.
#[derive(Debug)]
pub struct PlannedOwner<'a> {
    pub device: &'a Device,
    pub change: Assignment,
    pub(crate) wanted: &'a NewOwner,
}

impl PlannedOwner<'_> {
    /// Returns the device as it is listed afterwards.
    pub fn assigned_device(&self) -> Device {
        let mut device = Device { user: self.change.user.clone(), ..self.device.clone() };
        device.older.own_name.get_or_insert_with(|| self.device.user.clone());
        device
    }

    /// Returns `true` if the certificate is listed under another name afterwards.
    pub(super) fn changes_user(&self) -> bool {
        self.change.from != self.change.user
    }

    /// Returns `true` if the owner must be out, unless this only repeats the assignment of a
    /// certificate that no longer works.
    pub fn revokes(&self, state: &State) -> bool {
        let is_repeated = self.device.older.has_owner() && !self.changes_user();
        must_be_out(state, &self.change.user) && (!is_repeated || self.device.is_working())
    }

    /// Returns the former owner's links that renew the certificate and have uses left. A link that is
    /// refused because the certificate is revoked counts too: another owner would make it work again.
    pub(crate) fn stale_renewals(&self, state: &State, now: UnixSeconds) -> Vec<TokenRecord> {
        let links = state.renewal_links(self.device.id).filter(|link| link.uses_left() != Some(0));
        let records = links.map(|link| link.record);
        let valid = records.filter(|link| now < link.expires_at && !state.is_revoked(link));
        valid.filter(|link| self.changes_user() && link.user == self.change.from).collect()
    }
}

/// Returns whom a view has to cover for the `wanted` assignments of some `older` certificates.
pub fn view_for(older: &OlderCertificates, wanted: &[NewOwner]) -> ViewOf {
    if wanted.len() > SMALL_REQUEST_MAX {
        return ViewOf::All;
    }
    let mut names = Vec::new();
    for NewOwner { device, user, .. } in wanted {
        let key = device.parse::<CertificateKey>().ok();
        let serial = key.map(|key| key.serial).or_else(|| serial_in(device));
        let mut numbered = serial.into_iter().flat_map(|it| older.with_serial(it)).peekable();
        // Only the error for a device from jeton needs all users, because its number shows no name.
        let is_older = numbered.peek().is_some() || older.called(device).next().is_some();
        if !is_older && ViewOf::device(device) == ViewOf::All {
            return ViewOf::All;
        }
        names.extend(numbered.map(|one| one.certificate.user.to_string()));
        names.extend([device.clone(), user.to_string()]);
    }
    let owners: Vec<_> = wanted.iter().map(|one| one.user.clone()).collect();
    ViewOf::Names(names).and_near(&owners)
}

/// Returns the `wanted` assignments without repetitions. `people` covers [`view_for`] them.
pub fn plan<'a>(
    people: &'a People,
    wanted: &'a [NewOwner],
) -> Result<Vec<PlannedOwner<'a>>, AssignmentError> {
    let (finder, users) = (DeviceFinder::new(people), people.known_users());
    let mut owners = HashMap::new();
    // The working certificates that this request gives to each owner, by serial number.
    let mut given = HashMap::new();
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
        let user = owner_name(&users, &new.user).map_err(at)?;
        check_expected_owner(device, new, &user).map_err(at)?;
        let mut twin = twin_at_risk(people, device, &user);
        if device.is_working() && !people.user(&user).is_some_and(Person::must_be_out) {
            let earlier = given.insert((device.id, user.clone()), device);
            // Certificates that already share an owner may still be confirmed.
            let earlier = earlier.filter(|it| it.older.key != Some(key) && it.user != device.user);
            twin = twin.or(earlier);
        }
        if let Some(twin) = twin {
            return Err(at(AssignmentFault::SharedSerial(device.described(), twin.described())));
        }
        match owners.insert(key, user.clone()) {
            Some(other) if other == user => {}
            Some(other) => return Err(at(AssignmentFault::TwoOwners(device.name(), other, user))),
            None => {
                let (not_after, from) = (device.expires_at, device.user.clone());
                let change = Assignment { key, not_after, from, user };
                planned.push(PlannedOwner { device, change, wanted: new });
            }
        }
    }
    Ok(planned)
}

/// Returns a certificate whose revocation would be mixed up with that of `device`, if `owner` got it.
/// The ledger records a revocation under a serial number and a user, and two PKIs may share numbers.
fn twin_at_risk<'a>(people: &'a People, device: &Device, owner: &UserName) -> Option<&'a Device> {
    if device.user == *owner {
        return None;
    }
    let is_twin = |twin: &&Device| twin.id == device.id && twin.older.key != device.older.key;
    let shares_request = |twin: &Device| {
        (twin.revocation_request.is_some() || device.revocation_request.is_some())
            && (twin.is_working() || device.is_working())
    };
    let former = people.user(&device.user).into_iter().flat_map(|person| &person.devices);
    // All certificates of an owner who must be out are revoked anyway.
    let new = people.user(owner).filter(|person| !person.must_be_out());
    let new = new.into_iter().flat_map(|person| &person.devices);
    let mut joined =
        new.filter(is_twin).filter(|it| shares_request(it) || are_both_live(it, device));
    former.filter(is_twin).find(|it| shares_request(it)).or_else(|| joined.next())
}

/// Returns `true` if two certificates from PKIs work, so that either may be revoked later.
fn are_both_live(one: &Device, other: &Device) -> bool {
    [one, other].iter().all(|it| it.older.key.is_some() && it.is_working())
}

/// Rejects an assignment that was made for another owner than `device` has by now. If that owner is
/// already the wanted `user`, the assignment is only repeated.
fn check_expected_owner(
    device: &Device,
    wanted: &NewOwner,
    user: &UserName,
) -> Result<(), AssignmentFault> {
    let Some(expected) = &wanted.expected_owner else { return Ok(()) };
    match device.owner() {
        owner if owner == expected.as_ref() || owner == Some(user) => Ok(()),
        Some(owner) => Err(AssignmentFault::OwnerChanged(certificate_name(device), owner.clone())),
        None => Err(AssignmentFault::NoOwner(certificate_name(device))),
    }
}

/// Returns the common name of the older certificate `device` for a message.
fn certificate_name(device: &Device) -> String {
    one_line(device.older.common_name(&device.user))
}

/// Returns the user whom `given` means, or else the name that a link for a new user would have.
fn owner_name(users: &KnownUsers, given: &UserName) -> Result<UserName, AssignmentFault> {
    let resolved = users.resolve(given, NameQuestion::to_give(NameSource::Cell));
    if resolved.is_user() {
        return Ok(resolved.user);
    }
    Ok(NewUserName::try_from(resolved.user).map_err(AssignmentFault::Name)?.into())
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

/// Returns the warning about the links that the `planned` assignments stop, on a site whose links
/// deliver the certificates of the PKI.
pub fn stopped_links(planned: &[PlannedOwner<'_>]) -> Option<String> {
    let mut taken = BTreeSet::new();
    for PlannedOwner { device, change, .. } in planned {
        let name = device.older.name(&device.user);
        if device.is_working() && *name != change.user {
            taken.insert(name.as_str());
        }
    }
    (!taken.is_empty()).then(|| {
        format!(
            "links for {} will stop working, because jeton delivers a certificate only to its owner",
            some_of(taken)
        )
    })
}

/// Returns the names in `people`, a view of all, that have only older certificates, if jeton has
/// invited anyone else. Each may be a second name of one of those people.
pub fn not_invited(people: &People) -> HashSet<&UserName> {
    if people.users().all(Person::is_only_in_pki) {
        return HashSet::new();
    }
    people.users().filter(|person| person.is_only_in_pki()).map(|person| &person.name).collect()
}

/// Returns why the unassigned `device` does not go to the user of its own name.
pub fn not_as_named(people: &People, device: &Device) -> Option<NotAsNamed> {
    let namesakes = people.older.called(device.user.as_str());
    let is_successor = |serial| {
        device.successors.iter().any(|new| new.is_certain && new.id == DeviceId::Pki(serial))
    };
    let mut others = namesakes
        .filter(|one| one.details.key != device.older.key && !is_successor(one.certificate.serial));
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
