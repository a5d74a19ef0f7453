//! The profiles of a source beside all servers: the findings, and which downloads they stop.

use std::collections::BTreeSet;
use std::io::ErrorKind::PermissionDenied;
use std::path::{Path, PathBuf};

use rustix::process::geteuid;

use super::comparison::compare;
use super::ending::{self, Ending, of_ending};
use super::finding::{FindingName, VpnFinding};
use super::pair::{Calendar, ClientSide, IssuedLeaf, ServerSide, some_of};
use super::published::PublishedSurvey;
use super::survey::{FileStamp, Survey};
use super::{authority, login, negotiation};
use crate::ca::KeyCurve;
use crate::os::input;
use crate::profile::{ClientOptions, Profile, ProfileError, ProfileSource};
use crate::redeem::Stops;
use crate::text::plain_text::error_chain;
use crate::text::shell;
use crate::token::{ProfileKind, UnixSeconds, UserName};
use crate::vpn::server::key_digest;

/// The kinds of profiles. The first that a user has is the one that findings are reported for.
const KINDS: [ProfileKind; 3] =
    [ProfileKind::UserLocked, ProfileKind::Autologin, ProfileKind::ServerLocked];

/// The files of how many users are watched, besides those of users who cannot connect.
const WATCHED_USERS_MAX: usize = 16;

const GRANT: &str = "run `jeton config grant` as root; with the packages, `jeton-grant.service` \
                     does that whenever a file changes";

/// Whose profiles are compared.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sampling<'a> {
    /// Those of the first users of the source, at most so many.
    First(usize),
    Only(&'a UserName),
}

/// How jeton issues certificates.
#[derive(Clone, Copy, Debug)]
pub(crate) struct IssuedTerms<'a> {
    /// The file that begins with the authority's certificate.
    pub(crate) authority: &'a Path,
    pub(crate) has_plain_names: bool,
}

/// What an examination needs of a node's configuration.
pub(crate) struct Examiner<'a> {
    pub(crate) servers: &'a [PathBuf],
    /// Where root publishes their surveys.
    pub(crate) published: Option<PathBuf>,
    pub(crate) ignore: &'a [String],
    pub(crate) source: Result<&'a dyn ProfileSource, &'a ProfileError>,
    /// `None` if each profile is a file of its own.
    pub(crate) template: Option<&'a Path>,
    pub(crate) control_key: Option<&'a Path>,
    pub(crate) issued: Option<IssuedTerms<'a>>,
    /// The files that the node writes for a server.
    pub(crate) written_crl: Option<&'a Path>,
    pub(crate) written_rules: Option<&'a Path>,
    pub(crate) sampling: Sampling<'a>,
}

/// The result of an examination.
#[derive(Debug, Default)]
pub(crate) struct Examination {
    /// The faults first.
    pub(crate) findings: Vec<VpnFinding>,
    pub(crate) stops: Stops,
    pub(crate) curve: KeyCurve,
    /// The names all of whose certificates are revoked in the PKI.
    pub(crate) revoked_users: BTreeSet<String>,
    /// The result holds until one of these files changes, or until `due`.
    pub(crate) stamps: Vec<FileStamp>,
    pub(crate) due: Option<UnixSeconds>,
}

/// One user's profiles.
struct Sample {
    user: UserName,
    /// Of the first kind that the user has.
    findings: Vec<VpnFinding>,
    /// Each kind that the user has, with the finding that stops it.
    kinds: Vec<(ProfileKind, Option<VpnFinding>)>,
}

impl Sample {
    fn stop(&self) -> Option<&VpnFinding> {
        self.kinds.first()?.1.as_ref().filter(|_| self.kinds.iter().all(|(_, stop)| stop.is_some()))
    }
}

/// Returns `true` for what concerns one user, even if there is no other.
const fn is_personal(finding: &VpnFinding) -> bool {
    matches!(finding.name, FindingName::ClientRevoked | FindingName::UserNotAdmitted)
}

