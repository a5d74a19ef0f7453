//! Passwords, scripts, and the rules that depend on the common name.

use super::site::Site;
use super::{Case, absent, fault, stops, warning};
use crate::findings::FindingName::{
    CertificateRequired, ClientConfigUnreadable, CodeNotAsked, NameRulesBypassed, PasswordRequired,
    PasswordUnchecked, ScriptCannotRun, UserNotAdmitted,
};

const PAM: &str = "plugin auth-pam.so";
const EXCLUSIVE: &str = "ccd-exclusive";

/// Gives the server `lines`, and a `client-config-dir` with an empty `file`.
fn ccd(site: &Site, file: &str, lines: &str) {
    site.write(&format!("ccd/{file}"), "");
    site.server(&format!("client-config-dir ccd\n{lines}"));
}

/// Does the same as [`ccd`], where each device has a common name of its own.
fn ccd_with_devices(site: &mut Site, file: &str, lines: &str) {
    site.issue();
    ccd(site, file, lines);
}

/// Gives the running server a script with this `mode`.
fn script(site: &mut Site, mode: u32, lines: &str) {
    site.write("admit", "");
    site.chmod("admit", mode);
    site.server(&format!("user daemon\nclient-connect admit\n{lines}"));
    site.running();
}

fn pam(site: &Site, arguments: &str) {
    site.both(&format!("{PAM} {arguments}"), "auth-user-pass");
}

pub(super) const CASES: &[Case] = &[
    stops(PasswordRequired, "a plugin checks", |site| site.server(PAM)),
    absent(PasswordRequired, "the profile asks", |site| site.both(PAM, "auth-user-pass")),
    absent(PasswordRequired, "passwords are optional", |site| {
        site.server(PAM);
        site.server("auth-user-pass-optional");
    }),
    warning(CodeNotAsked, "a quoted prompt", |site| pam(site, "\"vpn 'Your code' OTP\""))
        .saying("static-challenge"),
    warning(CodeNotAsked, "separate arguments", |site| pam(site, "vpn login USERNAME pin OTP")),
    warning(CodeNotAsked, "openvpn-otp", |site| {
        site.both("plugin openvpn-otp.so password_is_cr=1", "auth-user-pass");
    }),
    absent(CodeNotAsked, "the password is the code", |site| pam(site, "\"OTP OTP PASSWORD\"")),
    absent(CodeNotAsked, "the profile asks", |site| {
        pam(site, "vpn pin OTP");
        site.profile("static-challenge PIN 0");
    }),
    warning(PasswordUnchecked, "nothing checks", |site| site.profile("auth-user-pass")),
    absent(PasswordUnchecked, "a plugin checks", |site| site.both(PAM, "auth-user-pass")),
    absent(PasswordUnchecked, "an unknown plugin", |site| site.both("plugin x", "auth-user-pass")),
    stops(CertificateRequired, "no certificate", |site| site.profile_without("cert")),
    absent(CertificateRequired, "certificates are optional", |site| {
        site.profile_without("cert");
        site.server("verify-client-cert optional");
    }),
    absent(CertificateRequired, "a smart card", |site| {
        site.profile_without("cert");
        site.profile("pkcs11-id card");
    }),
    stops(ScriptCannotRun, "scripts are forbidden", |site| script(site, 0o755, "")),
    stops(ScriptCannotRun, "not executable", |site| script(site, 0o644, "script-security 2")),
    warning(ScriptCannotRun, "the server is not running", |site| site.server("tls-verify gone")),
    absent(ScriptCannotRun, "the script runs", |site| script(site, 0o755, "script-security 2")),
    stops(ClientConfigUnreadable, "a closed directory admits no user", |site| {
        ccd(site, "alice", "user daemon\nccd-exclusive");
        site.chmod("ccd", 0o700);
    }),
    warning(ClientConfigUnreadable, "one closed file", |site| {
        ccd(site, "bob", "user daemon");
        site.chmod("ccd/bob", 0o600);
    }),
    absent(ClientConfigUnreadable, "open files", |site| ccd(site, "alice", "user daemon")),
    stops(NameRulesBypassed, "only known names", |site| ccd_with_devices(site, "bob", EXCLUSIVE))
        .saying("such as bob"),
    absent(NameRulesBypassed, "the file of a router", |site| ccd_with_devices(site, "router", "")),
    fault(NameRulesBypassed, "all other names are disabled", |site| {
        ccd_with_devices(site, "bob", "");
        site.write("ccd/DEFAULT", "disable\n");
    }),
    warning(NameRulesBypassed, "a script", |site| {
        ccd_with_devices(site, "DEFAULT", "learn-address x");
    }),
    absent(NameRulesBypassed, "a file for all", |site| ccd_with_devices(site, "DEFAULT", "")),
    absent(NameRulesBypassed, "a device's file", |site| ccd_with_devices(site, "bob.4f3c2a10", "")),
    absent(NameRulesBypassed, "the login names the user", |site| {
        ccd_with_devices(site, "bob", "username-as-common-name");
    }),
    absent(NameRulesBypassed, "devices have the user's name", |site| {
        ccd_with_devices(site, "bob", "");
        site.has_plain_names = true;
    }),
    stops(UserNotAdmitted, "alice has no file", |site| ccd(site, "bob", EXCLUSIVE)),
    absent(UserNotAdmitted, "alice has a file", |site| ccd(site, "alice", EXCLUSIVE)),
    absent(UserNotAdmitted, "no file is needed", |site| ccd(site, "bob", "")),
    warning(UserNotAdmitted, "alice is disabled", |site| {
        site.users.insert("bob", site.ca.client("bob"));
        ccd(site, "alice", "");
        site.write("ccd/alice", "disable\n");
    }),
    absent(UserNotAdmitted, "only the other users are disabled", |site| {
        ccd(site, "alice", "");
        site.write("ccd/DEFAULT", "disable\n");
    }),
];

#[test]
fn certificates_are_issued_only_for_names_that_the_server_admits() {
    for (lines, names, prefix) in [
        ("ccd-exclusive", Some("alice"), ""),
        ("verify-x509-name Staff- name-prefix", None, "Staff-"),
        ("verify-x509-name bob name", Some("bob"), ""),
        ("ccd-exclusive\nverify-x509-name CN=alice", Some("alice"), ""),
        ("ccd-exclusive\nverify-x509-name CN=bob", Some(""), ""),
        ("ccd-exclusive\nusername-as-common-name", None, ""),
    ] {
        let mut site = Site::new();
        ccd_with_devices(&mut site, "alice", lines);
        site.has_plain_names = true;

        let admission = site.examine().stops.admissions.remove(0);
        let admitted = admission.names.map(|names| Vec::from_iter(names).join(" "));
        assert_eq!(admitted.as_deref(), names, "{lines}");
        assert_eq!(admission.prefix, prefix, "{lines}");
    }
}
