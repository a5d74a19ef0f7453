//! Examines the profiles of a source and all servers: the findings, and which downloads they stop.

use std::collections::BTreeSet;
use std::io::ErrorKind::PermissionDenied;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jeton_core::os::account::Account;
use jeton_core::os::file_version::FileStamp;
use jeton_core::os::input;
use jeton_core::profile::{ClientOptions, Profile, ProfileError, ProfileSource};
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use jeton_core::x509::{KeyCurve, PkiSerial};

use super::comparison::ProfileComparison;
use super::stopping;
use super::users::{self, UserProfiles};
use crate::client::VpnAddress;
use crate::findings::Stops;
use crate::findings::cas::acceptance::PkiAcceptance;
use crate::findings::cas::admission::admission;
use crate::findings::cas::ca_periods::RefusedCas;
use crate::findings::cas::server_trust::ServerTrust;
use crate::findings::cas::trust_reading::OwnCas;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{Calendar, ClientSide, IssuedLeaf, ServerSide};
use crate::findings::profile_checks::user_rules::{self, UserRules};
use crate::findings::profile_checks::{login, negotiation, trust};
use crate::findings::reading::inspection::ServerInspection;
use crate::findings::reading::loading::{GRANT, LoadedServers};
use crate::findings::server_checks::revocation::{self, RevocationMethod, check_revocation};
use crate::findings::server_checks::{authority, gate, instance, lost_revocations};
use crate::server::{ControlChannelKind, key_digest};

/// The kinds of profile, the most usual kind first.
const KINDS: [ProfileKind; 3] =
    [ProfileKind::UserLocked, ProfileKind::Autologin, ProfileKind::ServerLocked];

/// The number of users whose files are watched although their profiles are good.
const WATCHED_USERS: usize = 16;

/// The most users whose files are watched. The node looks at each file four times a second.
const WATCHED_USERS_MAX: usize = 256;

/// The users whose profiles are examined.
#[derive(Clone, Copy, Debug)]
pub enum Sampling<'a> {
    /// The first users of the source, up to this number.
    First(usize),
    Only(&'a UserName),
}

impl Sampling<'_> {
    /// The users that the node and every health command examine, so that their answers agree.
    pub const HEALTH: Self = Self::First(2_000);
}

/// How jeton issues certificates.
#[derive(Clone, Copy, Debug)]
pub struct IssuedTerms<'a> {
    /// The file that begins with the certificate of jeton's CA.
    pub ca_file: &'a Path,
    pub has_plain_names: bool,
}

/// What an examination needs of a node's configuration.
pub struct Examiner<'a> {
    /// The configuration file of each server.
    pub servers: &'a [PathBuf],
    /// The PKIs that the settings name, for a server that has none nearby.
    pub named_pkis: &'a [PathBuf],
    /// The file in which root publishes what it has read of the servers.
    pub published: Option<PathBuf>,
    /// The names of the findings to leave out.
    pub ignore: &'a [String],
    pub source: Result<&'a dyn ProfileSource, &'a ProfileError>,
    /// `None` if each profile is a file of its own.
    pub template: Option<&'a Path>,
    pub control_key: Option<&'a Path>,
    pub issued: Option<IssuedTerms<'a>>,
    /// The file to which the node writes its CRL.
    pub written_crl: Option<&'a Path>,
    /// The file to which the node writes the gate's rules.
    pub written_rules: Option<&'a Path>,
    /// The account of the service, once root has granted it access to files.
    pub service: Option<Account>,
    pub sampling: Sampling<'a>,
}

/// The result of an examination.
#[derive(Debug, Default)]
pub struct Examination {
    /// The faults come first.
    pub findings: Vec<VpnFinding>,
    pub stops: Stops,
    /// Where the profiles connect.
    pub addresses: Vec<VpnAddress>,
    /// The user and the kind of the first profile that could be loaded.
    pub sample: Option<(UserName, ProfileKind)>,
    /// The curve for new keys that the servers accept.
    pub curve: KeyCurve,
    /// Whether all servers are known, and none accepts a `tls-auth` or `tls-crypt` key.
    pub requires_tls_crypt_v2: bool,
    /// The rules for single users of each server.
    pub user_rules: Vec<UserRules>,
    /// The CAs of jeton that the servers refuse, if all servers are known.
    pub refused_cas: RefusedCas,
    /// What the servers do with the certificates that a PKI or a CRL has revoked.
    pub acceptance: PkiAcceptance,
    /// The certificates that a server refuses, for each PKI of each server.
    pub pki_revocations: Arc<[BTreeSet<PkiSerial>]>,
    /// The result holds until one of these files changes, or until `due`.
    pub stamps: Vec<FileStamp>,
    pub due: Option<UnixSeconds>,
}

