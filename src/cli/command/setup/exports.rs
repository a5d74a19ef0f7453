//! The questions and notes of `jeton setup --profiles`, which come before the plan.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};

use super::report::say;
use crate::cli::terminal::question;
use crate::setup::{ExportPlan, SetupRequest};

/// Reads the exports at `source`. Replaces no certificate unless it `may_ask`, and the answer is yes.
pub(super) fn plan(
    source: &Path,
    request: &SetupRequest<'_>,
    may_ask: bool,
) -> Result<ExportPlan, Failure> {
    let (config, now) = (request.existing()?, SystemClock.now());
    let plan = ExportPlan::new(source, &request.layout, config.as_ref(), now, &|reason, text| {
        if !may_ask {
            return Ok(false);
        }
        say(reason);
        question::yes_or_no(text, false)
    })?;
    plan.notes().iter().for_each(|note| say(note));
    plan.first_user()?;
    Ok(plan)
}
