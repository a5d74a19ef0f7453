//! Which files and settings a member takes from the node that it follows.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{durable, input};
use jeton_core::token::url::PublicUrl;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_net::peers::node_files::{
    CA_CERTIFICATE, Difference, FileSources, LINKS_CERTIFICATE, LINKS_KEY, NodeDigests, NodeFile,
    OfferedCertificate, PUBLIC_URL, ReferenceNode, SensitiveTopic, TEMPLATE, needs_restart,
};
use jeton_net::tls::{CertificateFault, examine_pair};
use jeton_redeem::ca::{CaError, CertificateAuthority};
use jeton_service::node::config::{Config, ProfilesConfig};
use serde_json::Value;
use zeroize::Zeroizing;

use super::setting_changes::{SensitiveChange, SettingChanges};
use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, PlanStep, RunPlan, TaskKind};
use crate::host::settings_file::{SettingChange, describe};
use crate::setup::changes::{changed_lines, write_keeping_old};
use crate::setup::observe::proxy;

/// What changes, and what jeton leaves to the administrator.
#[derive(Default)]
pub(super) struct FileChanges {
    files: Vec<(PathBuf, Zeroizing<Vec<u8>>)>,
    pub(super) settings: Vec<SettingChange>,
    /// The changes, and a task for each difference that jeton cannot remove.
    pub(super) plan: RunPlan,
    pub(super) unconfirmed: Vec<SensitiveChange>,
    /// Whether a reload would not apply all changes.
    pub(super) needs_restart: bool,
}

/// This node, and what the others offer it.
pub(super) struct NodeView<'a> {
    pub(super) layout: &'a Layout,
    pub(super) config: &'a Config,
    pub(super) own: &'a FileSources,
    pub(super) digests: &'a NodeDigests,
    /// The node that it follows; `None` if the others follow this one.
    pub(super) reference: Option<&'a ReferenceNode>,
    pub(super) certificate: Option<&'a OfferedCertificate>,
}

impl FileChanges {
    /// Returns the changes if the administrator has `confirmed` these topics.
    pub(super) fn new(node: &NodeView<'_>, confirmed: &[SensitiveTopic]) -> Result<Self, Failure> {
        let mut changes = Self::default();
        if let Some(reference) = node.reference {
            for difference in node.digests.differences(&reference.files.digests) {
                changes.follow(node, reference, &difference, confirmed);
            }
        }
        let url = changes.adapt_listener(node.config)?;
        if let Some((offer, url)) = node.certificate.zip(url) {
            changes.take_certificate(node, offer, &url);
        }
        Ok(changes)
    }

    fn follow(
        &mut self,
        node: &NodeView<'_>,
        reference: &ReferenceNode,
        difference: &Difference,
        confirmed: &[SensitiveTopic],
    ) {
        let other = &reference.address;
        match difference {
            Difference::MissingKeys(_) | Difference::ExtraKeys(_) => {}
            Difference::File { own, wanted } => {
                let Some(file) = own.or(*wanted) else { return };
                if node.may_replace(file) && self.take_file(node, reference, *own, *wanted) {
                    self.needs_restart |= needs_restart(file.setting);
                } else {
                    self.leave(&format!("The {}", file.title), other);
                }
            }
            Difference::Settings(names) => {
                let values = (&node.digests.settings, &reference.files.digests.settings);
                let new = SettingChanges::new(names, values, confirmed, node.follows_profiles());
                new.taken.into_iter().for_each(|(name, value)| self.set(&name, value));
                self.unconfirmed = new.unconfirmed;
                if new.keeps_profiles {
                    self.leave("[profiles]", other);
                }
            }
            Difference::Source => self.leave("[profiles]", other),
        }
    }

    /// Leaves it to the administrator that `subject` differs from that of the node at `other`.
    fn leave(&mut self, subject: &str, other: &str) {
        let text = format!("{subject} differs from that of {other}. Make them equal by hand.");
        self.plan.add(PlanStep::new(TaskKind::MakeEqual, text).about(subject));
    }

    fn set(&mut self, name: &str, value: Option<Value>) {
        let change = (name.to_owned(), value);
        self.needs_restart |= needs_restart(name);
        self.plan.add(PlanStep::new(ChangeKind::TakeSetting, describe(&change)).about(name));
        self.settings.push(change);
    }

