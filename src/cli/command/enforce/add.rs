//! `jeton enforce add`: creates the credential of another machine with VPN servers.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use jeton_api::json::servers::{MachineName, NewServer, ServerCredential};
use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::token::AdminRole;
use zeroize::Zeroizing;

use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;

const EXAMPLES: &str = "\
Examples:
  jeton enforce add gateway2 --output gateway2.credential
  jeton enforce add gateway2 --output gateway2.credential --replace   # after a theft

The credential only lets that machine read the revocations and report on its VPN servers. It
does not expire.";

/// Add another machine that runs VPN servers, and print its credential
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct AddArgs {
    /// What to call the machine
    name: MachineName,

    /// Write the credential to this file, which only you can read, instead of stdout
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    output: Option<PathBuf>,

    /// Replace the machine's credential, which stops working at once, and the output file
    #[arg(long)]
    replace: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,

    #[command(flatten)]
    node: NodeChoice,
}

pub(super) fn run(args: &AddArgs, global: &Global) -> Result<(), Failure> {
    let name = &args.name;
    let file = args.output.as_deref().filter(|path| path.as_os_str() != "-");
    if let Some(path) = file {
        check_output(path, args.replace)?;
    }

    let new = NewServer { name: name.to_string(), replace: args.replace };
    let added: ServerCredential =
        args.node.open(global)?.post(AdminRole::Admin, "servers", &new)?;
    let text = Zeroizing::new(output::change(args.format, &*added.credential, &added)?);
    let written = match file {
        Some(path) => durable::replace(path, 0o600, text.as_bytes())
            .map_err(Failure::cannot("write", path, "")),
        None => output::secret().show_all(&text),
    };
    written.map_err(|failure| {
        let hint = "the new credential is lost: fix that, and run this again with --replace";
        Failure::say(failure.reason(), hint)
    })?;
    output::remark(&format!(
        "Revocations now wait for {name}. Run `jeton enforce` there, with this credential in the file \
         that --token-file names. It is not shown again."
    ));
    Ok(())
}

/// Checks that `path` can be written, because jeton shows a credential only once.
fn check_output(path: &Path, may_replace: bool) -> Result<(), Failure> {
    if let Ok(data) = path.symlink_metadata()
        && !(may_replace && data.is_file())
    {
        let hint = "name a new file. With --replace, a regular file may exist";
        return Err(Failure::say(
            format!("{} exists, so nothing was changed", path.display()),
            hint,
        ));
    }
    let hint = "nothing was changed; name a file in a directory that you can write to";
    let trial = durable::write_beside(path, 0o600, b"\n");
    trial.map(drop).map_err(Failure::cannot("write", path, hint))
}
