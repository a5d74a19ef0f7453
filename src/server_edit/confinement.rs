//! What restricts a VPN server: AppArmor, SELinux, the sandbox of its unit, and its mounts.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::os::account::Account;
use jeton_core::os::input;
use jeton_openvpn::server::VpnServer;
use jeton_openvpn::server::process::ServerProcess;
use rustix::fs::{StatVfsMountFlags, statvfs};

use super::apparmor::{self, LocalRules};
use crate::host::sandbox::UnitSandbox;
use crate::host::systemd;

const SELINUX_MODE: &str = "/sys/fs/selinux/enforce";

/// `RLIMIT_NPROC` must leave room for so many tasks: the server's two, and the gate.
const TASKS_NEEDED: usize = 3;

/// Who starts a server, and so creates its management socket.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) enum StartingUser {
    #[default]
    Root,
    Other(u32),
    /// A user of a container or of a directory service, or one that systemd makes up.
    Unknown,
}

impl StartingUser {
    fn named(user: &str) -> Self {
        let id = user.parse().ok().or_else(|| Some(Account::after_change(user, None)?.user));
        id.map_or(Self::Unknown, Self::Other)
    }
}

/// The restrictions of one server. The default is a server without any.
#[derive(Default)]
pub(crate) struct Confinement {
    pub(crate) has_apparmor: bool,
    /// Where jeton can add rules for AppArmor.
    pub(crate) apparmor_rules: Option<LocalRules>,
    pub(crate) has_selinux: bool,
    /// Whether this machine is an unprivileged container, whose root is subject to `LimitNPROC`.
    pub(crate) is_in_user_namespace: bool,
    /// The unit of OpenVPN's packages that starts the server.
    pub(crate) unit: Option<String>,
    pub(crate) sandbox: UnitSandbox,
    pub(crate) starting_user: StartingUser,
    /// The names of the options on the command line of the running server.
    pub(crate) command_line: Vec<String>,
    /// The directory in `/proc` that shows the mounts of the running server.
    pub(crate) process_root: Option<PathBuf>,
}

impl Confinement {
    pub(crate) fn detect(server: &VpnServer) -> Self {
        // The units and the policies of this machine's OpenVPN package do not apply in a container.
        let is_in_container = server.mounted_at.is_some();
        let mut found = if is_in_container { Self::default() } else { Self::by_package(server) };
        let Some(process) = ServerProcess::find(server) else { return found };

        found.command_line = process.option_names();
        let root = process.entry.join("root");
        if server.chroot.is_none() && root.exists() {
            found.process_root = Some(root);
        }
        // Only root can change to the `user` of the configuration.
        let starts_as_root = server.user.is_some() || process.user() == Some(0);
        if is_in_container && (!starts_as_root || process.has_own_namespace("user")) {
            found.starting_user = StartingUser::Unknown;
        } else if !starts_as_root && found.starting_user == StartingUser::Root {
            found.starting_user = process.user().map_or(StartingUser::Unknown, StartingUser::Other);
        }
        found
    }

    fn by_package(server: &VpnServer) -> Self {
        let mut found = Self {
            has_apparmor: apparmor::confines_openvpn(),
            has_selinux: read(Path::new(SELINUX_MODE)).trim() == "1",
            is_in_user_namespace: maps_root_elsewhere(&read(Path::new("/proc/self/uid_map"))),
            unit: systemd::unit_for(server),
            ..Self::default()
        };

        // A distribution's profile would not let a server in another place read its own files.
        if found.has_apparmor || server.file.starts_with("/etc/openvpn") {
            found.apparmor_rules = LocalRules::find(found.has_apparmor);
        }
        if let Some(unit) = &found.unit {
            found.sandbox = systemd::sandbox(unit);
        }
        if let Some(user) = &found.sandbox.user {
            found.starting_user = StartingUser::named(user);
        }
        found
    }

    /// Returns `true` if sandbox and mounts let the server write into the existing `dir`.
    pub(crate) fn can_write(&self, dir: &Path) -> bool {
        self.sandbox.can_write(dir) && self.is_mounted_without(dir, StatVfsMountFlags::RDONLY)
    }

    /// Returns `true` if sandbox and mounts let the server run programs at the existing `path`.
    pub(crate) fn can_execute(&self, path: &Path) -> bool {
        self.sandbox.can_execute(path) && self.is_mounted_without(path, StatVfsMountFlags::NOEXEC)
    }

    /// Returns `false` if `LimitNPROC` keeps a server that runs as `user` from starting a program.
    /// That limit counts all tasks of the user, and OpenVPN's units set it as low as 10.
    pub(crate) fn can_fork_as(&self, user: u32) -> bool {
        user == 0 || self.sandbox.task_limit.is_none_or(|limit| tasks(user) + TASKS_NEEDED <= limit)
    }

    fn is_mounted_without(&self, path: &Path, flag: StatVfsMountFlags) -> bool {
        let root = self.process_root.as_deref().unwrap_or_else(|| Path::new("/"));
        let seen = root.join(path.strip_prefix("/").unwrap_or(path));
        statvfs(&seen).is_ok_and(|mount| !mount.f_flag.contains(flag))
    }
}

/// Returns `true` if `dir` is on a tmpfs, which a full disk does not affect.
pub(crate) fn is_in_memory(dir: &Path) -> bool {
    const TMPFS_MAGIC: i128 = 0x0102_1994;
    rustix::fs::statfs(dir).is_ok_and(|mount| i128::from(mount.f_type) == TMPFS_MAGIC)
}

/// Returns `true` if another file fits into `dir`. A tmpfs without a limit has totals of zero.
pub(crate) fn has_room(dir: &Path) -> bool {
    statvfs(dir).is_ok_and(|mount| {
        (mount.f_blocks == 0 || mount.f_bavail > 0) && (mount.f_files == 0 || mount.f_favail > 0)
    })
}

/// Returns `true` if the `uid_map` of a process makes its root another user outside.
fn maps_root_elsewhere(uid_map: &str) -> bool {
    !uid_map.is_empty()
        && !uid_map.lines().any(|line| line.split_whitespace().take(2).eq(["0", "0"]))
}

/// Returns the number of threads that `user` runs.
fn tasks(user: u32) -> usize {
    let mut total = 0;
    for process in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let status = read(&process.path().join("status"));
        let field = |name: &str| {
            status.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()
        };
        if field("Uid:") == Some(&user.to_string()) {
            total += field("Threads:").and_then(|count| count.parse().ok()).unwrap_or(1);
        }
    }
    total
}

fn read(file: &Path) -> String {
    input::text(file, input::KEY_MAX).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn knows_an_unprivileged_container_by_its_map_of_users() {
        let maps = ["", "  0  0 4294967295\n", "  0  100000 65536\n"];
        assert_eq!(maps.map(maps_root_elsewhere), [false, false, true]);
    }

    #[test]
    fn knows_the_user_of_a_unit_by_name_or_by_id() {
        let found = ["daemon", "970", "no-such-user"].map(StartingUser::named);
        let daemon = Account::after_change("daemon", None).unwrap().user;
        let expected =
            [StartingUser::Other(daemon), StartingUser::Other(970), StartingUser::Unknown];
        assert_eq!(found, expected);
    }
}
