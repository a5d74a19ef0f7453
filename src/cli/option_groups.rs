//! The help of the commands that have many options. `-h` shows the everyday options on one screen, and
//! `--help` shows the others below them, under headings.

use std::ffi::OsString;

use clap::{Arg, Command};

/// How the help of one command presents its options, each of which has its long name here.
struct OptionLayout {
    command: &'static str,
    /// The options of `-h`, each with a description that fits one line.
    everyday: &'static [(&'static str, &'static str)],
    /// A heading of `--help`, and the options under it.
    groups: &'static [(&'static str, &'static [&'static str])],
    /// The examples of `-h`.
    examples: &'static str,
}

const LAYOUTS: [OptionLayout; 3] = [
    OptionLayout {
        command: "mint",
        everyday: &[
            ("user", "User of the profile; may be repeated"),
            ("expires", "When the link expires [default: 1h; emailed: 7d]"),
            ("uses", "Number of uses, or `unlimited`"),
            ("mail", "Email the link [default: the stored address]"),
            ("qr", "Also draw a QR code"),
            ("note", "Label of the link and of its devices"),
            ("access-until", "The user's last day, such as 2027-03-31"),
            ("csv", "A link for each person in a CSV or .xlsx file"),
        ],
        groups: &[
            ("The link", &["profile-type", "network", "users", "allow-autologin"]),
            (
                "Tables",
                &[
                    "user-column",
                    "drop-domain",
                    "no-header",
                    "worksheet",
                    "journal",
                    "without-device",
                    "yes",
                    "dry-run",
                ],
            ),
            (
                "Who has left",
                &[
                    "status-column",
                    "active",
                    "leaving",
                    "leaving-date-column",
                    "ignore-column",
                    "include-disabled",
                ],
            ),
            ("Output", &["format", "verbose", "sheet", "language", "save"]),
            ("Keys", &["key", "public-url", "passphrase-file"]),
            ("The service", &["record", "node", "admin-key", "offline", "unchecked"]),
        ],
        examples: "  jeton mint --user alice --qr\n  jeton mint --user alice --mail",
    },
    OptionLayout {
        command: "setup",
        everyday: &[
            ("public-url", "URL with which links begin"),
            ("vpn-host", "Host that VPN clients connect to"),
            ("openvpn", "The server's configuration, or its directory"),
            ("profiles", "Deliver the .ovpn files from an appliance"),
            ("dry-run", "Show the plan, and change nothing"),
            ("yes", "Ask nothing, and carry the plan out"),
            ("undo", "Remove jeton's lines, and stop the services"),
        ],
        groups: &[
            ("The VPN server", &["restart-openvpn", "vpn-port", "move-pool"]),
            (
                "Profiles and certificates",
                &[
                    "user",
                    "template",
                    "several-devices",
                    "one-device",
                    "certificates",
                    "pki",
                    "ca-key",
                    "no-revoke-in-pki",
                ],
            ),
            ("HTTPS", &["acme-directory", "acme-ca-file", "acme-contact", "no-acme"]),
            (
                "This installation",
                &["organization", "dir", "no-minting", "passphrase-file", "verbose"],
            ),
        ],
        examples: "  jeton setup\n  jeton setup --vpn-host vpn.example.com",
    },
    OptionLayout {
        command: "revoke",
        everyday: &[
            ("user", "All links of this user so far"),
            ("batch", "All links of this batch"),
            ("key", "All links of this signing key"),
        ],
        groups: &[
            ("Devices", &["downloads", "wait"]),
            ("Output", &["format"]),
            ("The service", &["node", "admin-key", "passphrase-file"]),
        ],
        examples: "  jeton revoke --user alice     # her links; her devices keep working\n  \
                   jeton device revoke DEVICE    # instead, a lost device\n  \
                   jeton user block alice        # instead, a user who leaves",
    },
];

/// Arranges the options of the commands in [`LAYOUTS`] for the help that `arguments` may ask for.
pub(super) fn arrange(mut root: Command, arguments: &[OsString]) -> Command {
    let named = arguments.iter().skip(1).find_map(|word| root.find_subcommand(word));
    let named = named.map(|command| command.get_name().to_owned());
    let wants_short = arguments.iter().any(|word| word == "-h");

    for layout in &LAYOUTS {
        root = root.mut_subcommand(layout.command, |command| layout.group(command));
        // The global options can be hidden only for all commands at once, so this waits for `-h`.
        if wants_short && named.as_deref() == Some(layout.command) {
            root = root.mut_args(|global| global.hide_short_help(true));
            root = root.mut_subcommand(layout.command, |command| layout.shorten(command));
        }
    }
    root
}

impl OptionLayout {
    /// Puts the everyday options first, and the others under their headings.
    fn group(&self, command: Command) -> Command {
        let everyday = self.everyday.iter().map(|(name, _)| (None, *name));
        let others = self
            .groups
            .iter()
            .flat_map(|(heading, names)| names.iter().map(move |name| (Some(*heading), *name)));

        let mut command = command;
        // clap orders the headings by their first options, and `mut_arg` moves an option to the end.
        for (order, (heading, name)) in everyday.chain(others).enumerate() {
            let option = command.get_arguments().find(|option| option.get_long() == Some(name));
            if let Some(id) = option.map(|option| option.get_id().clone()) {
                command = command.mut_arg(id, |it| it.help_heading(heading).display_order(order));
            }
        }
        command
    }

    fn shorten(&self, command: Command) -> Command {
        let Self { command: name, examples, .. } = self;
        let end = format!("Examples:\n{examples}\n\n`jeton {name} --help` lists all options.");
        command.after_help(end).mut_args(|option| match self.short_description(&option) {
            Some(text) => option.help(text).hide_env(true),
            None if option.is_positional() => option,
            None => option.hide_short_help(true),
        })
    }

    fn short_description(&self, option: &Arg) -> Option<&'static str> {
        let entry = self.everyday.iter().find(|(name, _)| option.get_long() == Some(name));
        entry.map(|(_, text)| *text)
    }
}
