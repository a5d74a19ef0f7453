//! `jeton-mint` without a subcommand: mints a link for each user.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{Batch, KeyPurpose, NewUserName};

use crate::keys::file;
use crate::keys::passphrase::PassphraseArgs;
use crate::link_args::{self, LinkArgs};
use crate::link_text::{self, LinksFormat};
use crate::minter::{Minted, Minter};
use crate::permission::Permissions;
use crate::terminal::output;

const AUTOLOGIN_HINT: &str =
    "run `jeton user allow-autologin USER` on the server, and then add --allow-autologin here";

#[derive(clap::Args)]
pub struct OfflineMintArgs {
    /// File with the private key, from `jeton-mint keygen`
    #[arg(long, value_name = "FILE")]
    key: PathBuf,

    /// Public URL of the server, https://HOST or https://HOST:PORT
    #[arg(long, value_name = "URL", env = "JETON_PUBLIC_URL")]
    public_url: PublicUrl,

    /// User of the profile; repeat the option to mint a link for each
    #[arg(long = "user", value_name = "USER", required = true, value_parser = link_args::user_name)]
    users: Vec<NewUserName>,

    #[command(flatten)]
    link: LinkArgs,

    /// Mint autologin links: you confirm that the server allows them for these users
    #[arg(long)]
    allow_autologin: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = LinksFormat::Text, ignore_case = true)]
    format: LinksFormat,

    /// On a terminal, print all fields and all forms of each link, as a pipe gets them
    #[arg(long)]
    verbose: bool,

    /// Draw the import link on stderr, as a QR code for a phone that has OpenVPN Connect
    #[arg(long)]
    qr: bool,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

pub(super) fn run(args: &OfflineMintArgs) -> Result<(), Failure> {
    let key = file::load(&args.key, KeyPurpose::Profile, &args.passphrase.read()?)?;
    // Read the clock only now, so that typing a passphrase does not shorten the links.
    let now = SystemClock.now();
    let lifetime = link_args::lifetime(&args.link.expires(), now)?;
    let orders: Vec<_> = args.users.iter().map(|user| args.link.order(user, lifetime)).collect();
    let permissions =
        if args.allow_autologin { Permissions::Vouched } else { Permissions::Unknown };
    for order in &orders {
        permissions.check(order).map_err(|error| Failure::new(&error, AUTOLOGIN_HINT))?;
    }

    let minter = Minter::new(&key, args.public_url.clone());
    show(args, &minter.mint(&orders, Batch(random::bytes()?), now, random::fill)?)
}

fn show(args: &OfflineMintArgs, links: &[Minted]) -> Result<(), Failure> {
    let is_brief = args.format == LinksFormat::Text && !args.verbose && io::stdout().is_terminal();
    output::secret().show(&if is_brief {
        links.iter().map(|link| link_text::brief(link, None)).collect()
    } else {
        args.format.render(links)?
    })?;

    if args.qr {
        for link in links {
            output::secret_remark(&link_text::qr_code(link)?);
        }
    }
    if !is_brief && args.format != LinksFormat::Share {
        output::remark(link_text::SEND_THE_SHARE_LINK);
    }
    if let Some(reading) = args.link.expires().reading() {
        output::remark(&reading);
    }
    Ok(())
}
