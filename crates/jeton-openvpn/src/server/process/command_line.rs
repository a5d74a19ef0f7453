//! Splits OpenVPN's command line into options. Pure.
//!
//! Source: `parse_argv` in `options.c` of OpenVPN 2.6.

use std::path::PathBuf;

/// A command line that names a configuration. Each option is its name and then its arguments.
#[derive(Debug, Default)]
pub(super) struct OpenVpnCommand {
    /// The argument of the first `--config`.
    pub(super) config: PathBuf,
    /// Where the `--cd` options in front of `--config` lead. It is empty if there is none.
    pub(super) directory: PathBuf,
    /// The other options in front of `--config`, which the file overrides.
    pub(super) before: Vec<Vec<String>>,
    /// The options that override the file.
    pub(super) after: Vec<Vec<String>>,
}

/// Returns each option of a command line: its name, and then its arguments.
pub(super) fn options(arguments: &[String]) -> Option<Vec<Vec<String>>> {
    let mut options: Vec<Vec<String>> = Vec::new();
    for word in arguments {
        match word.strip_prefix("--") {
            Some(name) => options.push(vec![name.to_owned()]),
            None => options.last_mut()?.push(word.clone()),
        }
    }
    Some(options)
}

impl OpenVpnCommand {
    pub(super) fn parse(arguments: &[String]) -> Option<Self> {
        if let [only] = arguments
            && !only.starts_with("--")
        {
            return Some(Self { config: only.into(), ..Self::default() });
        }

        let mut command = Self::default();
        let mut options = options(arguments)?.into_iter();
        while let Some(option) = options.next() {
            match option.as_slice() {
                [name, file] if name == "config" => {
                    return Some(Self { config: file.into(), after: options.collect(), ..command });
                }
                [name, dir] if name == "cd" => command.directory.push(dir),
                _ => command.before.push(option),
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_the_options_at_the_configuration() {
        for (line, expected) in [
            ("a.conf", Some("|a.conf|")),
            ("--cd /etc --verb 3 --cd vpn --config a", Some("verb 3|/etc/vpn/a|")),
            ("--config /a --duplicate-cn --config b", Some("|/a|duplicate-cn config b")),
            ("--version", None),
            ("--config", None),
            ("stray --config a", None),
        ] {
            let words: Vec<_> = line.split(' ').map(str::to_owned).collect();
            let shown = OpenVpnCommand::parse(&words).map(|command| {
                let file = command.directory.join(command.config).display().to_string();
                [command.before.concat().join(" "), file, command.after.concat().join(" ")]
                    .join("|")
            });
            assert_eq!(shown.as_deref(), expected, "{line}");
        }
    }
}
