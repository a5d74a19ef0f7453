//! The CRL file of a server, with CRLs that real CAs have signed.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::process::{Command, Stdio};
use std::time::UNIX_EPOCH;

use jeton_core::keyring::encode_any_private;
use jeton_ledger::{DownloadSerial, RevokedDates};
use jeton_redeem::ca::{CertificateAuthority, NewAuthority};
use tempfile::TempDir;

use super::*;

const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);

/// The CRL of a PKI whose CA is unknown.
const OTHER: &str = include_str!("../../../../../tests/data/crl-version-1.pem");

/// A CA, and the directory of a server.
struct Site {
    ca: CertificateAuthority,
    dir: TempDir,
}

impl Site {
    /// All these CAs have the same name.
    fn new() -> Self {
        Self::named("jeton CA")
    }

    fn named(name: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let certificate = dir.path().join("ca.crt");
        let key = dir.path().join("ca.key");
        let new = NewAuthority::root(name, NOW.minus(1_000), NOW.plus(1_000)).unwrap();
        fs::write(&certificate, &new.certificates).unwrap();
        fs::write(&key, &*encode_any_private(&new.key, None).unwrap()).unwrap();
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
        Self { ca: CertificateAuthority::read(&certificate, &key, None, NOW).unwrap(), dir }
    }

    fn crl(&self, age: u64, serials: &[u8]) -> String {
        self.crl_dated(NOW.minus(age), serials)
    }

