//! `jeton gate`: has the VPN server refuse revoked devices.

mod follow;

use std::env;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use jeton_access::enforce::gate::Gate;
use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::profile::KeyMetadata;
use jeton_service::node::config::GATE_RULES;

use crate::cli::global::Global;
use crate::cli::terminal::output;

const EXAMPLES: &str = "\
In the configuration of the OpenVPN server, which needs a key for tls-crypt-v2:
  script-security 2
  tls-crypt-v2-verify \"/usr/bin/jeton gate\"

In jeton.toml, if the service runs on the same machine:
  [gate]
  rules = \"/var/cache/jeton/gate.rules\"

`jeton enforce` writes the rules, too, and disconnects revoked devices. It keeps them in
jeton-gate.rules in the server's working directory. The gate reads that file as well, unless
--rules names a file other than the default. To revoke a device: `jeton device revoke`.

Exit codes: 0 the client may connect; 1 it may not, and stderr says why.";

/// Refuse revoked devices, as OpenVPN's tls-crypt-v2-verify command
///
/// OpenVPN runs this before each TLS handshake. The client's tls-crypt-v2 key identifies the
/// device, and a file says which devices are revoked.
#[derive(Args)]
#[command(after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
pub(crate) struct GateArgs {
    #[command(subcommand)]
    command: Option<GateCommand>,

    /// Which devices are revoked: the file that `gate.rules` in jeton.toml names
    #[arg(long, value_name = "FILE", default_value = GATE_RULES, value_hint = ValueHint::FilePath)]
    rules: PathBuf,

    /// The age at which the file is out of date, in seconds. The service writes it every 5 seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    max_age: u64,

    /// What to do if the file is missing, damaged or out of date
    #[arg(long, value_enum, default_value_t = WhenStale::Open)]
    stale: WhenStale,

    /// Refuse keys that name no device, such as those that were made by hand
    #[arg(long)]
    named_only: bool,
}

#[derive(Subcommand)]
enum GateCommand {
    Follow(follow::FollowArgs),
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum WhenStale {
    /// Let clients connect, with a warning
    Open,
    /// Refuse all clients
    Closed,
}

pub(crate) fn run(args: GateArgs, global: &Global) -> Result<(), Failure> {
    if let Some(GateCommand::Follow(follow)) = args.command {
        return follow::run(&follow, global);
    }
    let Some(file) = env::var_os("metadata_file") else {
        return Err(Failure::say(
            "no client is connecting: the variable `metadata_file` is missing",
            "OpenVPN sets it when it runs this command; `jeton gate --help` says how",
        ));
    };
    let metadata = input::bytes(file.as_ref(), input::KEY_MAX).map_err(|error| {
        let what = format!("cannot read the metadata of the key, {}: {error}", file.display());
        Failure::say(what, "let the user that runs OpenVPN read its `tmp-dir`")
    })?;
    let warning = args.gate().decide(KeyMetadata::read(&metadata).as_ref())?;
    if let Some(warning) = warning {
        output::warn(format!("{warning}; the client may connect all the same"));
    }
    Ok(())
}

impl GateArgs {
    fn gate(&self) -> Gate<'_> {
        let fails_closed = self.stale == WhenStale::Closed;
        Gate {
            rules: &self.rules,
            max_age: self.max_age,
            fails_closed,
            named_only: self.named_only,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, write};
    use std::path::Path;

    use clap::Parser;
    use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: GateArgs,
    }

    fn download(number: u32) -> KeyMetadata {
        KeyMetadata {
            made_at: UnixSeconds::new(100),
            token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce([0; 16]) },
            number,
            kind: ProfileKind::Autologin,
            user: UserName::new("alice").unwrap(),
        }
    }

    /// Returns `ok`, `warning` or `refused`.
    fn decide(path: &Path, options: &[&str], download: Option<&KeyMetadata>) -> &'static str {
        let rules = ["gate", "--rules", path.to_str().unwrap()];
        let args = Line::try_parse_from(rules.iter().chain(options)).unwrap().args;
        match args.gate().decide(download) {
            Ok(None) => "ok",
            Ok(Some(_)) => "warning",
            Err(_) => "refused",
        }
    }

    #[test]
    fn refuses_a_revoked_device_and_nothing_else() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("gate.rules");
        let revoked = "jeton download rules 1\ndownload AAAAAAAAAAAAAAAAAAAAAA 1\nend\n";
        write(&path, revoked).unwrap();
        assert_eq!(decide(&path, &[], Some(&download(1))), "refused");
        assert_eq!(decide(&path, &["--stale", "closed"], Some(&download(2))), "ok");
        assert_eq!(decide(&path, &[], None), "ok");
        assert_eq!(decide(&path, &["--named-only"], None), "refused");
    }

    /// A pipe in place of the rules must not stall the VPN server.
    #[test]
    fn says_what_to_do_without_current_rules() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("gate.rules");
        let both = |path| {
            let download = download(2);
            [&[][..], &["--stale", "closed"]].map(|options| decide(path, options, Some(&download)))
        };
        assert_eq!(both(&path), ["warning", "refused"], "missing");
        rustix::fs::mkfifoat(rustix::fs::CWD, &path, 0o644.into()).unwrap();
        assert_eq!(both(&path), ["warning", "refused"], "a pipe");
        fs::remove_file(&path).unwrap();
        write(&path, "jeton download rules 1\n").unwrap();
        assert_eq!(both(&path), ["warning", "refused"], "incomplete");
        let revoked = "jeton download rules 1\ndownload AAAAAAAAAAAAAAAAAAAAAA 1\nend\n";
        write(&path, revoked).unwrap();
        let file = fs::File::options().append(true).open(&path).unwrap();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
        assert_eq!(both(&path), ["warning", "refused"], "old");
        // Old rules are still rules.
        assert_eq!(decide(&path, &[], Some(&download(1))), "refused");
    }
}
