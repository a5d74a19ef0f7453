//! What the settings of a unit let its program do. Source: systemd.exec(5). Pure.

use std::path::{Path, PathBuf};

const HOMES: [&str; 3] = ["/home", "/root", "/run/user"];

/// The restrictions of a unit. The default has none.
#[derive(Default)]
pub(crate) struct UnitSandbox {
    /// The name or the id of the user who starts the program, unless that is root.
    pub(crate) user: Option<String>,
    /// `LimitNPROC`.
    pub(crate) task_limit: Option<usize>,
    /// Where the program does not see the files of the machine.
    hidden: Vec<PathBuf>,
    read_only: Vec<PathBuf>,
    writable: Vec<PathBuf>,
    not_executable: Vec<PathBuf>,
    executable: Vec<PathBuf>,
}

impl UnitSandbox {
    /// Parses the output of `systemctl show`.
    pub(crate) fn parse(properties: &str) -> Self {
        let mut unit = Self::default();
        for (name, value) in properties.lines().filter_map(|line| line.split_once('=')) {
            let paths = value.split_whitespace().map(|word| {
                let path = word.trim_start_matches(['-', '+']).split(':').next();
                PathBuf::from(path.unwrap_or_default())
            });

            match (name, value) {
                (_, "" | "no") | ("User", "root" | "0") => {}
                ("User", _) => unit.user = Some(value.to_owned()),
                ("LimitNPROCSoft", _) => unit.task_limit = value.parse().ok(),
                ("ProtectSystem", "strict") => {
                    unit.read_only.push("/".into());
                    unit.writable.push("/dev".into());
                }
                ("ProtectSystem", "full") => unit.read_only.extend(["/usr".into(), "/etc".into()]),
                ("ProtectSystem", _) => unit.read_only.push("/usr".into()),
                ("ProtectHome", "read-only") => unit.read_only.extend(HOMES.map(PathBuf::from)),
                ("ProtectHome", _) => unit.hidden.extend(HOMES.map(PathBuf::from)),
                ("PrivateTmp", _) => {
                    // The program can write to its own /tmp, but finds no program there.
                    unit.writable.extend(["/tmp".into(), "/var/tmp".into()]);
                    unit.not_executable.extend(["/tmp".into(), "/var/tmp".into()]);
                }
                ("RootDirectory" | "RootImage", _) => unit.hidden.push("/".into()),
                ("InaccessiblePaths" | "TemporaryFileSystem", _) => unit.hidden.extend(paths),
                ("ReadOnlyPaths" | "BindReadOnlyPaths", _) => unit.read_only.extend(paths),
                ("ReadWritePaths", _) => unit.writable.extend(paths),
                ("RuntimeDirectory", _) => {
                    unit.writable.extend(paths.map(|name| Path::new("/run").join(name)));
                }
                ("NoExecPaths", _) => unit.not_executable.extend(paths),
                ("ExecPaths", _) => unit.executable.extend(paths),
                _ => {}
            }
        }
        unit
    }

    pub(crate) fn can_write(&self, path: &Path) -> bool {
        self.allows(path, &self.read_only, &self.writable)
    }

    pub(crate) fn can_execute(&self, path: &Path) -> bool {
        self.allows(path, &self.not_executable, &self.executable)
    }

    /// The longest listed path above `path` decides.
    fn allows(&self, path: &Path, denied: &[PathBuf], allowed: &[PathBuf]) -> bool {
        let depth = |listed: &[PathBuf]| {
            let above = listed.iter().filter(|dir| path.starts_with(dir));
            above.map(|dir| dir.components().count()).max()
        };
        depth(&self.hidden).is_none() && (depth(denied).is_none() || depth(allowed) > depth(denied))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn knows_where_a_unit_can_write_and_execute() {
        for (properties, path, expected) in [
            ("ProtectSystem=yes\nRootDirectory=", "/etc/openvpn", (true, true)),
            ("ProtectSystem=full", "/etc/openvpn", (false, true)),
            ("ProtectSystem=full\nReadWritePaths=-/etc/openvpn", "/etc/openvpn/a", (true, true)),
            ("ProtectSystem=strict", "/run/vpn", (false, true)),
            ("ProtectSystem=strict\nRuntimeDirectory=vpn", "/run/vpn", (true, true)),
            ("ProtectHome=yes", "/root/.cargo/bin", (false, false)),
            ("ProtectHome=no", "/root/.cargo/bin", (true, true)),
            ("PrivateTmp=yes", "/tmp", (true, false)),
            ("NoExecPaths=/\nExecPaths=/usr", "/etc", (true, false)),
            ("NoExecPaths=/\nExecPaths=/usr", "/usr/bin", (true, true)),
            ("TemporaryFileSystem=/run:ro", "/run/vpn", (false, false)),
        ] {
            let unit = UnitSandbox::parse(properties);
            let found = (unit.can_write(path.as_ref()), unit.can_execute(path.as_ref()));
            assert_eq!(found, expected, "{properties} {path}");
        }
    }
}