    fn crl_dated(&self, date: UnixSeconds, serials: &[u8]) -> String {
        let dates = RevokedDates { ended_at: NOW.minus(100), not_after: NOW.plus(500) };
        let serials = serials.iter().map(|serial| (DownloadSerial([*serial; 16]), dates));
        self.ca.crl(&serials.collect(), date).unwrap()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn file(&self) -> PathBuf {
        self.path("crl.pem")
    }

    fn text(&self) -> String {
        fs::read_to_string(self.file()).unwrap()
    }

    /// Overwrites the file, as another program does.
    fn write(&self, text: &str) {
        fs::write(self.file(), text).unwrap();
    }

    /// Configures a server that trusts this CA and `others`.
    fn trust(&self, others: &[&Self]) {
        let sites = others.iter().copied().chain([self]);
        let cas: String =
            sites.map(|site| fs::read_to_string(site.path("ca.crt")).unwrap()).collect();
        let lines = format!(
            "server 10.8.0.0 255.255.255.0\ndev tun\ncrl-verify crl.pem\n<ca>\n{cas}</ca>\n"
        );
        fs::write(self.path("server.conf"), lines).unwrap();
        jeton_openvpn::server::VpnServer::read(&self.path("server.conf")).unwrap();
    }

    /// Returns a writer that has just started.
    fn writer(&self) -> CrlWriter {
        let mut writer = CrlWriter::new(self.file());
        writer.configure(&EnforcementSettings {
            ca_cert: Some(self.path("ca.crt")),
            servers: vec![self.path("server.conf")],
            ..EnforcementSettings::default()
        });
        writer
    }

    /// Offers `crl` to a new writer.
    fn offer(&self, crl: &str) -> Result<(), Failure> {
        self.writer().update_with_pause(&self.path("ca.crt"), Some(crl), NOW, &mut || {})
    }
}

#[test]
fn keeps_each_byte_that_is_not_its_crl() {
    let site = Site::new();
    let theirs = format!(
        "# caf\u{e9}\r\n{OTHER}-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"
    );
    let first = site.crl(9, &[]);
    let second = site.crl(8, &[1]);
    site.write(&format!("{theirs}{first}the end"));

    site.offer(&second).unwrap();
    assert_eq!(site.text(), format!("{theirs}the end\n{second}"));
    let kept = fs::read_to_string(kept_path(&site.file())).unwrap();
    assert_eq!(kept, format!("jeton kept lists 1\n{second}{OTHER}"));
}

#[test]
fn the_copy_keeps_an_earlier_crl_of_a_pki_while_the_latest_lacks_one_of_its_revocations() {
    let (site, pki) = (Site::new(), Site::named("Easy-RSA CA"));
    site.trust(&[&pki]);
    let own = site.crl(9, &[]);
    let [first, more, fewer, other, all] =
        [(9, &[1][..]), (8, &[1, 2]), (7, &[2]), (6, &[2, 3]), (5, &[1, 2, 3])]
            .map(|(age, serials)| pki.crl(age, serials));
    for (written, earlier) in
        [(&first, ""), (&more, ""), (&fewer, more.as_str()), (&other, &more), (&all, "")]
    {
        site.write(written);
        site.offer(&own).unwrap();
        assert_eq!(site.text(), format!("{written}{own}"));
        let kept = fs::read_to_string(kept_path(&site.file())).unwrap();
        let (crls, _signers) = kept.split_once("-----BEGIN CERTIFICATE").unwrap();
        assert_eq!(crls, format!("jeton kept lists 1\n{own}{written}{earlier}"));
    }
}

#[test]
fn keeps_the_mode_and_the_hard_links_of_the_file() {
    let site = Site::new();
    let mut writer = site.writer();
    site.write(OTHER);
    fs::set_permissions(site.file(), fs::Permissions::from_mode(0o640)).unwrap();
    writer.update(Some(&site.crl(9, &[])), NOW).unwrap();

    // Even the copy is deleted.
    let before = site.text();
    fs::remove_file(site.file()).unwrap();
    fs::remove_file(kept_path(&site.file())).unwrap();
    writer.restore(NOW);
    assert_eq!(site.text(), before);
    assert_eq!(fs::metadata(site.file()).unwrap().mode() & 0o777, 0o640);

    let own = site.crl(8, &[1]);
    fs::hard_link(site.file(), site.path("link")).unwrap();
    site.offer(&own).unwrap();
    assert_eq!(fs::read_to_string(site.path("link")).unwrap(), format!("{OTHER}{own}"));
}

#[test]
fn leaves_a_file_alone_that_it_cannot_extend() {
    let site = Site::new();
    let own = site.crl(9, &[1]);
    let reason = |crl: &str| site.offer(crl).unwrap_err().reason().to_owned();

    site.write(OTHER);
    assert_eq!(reason("<html>"), CaError::NoCrl.to_string());
    assert!(reason(&Site::new().crl(9, &[])).contains("did not sign"));
    let expired = site.writer().update(Some(&own), NOW.plus(2_000));
    assert!(expired.unwrap_err().cause.contains("expired"));
    fs::write(kept_path(&site.file()), "jeton kept lists 2\n").unwrap();
    assert!(reason(&own).contains("newer jeton"));
    assert_eq!(site.text(), OTHER);

    fs::rename(site.file(), site.path("real")).unwrap();
    symlink("real", site.file()).unwrap();
    assert!(reason(&own).contains("symbolic link"));
}

#[test]
fn does_not_hide_the_loss_of_a_crl_that_it_has_never_seen() {
    let site = Site::new();
    site.trust(&[&Site::named("PKI")]);
    for left in ["", "<html>502</html>", &OTHER[..100]] {
        site.write(left);
        let failure = site.offer(&site.crl(9, &[1])).unwrap_err();
        assert!(failure.reason().contains("cannot restore"), "{failure}");
        assert_eq!(site.text(), left);
    }
}

#[test]
fn keeps_the_latest_crl_of_another_ca() {
    let pki = Site::named("PKI");
    let kept = pki.crl(50, &[7]);
    for (why, written, is_restored) in [
        ("emptied", String::new(), true),
        ("an error page", "<html>502</html>\n".to_owned(), true),
        ("an older CRL", pki.crl(60, &[]), true),
        ("a CRL from the future", pki.crl_dated(NOW.plus(60), &[]), true),
        ("another CA", OTHER.to_owned(), true),
        ("another CA of the same name", Site::named("PKI").crl(40, &[]), true),
        ("a newer CRL that lists less", pki.crl(40, &[]), false),
        ("a CRL of the same second", pki.crl(50, &[7, 8]), false),
    ] {
        for is_server_known in [true, false] {
            let site = Site::new();
            if is_server_known {
                site.trust(&[&pki]);
            }
            let own = site.crl(9, &[1]);
            site.write(&kept);
            site.offer(&own).unwrap();

            site.write(&written);
            site.offer(&own).unwrap();
            let restored = if is_restored { &kept } else { "" };
            assert_eq!(site.text(), format!("{written}{restored}{own}"), "{why}");
        }
    }
}

#[test]
fn restores_a_crl_only_while_the_server_may_trust_its_ca() {
    let site = Site::new();
    let retired = Site::named("retired");
    let own = site.crl(9, &[]);
    let retired_crl = retired.crl(50, &[7]);
    site.trust(&[&retired]);
    // The unknown CA may be an intermediate CA that the clients send.
    site.write(&format!("{retired_crl}{OTHER}"));
    site.offer(&own).unwrap();

    site.trust(&[]);
    site.offer(&own).unwrap();
    assert_eq!(site.text(), format!("{retired_crl}{OTHER}{own}"));
    site.write(&own);
    site.offer(&own).unwrap();
    assert_eq!(site.text(), format!("{OTHER}{own}"));
}

#[test]
fn restores_the_crls_of_its_present_and_its_former_ca_without_a_node() {
    let site = Site::new();
    let former = Site::new().crl(9, &[1]);
    let own = site.crl(8, &[2]);
    // The first installation was purged, with its copy.
    site.write(&former);
    site.offer(&own).unwrap();

    site.write(OTHER);
    site.writer().restore(NOW);
    assert_eq!(site.text(), format!("{OTHER}{former}{own}"));
}

/// Otherwise a slow copy into the file loses the PKI's CRL.
#[test]
fn waits_for_a_process_that_has_the_file_open_for_writing() {
    let site = Site::new();
    let own = site.crl(9, &[1]);
    let mut writer = site.writer();
    let output = File::create(site.file()).unwrap();
    let mut cat = Command::new("cat").stdin(Stdio::piped()).stdout(output).spawn().unwrap();

    let fault = writer.update(Some(&own), NOW).unwrap_err();
    assert!(fault.cause.starts_with(&format!("process {} ", cat.id())), "{fault:?}");
    cat.stdin.take().unwrap().write_all(OTHER.as_bytes()).unwrap();
    cat.wait().unwrap();
    writer.restore(NOW);
    assert_eq!(site.text(), format!("{OTHER}{own}"));
}

#[test]
fn recovers_what_an_invisible_process_writes_to_the_replaced_file() {
    let site = Site::new();
    let own = site.crl(9, &[1]);
    let mut writer = site.writer();
    // The writer does not look at its own process.
    let mut replaced = File::create(site.file()).unwrap();
    writer.update(Some(&own), NOW).unwrap();
    writer.update(Some(&own), NOW).unwrap();

    replaced.write_all(OTHER.as_bytes()).unwrap();
    writer.restore(NOW);
    assert_eq!(site.text(), format!("{OTHER}{own}"));
}

#[test]
fn repairs_a_file_only_once_its_writer_has_abandoned_it() {
    let site = Site::new();
    let own = site.crl(9, &[1]);
    let mut writer = site.writer();
    site.write(OTHER);
    site.offer(&own).unwrap();

    let fragment = &OTHER[..100];
    site.write(fragment);
    let written_at = UNIX_EPOCH + Duration::from_secs(NOW.get());
    File::open(site.file()).unwrap().set_modified(written_at).unwrap();
    writer.update(Some(&own), NOW.plus(ABANDONED_AFTER_S - 1)).unwrap_err();
    assert_eq!(site.text(), fragment);

    writer.restore(NOW.plus(ABANDONED_AFTER_S));
    assert_eq!(site.text(), format!("{OTHER}{own}"));
    assert_eq!(fs::read_to_string(damaged_path(&site.file())).unwrap(), fragment);
    assert!(writer.alarm(NOW).unwrap().cause.contains("damaged"));
    fs::remove_file(damaged_path(&site.file())).unwrap();
    assert_eq!(writer.alarm(NOW), None);
}

#[test]
fn has_lost_revocations_adopted_and_confirms_nothing_new_meanwhile() {
    let site = Site::new();
    let held = site.crl(9, &[1]);
    let mut writer = site.writer();
    site.offer(&held).unwrap();
    fs::remove_file(site.file()).unwrap();

    writer.update(Some(&site.crl(8, &[2])), NOW).unwrap_err();
    assert_eq!(site.text(), held);
    assert_eq!(writer.crls_to_adopt(), [held]);

    let both = site.crl(7, &[1, 2]);
    writer.update(Some(&both), NOW).unwrap();
    assert_eq!(site.text(), both);
    assert!(writer.crls_to_adopt().is_empty());
    assert_eq!(writer.revoked_suffixes().len(), 2);
}

#[test]
fn replaces_a_crl_from_the_future_with_an_alarm() {
    let site = Site::new();
    let mut writer = site.writer();
    let earlier = site.crl(200, &[1]);
    let then = NOW.minus(100);
    site.offer(&site.crl(0, &[1])).unwrap();

    writer.update(Some(&earlier), then).unwrap();
    assert_eq!(site.text(), earlier);
    assert!(writer.alarm(then).is_some() && writer.alarm(then.plus(ALARM_S)).is_none());
}

#[test]
fn keeps_the_crl_that_an_installer_copies_into_the_file_meanwhile() {
    let site = Site::new();
    let own = site.crl(9, &[]);
    // `cp` creates the file, and then writes it.
    let mut steps = ["", OTHER].into_iter();
    let mut copy = || steps.next().into_iter().for_each(|text| site.write(text));
    site.writer().update_with_pause(&site.path("ca.crt"), Some(&own), NOW, &mut copy).unwrap();
    assert_eq!(site.text(), format!("{OTHER}{own}"));
}

#[test]
fn a_file_of_the_same_length_gets_another_second() {
    let site = Site::new();
    site.write("one");
    let mut file = SharedFile::new(site.file());
    let reading = file.read().unwrap();
    file.replace(&reading, b"two", &mut || {}).unwrap();
    assert_ne!(fs::metadata(site.file()).unwrap().mtime(), reading.metadata.unwrap().mtime());
}

#[test]
fn reads_unchanged_files_again_for_another_crl_or_after_a_minute() {
    let mut writer = Site::new().writer();
    assert!(!writer.is_up_to_date(None, NOW));
    writer.completed = Some(CompletedUpdate { offered: Some("a".to_owned()), at: NOW });
    for (offered, now, is_up_to_date) in [
        (Some("a"), NOW, true),
        (None, NOW.plus(59), true),
        (Some("b"), NOW, false),
        (None, NOW.plus(60), false),
        (None, NOW.minus(1), false),
    ] {
        assert_eq!(writer.is_up_to_date(offered, now), is_up_to_date, "{offered:?} {now}");
    }
}

#[test]
fn writes_nothing_without_the_certificate_of_its_ca() {
    let site = Site::new();
    let fault = CrlWriter::new(site.file()).update(Some(&site.crl(9, &[1])), NOW).unwrap_err();
    assert!(fault.kind == ServerFaultKind::Finding && !site.file().exists());
}

#[test]
fn gives_up_if_another_program_keeps_changing_the_file() {
    let site = Site::new();
    let mut text = OTHER.to_owned();
    let mut change = || {
        text.push('\n');
        site.write(&text);
    };
    let own = site.crl(9, &[1]);
    let result =
        site.writer().update_with_pause(&site.path("ca.crt"), Some(&own), NOW, &mut change);
    assert!(result.unwrap_err().reason().contains("keeps changing"));
    assert_eq!(site.text(), format!("{OTHER}{}", "\n".repeat(ATTEMPTS)));
}

#[test]
fn a_file_that_it_cannot_write_is_enough_only_if_it_has_each_revocation() {
    let site = Site::new();
    site.offer(&site.crl(9, &[1])).unwrap();
    // Even root cannot write the file while all its temporary names are taken.
    let _others: Vec<_> =
        std::iter::from_fn(|| durable::write_beside(&site.file(), 0o644, b"").ok()).collect();

    let mut writer = site.writer();
    let newer = site.crl(8, &[1]);
    writer.update(Some(&newer), NOW).unwrap();
    writer.unwritten_since = Some(Instant::now() - UNWRITTEN_MAX - STABLE_AFTER);
    writer.update(Some(&newer), NOW).unwrap_err();
    site.offer(&site.crl(7, &[1, 2])).unwrap_err();
}

#[test]
fn keeps_a_damaged_file_only_for_its_owner() {
    let site = Site::new();
    let own = site.crl(9, &[1]);
    site.write(OTHER);
    site.offer(&own).unwrap();
    site.write(&OTHER[..100]);
    File::open(site.file()).unwrap().set_modified(UNIX_EPOCH).unwrap();

    let mut writer = site.writer();
    writer.update(Some(&own), NOW).unwrap();
    assert_eq!(damaged_path(&site.file()).metadata().unwrap().mode() & 0o777, 0o600);
    assert!(writer.alarm(NOW.plus(3_599)).is_some() && writer.alarm(NOW.plus(3_600)).is_none());
}

#[test]
fn notes_a_gap_only_if_the_file_has_lost_something_that_it_had() {
    for (keeps_own, keeps_other, restarts, gaps) in [
        (true, true, false, 0),
        (true, true, true, 0),
        (false, true, false, 1),
        (false, true, true, 1),
        (true, false, false, 1),
    ] {
        let site = Site::new();
        let (mut writer, own) = (site.writer(), site.crl(9, &[1]));
        site.write(OTHER);
        writer.update(Some(&own), NOW).unwrap();

        let [own, other] = [(keeps_own, &*own), (keeps_other, OTHER)]
            .map(|(is_kept, text)| if is_kept { text } else { "" });
        site.write(&format!("{own}{other}"));
        if restarts {
            writer = site.writer();
        }
        // A new revocation is no gap.
        writer.update(Some(&site.crl(8, &[1, 2])), NOW).unwrap();
        let found = crate::people::connections::gaps_of(&site.file());
        assert_eq!(found.len(), gaps, "{keeps_own} {keeps_other} {restarts}");
        assert!(found.iter().all(|gap| gap.from <= gap.until));
    }
}
