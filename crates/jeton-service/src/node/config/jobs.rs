//! `[alerts]` and `[backup]`.

use std::num::NonZeroU32;
use std::path::PathBuf;

use jeton_core::problem::ProblemName;
use jeton_core::text::mail_address::MailAddress;

use super::document::Settings;
use super::error::Origin;
use super::setting::{FromSetting, Raw, list, one_or_many, problem_names};
use super::staff;
use crate::jobs::{AlertSettings, BackupSettings, JobSettings};

/// The most recipients of the alerts. Each gets an email of its own.
const RECIPIENTS_MAX: usize = 20;

/// A month of daily backups.
const BACKUPS_KEPT: NonZeroU32 = NonZeroU32::new(30).expect("it is not zero");

/// Reads the sections of the jobs. Call this before `[mail]` and `[sign_in]` are read.
pub(super) fn read(settings: &mut Settings<'_>) -> JobSettings {
    JobSettings { alerts: alerts(settings), backup: backup(settings), staff: staff::read(settings) }
}

fn alerts(settings: &mut Settings<'_>) -> Option<AlertSettings> {
    let [to_origin, ignore_origin] = ["alerts.to", "alerts.ignore"].map(|key| settings.origin(key));
    let is_to_set = to_origin != Origin::Nowhere;
    let Recipients(to) = settings.take("alerts.to").unwrap_or_default();
    let heartbeat_url_file = heartbeat_url_file(settings);
    let IgnoredProblems(ignore) = settings.take("alerts.ignore").unwrap_or_default();

    if !to.is_empty() && settings.origin("mail.from") == Origin::Nowhere {
        let what = "`alerts.to` needs [mail], with `mail.from` and `mail.host`";
        settings.fault("alerts.to", to_origin, what);
    }
    if !ignore.is_empty() && !is_to_set && heartbeat_url_file.is_none() {
        let what = "`alerts.ignore` needs `alerts.to` or `alerts.heartbeat_url_file`";
        settings.fault("alerts.ignore", ignore_origin, what);
    }
    let tells_somebody = !to.is_empty() || heartbeat_url_file.is_some();
    tells_somebody.then_some(AlertSettings { to, heartbeat_url_file, ignore })
}

fn heartbeat_url_file(settings: &mut Settings<'_>) -> Option<PathBuf> {
    const KEY: &str = "alerts.heartbeat_url_file";
    let origin = settings.origin(KEY);
    let path: PathBuf = settings.take(KEY)?;
    // As a path, the URL would appear in messages.
    if path.starts_with("https:") || path.starts_with("http:") {
        let what =
            format!("`{KEY}` must name a file with the URL, because all users can read jeton.toml");
        settings.fault(KEY, origin, what);
        return None;
    }
    Some(settings.resolve(&path.to_string_lossy()))
}

fn backup(settings: &mut Settings<'_>) -> Option<BackupSettings> {
    let origin = settings.origin("backup.keep");
    let has_dir = settings.origin("backup.to") != Origin::Nowhere;
    let to = settings.take_path("backup.to");
    let keep = settings.take("backup.keep").unwrap_or(BACKUPS_KEPT);
    if !has_dir && keep != BACKUPS_KEPT {
        settings.fault("backup.keep", origin, "`backup.keep` needs `backup.to`");
    }
    Some(BackupSettings { to: to?, keep })
}

#[derive(Default)]
struct Recipients(Vec<MailAddress>);

impl FromSetting for Recipients {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let mut addresses = Vec::new();
        for text in one_or_many(raw, "it@example.com")? {
            let address = MailAddress::pasted(&text).map_err(|_| {
                format!("contains {text:?}, which is not one address such as it@example.com")
            })?;
            if !addresses.contains(&address) {
                addresses.push(address);
            }
            if addresses.len() > RECIPIENTS_MAX {
                return Err(format!("must have at most {RECIPIENTS_MAX} addresses"));
            }
        }
        Ok(Self(addresses))
    }
}

#[derive(Default)]
struct IgnoredProblems(Vec<String>);

impl FromSetting for IgnoredProblems {
    fn from_setting(raw: &Raw<'_>) -> Result<Self, String> {
        let known = Vec::from_iter(ProblemName::PRINTED.iter().map(|name| name.as_str()));
        problem_names(list(raw, "links-certificate-self-signed")?, &known).map(Self)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::node::config::{Config, Environment};

    const MAIL: &str = "\n[mail]\nfrom = 'vpn@example.com'\nhost = 'mail.test'";

    fn parse(text: &str) -> (JobSettings, Vec<String>) {
        let (config, faults) =
            Config::parse(text, &Environment::default(), Path::new("/etc/jeton.toml"));
        (config.jobs, faults.into_iter().map(|fault| fault.what).collect())
    }

    #[test]
    fn a_site_has_only_the_jobs_whose_sections_say_what_to_do() {
        for text in
            ["", "[alerts]\n[backup]", "[alerts]\nto = []\nignore = []\n[backup]\nkeep = 30"]
        {
            assert_eq!(parse(text), (JobSettings::default(), Vec::new()), "{text}");
        }
        let (jobs, faults) =
            parse(&format!("[alerts]\nto = 'IT <it@b>'\n[backup]\nto = 'safe'{MAIL}"));
        assert_eq!(faults, [""; 0]);
        assert_eq!(jobs.alerts.unwrap().to, ["it@b".parse().unwrap()]);
        assert_eq!(
            jobs.backup,
            Some(BackupSettings { to: "/etc/safe".into(), keep: BACKUPS_KEPT })
        );
    }

    #[test]
    fn a_wrong_setting_is_one_error_that_names_it() {
        for (text, expected) in [
            (format!("[alerts]\nto = ['it']{MAIL}"), "`alerts.to` contains \"it\""),
            (format!("[alerts]\nto = ['a@b, c@d']{MAIL}"), "`alerts.to` contains"),
            ("[alerts]\nto = ['it@b']".into(), "`alerts.to` needs [mail]"),
            ("[alerts]\nignore = ['crl-expires']".into(), "`alerts.ignore` needs"),
            (
                format!("[alerts]\nto = ['a@b']\nignore = ['crl-exprires']{MAIL}"),
                "mean \"crl-expires\"",
            ),
            ("[backup]\nto = 'safe'\nkeep = 0".into(), "`backup.keep` must be"),
            (
                "[alerts]\nheartbeat_url_file = 'https://a/b'".into(),
                "must name a file with the URL",
            ),
            ("[backup]\nkeep = 7".into(), "`backup.keep` needs `backup.to`"),
            ("[staff]\nblock_missing = true".into(), "`staff.block_missing` needs `staff.file`"),
            ("[staff]\nfile = 'a'\nactive = 'A'".into(), "needs `staff.status_column`"),
            ("[staff]\nfile = 'a'\nmax_age = '2027-01-01'".into(), "`staff.max_age` must be"),
            ("[staff]\nfile = 'a'\ninvite = true".into(), "`staff.invite` needs [mail]"),
        ] {
            let (_, faults) = parse(&text);
            assert!(faults.len() == 1 && faults.concat().contains(expected), "{text}: {faults:?}");
        }
    }
}