/// What every profile is compared with, parsed once.
struct Baseline<'a> {
    sides: Vec<ServerSide<'a>>,
    issued: Option<IssuedLeaf>,
    control_key_digest: Option<String>,
    calendar: &'a Calendar,
}

impl Examiner<'_> {
    /// Reads the servers, and compares the profiles with them.
    pub fn examine(&self, now: UnixSeconds) -> Examination {
        let calendar = Calendar::at(now);
        let servers = LoadedServers::load(
            self.servers,
            self.named_pkis,
            self.published.as_deref(),
            &calendar,
        );
        self.examine_loaded(&servers, &calendar)
    }

    pub(in crate::findings) fn examine_loaded(
        &self,
        servers: &LoadedServers,
        calendar: &Calendar,
    ) -> Examination {
        let mut result = Examination {
            findings: servers.findings.clone(),
            user_rules: servers.inspections.iter().map(UserRules::new).collect(),
            stamps: servers.stamps.clone(),
            ..Examination::default()
        };
        result.stamps.extend(self.written_crl.map(FileStamp::new));
        let baseline = Baseline {
            sides: servers.inspections.iter().map(ServerSide::new).collect(),
            issued: self.issued_leaf(),
            control_key_digest: self.control_key_digest(),
            calendar,
        };

        let users = match self.source {
            Ok(source) => self.compare_users(source, &baseline, &mut result),
            Err(error) => {
                result.findings.push(unreadable_profiles(error));
                Vec::new()
            }
        };
        let decision = stopping::decide(&users, servers, baseline.issued.as_ref(), self.ignore);
        result.findings.extend(users::merge(&users, &decision.causes, self.template.is_some()));
        result.stops = decision.stops;
        if self.issued.is_some_and(|terms| !terms.has_plain_names) {
            result.stops.bypasses = stopping::bypasses(&result.user_rules, self.ignore);
        }

        let own = OwnCas::read(self.issued.map(|it| it.ca_file), self.published.as_deref());
        let admissions: Vec<_> =
            servers.inspections.iter().map(|it| admission(it, &own, calendar.now)).collect();
        for (side, admission) in baseline.sides.iter().zip(&admissions) {
            result.findings.extend(self.check_server(side, &admission.trust, &baseline));
        }
        result.acceptance = servers.acceptance(&admissions, calendar.now);
        let cas = admissions.iter().flat_map(|server| &server.trust.cas);
        result.pki_revocations =
            cas.filter(|ca| ca.pki().is_some()).map(|ca| ca.revoked.clone()).collect();
        if let Some(terms) = self.issued
            && let Some(issued) = &baseline.issued
        {
            let unlimited = authority::signs_servers(&issued.ca, terms.ca_file, calendar.now);
            result.findings.extend(unlimited);
            result.acceptance = result.acceptance.with_former_cas(&admissions, own.unused_until());
            result.curve = negotiation::curve_for(&baseline.sides);
            if servers.are_all_known {
                result.refused_cas = RefusedCas::find(&admissions, &own, calendar.now);
            }
        }

        let mut keys = baseline.sides.iter().flat_map(|side| &side.server.control_keys);
        result.requires_tls_crypt_v2 = !self.servers.is_empty()
            && baseline.sides.len() == self.servers.len()
            && keys.all(|key| key.kind == ControlChannelKind::CryptV2);

        result.tidy(self.ignore);
        result.due = calendar.next();
        result
    }

    fn issued_leaf(&self) -> Option<IssuedLeaf> {
        let terms = self.issued?;
        let ca = authority::first_in(terms.ca_file)?;
        Some(IssuedLeaf {
            ca,
            file: terms.ca_file.to_owned(),
            has_plain_name: terms.has_plain_names,
        })
    }

    fn control_key_digest(&self) -> Option<String> {
        key_digest(&input::secret(self.control_key?, input::KEY_MAX).ok()?)
    }

    fn user_names(&self, source: &dyn ProfileSource) -> Result<Vec<UserName>, ProfileError> {
        match self.sampling {
            Sampling::Only(user) => Ok(vec![user.clone()]),
            Sampling::First(_) if source.serves_any_user() => {
                Ok(UserName::new("example").into_iter().collect())
            }
            Sampling::First(count) => Ok(source.users()?.into_iter().take(count).collect()),
        }
    }

    /// Compares the users' profiles with the servers. Adds the files to watch to `result`, and a
    /// finding if a profile cannot be read.
    fn compare_users<'a>(
        &self,
        source: &dyn ProfileSource,
        baseline: &Baseline<'a>,
        result: &mut Examination,
    ) -> Vec<UserProfiles<'a>> {
        result.stamps.extend(stamp_shared_files(source));
        let names = match self.user_names(source) {
            Ok(names) => names,
            Err(error) => {
                result.findings.push(unreadable_profiles(&error));
                return Vec::new();
            }
        };

        let mut users = Vec::new();
        let mut first_error = None;
        let mut watched_users = 0;
        for name in names {
            let stamps = stamp_user_files(source, &name);
            let compared = self.compare_user(source, name, baseline, result);

            let is_good = compared.as_ref().is_ok_and(|user| !user.has_fault());
            let limit = if is_good { WATCHED_USERS } else { WATCHED_USERS_MAX };
            if watched_users < limit {
                watched_users += 1;
                result.stamps.extend(stamps);
            }

            match compared {
                Ok(user) if user.kinds.is_empty() => {}
                Ok(user) => users.push(user),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }

        if let Some(error) = first_error {
            let finding = unreadable_profiles(&error);
            result.findings.push(if users.is_empty() { finding } else { finding.into_warning() });
        }
        users
    }

    fn compare_user<'a>(
        &self,
        source: &dyn ProfileSource,
        name: UserName,
        baseline: &Baseline<'a>,
        result: &mut Examination,
    ) -> Result<UserProfiles<'a>, ProfileError> {
        let mut kinds = Vec::new();
        for kind in KINDS {
            match source.load(&name, kind, baseline.calendar.now) {
                Ok(profile) => {
                    // All profiles from one template have the same addresses.
                    if result.sample.is_none() || (self.template.is_none() && kinds.is_empty()) {
                        VpnAddress::add_from(profile.text(), &mut result.addresses);
                    }
                    result.sample.get_or_insert_with(|| (name.clone(), kind));
                    kinds.push((kind, self.compare_profile(&profile, baseline)));
                }
                // The user has no profile of this kind.
                Err(error) if error.is_warning() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(UserProfiles { name, kinds })
    }

    fn compare_profile<'a>(
        &self,
        profile: &Profile,
        baseline: &Baseline<'a>,
    ) -> ProfileComparison<'a> {
        let origin = match self.template {
            Some(path) => path.display().to_string(),
            None => "the user's profile".to_owned(),
        };
        let mut client = ClientSide::new(ClientOptions::parse(profile.text()), origin);
        if profile.authority().is_some() {
            client.issued = baseline.issued.as_ref();
        }
        if profile.has_tls_keys() {
            client.wrapping_key = baseline.control_key_digest.as_deref();
        }
        ProfileComparison::new(&client, &baseline.sides, self.ignore, baseline.calendar)
    }

    /// Returns the findings about a server that depend on no single profile. Every server has to
    /// refuse revoked devices, because a user can edit `remote`.
    fn check_server(
        &self,
        side: &ServerSide<'_>,
        trust: &ServerTrust,
        baseline: &Baseline<'_>,
    ) -> Vec<VpnFinding> {
        let inspection = side.inspection;
        let mut found = instance::findings(inspection, self.service.as_ref());
        found.extend(lost_revocations::findings(side, trust, baseline.calendar));
        if self.source.is_ok_and(ProfileSource::has_download_keys) {
            found.extend(gate::own_key_check(side.server));
        }

        if let Some(issued) = &baseline.issued {
            found.extend(self.check_own_crl(side, issued, baseline.calendar));
            found.extend(authority::former_cas(side, trust, &issued.ca));
            found.extend(authority::outdated_copy(side, &issued.ca));
            found.extend(authority::missing_copy(side, &issued.ca));
            if issued.has_plain_name {
                found.extend(self.check_admission(inspection));
            }
        } else {
            if self.source.is_ok_and(ProfileSource::has_download_keys) {
                found.extend(self.check_gate(inspection));
            }
            found.extend(revocation::unreadable(inspection).map(VpnFinding::into_warning));
        }
        found.into_iter().map(|finding| finding.at(&side.server.file)).collect()
    }

    /// Returns why jeton's CRL has no effect at a server. These findings are only warnings if the
    /// gate refuses the same devices.
    fn check_own_crl(
        &self,
        side: &ServerSide<'_>,
        issued: &IssuedLeaf,
        calendar: &Calendar,
    ) -> Vec<VpnFinding> {
        let mut found = check_revocation(side.inspection, RevocationMethod::Certificates);
        // jeton does not write a file that the server cannot use.
        if let Some(written) = self.written_crl.filter(|_| found.is_empty()) {
            found.extend(revocation::crl_not_copied(side, &issued.ca, written, calendar));
        }

        let gate_sees_all_clients = self.control_key.is_some()
            && side.server.control_keys.len() == 1
            && side.server.asks_gate();
        if gate_sees_all_clients && self.check_gate(side.inspection).is_empty() {
            return found.into_iter().map(VpnFinding::into_warning).collect();
        }
        found
    }

    fn check_gate(&self, inspection: &ServerInspection) -> Vec<VpnFinding> {
        check_revocation(inspection, RevocationMethod::Keys { rules: self.written_rules })
    }

    /// Warns if the server's rules for names keep out the examined user, or all users.
    fn check_admission(&self, inspection: &ServerInspection) -> Option<VpnFinding> {
        if let Sampling::Only(user) = self.sampling {
            return login::disabled(inspection, user.as_str()).map(VpnFinding::into_warning);
        }

        let admitted = user_rules::admission(inspection, true).names?;
        if !admitted.is_empty() {
            return None;
        }
        Some(VpnFinding::warning(
            FindingName::UserNotAdmitted,
            "`ccd-exclusive` or `verify-x509-name` admits no user",
            "give each user a file in `client-config-dir`; it may be empty",
        ))
    }
}