    /// Returns the new value of the setting `name`, if it changes.
    fn changed(&self, name: &str) -> Option<Option<&Value>> {
        self.settings.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_ref())
    }

    /// Returns the flag `name` as it will be, given that it `is_set` now.
    fn will_be_set(&self, name: &str, is_set: bool) -> bool {
        self.changed(name).map_or(is_set, |value| value == Some(&Value::Bool(true)))
    }

    /// Adds what this machine's listener needs for the new settings. Returns the public URL as it
    /// will be.
    fn adapt_listener(&mut self, config: &Config) -> Result<Option<PublicUrl>, Failure> {
        if !config.public.plain_http && self.will_be_set("public.plain_http", false) {
            if config.public.tls_cert.is_some() {
                self.set(LINKS_CERTIFICATE.setting, None);
                self.set(LINKS_KEY.setting, None);
            }
            if config.acme.is_some() {
                self.set("acme.agree_to_terms", Some(false.into()));
            }
        }

        let new = self.changed(PUBLIC_URL).and_then(|url| url?.as_str()?.parse().ok());
        if let Some((old, new)) = config.public_url.as_ref().zip(new.as_ref())
            && let Some(listen) = moved_listener(config, old, new)?
        {
            self.set("public.listen", Some(listen.to_string().into()));
        }
        Ok(new.or_else(|| config.public_url.clone()))
    }

    /// Plans to replace the file `own` by `wanted`. Returns `false` if jeton cannot do that.
    fn take_file(
        &mut self,
        node: &NodeView<'_>,
        reference: &ReferenceNode,
        own: Option<&NodeFile>,
        wanted: Option<&NodeFile>,
    ) -> bool {
        let Some(wanted) = wanted else {
            own.iter().for_each(|own| self.set(own.setting, None));
            return true;
        };
        let content = reference.files.files.get(wanted.setting).and_then(|file| file.bytes());
        let Some(content) = content.filter(|bytes| !bytes.is_empty()) else { return false };

        // A file outside jeton's directory belongs to the administrator, and stays as it is.
        let named = own.and_then(|own| node.own.path(own));
        let kept = named.filter(|path| node.is_in_own_directory(path));
        let path = kept.map_or_else(|| node.layout.path(wanted.place), Path::to_owned);
        let lines =
            if *wanted == TEMPLATE { changed_lines(named, &content) } else { String::new() };
        let (title, other) = (wanted.title, &reference.address);
        let text = format!("write the {title} of {other} to {}{lines}", path.display());
        self.plan.add(PlanStep::new(ChangeKind::TakeFile, text).about(path.display()));

        if let Some(own) = own.filter(|own| *own != wanted) {
            self.set(own.setting, None);
        }
        if own != Some(wanted) || kept.is_none() {
            let value = kept.map_or(Some(wanted.place), |path| relative(path, &node.layout.dir));
            self.set(wanted.setting, value.map(Into::into));
        }
        if *wanted == CA_CERTIFICATE && has_other_key(node.config, &content) {
            let text = "no longer sign here: this node has the key of another CA";
            self.plan.add(PlanStep::new(ChangeKind::StopSigning, text));
            self.set("profiles.ca_key", None);
        }
        self.files.push((path, content));
        true
    }

    /// Plans to take the HTTPS certificate in `offer`, if it works for `url` and the node will have one
    /// from files.
    fn take_certificate(
        &mut self,
        node: &NodeView<'_>,
        offer: &OfferedCertificate,
        url: &PublicUrl,
    ) {
        let Config { public, acme, .. } = node.config;
        let Some((key, chain)) = offer.key.bytes().zip(offer.chain.bytes()) else { return };
        let pem = Zeroizing::new([key.as_slice(), chain.as_slice()].concat());
        let examined = str::from_utf8(&pem)
            .ok()
            .and_then(|pem| examine_pair(pem, Some(url.host()), SystemClock.now()));
        if examined.is_none_or(|(_, fault)| fault.is_some_and(CertificateFault::is_refused))
            || self.will_be_set("public.plain_http", public.plain_http)
            || self.will_be_set("acme.agree_to_terms", acme.is_some())
        {
            return;
        }

        let other = &offer.address;
        let paths = match public.tls_key.clone().zip(public.tls_cert.clone()) {
            Some((key, chain))
                if key != chain && [&key, &chain].iter().all(|it| node.is_in_own_directory(it)) =>
            {
                [key, chain]
            }
            // A program such as certbot renews them, and would replace what jeton writes.
            Some(_) => return self.leave("The HTTPS certificate", other),
            None => [&LINKS_KEY, &LINKS_CERTIFICATE].map(|file| {
                self.set(file.setting, Some(file.place.into()));
                node.layout.path(file.place)
            }),
        };
        let [key_path, chain_path] = paths;
        if input::bytes(&chain_path, input::KEY_MAX).is_ok_and(|own| own == chain) {
            return;
        }
        let dir = durable::parent(&chain_path).display();
        let text = format!("write the HTTPS certificate of {other}, and its private key, to {dir}");
        self.plan.add(PlanStep::new(ChangeKind::TakeCertificate, text).about(dir));
        // The key is first, so that a repeated run still finds the old certificate.
        self.files.extend([(key_path, key), (chain_path, chain)]);
    }

    /// Writes the files. Each old one stays beside the new one, as `NAME.old`.
    pub(super) fn write_files(&self) -> Result<(), Failure> {
        self.files.iter().try_for_each(|(path, content)| write_keeping_old(path, content))
    }
}

