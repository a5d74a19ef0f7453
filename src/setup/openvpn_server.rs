//! `jeton init --openvpn`: sets up `[profiles]` for the OpenVPN server of this machine, from its
//! configuration and the files beside it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::Certificate;
use x509_cert::der::Decode as _;
use zeroize::Zeroizing;

use super::layout::Layout;
use crate::ca::NewAuthority;
use crate::config::GATE_RULES;
use crate::failure::Failure;
use crate::profile::{Passwords, ServerConfig, ServerTlsKey, TlsKeyKind};
use crate::setup::authority::files::{CERTIFICATE, DIR, KEY};

/// The names of client templates: angristan's and Nyr's installers.
const TEMPLATES: [&str; 2] = ["client-template.txt", "client-common.txt"];

/// The directories of easy-rsa PKIs below that of the server or the one above.
const PKIS: [&str; 3] = ["easy-rsa/pki", "pki", "easy-rsa/easyrsa3/pki"];

/// What a server needs to refuse downloads that are ended.
const GATE: &str = "\
# For `jeton revoke --downloads`, add to the configuration of the server:
#   script-security 2
#   tls-crypt-v2-verify \"/usr/bin/jeton gate\"
rules = \"FILE\"
";

/// How the server refuses certificates of downloads that are ended.
const CRL: &str = "\
# `crl-verify` of the server names it. The node adds the list of the authority in `ca_cert`.
crl = FILE
";

/// The same for the service of the packages, which cannot write to the directory of the server.
const SERVICE_CRL: &str = "\
# The service jeton-crl adds it to FILE, which `crl-verify` of the server names.
crl = \"/var/cache/jeton/crl.pem\"
";

const BY_HAND: &str = "leave out --openvpn, and set [profiles] in jeton.toml by hand";

/// An OpenVPN server whose profiles can be served.
#[derive(Debug)]
pub(crate) struct FoundServer {
    /// `[profiles]` in jeton.toml.
    pub(crate) section: String,
    /// A new client template for the directory of jeton.toml, if the server's is missing or not
    /// sufficient.
    pub(crate) template: Option<Zeroizing<String>>,
    /// The PKI of its clients.
    pub(crate) pki: PathBuf,
    /// The file with the lists of revoked certificates, if it has one.
    pub(crate) crl: Option<PathBuf>,
    /// A new authority for `source = "issue"`.
    pub(crate) authority: Option<NewAuthority>,
}

impl FoundServer {
    /// Returns what was found, for the operator to check, and what is possible. `config` is the
    /// option that names the configuration.
    pub(crate) fn summary(&self, config: &str) -> String {
        let lines = self.section.lines().take_while(|line| !line.is_empty()).skip(1);
        let lines: Vec<_> = lines.map(|line| line.trim_start_matches("# ")).collect();
        let remark = match (&self.authority, &self.crl) {
            (None, _) if self.pki.join(CERTIFICATE).is_file() => format!(
                "\nEach download could have a certificate of its own: jeton ca new{config} --parent {}\n",
                self.pki.display()
            ),
            (Some(_), None) => {
                "\nThe server has no `crl-verify FILE`, so it refuses no certificate that is ended:\n\
                 docs/guide/authority.md says how to change that.\n"
                    .to_owned()
            }
            (None, _) | (Some(_), Some(_)) => String::new(),
        };
        format!("\nProfiles, as jeton.toml now has them:\n  {}\n{remark}", lines.join("\n  "))
    }
}

