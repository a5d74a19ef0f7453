//! A server by itself, and files that cannot be read.

use jeton_core::os::file_version::FileStamp;

use super::{Case, Site, absent, fault, warning};
use crate::findings::FindingName::{
    GateTaskLimitLow, ManagementSocketExposed, OpenVpnTooOld, ProfilesUnreadable, ServerNotRestarted,
    ServerUnreadable,
};
use crate::server::Restart;

pub(super) const CASES: &[Case] = &[
    warning(ServerUnreadable, "an included file is missing", |site| site.server("config more"))
        .saying("nothing is checked"),
    warning(ServerUnreadable, "a certificate is missing", |site| site.server("cert gone.crt"))
        .saying("gone.crt"),
    warning(ServerUnreadable, "an unknown option", |site| site.server("verbose 3")),
    absent(ServerUnreadable, "the included file exists", |site| {
        site.server("config more");
        site.write("more", "verb 3\n");
    }),
    warning(ServerNotRestarted, "older than its files", |site| {
        site.observe(|inspection| inspection.is_older = true);
    }),
    warning(ServerNotRestarted, "a line differs", |site| {
        site.observe(|inspection| inspection.restart = Some(Restart::Pending(["ca".into()].into())));
    })
    .saying("`ca`"),
    absent(ServerNotRestarted, "only a comment is newer", |site| {
        site.observe(|inspection| {
            inspection.is_older = true;
            inspection.restart = Some(Restart::NotNeeded);
        });
    }),
    absent(ServerNotRestarted, "only the CRL is newer", |site| {
        site.running();
        site.observe(|inspection| inspection.is_crl_newer = true);
    }),
    fault(OpenVpnTooOld, "Debian 10", |site| {
        site.observe(|inspection| inspection.old_version = Some("2.4.7".into()));
    })
    .saying("OpenVPN 2.4.7 reads"),
    absent(OpenVpnTooOld, "a current version", |site| site.running()),
    warning(GateTaskLimitLow, "the limit of Debian's unit", |site| {
        site.observe(|inspection| inspection.low_task_limit = Some(10));
    })
    .saying("only 10 threads"),
    absent(GateTaskLimitLow, "the server runs without a limit", |site| site.running()),
    fault(ProfilesUnreadable, "the file of jeton's CA is empty", |site| {
        site.issue();
        site.write("jeton/ca.crt", "");
    }),
    absent(ProfilesUnreadable, "there is no user yet", |site| site.users.clear()),
    warning(ManagementSocketExposed, "all can enter", |site| add_socket(site, 0o711)),
    absent(ManagementSocketExposed, "only the owner can enter", |site| add_socket(site, 0o744)),
    absent(ManagementSocketExposed, "the server checks the user", |site| {
        add_socket(site, 0o755);
        site.server("management-client-user root");
    }),
    absent(ManagementSocketExposed, "the server asks for a password", |site| {
        site.server("management socket unix password");
    }),
];

fn add_socket(site: &Site, directory_mode: u32) {
    site.write("run/socket", "");
    site.chmod("run", directory_mode);
    site.server("management run/socket unix");
}

#[test]
fn an_unreadable_server_is_examined_again_when_its_included_file_changes() {
    let site = Site::new();
    site.server("config more.conf");
    for (is_unreadable, next) in [(true, "port none"), (true, "port 443"), (false, "port 1")] {
        let result = site.examine();
        assert_eq!(result.findings.iter().any(|one| one.name == ServerUnreadable), is_unreadable);
        assert!(result.stamps.iter().all(FileStamp::is_current));

        site.write("more.conf", next);
        assert!(!result.stamps.iter().all(FileStamp::is_current), "{next} is not noticed");
    }
}