impl NodeView<'_> {
    /// Returns `false` if this node's profiles were made for the VPN server on its own machine.
    fn follows_profiles(&self) -> bool {
        !self.own.has_server || !self.digests.is_original && self.has_in_own_directory(&TEMPLATE)
    }

    /// jeton's own CA belongs to the cluster, and not to one VPN server.
    fn may_replace(&self, file: &NodeFile) -> bool {
        !file.is_in_profiles()
            || self.follows_profiles()
            || *file == CA_CERTIFICATE && self.has_in_own_directory(file)
    }

    fn has_in_own_directory(&self, file: &NodeFile) -> bool {
        self.own.path(file).is_some_and(|path| self.is_in_own_directory(path))
    }

    fn is_in_own_directory(&self, path: &Path) -> bool {
        let dirs = (durable::parent(path).canonicalize(), self.layout.dir.canonicalize());
        matches!(dirs, (Ok(dir), Ok(own)) if dir.starts_with(&own))
            && !path.is_symlink()
            && relative(path, &self.layout.dir).is_some()
    }
}

/// Returns `path` as a setting in `dir` has it.
fn relative<'a>(path: &'a Path, dir: &Path) -> Option<&'a str> {
    path.strip_prefix(dir).unwrap_or(path).to_str()
}

/// Returns `true` if this node signs with a key that does not belong to the CA `certificate`.
fn has_other_key(config: &Config, certificate: &[u8]) -> bool {
    let Some(ProfilesConfig::Issue { ca_key: Some(key), .. }) = &config.profiles else {
        return false;
    };
    let read = || {
        let file = tempfile::NamedTempFile::new().ok()?;
        fs::write(file.path(), certificate).ok()?;
        let passphrase = PassphraseArgs::default().read().ok()?;
        Some(CertificateAuthority::read(file.path(), key, passphrase.as_str(), SystemClock.now()))
    };
    matches!(read(), Some(Err(CaError::OtherKey { .. })))
}

/// Returns where to listen for the cluster's `new` URL instead of the `old` one; `None` if that stays.
fn moved_listener(
    config: &Config,
    old: &PublicUrl,
    new: &PublicUrl,
) -> Result<Option<SocketAddr>, Failure> {
    let (public, port) = (&config.public, new.port());
    let hint = format!(
        "choose another port, or set `public_url` and [public] in {} as described under \"HTTPS\" in \
         the manual",
        config.name()
    );
    if public.port_share_dir.is_some() && port != old.port() {
        let what = format!("OpenVPN passes the links on from port {}, not {port}", old.port());
        return Err(Failure::say(what, hint));
    }
    // Another program has the port of the links, and passes them on.
    if public.plain_http || public.listen.port() != old.port() {
        return Ok(None);
    }

    let wanted = proxy::direct_address(config, new);
    let is_of_admin = config.admin.listen.is_some_and(|admin| admin.port() == port);
    if port != old.port() && (is_of_admin || proxy::is_taken(wanted)) {
        return Err(Failure::say(format!("port {port} is in use"), hint));
    }
    Ok((wanted != public.listen).then_some(wanted))
}
