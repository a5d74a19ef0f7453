//! Finds the client template of a server or writes one, and fits it to the server.

use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::certificates::{certificates_in, missing_authorities, name_without_server_usage};
use super::instances::Instances;
use super::template::ClientTemplate;
use super::tls_key::{KeySupply, is_in_a_home};
use super::{fitting, pki, remotes};
use crate::failure::Failure;
use crate::os::input;
use crate::profile::dropped_lines;
use crate::setup::authority::parent::certificate_of;
use crate::text::encoding;
use crate::vpn::server::{VpnServer, key_digest};

/// The names of templates: of angristan's and Nyr's installers, of PiVPN, of the tutorials that
/// follow DigitalOcean's, and of dockovpn.
const NAMES: [&str; 6] = [
    "client-template.txt",
    "client-common.txt",
    "Default.txt",
    "client-configs/base.conf",
    "base.conf",
    "config/client.ovpn",
];

/// The template of a new node.
pub(super) enum TemplateChoice {
    /// This file fits as it is.
    File(PathBuf),
    /// A new file with this text.
    New(Zeroizing<String>),
}

/// Returns the template for `instances` if there is one in a usual place, and makes the instance
/// that it connects to the first.
pub(super) fn locate(
    instances: &mut Instances,
    named: Option<&Path>,
    pki: &Path,
) -> Result<Option<(PathBuf, ClientTemplate)>, Failure> {
    let candidates = if let Some(named) = named {
        vec![std::path::absolute(named).map_err(Failure::cannot("read", named, NAME_ONE))?]
    } else {
        let mut dirs = pki::directories(&instances.first);
        // As in ~/easy-rsa/pki and ~/client-configs.
        let depth = if pki.ends_with("pki") || pki.ends_with("keys") { 3 } else { 1 };
        let of_pki = pki.ancestors().take(depth).take_while(|dir| !pki::is_open_to_all(dir));
        dirs.extend(of_pki.map(Path::to_owned));
        let all = dirs.iter().flat_map(|dir| NAMES.map(|name| dir.join(name)));
        all.filter(|file| file.is_file()).collect()
    };
    let mut first = None;
    for file in candidates {
        let template = match read(&file) {
            Ok(template) => template,
            Err(failure) if first.is_none() => return Err(failure),
            Err(_) => continue,
        };
        let remotes = remotes::of_template(&template);
        if remotes::reach(&remotes, &instances.first) {
            return Ok(Some((file, template)));
        }
        if let Some(reached) =
            instances.further.iter_mut().find(|one| remotes::reach(&remotes, one))
        {
            std::mem::swap(&mut instances.first, reached);
            return Ok(Some((file, template)));
        }
        first = first.or(Some((file, template)));
    }
    Ok(first)
}

const NAME_ONE: &str = "correct it, or name another client configuration with --template FILE";

fn read(file: &Path) -> Result<ClientTemplate, Failure> {
    let text = input::bytes(file, input::SETTINGS_MAX)
        .and_then(|bytes| Ok(encoding::decode_options(&bytes)?))
        .map_err(Failure::cannot("read", file, NAME_ONE))?;
    let template =
        ClientTemplate::parse(text, file).map_err(|line| Failure::new(&line, NAME_ONE))?;
    if template.last(&["client", "tls-client"]).is_none() {
        let what =
            format!("{} is no client configuration: it has no line `client`", file.display());
        return Err(Failure::say(what, NAME_ONE));
    }
    Ok(template)
}

/// What a template is fitted to.
pub(super) struct TemplateNeeds<'a> {
    pub(super) instances: &'a Instances,
    pub(super) pki: &'a Path,
    pub(super) key: Option<&'a KeySupply>,
    /// The host of the links.
    pub(super) host: &'a str,
    /// Whether the node is the service of the packages.
    pub(super) service: bool,
}

impl TemplateNeeds<'_> {
    /// Returns the template that was `found`, a copy that fits, or a new one.
    pub(super) fn choose(
        &self,
        found: Option<(PathBuf, ClientTemplate)>,
        remarks: &mut Vec<String>,
    ) -> Result<TemplateChoice, Failure> {
        let server = &self.instances.first;
        let parse = |text| ClientTemplate::parse(text, Path::new("client-template.txt"));
        let (file, mut template) = match found {
            Some((file, template)) => (Some(file), template),
            None => {
                let listener = server.listeners.first();
                let host = listener.map(|one| remotes::host(one, self.host)).unwrap_or_default();
                let text = fitting::new_template(server, &host);
                (None, parse(text.into()).map_err(|line| Failure::new(&line, NAME_ONE))?)
            }
        };
        let passwords = server.passwords();
        let dropped = dropped_lines(&template.text(), passwords);
        self.fit(&mut template, remarks);
        let text = template.text();
        let fitted = parse(text.clone()).map_err(|line| Failure::new(&line, NAME_ONE))?;
        let lines: Vec<_> = remotes::of_template(&fitted).iter().map(ToString::to_string).collect();
        remarks.insert(0, format!("Profiles connect to:\n  {}", lines.join("\n  ")));
        let Some(file) = file else {
            remarks.push(
                "No client template was found, so client-template.txt is written from the server's \
                 configuration. --template FILE takes one of yours."
                    .to_owned(),
            );
            return Ok(TemplateChoice::New(text));
        };
        for (line, name) in dropped {
            remarks.push(format!(
                "Profiles do not get `{name}` in {}:{line}: jeton writes the lines for logins \
                 itself, by `passwords` in [profiles].",
                file.display()
            ));
        }
        if self.service && is_in_a_home(&file) {
            template.changes.push("the service cannot read home directories".to_owned());
        }
        if template.changes.is_empty() {
            return Ok(TemplateChoice::File(file));
        }
        let (file, changes) = (file.display(), template.changes.join("\n  "));
        remarks.push(format!(
            "client-template.txt is a copy of {file}, and does not follow changes there:\n  {changes}"
        ));
        Ok(TemplateChoice::New(text))
    }

    fn fit(&self, template: &mut ClientTemplate, remarks: &mut Vec<String>) {
        let server = &self.instances.first;
        let (alike, unlike): (Vec<&VpnServer>, Vec<_>) =
            self.instances.all().partition(|other| fitting::are_alike(server, other));
        remarks.extend(unlike.iter().map(|other| {
            let (other, first) = (other.name(), server.name());
            format!("Profiles are for {first}; {other} has another TLS key or other options.")
        }));
        remotes::fit(template, (&alike, &self.instances.left_out), self.host, remarks);
        fitting::fit(template, server);
        fitting::remove_identity(template);
        if let Some(name) = name_without_server_usage(server) {
            fitting::check_by_name(template, &name);
        }
        let (digest, inline) = match self.key {
            None => (None, None),
            Some(KeySupply::File(file)) => {
                (input::pem(file, input::KEY_MAX).ok().and_then(|text| key_digest(&text)), None)
            }
            Some(KeySupply::Copy(key)) => (key_digest(key), None),
            Some(KeySupply::Template(key)) => (key_digest(key), Some(key.as_str())),
        };
        fitting::fit_key(template, server.control_keys.first(), digest.as_deref(), inline);
        let missing = missing_authorities(server, &certificates_in(&certificate_of(self.pki)));
        if let Some(pem) = missing.filter(|_| template.last(&["ca"]).is_none()) {
            let why = "the PKI lacks the root of the server's certificate";
            template.add(format!("<ca>\n{pem}</ca>").into(), why);
        }
    }
}