/// Finds the server whose configuration, or its directory, is at `path`. Clients connect to `host`
/// if no template says otherwise. If it `issues` certificates, the caller adds the authority.
pub(crate) fn find(
    path: &Path,
    host: &str,
    issues: bool,
    layout: &Layout,
) -> Result<FoundServer, Failure> {
    let path = std::path::absolute(path).map_err(|error| unreadable(path, &error))?;
    let (file, server) = configuration(&path)?;
    let dir = file.parent().unwrap_or(&path);
    let near: Vec<_> = std::iter::once(dir).chain(dir.parent()).collect();
    let pki = find_pki(&near, &server).ok_or_else(|| {
        let what = "no easy-rsa PKI, which is a directory with index.txt and issued, is near";
        Failure::say(format!("{what} {}", dir.display()), BY_HAND)
    })?;
    check_authority(&file, &server, &pki)?;
    let known = near.iter().flat_map(|dir| TEMPLATES.map(|name| dir.join(name)));
    let found = known.into_iter().find(|template| template.is_file());
    let new_template = template((&file, &server), &pki, found.as_deref(), host)?;
    let template = found.filter(|_| new_template.is_none());

    let mut lines = vec!["[profiles]".to_owned(), format!("# Found by {}.", file.display())];
    if issues {
        lines.push(issuing(&server)?);
    } else {
        lines.push(format!("source = \"easy-rsa\"\npki = {}", quoted(&pki)?));
    }
    let template = template.unwrap_or_else(|| TEMPLATES[0].into());
    lines.push(format!("template = {}", quoted(&template)?));
    if is_without_authority(&server) {
        lines.push("# The server lists the fingerprints of its clients.".to_owned());
        lines.push(format!("fingerprints = {}", quoted(&file)?));
    }
    lines.extend(match &server.tls_key {
        None => None,
        Some(key) if key.has_no_direction => Some("# The template has the TLS key.".to_owned()),
        Some(key) => {
            Some(format!("{} = {}", setting(key.kind), quoted(&key_file(&file, &pki, key))?))
        }
    });
    lines.push(match server.passwords {
        Passwords::None => {
            "# The server checks certificates only.\npasswords = \"none\"\n".to_owned()
        }
        Passwords::AskedWithCertificate => {
            "# The server checks passwords and certificates.\npasswords = \"with-certificate\"\n"
                .to_owned()
        }
        Passwords::Asked => "passwords = \"asked\"\n".to_owned(),
    });
    let crl = server.crl.as_ref().map(|crl| without_link(file.with_file_name(crl)));
    let crl_setting = if layout.service { SERVICE_CRL } else { CRL };
    lines.extend(gate(&server, crl.as_deref().filter(|_| issues), crl_setting)?);
    let section = lines.join("\n");
    Ok(FoundServer { section, template: new_template, pki, crl, authority: None })
}

/// Returns the file that `path` leads to, if that is a symbolic link. jeton replaces no link.
fn without_link(path: PathBuf) -> PathBuf {
    if path.is_symlink() { fs::canonicalize(&path).unwrap_or(path) } else { path }
}

/// Returns `[gate]`, if it has a setting. `crl` is the file of revoked certificates that the node
/// keeps current, by the lines `crl_setting`.
fn gate(
    server: &ServerConfig,
    crl: Option<&Path>,
    crl_setting: &str,
) -> Result<Option<String>, Failure> {
    let mut lines = String::new();
    if server.tls_key.as_ref().is_some_and(|key| key.kind == TlsKeyKind::CryptV2Server) {
        lines.push_str(&GATE.replace("FILE", GATE_RULES));
    }
    if let Some(crl) = crl {
        lines.push_str(&crl_setting.replace("FILE", &quoted(crl)?));
    }
    Ok((!lines.is_empty()).then(|| format!("[gate]\n{lines}")))
}

/// Returns the lines for an authority that issues a certificate for each download.
fn issuing(server: &ServerConfig) -> Result<String, Failure> {
    if is_without_authority(server) {
        return Err(Failure::say(
            "this OpenVPN server has no authority: it lists the fingerprints of its clients",
            "leave out --issue",
        ));
    }
    let duplicate_cn = if server.duplicate_cn { "\nduplicate_cn = true" } else { "" };
    Ok(format!(
        "source = \"issue\"\nca_cert = \"{DIR}/{CERTIFICATE}\"\nca_key = \"{DIR}/{KEY}\"{duplicate_cn}"
    ))
}

/// Returns the configuration beside a template that has a TLS key, and the setting for that.
pub(crate) fn tls_key_beside(template: &Path) -> Option<(PathBuf, &'static str)> {
    let (file, server) = configuration(template.parent()?).ok()?;
    Some((file, setting(server.tls_key?.kind)))
}

fn is_without_authority(server: &ServerConfig) -> bool {
    server.ca.is_none() && server.has_fingerprints()
}

