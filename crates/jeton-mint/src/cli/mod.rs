//! The command line of `jeton-mint`. Without a subcommand, it mints.

mod inspect;
mod keygen;
mod mint;

use clap::{ArgMatches, Args as _, Command, FromArgMatches as _, Subcommand};
use jeton_core::failure::Failure;

const EXAMPLES: &str = "\
Examples:
  jeton-mint keygen laptop.pem      # once; also writes laptop.pub.pem
  jeton key trust laptop.pub.pem    # once, on the server
  jeton-mint --key laptop.pem --public-url https://vpn.example.com --user alice --qr
  jeton-mint inspect - < link.txt

By default, a link works once, within one hour. Send users the share link: previews and
scanners that open it do not use it up.

jeton-mint contacts no server, so it cannot tell whether a user exists or is blocked. Use
`jeton` for tables, email and revocation.";

#[derive(Subcommand)]
pub enum MinterCommand {
    #[command(skip)]
    Mint(Box<mint::OfflineMintArgs>),
    Keygen(keygen::KeygenArgs),
    Inspect(inspect::OfflineInspectArgs),
}

/// Returns the definition of the command line.
pub fn command_line() -> Command {
    let root = mint::OfflineMintArgs::augment_args(Command::new("jeton-mint"));
    MinterCommand::augment_subcommands(root)
        .about("Mint signed links to OpenVPN profiles, without a network or a configuration")
        .version(env!("CARGO_PKG_VERSION"))
        .after_help(EXAMPLES)
        .max_term_width(100)
        .arg_required_else_help(true)
        .args_conflicts_with_subcommands(true)
        .subcommand_negates_reqs(true)
}

impl MinterCommand {
    /// Reads the command from the matches of [`command_line`].
    pub fn from_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        if matches.subcommand().is_some() {
            Self::from_arg_matches(matches)
        } else {
            Box::from_arg_matches(matches).map(Self::Mint)
        }
    }

    pub fn run(&self) -> Result<(), Failure> {
        match self {
            Self::Mint(args) => mint::run(args),
            Self::Keygen(args) => keygen::run(args),
            Self::Inspect(args) => inspect::run(args),
        }
    }
}
