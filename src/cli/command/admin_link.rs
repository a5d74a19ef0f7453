//! `jeton admin-link`: mints a link that signs an operator in at the admin listener.
//!
//! It needs the admin key and no network. The token is in the fragment of the link, which browsers
//! never send.

use std::io::{self, IsTerminal as _};
use std::net::SocketAddr;

use clap::ValueHint;
use clap::builder::PossibleValue;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::token::{AdminRole, KeyPurpose, NewUserName, Token, UnixSeconds, url};
use jeton_mint::expiry::Expiry;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::time::local_time;
use jeton_service::node::config::Config;
use serde_json::{Value, json};

use crate::backup::services;
use crate::cli::choice::one_of;
use crate::cli::global::Global;
use crate::cli::key_choice::{self, KeyChoice};
use crate::cli::terminal::format::LinkFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::to_json;
use crate::client::login_name;
use crate::host::systemd;

const EXAMPLES: &str = "\
Examples:
  jeton admin-link                           # a browser session as admin, for 8 hours
  jeton admin-link --role viewer --user carol --expires 30d

  # With curl, through the socket of the service. Other users cannot see the token:
  jeton admin-link --role viewer --expires 5m --format header |
    curl -H @- --unix-socket /run/jeton/admin.sock http://localhost/api/v1/tokens

  # From another machine, through SSH. Without the package, the tunnel ends at 127.0.0.1:8444.
  ssh -L 8444:/run/jeton-pages.sock root@vpn.example.com
  jeton admin-link                           # in that SSH session, which must stay open

Anyone who has the link has its role until it expires. To revoke it: `jeton revoke ID`, or
`jeton revoke -` with the link on stdin.";

/// The user name if the login name is not a valid one.
const FALLBACK_NAME: &str = "admin";

/// Create a link that signs you in to the admin pages
///
/// This needs the admin key, and does not contact the service.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct AdminLinkArgs {
    /// When the link and its session expire: a span such as 30m, 8h, 7d, or a time such as
    /// 2026-12-01T12:00Z; at most 366 days
    #[arg(long, value_name = "WHEN", default_value = "8h", allow_hyphen_values = true)]
    expires: Expiry,

    /// What the link allows
    #[arg(long, default_value = "admin", value_parser = one_of(&ROLES, describe_role))]
    role: AdminRole,

    /// Name of the operator, for the logs [default: your login name]
    #[arg(long, value_name = "NAME")]
    user: Option<NewUserName>,

    /// Output format
    #[arg(long, value_enum, default_value_t = LinkFormat::Text)]
    format: LinkFormat,

    /// On a terminal, also say how to revoke the link
    #[arg(long)]
    verbose: bool,

    /// Signing key: an id from `jeton key list`, or a file [default: the newest admin key in the
    /// signing directory]
    #[arg(long, value_name = "KEYID|FILE", value_hint = ValueHint::FilePath)]
    key: Option<KeyChoice>,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

const ROLES: [AdminRole; 3] = [AdminRole::Viewer, AdminRole::Operator, AdminRole::Admin];

fn describe_role(role: AdminRole) -> PossibleValue {
    match role {
        AdminRole::Viewer => PossibleValue::new("viewer").help("Can read"),
        AdminRole::Operator => PossibleValue::new("operator")
            .help("Can also create and revoke links, and revoke devices from jeton"),
        AdminRole::Admin => PossibleValue::new("admin")
            .help("Can do everything, such as block users and revoke keys"),
    }
}

/// A minted admin token. It has no `Debug`, which would reveal the token.
struct SignIn {
    token: Token,
    role: AdminRole,
    user: NewUserName,
    issued_at: UnixSeconds,
    expires_at: UnixSeconds,
}

pub(crate) fn run(args: AdminLinkArgs, global: &Global) -> Result<(), Failure> {
    let now = SystemClock.now();
    let lifetime = args.expires.lifetime(now).map_err(|error| {
        Failure::new(&error, "--expires takes a span such as 8h or 7d, or a time in the future")
    })?;
    let user = match args.user {
        Some(user) => user,
        None => login_name()?,
    };
    // A token by itself has no address.
    let address = match args.format {
        LinkFormat::Token | LinkFormat::Header => None,
        LinkFormat::Text | LinkFormat::Json => Some(admin_address(global.loaded()?)?),
    };
    let key = key_choice::choose(args.key.as_ref(), KeyPurpose::Admin, global, &args.passphrase)?;
    let role = args.role;
    let token = jeton_mint::mint_admin(&key, role, user.clone(), lifetime, now, random::fill)?;
    let expires_at = now.plus(u64::from(lifetime.seconds()));
    let sign_in = SignIn { token, role, user, issued_at: now, expires_at };
    output::secret().show(&sign_in.formatted(args.format, address.as_ref())?)?;
    if let (LinkFormat::Text, Some(address)) = (args.format, address) {
        let is_managed = global.loaded()?.file.as_deref().is_some_and(services::are_managed);
        let socket = is_managed.then(systemd::pages_socket).flatten();
        output::remark(&sign_in.explanation(address.tunnel_to, socket));
        if args.verbose || !io::stdout().is_terminal() {
            let id = sign_in.token.id().nonce;
            output::remark(&format!(
                "Anyone who has it can sign in. To revoke it: jeton revoke {id}"
            ));
        }
    }
    Ok(())
}

/// Where browsers find the admin listener.
#[derive(Clone, Debug)]
struct AdminAddress {
    /// Such as `http://127.0.0.1:8444`.
    origin: String,
    /// What a tunnel from another machine has to lead to; `None` if it needs none.
    tunnel_to: Option<SocketAddr>,
}