/// Returns the PKI beside the authority's certificate, or else the first one `near` the server.
fn find_pki(near: &[&Path], server: &ServerConfig) -> Option<PathBuf> {
    let ca = server.ca.as_ref().zip(near.first());
    let of_ca = ca.and_then(|(ca, dir)| Some(dir.join(ca).parent()?.to_owned()));
    let below = near.iter().flat_map(|dir| PKIS.map(|name| dir.join(name)));
    of_ca.into_iter().chain(below).find(|pki| {
        let has_index = pki.join("index.txt").is_file() || is_without_authority(server);
        has_index && pki.join("issued").is_dir()
    })
}

/// Rejects a PKI whose clients the server would not accept. What cannot be read is not checked: the
/// configuration of a container has other paths.
fn check_authority(config: &Path, server: &ServerConfig, pki: &Path) -> Result<(), Failure> {
    let Some(trusted) = server.ca.as_ref().map(|ca| config.with_file_name(ca)) else {
        return Ok(());
    };
    let public_keys = |path: &Path| -> Vec<_> {
        let certificates = CertificateDer::pem_file_iter(path).into_iter().flatten().flatten();
        let certificates = certificates.filter_map(|der| Certificate::from_der(&der).ok());
        certificates.map(|one| one.tbs_certificate().subject_public_key_info().clone()).collect()
    };
    let (of_server, of_pki) = (public_keys(&trusted), public_keys(&pki.join(CERTIFICATE)));
    if of_server.is_empty() || of_pki.is_empty() || of_pki.iter().any(|key| of_server.contains(key))
    {
        return Ok(());
    }
    let (pki, trusted) = (pki.display(), trusted.display());
    Err(Failure::say(format!("{pki} is not the PKI of the server's authority, {trusted}"), BY_HAND))
}

/// Returns the text of a new client template, unless the one that was `found` is sufficient.
fn template(
    (config, server): (&Path, &ServerConfig),
    pki: &Path,
    found: Option<&Path>,
    host: &str,
) -> Result<Option<Zeroizing<String>>, Failure> {
    let read = |path: &Path| {
        fs::read_to_string(path).map(Zeroizing::new).map_err(|error| unreadable(path, &error))
    };
    let key = server.tls_key.as_ref().filter(|key| key.has_no_direction);
    let text = match (found, key) {
        (Some(_), None) => return Ok(None),
        (Some(found), Some(_)) => read(found)?,
        (None, _) => server.client_template(host).into(),
    };
    // `tls_auth` adds a direction.
    let Some(key) = key else { return Ok(Some(text)) };
    let file = key_file(config, pki, key);
    let key = TlsKeyKind::Auth
        .key_in(&read(&file)?)
        .ok_or_else(|| Failure::say(format!("{} contains no TLS key", file.display()), BY_HAND))?;
    let key = key.as_str();
    Ok(Some(format!("{}\n<tls-auth>\n{key}</tls-auth>\n", text.trim_end()).into()))
}

/// Returns the file with the TLS key, which may be the server's configuration.
fn key_file(config: &Path, pki: &Path, key: &ServerTlsKey) -> PathBuf {
    let Some(file) = key.file.as_ref().map(Path::new) else { return config.to_owned() };
    let path = config.with_file_name(file);
    // The configuration of a container has other paths.
    let name = file.file_name().unwrap_or_default();
    let near = [path.clone(), config.with_file_name(name), pki.join(name)];
    near.into_iter().find(|path| path.is_file()).unwrap_or(path)
}

/// Returns the configuration file at `path` or in that directory.
fn configuration(path: &Path) -> Result<(PathBuf, ServerConfig), Failure> {
    let read = |file: &Path| {
        let text = fs::read_to_string(file).map_err(|error| unreadable(file, &error))?;
        Ok::<_, Failure>(ServerConfig::parse(&text))
    };
    let metadata = fs::metadata(path).map_err(|error| unreadable(path, &error))?;
    if !metadata.is_dir() {
        let found = read(path)?.map(|server| (path.to_owned(), server));
        let what = format!("{} is not the configuration of an OpenVPN server", path.display());
        return found
            .ok_or_else(|| Failure::say(what, "name the file that the server is started with"));
    }
    let entries = fs::read_dir(path).map_err(|error| unreadable(path, &error))?;
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "conf"));
    files.sort();
    let mut found = Vec::new();
    for file in files {
        if let Some(server) = read(&file)? {
            found.push((file, server));
        }
    }
    if found.len() > 1 {
        let names: Vec<_> = found.iter().map(|(file, _)| file.display().to_string()).collect();
        return Err(Failure::say(
            format!("{} has several servers: {}", path.display(), names.join(", ")),
            "name one of these files with --openvpn",
        ));
    }
    found.pop().ok_or_else(|| {
        let what = format!("{} has no configuration of an OpenVPN server", path.display());
        Failure::say(what, "name the file that the server is started with, such as server.conf")
    })
}

