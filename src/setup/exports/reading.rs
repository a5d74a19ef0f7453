//! Finds the exported files, reads each one, and says what to export instead of an unusable file.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::profile::{ExportedProfile, Findings, ProfileError, Rule};
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::{NewUserName, UnixSeconds, UserName};
use jeton_openvpn::client::HostKind;

use super::matching::UserExport;

/// Maximum number of files and directories that are examined.
const ENTRIES_MAX: usize = 50_000;

/// Maximum depth of subdirectories. Azure's unpacked archive has its profile two levels down.
const DEPTH_MAX: usize = 3;

/// The endings of profiles, including the ending that browsers and Notepad append.
const PROFILE_ENDINGS: [&str; 3] = [".ovpn", ".ovpn.txt", ".conf"];

/// The endings of the archives and installers that appliances offer beside a profile.
const BUNDLE_ENDINGS: [&str; 8] = [".zip", ".tar", ".gz", ".tgz", ".7z", ".visz", ".exe", ".msi"];

const ZIP_SIGNATURE: &[u8] = b"PK\x03\x04";

pub(super) const SINGLE_FILE: &str = "a single .ovpn file with the certificates and keys inline \
                                      (pfSense: Inline Configurations; OPNsense: File Only)";

/// The files at the path that the administrator has named.
#[derive(Default)]
pub(super) struct ExportListing {
    /// The profiles and archives, sorted.
    pub(super) files: Vec<PathBuf>,
    /// Everything else, such as a README.
    pub(super) others: Vec<PathBuf>,
}

/// Lists `source` without hidden files, and without jeton's copies in the canonical `own_root`.
pub(super) fn list(source: &Path, own_root: &Path) -> Result<ExportListing, Failure> {
    let hint = "name an exported .ovpn file, or a directory that contains only such files";
    let mut listing = ExportListing::default();
    if !source.metadata().map_err(Failure::cannot("read", source, hint))?.is_dir() {
        listing.files.push(source.to_owned());
        return Ok(listing);
    }

    let mut waiting = vec![(source.to_owned(), 0)];
    let mut count = 0;
    while let Some((dir, depth)) = waiting.pop() {
        if dir.canonicalize().is_ok_and(|dir| dir == own_root) {
            continue;
        }
        let unreadable = Failure::cannot("read", &dir, hint);
        for entry in fs::read_dir(&dir).map_err(&unreadable)? {
            let entry = entry.map_err(&unreadable)?;
            count += 1;
            if count > ENTRIES_MAX {
                let what = format!("{} contains more than {ENTRIES_MAX} files", source.display());
                return Err(Failure::say(what, hint));
            }
            if entry.file_name().as_encoded_bytes().starts_with(b".") {
                continue;
            }
            let path = entry.path();
            if depth < DEPTH_MAX && entry.file_type().map_err(&unreadable)?.is_dir() {
                waiting.push((path, depth + 1));
            } else if stem(&path, &[&PROFILE_ENDINGS[..], &BUNDLE_ENDINGS].concat()).is_some() {
                listing.files.push(path);
            } else {
                listing.others.push(path);
            }
        }
    }
    listing.files.sort();
    listing.others.sort();
    Ok(listing)
}

/// Returns the name of the file without its ending, if that is one of `endings` in any case.
fn stem<'a>(path: &'a Path, endings: &[&str]) -> Option<&'a str> {
    let name = path.file_name()?.to_str()?;
    let lower = name.to_ascii_lowercase();
    name.get(..endings.iter().find_map(|ending| lower.strip_suffix(ending))?.len())
}

/// Reads the export at `path`, which messages call `label`, for the `chosen` user or else for the user
/// whom it names. The error says why it is unusable.
pub(super) fn read(
    path: &Path,
    label: String,
    chosen: Option<&UserName>,
    now: UnixSeconds,
) -> Result<UserExport, String> {
    let bytes = input::regular_or_linked(path, input::SETTINGS_MAX);
    let is_zip = bytes.as_ref().is_ok_and(|bytes| bytes.starts_with(ZIP_SIGNATURE));
    if is_zip || stem(path, &BUNDLE_ENDINGS).is_some() {
        return Err(format!(
            "jeton opens no zip, other archive or installer. Unpack it, or export {SINGLE_FILE}"
        ));
    }
    let bytes = bytes.map_err(|error| format!("cannot read it: {error}"))?;
    let mut file = ExportedProfile::parse(&bytes, path).map_err(|error| explain(&error))?;
    if let Some(host) = file.host().filter(|host| HostKind::classify(host) != HostKind::Plausible) {
        return Err(format!(
            "`remote {host}` is a placeholder or not a valid address. Write the VPN server's public \
             address in that line, or export the profile with that address"
        ));
    }
    let user = match chosen {
        Some(user) => {
            file.assign();
            user.clone()
        }
        None => file.owner().map_or_else(|| user_in_file_name(path), Ok)?,
    };
    let profile = file.check(&user, now).map_err(|error| explain(&error))?;
    Ok(UserExport { label, user, file, findings: profile.findings().clone() })
}

fn user_in_file_name(path: &Path) -> Result<UserName, String> {
    let name = stem(path, &PROFILE_ENDINGS).or_else(|| path.file_stem()?.to_str());
    match NewUserName::new(name.unwrap_or_default()) {
        Ok(user) => Ok(user.into()),
        Err(error) => Err(format!("{error}. Rename the file to USER.ovpn")),
    }
}

fn explain(error: &ProfileError) -> String {
    if let ProfileError::Rejected { findings, .. } = error {
        return explain_findings(findings);
    }
    if matches!(error, ProfileError::WrongCertificate { .. }) {
        return "it contains a server's certificate and key. Export a user's profile instead"
            .into();
    }
    format!("{}. Correct that, and export the profile again", error_chain(error))
}

/// Explains the finding that causes the others. For example, a file that refers to a `.p12` file
/// also lacks `<ca>`, `<cert>` and `<key>`.
fn explain_findings(findings: &Findings) -> String {
    let name_for = |rule| findings.0.iter().find(|it| it.rule == rule).map(|it| it.name.as_str());
    if name_for(Rule::NoClient).is_some() {
        format!("it is not a profile for an OpenVPN client. Export {SINGLE_FILE}")
    } else if [Rule::KindForbids, Rule::FileReference]
        .map(name_for)
        .contains(&Some("auth-user-pass"))
    {
        "it uses a stored password. Export it with a plain `auth-user-pass` line instead".into()
    } else if let Some(option) = name_for(Rule::FileReference) {
        let names_tls_key =
            findings.0.iter().any(|it| it.rule == Rule::FileReference && it.name == "tls-auth");
        let direction = if names_tls_key {
            ". If the `tls-auth` line ends in 0 or 1, keep that number in a line `key-direction N`"
        } else {
            ""
        };
        format!(
            "its `{option}` line needs another file. Export {SINGLE_FILE}, or replace each such line \
             with the file's content between tags such as <ca> and </ca>{direction}"
        )
    } else if name_for(Rule::UnknownBlock) == Some("pkcs12") {
        format!("jeton cannot check whose certificate is in <pkcs12>. Export {SINGLE_FILE}")
    } else if name_for(Rule::NoCertificate).is_some()
        || matches!(name_for(Rule::NoPem), Some("cert" | "key"))
    {
        "the user's certificate or key is missing, or still a placeholder. Export it with both \
         inline, or paste them into <cert> and <key> blocks, as Azure and AWS require"
            .into()
    } else {
        findings.to_string()
    }
}
