//! One line of the doctor's report.

use serde::Serialize;

use crate::failure::Failure;
use crate::text::plain_text::one_line;
use crate::vpn::findings::VpnFinding;

/// How a check ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CheckResult {
    Ok,
    Warning,
    Fault,
    /// It cannot be seen from here.
    NotTested,
}

/// A check and its result. It holds no secret.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct DoctorCheck {
    /// What was checked, or the name of a finding. Several checks may have one name.
    pub(crate) name: &'static str,
    pub(crate) result: CheckResult,
    /// What was seen, or why nothing was.
    pub(crate) detail: String,
    /// What to do about it.
    pub(crate) hint: Option<String>,
}

impl CheckResult {
    pub(crate) fn of(self, name: &'static str, detail: impl AsRef<str>) -> DoctorCheck {
        DoctorCheck { name, result: self, detail: one_line(detail.as_ref()), hint: None }
    }

    /// Returns the check that `failure` ended.
    pub(crate) fn after(self, name: &'static str, failure: &Failure) -> DoctorCheck {
        self.of(name, failure.reason()).hint(failure.hint())
    }
}

impl DoctorCheck {
    pub(super) fn hint(self, hint: impl AsRef<str>) -> Self {
        Self { hint: Some(one_line(hint.as_ref())), ..self }
    }

    pub(crate) fn is_fault(&self) -> bool {
        self.result == CheckResult::Fault
    }
}

impl From<&VpnFinding> for DoctorCheck {
    fn from(finding: &VpnFinding) -> Self {
        let result = if finding.is_fault() { CheckResult::Fault } else { CheckResult::Warning };
        let server = finding.server.as_ref().and_then(|path| path.file_name());
        let server = server.map(|name| format!("{}: ", name.display())).unwrap_or_default();
        result.of(finding.name.as_str(), server + &finding.cause).hint(&finding.remedy)
    }
}