impl Examiner<'_> {
    /// Compares the profiles with the servers.
    pub(crate) fn examine(&self, now: UnixSeconds) -> Examination {
        let (mut result, calendar) = (Examination::default(), Calendar::at(now));
        let read: Vec<_> =
            self.servers.iter().map(|file| self.survey(file, &calendar, &mut result)).collect();
        let is_certain =
            read.iter().all(|read| read.as_ref().is_some_and(|(_, is_current)| *is_current));
        let surveys: Vec<_> = read.into_iter().flatten().map(|(survey, _)| survey).collect();
        let sides: Vec<_> = surveys.iter().map(ServerSide::of).collect();
        let issued = self.issued.and_then(|terms| {
            let authority = authority::first_in(terms.authority)?;
            Some(IssuedLeaf { authority, has_plain_name: terms.has_plain_names })
        });
        match self.source {
            Ok(source) => {
                let samples = self.samples(source, &sides, issued.as_ref(), &calendar, &mut result);
                result.add_samples(&samples);
                let is_plain = issued.as_ref().is_some_and(|issued| issued.has_plain_name);
                result.findings.extend(
                    surveys.iter().filter(|_| is_plain).filter_map(|survey| self.shut_out(survey)),
                );
                self.endings(source, &sides, issued.as_ref(), &calendar, &mut result);
            }
            Err(error) => result.findings.push(unreadable_profiles(error)),
        }
        if let Some(issued) = &issued {
            result.curve = negotiation::curve_for(&sides);
            result.findings.extend(self.issued.and_then(|terms| {
                authority::signs_servers(&issued.authority, terms.authority, now)
            }));
            result.revoked_users =
                surveys.iter().flat_map(|one| one.revoked_users.iter().cloned()).collect();
            let is_heard =
                !self.ignore.iter().any(|name| name == FindingName::UserNotAdmitted.as_str());
            if is_heard && surveys.iter().all(|one| !one.is_older && !one.has_other_options) {
                let admission = |survey| login::admission(survey, issued.has_plain_name);
                result.stops.admissions = surveys.iter().map(admission).collect();
            }
        }
        if !is_certain {
            // A server that is not known may take every profile.
            result.stops = Stops::default();
            result.findings.iter_mut().for_each(|finding| finding.stops = false);
        }
        result.tidy(self.ignore);
        Examination { due: calendar.next(), ..result }
    }

    /// Returns the survey of a server, and whether it is current. This user's own reading is
    /// preferred only to what root published before a change: root sees more, such as the process.
    fn survey(
        &self,
        file: &Path,
        calendar: &Calendar,
        result: &mut Examination,
    ) -> Option<(Survey, bool)> {
        let path = self.published.as_deref().filter(|_| !geteuid().is_root());
        result.stamps.extend(path.into_iter().chain([file]).map(FileStamp::of));
        let published = path.and_then(|path| PublishedSurvey::read(path, file, calendar.now));
        // Root's stamps differ from this user's where a file is out of reach.
        let of_root = published.iter().flat_map(|one| &one.survey).flat_map(|one| &one.stamps);
        result.stamps.extend(of_root.map(|stamp| FileStamp::of(&stamp.path)));
        let mut warn = |cause: String, remedy: &str| {
            result
                .findings
                .push(VpnFinding::warning(FindingName::ServerUnreadable, cause, remedy).at(file));
        };
        let mend = "correct that, or `openvpn.config`";
        let (read, is_current, remedy) = match published {
            Some(PublishedSurvey { survey, is_current: true, due: None }) => (survey, true, mend),
            published => match (Survey::watching(file, &mut result.stamps), published) {
                (Ok(own), published) if own.unread.is_empty() || published.is_none() => {
                    (Ok(own), true, if geteuid().is_root() { mend } else { GRANT })
                }
                (_, Some(PublishedSurvey { survey, is_current, due })) => {
                    due.inspect(|due| _ = calendar.is_past(*due));
                    (survey, is_current, mend)
                }
                (Ok(own), None) => (Ok(own), true, mend),
                (Err(error), None) => (
                    Err(error_chain(&error)),
                    true,
                    if error.is_permission_denied() { GRANT } else { mend },
                ),
            },
        };
        if !is_current {
            warn(
                "this user cannot read the server's files, and what root has published of them \
                 may be out of date"
                    .to_owned(),
                GRANT,
            );
        }
        let survey = read
            .map_err(|why| warn(format!("nothing is checked against this server: {why}"), remedy))
            .ok()?;
        if let Some((path, why)) = survey.unread.first() {
            warn(format!("what depends on {} is not checked: {why}", path.display()), remedy);
        }
        if let Some(line) = survey.server.unknown_options.first() {
            warn(
                format!("OpenVPN 2.6 and 2.7 do not start with the option at {line}"),
                "correct or remove that line",
            );
        }
        if survey.is_older {
            let cause = "the server started before its configuration, its certificates or its TLS \
                         key last changed";
            let remedy = "restart it: until then, it runs with the old ones";
            result
                .findings
                .push(VpnFinding::warning(FindingName::ServerNotRestarted, cause, remedy).at(file));
        }
        Some((survey, is_current))
    }

    /// Returns the warning that `client-config-dir` keeps out the user, or users without a file.
    fn shut_out(&self, survey: &Survey) -> Option<VpnFinding> {
        let finding = match self.sampling {
            Sampling::Only(user) => login::disabled(survey, user.as_str())?,
            Sampling::First(_) => {
                let admission = login::admission(survey, true);
                admission.names.filter(BTreeSet::is_empty)?;
                let cause = "`ccd-exclusive` or `verify-x509-name` admits no user";
                let remedy = "give each user a file in `client-config-dir`; it may be empty";
                VpnFinding::warning(FindingName::UserNotAdmitted, cause, remedy)
            }
        };
        Some(finding.into_warning().at(&survey.server.file))
    }

    fn users(&self, source: &dyn ProfileSource) -> Result<Vec<UserName>, ProfileError> {
        match self.sampling {
            Sampling::Only(user) => Ok(vec![user.clone()]),
            Sampling::First(_) if source.serves_any_user() => {
                Ok(UserName::new("example").into_iter().collect())
            }
            Sampling::First(most) => Ok(source.users()?.into_iter().take(most).collect()),
        }
    }

    fn samples(
        &self,
        source: &dyn ProfileSource,
        sides: &[ServerSide<'_>],
        issued: Option<&IssuedLeaf>,
        calendar: &Calendar,
        result: &mut Examination,
    ) -> Vec<Sample> {
        // The files of a user without a profile are those that all share, and tell the directories.
        let shared =
            UserName::new("-").map(|nobody| source.files(&nobody, ProfileKind::UserLocked));
        for path in shared.unwrap_or_default() {
            let dir = path.parent().filter(|_| !path.exists());
            result.stamps.push(FileStamp::of(dir.unwrap_or(&path)));
        }
        let users = self
            .users(source)
            .inspect_err(|error| result.findings.push(unreadable_profiles(error)));
        let key = self
            .control_key
            .and_then(|path| key_digest(&input::secret(path, input::KEY_MAX).ok()?));
        let (mut samples, mut unreadable) = (Vec::new(), Vec::new());
        for user in users.unwrap_or_default() {
            let files =
                KINDS.iter().flat_map(|kind| source.files(&user, *kind)).collect::<BTreeSet<_>>();
            let stamps: Vec<_> = files.iter().map(|path| FileStamp::of(path)).collect();
            let mut sample = Sample { user, findings: Vec::new(), kinds: Vec::new() };
            let mut error = None;
            for kind in KINDS {
                let profile = match source.load(&sample.user, kind, calendar.now) {
                    Ok(profile) => profile,
                    Err(found) => {
                        error = error.or_else(|| (!found.is_warning()).then_some(found));
                        continue;
                    }
                };
                let client = self.client(&profile, issued, key.as_deref());
                let found = compare(&client, sides, self.ignore, calendar);
                sample.kinds.push((kind, found.iter().find(|finding| finding.stops).cloned()));
                if sample.kinds.len() == 1 {
                    sample.findings = found;
                }
            }
            if samples.len() < WATCHED_USERS_MAX || sample.stop().is_some() || error.is_some() {
                result.stamps.extend(stamps);
            }
            match error {
                Some(error) => unreadable.push(unreadable_profiles(&error)),
                None if sample.kinds.is_empty() => {}
                None => samples.push(sample),
            }
        }
        let first = unreadable.into_iter().next();
        result.findings.extend(
            first.map(|first| if samples.is_empty() { first } else { first.into_warning() }),
        );
        samples
    }

    fn client<'a>(
        &self,
        profile: &Profile,
        issued: Option<&'a IssuedLeaf>,
        key: Option<&'a str>,
    ) -> ClientSide<'a> {
        let origin = self
            .template
            .map_or_else(|| "the user's profile".to_owned(), |path| path.display().to_string());
        ClientSide {
            issued: issued.filter(|_| profile.authority().is_some()),
            wrapping_key: key.filter(|_| profile.has_tls_keys()),
            ..ClientSide::of(ClientOptions::parse(profile.text()), origin)
        }
    }

    /// Adds why a server would admit a download that was ended. That holds for each server, because
    /// a user can edit `remote`.
    fn endings(
        &self,
        source: &dyn ProfileSource,
        sides: &[ServerSide<'_>],
        issued: Option<&IssuedLeaf>,
        calendar: &Calendar,
        result: &mut Examination,
    ) {
        result.stamps.extend(self.written_crl.map(FileStamp::of));
        for side in sides {
            let survey = side.survey;
            let by_keys = || of_ending(survey, Ending::Keys { rules: self.written_rules });
            let Some(IssuedLeaf { authority, .. }) = issued else {
                result.findings.extend(if source.has_download_keys() {
                    by_keys()
                } else {
                    Vec::new()
                });
                let unreadable =
                    ending::unreadable(survey).map(|finding| finding.at(&survey.server.file));
                result.findings.extend(unreadable.map(VpnFinding::into_warning));
                continue;
            };
            let mut found = of_ending(survey, Ending::Certificates);
            found.extend(
                self.written_crl
                    .and_then(|path| ending::of_other_file(side, authority, path, calendar)),
            );
            let has_keys = self.control_key.is_some() && survey.server.control_keys.len() == 1;
            if has_keys && survey.server.asks_gate() && by_keys().is_empty() {
                found = found.into_iter().map(VpnFinding::into_warning).collect();
            }
            result.findings.extend(found.into_iter().chain(authority::of_others(side, authority)));
        }
    }
}

