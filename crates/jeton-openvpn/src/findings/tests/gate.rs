//! Whether the server asks the gate, and the gate can answer.

use super::{Case, Site, absent, fault, stops, warning};
use crate::findings::FindingName::{GateCannotRun, GateMissing, GateRulesUnread, GateTmpDirFull, OwnKeyCheck};

const SERVER_KEY: &str =
    include_str!("../../../../../tests/data/unsafe-test-tls-crypt-v2-server.key");

pub(super) const CASES: &[Case] = &[
    fault(GateMissing, "no command", use_device_keys).saying("tls-crypt-v2-verify"),
    fault(GateMissing, "another command", |site| {
        add_gate(site);
        site.server("tls-crypt-v2-verify \"program other\"");
    })
    .saying("run `jeton setup`"),
    warning(OwnKeyCheck, "it judges all keys", |site| verify_with(site, &["program"]))
        .saying("as PiVPN's script does"),
    warning(OwnKeyCheck, "the gate overrides it", |site| verify_with(site, &["program", "jeton-gate.sh"]))
        .saying("does not run"),
    warning(OwnKeyCheck, "its line has changed", |site| verify_with(site, &["new", "jeton-gate.sh old"]))
        .saying("no longer names"),
    absent(OwnKeyCheck, "it gets the other keys", |site| verify_with(site, &["program", "jeton-gate.sh program"])),
    absent(OwnKeyCheck, "jeton makes no keys", |site| {
        verify_with(site, &["program"]);
        site.has_device_keys = false;
    }),
    absent(OwnKeyCheck, "there is only the gate", add_gate),
    absent(GateMissing, "the gate is asked", add_gate),
    absent(GateMissing, "all devices share a key", |site| {
        use_device_keys(site);
        site.has_device_keys = false;
    }),
    stops(GateCannotRun, "scripts are forbidden", |site| {
        add_gate(site);
        site.server("script-security 1");
    })
    .saying("add `script-security 2`"),
    stops(GateCannotRun, "the program is missing", |site| {
        add_gate(site);
        site.server("tls-crypt-v2-verify \"gone gate\"");
    }),
    stops(GateCannotRun, "the program is closed to the server's user", |site| {
        add_gate(site);
        site.chmod("program", 0o700);
    })
    .saying("chmod 755"),
    absent(GateCannotRun, "the program is open", add_gate),
    fault(GateRulesUnread, "closed to the server's user", |site| {
        add_gate(site);
        site.chmod("rules", 0o600);
    }),
    fault(GateRulesUnread, "the gate reads a file that nothing writes", |site| {
        add_gate(site);
        site.server("tls-crypt-v2-verify \"program gate --rules=other\"");
    }),
    absent(GateRulesUnread, "the gate reads the node's file", add_gate),
    absent(GateRulesUnread, "the gate reads a recent copy", |site| {
        add_gate(site);
        site.write("other", "");
        site.server("tls-crypt-v2-verify \"program gate --rules=other\"");
    }),
    absent(GateRulesUnread, "the gate also reads root's rules", |site| {
        add_gate(site);
        site.write("jeton-gate.rules", "");
        site.server("tls-crypt-v2-verify \"program gate\"");
    }),
    fault(GateTmpDirFull, "the default directory", |site| {
        add_gate(site);
        site.observe(|inspection| inspection.full_tmp_dir = Some("/tmp".into()));
    })
    .saying("add `tmp-dir /dev/shm`"),
    absent(GateTmpDirFull, "there is room", |site| {
        add_gate(site);
        site.server("tmp-dir .");
    }),
];

fn use_device_keys(site: &mut Site) {
    site.write("v2.key", SERVER_KEY);
    site.server("tls-crypt-v2 v2.key\nuser daemon");
    site.profile_block("tls-crypt-v2", "key");
    site.has_device_keys = true;
}

fn add_gate(site: &mut Site) {
    use_device_keys(site);
    site.write("program", "");
    site.chmod("program", 0o755);
    site.write("rules", "");
    site.written_rules = Some(site.path("rules"));
    site.server("script-security 2\ntls-crypt-v2-verify \"program gate --rules rules\"");
}

fn verify_with(site: &mut Site, commands: &[&str]) {
    add_gate(site);
    for command in commands {
        site.server(&format!("tls-crypt-v2-verify \"{command}\""));
    }
}
