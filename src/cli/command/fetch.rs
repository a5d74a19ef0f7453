//! `jeton fetch`: downloads a profile for a key that is made here and never sent.

use std::path::PathBuf;

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;

use crate::cli::pasted;
use crate::cli::terminal::output;
use crate::client::fetch::{fetch, file_name};

const EXAMPLES: &str = "\
Examples:
  jeton fetch https://vpn.example.com/t/ARLsv7YA...     # write alice.ovpn here
  jeton fetch - --out /etc/openvpn/client/vpn.conf      # read the link from stdin, because other
                                                        # users can see arguments in `ps`

Then connect: openvpn --config alice.ovpn, or import the file into a client.";

/// Download a profile with a key that never leaves this machine
///
/// This creates a private key here, sends only the public key, and writes a profile with the
/// certificate that it gets back. The server must issue a certificate for each device, as it does
/// by default after `jeton setup`.
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct FetchArgs {
    /// The link, or - to read it from stdin
    #[arg(value_name = "LINK", value_hint = ValueHint::Url)]
    link: String,

    /// Where to write the profile; only its owner can read it [default: USER.ovpn]
    #[arg(long, short, value_name = "FILE", value_hint = ValueHint::FilePath)]
    out: Option<PathBuf>,
}

pub(crate) fn run(args: &FetchArgs) -> Result<(), Failure> {
    let link = pasted::link(&pasted::read(&args.link)?)?;
    let token = link.token.as_str();
    let url = link.origin.ok_or_else(|| {
        let hint = "give the whole link on one line; it begins with https:// or openvpn://";
        Failure::say("that is not a link to a profile", hint)
    })?;
    // The profile would come from another host than the one that the person sees.
    if link.is_disguised {
        return Err(Failure::say(
            format!(
                "that link only wraps another link to {url}, and does not come from a known email \
                 filter"
            ),
            "if that is your VPN's address, open the link in a browser and copy it from there",
        ));
    }
    let out = match &args.out {
        Some(out) => out.clone(),
        None => PathBuf::from(file_name(token)),
    };
    fetch(&url, token, &out)?;
    let out = out.display();
    let host = url.host();
    output::remark(&format!("{out} is ready, from {host}. Its key was made here and never sent."));
    Ok(())
}
