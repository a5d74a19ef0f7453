//! `jeton fetch`: downloads a profile for a key that is made here and never sent.

use std::path::PathBuf;
use std::{fs, io};

use clap::{Args, ValueHint};
use zeroize::Zeroizing;

use crate::ca::certificate_request;
use crate::cli::client::public::PublicClient;
use crate::cli::pasted;
use crate::cli::terminal::output;
use crate::failure::Failure;
use crate::os::durable;
use crate::token::UntrustedToken;
use crate::token::url::origin_in_pasted;

const EXAMPLES: &str = "\
Examples:
  jeton fetch https://vpn.example.com/t/ARLsv7YA...     write alice.ovpn here
  jeton fetch - --out /etc/openvpn/client/vpn.conf      read the link from stdin: other users see
                                                        the arguments of commands in `ps`

Then connect: openvpn --config alice.ovpn, or import the file into a client.";

/// Download a profile with a key that never leaves this machine
///
/// Makes a private key here, sends its public half, and writes the profile with the certificate for
/// it. The node must issue a certificate for each download (`source = "issue"`).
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
    let link = pasted::read_verbatim(&args.link)?;
    let token = pasted::token(&link)?;
    let url = origin_in_pasted(&link).ok_or_else(|| {
        let hint = "give the whole link, which begins with https:// or openvpn://";
        Failure::say("that is no link to a profile", hint)
    })?;
    let out = match &args.out {
        Some(out) => out.clone(),
        None => PathBuf::from(format!("{}.ovpn", file_name(token))),
    };
    let (key, request) = certificate_request()
        .map_err(|error| Failure::new(&error, "the system gives no randomness; try again"))?;
    let unwritable = |error: io::Error| {
        let what = format!("cannot write {}: {error}", out.display());
        Failure::say(what, "name another file with --out")
    };
    // Nothing is spent if the file cannot be written.
    durable::write_new(&out, 0o600, key.as_bytes()).map_err(unwritable)?;
    let profile = PublicClient::new(&url).profile(token, &request).inspect_err(|_| {
        // The failure to report is that of the request.
        let _ = fs::remove_file(&out);
    })?;
    let whole = Zeroizing::new([&*profile, "<key>\n", &key, "</key>\n"].concat());
    durable::replace(&out, 0o600, whole.as_bytes()).map_err(unwritable)?;
    let (out, host) = (out.display(), url.host());
    output::remark(&format!("{out} is ready, from {host}. Its key was made here and never sent."));
    Ok(())
}

/// Returns the name of the user in the token, as a file can have it.
fn file_name(token: &str) -> String {
    let claims = UntrustedToken::parse(token).ok();
    let claims = claims.and_then(|token| token.untrusted_claims().ok());
    let user =
        claims.map_or_else(|| "profile".to_owned(), |claims| claims.user.as_str().to_owned());
    user.replace(|c: char| c.is_control() || c == '/', "_")
}