impl Examination {
    /// Drops the findings that are ignored or repeated, and puts the worst findings first.
    fn tidy(&mut self, ignore: &[String]) {
        let mut findings = std::mem::take(&mut self.findings);
        findings.sort_by_key(|finding| (finding.level, !finding.stops_downloads, finding.name));
        for finding in findings {
            let is_known = self.findings.iter().any(|known| finding.repeats(known));
            if !is_known && !finding.is_among(ignore) {
                self.findings.push(finding);
            }
        }

        // The first stamp of each file stays, because it is older than every reading of the file.
        self.stamps.sort_by(|one, other| one.path.cmp(&other.path));
        self.stamps.dedup_by(|one, other| one.path == other.path);
    }
}

/// Stamps the files that all profiles share, and the directories in which a new user would appear.
/// The source names both when it is asked for the files of a user who does not exist.
fn stamp_shared_files(source: &dyn ProfileSource) -> Vec<FileStamp> {
    let Ok(unknown_user) = UserName::new("-") else { return Vec::new() };
    let stamp = |path: &PathBuf| match path.parent() {
        Some(dir) if !path.exists() => FileStamp::new(dir),
        Some(_) | None => FileStamp::new(path),
    };
    source.files(&unknown_user, ProfileKind::UserLocked).iter().map(stamp).collect()
}

fn stamp_user_files(source: &dyn ProfileSource, user: &UserName) -> Vec<FileStamp> {
    let files: BTreeSet<_> = KINDS.iter().flat_map(|kind| source.files(user, *kind)).collect();
    files.iter().map(|path| FileStamp::new(path)).collect()
}

fn unreadable_profiles(error: &ProfileError) -> VpnFinding {
    if let ProfileError::AuthorityExpired { path, at } = error {
        return trust::expired_ca(path, *at);
    }

    let cause = format!("a profile cannot be delivered: {}", error_chain(error));
    let is_denied =
        matches!(error, ProfileError::Io { source, .. } if source.kind() == PermissionDenied);
    let remedy = if is_denied { GRANT } else { "`jeton config check` lists every problem" };
    VpnFinding::fault(FindingName::ProfilesUnreadable, cause, remedy)
}
