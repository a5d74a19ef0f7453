//! One way in which profiles and a VPN server disagree, or will.

use std::fmt;
use std::path::{Path, PathBuf};

use jeton_core::problem::last_stretch;

pub use jeton_core::problem::FindingName;
use jeton_core::problem::{Level, Problem, Topic};
use jeton_core::token::UnixSeconds;

/// The result of a check, which is printed as a [`Problem`]. It holds no secret.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct VpnFinding {
    pub name: FindingName,
    pub level: Level,
    /// The configuration file of the server, if the finding is about one server.
    pub server: Option<PathBuf>,
    /// What is wrong: lower case, no period.
    pub cause: String,
    /// The command or the line that fixes it.
    pub remedy: String,
    /// Whether the check is certain that this profile cannot connect to this server.
    pub(super) is_refusal: bool,
    /// Whether the cause is in one user's certificate or key.
    pub(super) is_about_own_certificate: bool,
    /// Whether the cause is in existing devices, although the name usually is about new profiles.
    pub(super) is_about_devices: bool,
    /// Whether links answer 503 because of the finding. The module `stopping` decides that.
    pub stops_downloads: bool,
    /// Whether the finding is only a guess, which a successful probe of the server outweighs.
    pub yields_to_probe: bool,
    /// When the expiry that this finding announces locks all users out.
    pub locks_out_at: Option<UnixSeconds>,
    /// From when that expiry is so near that it counts as an error.
    pub(super) error_from: Option<UnixSeconds>,
}

impl VpnFinding {
    pub fn warning(name: FindingName, cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            name,
            level: Level::Warning,
            server: None,
            cause: cause.into(),
            remedy: remedy.into(),
            is_refusal: false,
            is_about_own_certificate: false,
            is_about_devices: false,
            stops_downloads: false,
            yields_to_probe: false,
            locks_out_at: None,
            error_from: None,
        }
    }

    /// Makes a fault with which profiles still connect.
    pub fn fault(name: FindingName, cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { level: Level::Fault, ..Self::warning(name, cause, remedy) }
    }

    /// Makes a fault with which a profile cannot connect.
    pub(super) fn refusal(
        name: FindingName,
        cause: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { is_refusal: true, ..Self::fault(name, cause, remedy) }
    }

    /// Makes the part of a problem that stays with existing devices once new profiles are right.
    pub fn about_devices(name: FindingName, level: Level, cause: String, remedy: String) -> Self {
        Self { level, is_about_devices: true, ..Self::warning(name, cause, remedy) }
    }

    /// Returns `true` if the finding comes from the view of users.
    pub const fn is_about_people(&self) -> bool {
        self.is_about_devices || self.name.is_about_people()
    }

    pub fn to_problem(&self) -> Problem {
        Problem {
            name: Some(self.name.into()),
            subject: self.server.clone().map(Topic::Server),
            error_from: self.error_from,
            ..Problem::new(self.level, &self.cause).with_remedy(&self.remedy)
        }
    }

    pub(super) fn at(self, server: &Path) -> Self {
        Self { server: Some(server.to_owned()), ..self }
    }

    pub(super) fn about_own_certificate(self) -> Self {
        Self { is_about_own_certificate: true, locks_out_at: None, error_from: None, ..self }
    }

    /// Marks the announcement of an `expiry` that locks all users out, of something valid from `start`.
    pub(super) fn locking_out(self, start: UnixSeconds, expiry: UnixSeconds) -> Self {
        Self { locks_out_at: Some(expiry), error_from: Some(last_stretch(start, expiry)), ..self }
    }

    pub(super) fn into_warning(self) -> Self {
        Self { level: Level::Warning, is_refusal: false, ..self }
    }

    /// Returns `true` if the finding's name is among `names`.
    pub fn is_among(&self, names: &[String]) -> bool {
        self.name.is_among(names)
    }

    pub fn is_fault(&self) -> bool {
        self.level == Level::Fault
    }

    /// Returns `true` if a profile certainly cannot connect because of the finding.
    pub const fn is_refusal(&self) -> bool {
        self.is_refusal
    }

    /// Returns `true` if printing this finding after `known` would say the same thing twice.
    pub(super) fn repeats(&self, known: &Self) -> bool {
        let is_same_place = self.server.is_none() || self.server == known.server;
        self.name == known.name && self.cause == known.cause && is_same_place
    }
}

impl fmt::Display for VpnFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_problem().fmt(f)
    }
}