/// Returns the setting of `[profiles]` for a TLS key.
const fn setting(kind: TlsKeyKind) -> &'static str {
    match kind {
        TlsKeyKind::Auth => "tls_auth",
        TlsKeyKind::Crypt => "tls_crypt",
        TlsKeyKind::CryptV2Client => "tls_crypt_v2",
        TlsKeyKind::CryptV2Server => "tls_crypt_v2_server",
    }
}

/// Returns a path as a string of TOML, which JSON's strings are, too.
fn quoted(path: &Path) -> Result<String, Failure> {
    let text = path.to_str().and_then(|path| serde_json::to_string(path).ok());
    text.ok_or_else(|| Failure::say(format!("{} is not UTF-8", path.display()), BY_HAND))
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    let hint = if error.kind() == io::ErrorKind::PermissionDenied {
        "run this as root, or as the user of the server"
    } else {
        "name the server's configuration or its directory, such as /etc/openvpn/server"
    };
    Failure::say(format!("cannot read {}: {error}", path.display()), hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(path: &Path, host: &str, issues: bool) -> Result<FoundServer, Failure> {
        super::find(path, host, issues, &Layout::in_one(path))
    }

    const SERVER: &str = "tls-server\nserver 10.8.0.0 255.255.255.0\nca ca.crt\nport 1195\n";

    fn write(dir: &Path, name: &str, text: &str) {
        let path = dir.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    #[test]
    fn finds_the_files_of_an_installer() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path();
        write(dir, "server/server.conf", &format!("{SERVER}tls-crypt-v2 v2.key\n"));
        write(dir, "server/easy-rsa/pki/index.txt", "");
        fs::create_dir(dir.join("server/easy-rsa/pki/issued")).unwrap();
        write(dir, "server/client-template.txt", "client\n");
        let found = find(&dir.join("server"), "h", false).unwrap();
        let at = dir.join("server");
        let at = at.display();
        assert_eq!(
            found.section,
            format!(
                "[profiles]\n# Found by {at}/server.conf.\nsource = \"easy-rsa\"\n\
                 pki = \"{at}/easy-rsa/pki\"\ntemplate = \"{at}/client-template.txt\"\n\
                 tls_crypt_v2_server = \"{at}/v2.key\"\n\
                 # The server checks certificates only.\npasswords = \"none\"\n\n[gate]\n{}",
                GATE.replace("FILE", GATE_RULES)
            )
        );
        assert!(found.template.is_none());
        let summary = found.summary("");
        assert!(summary.contains("  Found by ") && summary.contains("  passwords = \"none\"\n"));
    }

    #[test]
    fn writes_a_template_if_there_is_none() {
        let temp = tempfile::tempdir().unwrap();
        write(temp.path(), "openvpn.conf", &SERVER.replace("ca.crt", "pki/ca.crt"));
        write(temp.path(), "pki/index.txt", "");
        fs::create_dir(temp.path().join("pki/issued")).unwrap();
        let found = find(temp.path(), "vpn.example.com", false).unwrap();
        assert!(found.section.contains("template = \"client-template.txt\""), "{}", found.section);
        assert!(found.template.unwrap().contains("remote vpn.example.com 1195\n"));
    }

    #[test]
    fn finds_a_server_without_an_authority() {
        let temp = tempfile::tempdir().unwrap();
        write(temp.path(), "server.conf", "tls-server\ncert server.crt\npeer-fingerprint 00\n");
        fs::create_dir_all(temp.path().join("easy-rsa/pki/issued")).unwrap();
        let section = find(temp.path(), "h", false).unwrap().section;
        let line = format!("fingerprints = \"{}/server.conf\"", temp.path().display());
        assert!(section.contains(&line), "{section}");
    }

    #[test]
    fn names_a_new_authority_and_the_list_that_the_server_reads() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path();
        write(dir, "server.conf", &format!("{SERVER}duplicate-cn\ncrl-verify crl.pem\n"));
        write(dir, "easy-rsa/pki/index.txt", "");
        fs::create_dir(dir.join("easy-rsa/pki/issued")).unwrap();
        let found = find(dir, "h", true).unwrap();
        let lines = "source = \"issue\"\nca_cert = \"ca/ca.crt\"\nca_key = \"ca/ca.key\"\n\
                     duplicate_cn = true\ntemplate = ";
        assert!(found.section.contains(lines), "{}", found.section);
        assert!(!found.section.contains("pki ="), "{}", found.section);
        let gate =
            format!("\n[gate]\n{}", CRL.replace("FILE", &quoted(&dir.join("crl.pem")).unwrap()));
        assert!(found.section.ends_with(&gate), "{}", found.section);
        write(dir, "easy-rsa/pki/crl.pem", "");
        std::os::unix::fs::symlink("easy-rsa/pki/crl.pem", dir.join("crl.pem")).unwrap();
        assert!(find(dir, "h", true).unwrap().crl.unwrap().ends_with("pki/crl.pem"));
        write(dir, "server.conf", "tls-server\ncert server.crt\npeer-fingerprint 00\n");
        assert!(find(dir, "h", true).unwrap_err().to_string().contains("has no authority"));
    }

    #[test]
    fn a_template_has_a_tls_key_without_a_direction() {
        let key = "-----BEGIN OpenVPN Static key V1-----\nab\n-----END OpenVPN Static key V1-----";
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path();
        write(dir, "server.conf", &format!("{SERVER}tls-auth ta.key\n"));
        write(dir, "ta.key", &format!("#\n# 2048 bit\n#\n{key}\n"));
        write(dir, "easy-rsa/pki/index.txt", "");
        fs::create_dir(dir.join("easy-rsa/pki/issued")).unwrap();
        write(dir, "client-template.txt", "client\nremote h 1\n");
        let found = find(dir, "h", false).unwrap();
        assert!(found.section.contains("template = \"client-template.txt\""), "{}", found.section);
        assert!(!found.section.contains("tls_auth ="), "{}", found.section);
        let expected = format!("client\nremote h 1\n<tls-auth>\n{key}\n</tls-auth>\n");
        assert_eq!(found.template.unwrap().as_str(), expected);
        write(dir, "ta.key", "not a key");
        let failure = find(dir, "h", false).unwrap_err().to_string();
        assert!(failure.contains("ta.key contains no TLS key"), "{failure}");
        // With a direction, the template of the installer is sufficient.
        write(dir, "server.conf", &format!("{SERVER}tls-auth ta.key 0\n"));
        let found = find(dir, "h", false).unwrap();
        assert!(found.section.contains("tls_auth = \"") && found.template.is_none());
    }

    #[test]
    fn rejects_a_pki_of_another_authority() {
        let temp = tempfile::tempdir().unwrap();
        let (dir, now) = (temp.path(), crate::token::UnixSeconds::new(1_790_000_000));
        let root = || NewAuthority::root("a root", now, now.plus(100)).unwrap().certificates;
        let (own, other) = (root(), root());
        write(dir, "server.conf", SERVER);
        write(dir, "pki/index.txt", "");
        write(dir, "pki/issued/alice.crt", "");
        write(dir, "pki/ca.crt", &own);
        write(dir, "ca.crt", &other);
        let failure = find(dir, "h", false).unwrap_err().to_string();
        assert!(failure.contains("is not the PKI of the server's authority"), "{failure}");
        write(dir, "ca.crt", &(other + &own));
        find(dir, "h", false).unwrap();
    }

    #[test]
    fn says_what_it_cannot_find() {
        let temp = tempfile::tempdir().unwrap();
        let why = || find(temp.path(), "h", false).unwrap_err().to_string();
        assert!(why().contains("has no configuration"), "{}", why());
        write(temp.path(), "a.conf", SERVER);
        assert!(why().contains("no easy-rsa PKI"), "{}", why());
        write(temp.path(), "b.conf", SERVER);
        assert!(why().contains("several servers"), "{}", why());
        fs::remove_file(temp.path().join("b.conf")).unwrap();
        write(temp.path(), "client.ovpn", "client\n");
        let file = find(&temp.path().join("client.ovpn"), "h", false).unwrap_err().to_string();
        assert!(file.contains("is not the configuration"), "{file}");
    }
}
