//! Options that an existing configuration contradicts. `setup` changes only the settings of
//! `corrections`, and passes over no option in silence.

use std::path::{Path, absolute};

use jeton_core::failure::Failure;
use jeton_service::node::config::{Config, ProfilesConfig};

use super::certificate_choice::CertificateChoice;
use super::node::SetupRequest;
use crate::setup::openvpn_server::{DevicesAtOnce, quoted};

/// Fails if `config` has a setting that `request` contradicts.
pub(super) fn check(request: &SetupRequest<'_>, config: &Config) -> Result<(), Failure> {
    let conflict = |what: &str, remedy: String| {
        Err(Failure::say(
            format!("{} exists, and has {what}", config.name()),
            format!("{remedy}, restart jeton, and run this again"),
        ))
    };
    if !request.may_mint && config.admin.signing_key.is_some() {
        let what = "`admin.signing_key`, which --no-minting contradicts";
        return conflict(what, "remove that setting".to_owned());
    }

    let issues = config.ca_cert().is_some();
    if request.certificates.is_some_and(|wanted| (wanted == CertificateChoice::Device) != issues) {
        let remedy = "change [profiles]: see \"CA and keys\" in the manual".to_owned();
        return conflict("a `profiles.source` that --certificates contradicts", remedy);
    }

    if let Some(ProfilesConfig::Issue { plain_names, duplicate_cn, .. }) = &config.profiles
        && request.devices == Some(DevicesAtOnce::One)
        && (!*plain_names || *duplicate_cn)
    {
        let remedy = "write `common_name = \"user\"` without `duplicate_cn` in [profiles]";
        return conflict("common names that --one-device contradicts", remedy.to_owned());
    }

    let Some(acme) = &config.acme else { return Ok(()) };
    let Some(options) = &request.acme else {
        return conflict("[acme], which --no-acme contradicts", "remove that section".to_owned());
    };

    let whole = |file: &Path| absolute(file).unwrap_or_else(|_| file.to_owned());
    let requested_file = options.ca_file.map(whole);
    let own_file = acme.ca_file.as_deref().map(whole);
    let contact = options.contact.map(|address| address.trim_start_matches("mailto:"));
    let settings = [
        ("directory", options.directory.map(Path::new), Some(Path::new(&acme.directory))),
        ("ca_file", requested_file.as_deref(), own_file.as_deref()),
        ("contact", contact.map(Path::new), acme.contact.as_deref().map(Path::new)),
    ];

    let mut lines = Vec::new();
    for (key, requested, own) in settings {
        if let Some(requested) = requested
            && own != Some(requested)
        {
            lines.push(format!("`{key} = {}`", quoted(requested)?));
        }
    }
    if lines.is_empty() {
        return Ok(());
    }
    conflict("other settings in [acme]", format!("write {} there", lines.join(" and ")))
}

/// Returns a note for each option that only a new node goes by.
pub(super) fn unused(request: &SetupRequest<'_>, config: &Config) -> Vec<String> {
    let name = config.name();
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let known: Vec<_> = config.openvpn.config.iter().map(|file| real(file)).collect();
    let is_known = |path: &Path| known.iter().any(|file| file.starts_with(real(path)));
    let servers = request.openvpn.iter().filter(|path| !known.is_empty() && !is_known(path));
    let servers = servers.map(|path| {
        format!("{} is left out until you add it to `openvpn.config` in {name}.", path.display())
    });

    let options =
        [("--pki", request.pki), ("--template", request.template), ("--ca-key", request.ca_key)];
    let options = options.into_iter().filter(|(_, value)| value.is_some());
    let options = options.map(|(option, _)| {
        format!("{option} applies only to the first run: {name} keeps its [profiles].")
    });
    let port = request.vpn_port.map(|_| {
        "--vpn-port applies only to the first run: change `remote` in the template.".to_owned()
    });
    servers.chain(port).chain(options).collect()
}