/// Returns the address of the admin listener.
fn admin_address(config: &Config) -> Result<AdminAddress, Failure> {
    let listen = config.admin.listen.ok_or_else(|| {
        Failure::say(
            "the admin listener is off",
            "set `listen` in [admin], for instance to \"127.0.0.1:8444\", and restart `jeton serve`",
        )
    })?;
    if let Some(url) = &config.admin.link_url {
        return Ok(AdminAddress { origin: url.to_string(), tunnel_to: None });
    }
    Ok(match config.public_url.as_ref().filter(|_| config.admin.is_exposed()) {
        Some(url) => {
            let origin = format!("https://{}:{}", url.host(), listen.port());
            AdminAddress { origin, tunnel_to: None }
        }
        None => AdminAddress { origin: format!("http://{listen}"), tunnel_to: Some(listen) },
    })
}

fn login_name() -> Result<NewUserName, Failure> {
    login_name::get()
        .map_or_else(|| NewUserName::new(FALLBACK_NAME), Ok)
        .map_err(|error| Failure::new(&error, "name the operator: --user NAME"))
}

impl SignIn {
    fn formatted(&self, format: LinkFormat, at: Option<&AdminAddress>) -> Result<String, Failure> {
        match format {
            LinkFormat::Text => {
                Ok(at.map(|at| url::sign_in(&at.origin, &self.token) + "\n").unwrap_or_default())
            }
            LinkFormat::Json => to_json(&self.json(at)),
            LinkFormat::Token => Ok(format!("{}\n", self.token.as_str())),
            LinkFormat::Header => Ok(format!("Authorization: Bearer {}\n", self.token.as_str())),
        }
    }

    fn json(&self, at: Option<&AdminAddress>) -> Value {
        json!({
            "id": self.token.id().nonce.to_string(),
            "key_id": self.token.id().key_id.to_string(),
            "role": self.role.to_string(),
            "user": self.user.name(),
            "issued_at": self.issued_at.to_string(),
            "expires_at": self.expires_at.to_string(),
            "link": at.map(|at| url::sign_in(&at.origin, &self.token)),
            "token": self.token.as_str(),
        })
    }

    /// Explains what the link allows, and where it works. A tunnel is safer if it ends at `socket`,
    /// because any user can take the port while the service is down.
    fn explanation(&self, tunnel_to: Option<SocketAddr>, socket: Option<&str>) -> String {
        let Self { role, user, expires_at, .. } = self;
        let place = tunnel_to.map_or_else(String::new, |at| {
            let port = at.port();
            match socket {
                Some(socket) => format!("\nOpen it through a tunnel: ssh -L {port}:{socket} HOST"),
                None => format!(
                    "\nOpen it in a browser on this machine. From another machine: ssh -L {port}:{at} HOST"
                ),
            }
        });
        let until = local_time::both(*expires_at);
        format!("This link signs {user} in as {role} until {until}.{place}")
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{Lifetime, Purpose, SigningKey, UntrustedToken};

    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_795_435_200);

    fn sign_in() -> SignIn {
        let (key, user) = (SigningKey::from_seed(&[9; 32]), NewUserName::new("carol").unwrap());
        let lifetime = Lifetime::from_seconds(3_600).unwrap();
        let token = jeton_mint::mint_admin(
            &key,
            AdminRole::Viewer,
            user.clone(),
            lifetime,
            NOW,
            random::fill,
        )
        .unwrap();
        SignIn { token, role: AdminRole::Viewer, user, issued_at: NOW, expires_at: NOW.plus(3_600) }
    }

    fn at() -> AdminAddress {
        AdminAddress { origin: "http://127.0.0.1:8444".to_owned(), tunnel_to: None }
    }

    #[test]
    fn the_token_is_in_the_fragment() {
        let sign_in = sign_in();
        let link = sign_in.formatted(LinkFormat::Text, Some(&at())).unwrap();
        let token = link.trim_end().strip_prefix("http://127.0.0.1:8444/sign-in#").unwrap();
        let claims = UntrustedToken::parse(token).unwrap().untrusted_claims().unwrap();
        assert_eq!(claims.purpose, Purpose::Admin(AdminRole::Viewer));
        assert_eq!((claims.user.as_str(), claims.expires_at()), ("carol", NOW.plus(3_600)));
        assert_eq!(sign_in.formatted(LinkFormat::Token, None).unwrap(), format!("{token}\n"));
        let header = sign_in.formatted(LinkFormat::Header, None).unwrap();
        assert_eq!(header, format!("Authorization: Bearer {token}\n"));
    }

    #[test]
    fn json_has_the_role_the_user_and_the_expiry() {
        let sign_in = sign_in();
        let json = sign_in.formatted(LinkFormat::Json, Some(&at())).unwrap();
        let json: Value = serde_json::from_str(&json).unwrap();
        assert_eq!((&json["role"], &json["user"]), (&"viewer".into(), &"carol".into()));
        assert_eq!(json["expires_at"], "2026-11-23T13:00:00Z");
        assert_eq!(json["link"], url::sign_in(&at().origin, &sign_in.token));
    }

    #[test]
    fn the_explanation_names_the_tunnel_and_not_the_token() {
        let text = sign_in().explanation("127.0.0.1:8445".parse().ok(), None);
        assert!(text.contains("signs carol in as viewer until 2026-11-23T13:00:00Z"), "{text}");
        assert!(text.contains("ssh -L 8445:127.0.0.1:8445 HOST"), "{text}");
        assert!(!text.contains(sign_in().token.as_str()));
        let text = sign_in().explanation("127.0.0.1:8445".parse().ok(), Some("/run/a.sock"));
        assert!(text.ends_with("ssh -L 8445:/run/a.sock HOST"), "{text}");
    }
}