impl Examination {
    /// Adds what holds for all users as it is, and what holds for some as a warning with their
    /// names.
    fn add_samples(&mut self, samples: &[Sample]) {
        let common = |sample: &Sample| {
            sample.stop().filter(|stop| !is_personal(stop)).map(ToString::to_string)
        };
        let all: Option<Vec<_>> = samples.iter().map(common).collect();
        self.stops.all = all.and_then(|all| all.into_iter().next());
        let mut seen: Vec<&VpnFinding> = Vec::new();
        for finding in samples.iter().flat_map(|sample| &sample.findings) {
            if seen.contains(&finding) {
                continue;
            }
            seen.push(finding);
            let users: Vec<_> =
                samples.iter().filter(|sample| sample.findings.contains(finding)).collect();
            let is_own = is_personal(finding) || finding.cause.starts_with("the profile's");
            let mut finding = finding.clone();
            if is_own
                || users.len() < samples.len()
                || finding.remedy.ends_with("the user's profile")
            {
                let names = some_of(users.iter().map(|sample| sample.user.as_str()));
                finding.cause = format!("for {names}: {}", finding.cause);
            }
            let is_of_all = !is_personal(&finding)
                && (users.len() == samples.len() || self.stops.all.is_some());
            finding.stops &= self.stops.all.is_some();
            self.findings.push(if is_of_all { finding } else { finding.into_warning() });
        }
        let stopped = samples
            .iter()
            .filter_map(|sample| Some((sample.user.clone(), sample.stop()?.to_string())));
        self.stops.users = stopped.collect();
        for kind in KINDS {
            let of_kind =
                samples.iter().flat_map(|sample| &sample.kinds).filter(|(own, _)| *own == kind);
            let stops: Option<Vec<_>> =
                of_kind.map(|(_, stop)| stop.as_ref().filter(|stop| !is_personal(stop))).collect();
            self.stops
                .kinds
                .extend(stops.and_then(|stops| Some((kind, stops.first()?.to_string()))));
        }
    }

