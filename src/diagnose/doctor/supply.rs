//! Where the doctor gets the profiles that it tries.

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::profile::{Download, DownloadName, Profile, ProfileSource, UseNumber};
use jeton_core::token::{
    self, Claims, KeyId, KeyPurpose, Lifetime, Nonce, ProfileKind, Purpose, SigningKey,
    UnixSeconds, UseLimit, UserName,
};
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::keys::signing_key;
use jeton_openvpn::probe::Probe;
use jeton_service::node::config::Config;
use zeroize::Zeroizing;

use super::check::CheckResult::Fault;
use super::check::DoctorCheck;
use crate::client::AdminClient;
use crate::client::link_client::LinkClient;

/// How long a link of the doctor is valid, in seconds. No one else sees it.
const LINK_LIFETIME: u32 = 60;

/// How long the link in an invitation is valid, in seconds: the invitation, and time to mend a
/// first attempt.
const NEW_NODE_LINK_LIFETIME: u32 = 3600;

/// The most users whose profiles are loaded to find one that can be tried.
const USERS_MAX: usize = 100;

/// The source of test devices.
pub(super) enum Supply<'a> {
    /// Links, which `key` signs. `node` knows why a link is refused.
    Links { key: &'a SigningKey, client: &'a LinkClient, node: Option<&'a AdminClient> },
    /// A profile that is rendered here. Only its TLS key has the reserved name, if it has its own.
    Rendered(&'a Profile, ProfileKind),
}

impl Supply<'_> {
    /// Makes a device at `now`, or returns the check that failed.
    pub(super) fn next(&self, now: UnixSeconds) -> Result<Probe, DoctorCheck> {
        let fault = |failure: Failure| DoctorCheck::from_failure(Fault, "download", &failure);
        let nonce = Nonce(random::bytes().map_err(|error| fault(error.into()))?);
        let user = UserName::doctor();
        match *self {
            Self::Links { key, client, node } => {
                let claims = claims(nonce, user, now, LINK_LIFETIME).map_err(fault)?;
                download(&claims, key, client, node).map_err(fault)
            }
            Self::Rendered(profile, kind) => {
                let name = DownloadName { token: nonce, number: UseNumber::Counted(1) };
                let key_id = KeyId([0; 4]);
                let download = Download { name, key_id, kind, user: &user, at: now };
                let profile = profile.for_download(&download, None);
                Probe::from_download(profile.text().as_bytes()).map_err(fault)
            }
        }
    }
}

fn claims(nonce: Nonce, user: UserName, now: UnixSeconds, seconds: u32) -> Result<Claims, Failure> {
    Ok(Claims {
        purpose: Purpose::Profile(ProfileKind::UserLocked),
        nonce,
        issued_at: now,
        lifetime: Lifetime::from_seconds(seconds).map_err(|error| Failure::bug(&error))?,
        uses: UseLimit::ONCE,
        user,
        network: None,
    })
}

fn download(
    claims: &Claims,
    key: &SigningKey,
    client: &LinkClient,
    node: Option<&AdminClient>,
) -> Result<Probe, Failure> {
    let token = token::sign(claims, key).map_err(|error| Failure::new(&error, "set the clock"))?;
    let origin = &client.origin;
    let proxy = "see jeton's log, and the log of any proxy in front of it";
    let (status, body) = client
        .fetch(token.as_str())
        .map_err(|why| Failure::say(format!("{origin} does not answer a link: {why}"), proxy))?;
    if status != 200 {
        let reason = node.and_then(|node| node.inspect(token.as_str(), None).ok()?.reason);
        let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
        return Err(Failure::say(format!("{origin} answers a link with {status}{reason}"), proxy));
    }

    if !LinkClient::is_first_download(&body, &token) {
        return Err(Failure::say(format!("{origin} answers a link with no profile"), proxy));
    }
    Probe::from_download(&body)
}

/// Returns the token of a link with which a new node tests itself. Returns `None` if the reserved name
/// has no profile, or if this machine has no key for links that opens without a question.
pub(crate) fn link_for_new_node(
    config: &Config,
    passphrase: &PassphraseArgs,
) -> Option<Zeroizing<String>> {
    config.ca_cert()?;
    let dir = config.keys.signing.as_deref()?;
    let key = signing_key::newest(dir, KeyPurpose::Profile, &passphrase.peek().ok()?).ok()?;
    let nonce = Nonce(random::bytes().ok()?);
    let claims =
        claims(nonce, UserName::doctor(), SystemClock.now(), NEW_NODE_LINK_LIFETIME).ok()?;
    Some(Zeroizing::new(token::sign(&claims, &key).ok()?.as_str().to_owned()))
}

/// Spends a use of `token` at the listener of this machine, and returns the status of the answer.
/// With 200, that was a whole profile, whose key is wiped.
pub(crate) fn download_here(config: &Config, token: &str) -> Result<u16, Failure> {
    let client = LinkClient::local(config);
    let (status, body) = client.fetch(token).map_err(|why| {
        Failure::say(format!("{} does not answer a link: {why}", client.origin), "see jeton's log")
    })?;
    if status == 200 {
        Probe::from_download(&body)?;
    }
    Ok(status)
}

/// Reads the key that signs links: the newest, or else the key with which the service mints.
pub(super) fn profile_key(
    config: &Config,
    passphrase: &PassphraseArgs,
) -> Result<SigningKey, Failure> {
    let passphrase = passphrase.read()?;
    let purpose = KeyPurpose::Profile;
    let newest = config.keys.dir_to_sign_with(purpose);
    let newest = newest.and_then(|dir| signing_key::load(dir, purpose, None, &passphrase));
    newest.or_else(|failure| match &config.admin.signing_key {
        Some(path) => jeton_mint::keys::file::load(path, purpose, &passphrase),
        None => Err(failure),
    })
}

/// Returns the profiles of existing users, sorted so that encrypted keys come last. If the source
/// has no users, returns the profile of the reserved name, which lacks its certificate.
pub(super) fn rendered(
    source: &dyn ProfileSource,
    now: UnixSeconds,
) -> Vec<(UserName, ProfileKind, Profile)> {
    let mut users = source.users().unwrap_or_default();
    users.extend(source.serves_any_user().then(UserName::doctor));
    let load = |user: UserName| {
        let kinds = [ProfileKind::UserLocked, ProfileKind::Autologin, ProfileKind::ServerLocked];
        let load_kind = |kind| Some((kind, source.load(&user, kind, now).ok()?));
        let (kind, profile) = kinds.into_iter().find_map(load_kind)?;
        Some((user, kind, profile))
    };
    let mut profiles: Vec<_> = users.into_iter().filter_map(load).take(USERS_MAX).collect();
    profiles.sort_by_key(|(_, _, profile)| profile.text().contains("ENCRYPTED"));
    profiles
}