    /// Drops what is ignored or repeated, and puts the faults first.
    fn tidy(&mut self, ignore: &[String]) {
        self.findings.retain(|finding| !finding.is_among(ignore));
        self.findings.sort_by_key(|finding| (finding.level, !finding.stops, finding.name));
        let mut seen = BTreeSet::new();
        self.findings.retain(|finding| seen.insert(finding.to_string()));
        // Of each file the first stamp stays, which is older than every reading.
        self.stamps.sort_by(|one, other| one.path.cmp(&other.path));
        self.stamps.dedup_by(|one, other| one.path == other.path);
    }

    /// Returns the finding of `user`, who is revoked in the PKI and has downloads that are not
    /// ended.
    pub(crate) fn revoked_user(user: &UserName) -> VpnFinding {
        VpnFinding::warning(
            FindingName::RevokedUserHasDownloads,
            format!(
                "{user} is revoked in the PKI, but still has downloads from jeton that connect"
            ),
            format!("run `jeton user block {}`", shell::operand(user.as_str())),
        )
    }
}

fn unreadable_profiles(error: &ProfileError) -> VpnFinding {
    let cause = format!("a profile cannot be delivered: {}", error_chain(error));
    if matches!(error, ProfileError::AuthorityExpired { .. }) {
        return VpnFinding::fault(FindingName::CertificateExpired, cause, "renew that authority");
    }
    let is_denied =
        matches!(error, ProfileError::Io { source, .. } if source.kind() == PermissionDenied);
    let remedy = if is_denied { GRANT } else { "`jeton config check` lists every problem" };
    VpnFinding::fault(FindingName::ProfilesUnreadable, cause, remedy)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn an_unreadable_server_is_examined_again_when_its_included_file_changes() {
        let dir = tempfile::tempdir().unwrap();
        let (server, more) = (dir.path().join("server.conf"), dir.path().join("more.conf"));
        fs::write(&server, "dev tun\ntls-server\nconfig more.conf\n").unwrap();
        let examiner = Examiner {
            servers: &[server],
            published: None,
            ignore: &[],
            source: Err(&ProfileError::NotUtf8 { path: PathBuf::new() }),
            template: None,
            control_key: None,
            issued: None,
            written_crl: None,
            written_rules: None,
            sampling: Sampling::First(1),
        };
        for (is_unreadable, next) in [(true, "port none"), (true, "port 443"), (false, "port 1")] {
            let Examination { findings, stamps, .. } = examiner.examine(UnixSeconds::new(0));
            let mut names = findings.iter().map(|finding| finding.name);
            assert_eq!(names.any(|name| name == FindingName::ServerUnreadable), is_unreadable);
            assert!(stamps.iter().all(FileStamp::is_current));
            fs::write(&more, next).unwrap();
            assert!(!stamps.iter().all(FileStamp::is_current), "{next} is not noticed");
        }
    }
}
