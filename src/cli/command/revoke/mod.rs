//! `jeton revoke`: revokes links, and ends downloads.

mod still_connecting;
mod unmatched;

use std::thread;

use jeton_api::json::revocations::{NewRevocation, RevocationInfo};
use jeton_api::json::verdict::VerdictQuery;
use jeton_api::names::{NameQuestion, NameSource, given_name};
use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::profile::DownloadName;
use jeton_core::text::shell;
use jeton_core::token::{Batch, KeyId, Nonce, ProfileKind, UnixSeconds, UserName};
use jeton_service::node::config::{Config, ProfilesConfig};
use serde::Serialize;

use self::still_connecting::{devices_remark, may_have_devices, report_other_ways};
use self::unmatched::{kind_and_id, unmatched_warning};
use crate::cli::confirmation::WaitArgs;
use crate::cli::ending::{self, EndingCommand};
use crate::cli::global::Global;
use crate::cli::node_choice::NodeChoice;
use crate::cli::pasted;
use crate::cli::shutout::{RecordedChanges, ShutoutResult};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::{output, table};
use crate::client::AdminClient;
use crate::client::link_verifier::LinkVerifier;
use crate::client::revoked_second::wait_out;

const EXAMPLES: &str = "\
Examples:
  jeton revoke QmF0Y2hFeGFtcGxlSWQwMQ      # one link, by its id
  jeton revoke - < links.txt               # the link on each line of stdin
  jeton revoke --user alice                # all links minted for alice so far
  jeton revoke --user $'alice\\u0020'       # the same for a name that is listed with escapes
  jeton revoke --batch 0a1b2c3d            # all links of a batch, such as a lost sheet
  jeton revoke --key 3f2a9c01              # all links of a key, such as a stolen one
  jeton revoke --user alice --format json  # print what is revoked as JSON

  jeton revoke --downloads --user alice    # these links, and the devices that used them
  jeton revoke --downloads QmF0Y2hFeGFtcGxlSWQwMQ/2
                                           # one device, by the name in its profile's first line

A revocation cannot be undone. Without --downloads, a profile that was downloaded before
keeps working. With --downloads, this command waits until each VPN server has confirmed that
it refuses the device and has disconnected it. For that, each device needs its own
certificate or tls-crypt-v2 key. Otherwise, revoke the user's certificate in your PKI.

Exit codes: 0 the revocation is recorded, and with --downloads the devices are out, or jeton
lists what it could not check; 1 it is not recorded, a device can still connect, or --user is
similar to the name of a user who keeps access.";

/// The most characters of a text that may be a mistyped id and is safe to show. Every token is
/// longer.
const ID_LIKE_LEN_MAX: usize = 40;

/// Revoke links, and optionally the devices that used them
///
/// For a lost device, see `jeton device revoke`. For a user who leaves, see `jeton user block`.
/// This command needs the running service and its admin key.
///
/// The links stop working at once. In a cluster, a node that cannot reach the others may still
/// accept unlimited links whose downloads get no certificate, for at most
/// `cluster.max_staleness_s` seconds.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct RevokeArgs {
    #[command(flatten)]
    which: RevokedLinks,

    /// Also revoke the devices that used these links, or revoke one device by its name in `jeton
    /// downloads`
    #[arg(long)]
    downloads: bool,

    #[command(flatten)]
    wait: WaitArgs,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,

    #[command(flatten)]
    node: NodeChoice,
}

#[derive(clap::Args)]
#[group(required = true, multiple = false)]
struct RevokedLinks {
    /// Ids from `jeton list`, tokens or links, or `-` for stdin
    #[arg(value_name = "ID|TOKEN|URL")]
    tokens: Vec<String>,

    /// All links of this user that were minted so far
    #[arg(long, value_parser = given_name)]
    user: Option<UserName>,

    /// All links of this batch
    #[arg(long, value_name = "ID")]
    batch: Option<Batch>,

    /// All links that this key signed or will sign
    #[arg(long, value_name = "KEYID")]
    key: Option<KeyId>,
}

pub(crate) fn run(mut args: RevokeArgs, global: &Global) -> Result<(), Failure> {
    let config = args.node.config(global)?;
    let node = args.node.open(global)?;
    let Some(given) = args.which.user.clone() else { return revoke(&args, &node, config) };
    let name = ending::resolve(&node, &[given], NameQuestion::to_end(NameSource::Typed))?;
    let command =
        if args.downloads { EndingCommand::RevokeDevices } else { EndingCommand::RevokeLinks };
    ending::run_for(&name, None, command, |user| {
        args.which.user = Some(user.clone());
        revoke(&args, &node, config)
    })
}

fn revoke(args: &RevokeArgs, node: &AdminClient, config: &Config) -> Result<(), Failure> {
    let &RevokeArgs { ref which, downloads, wait, format, .. } = args;
    let verifier = LinkVerifier::new(&config.keys.trusted, node);
    // All arguments are parsed before the first link is revoked.
    let targets = targets(which, downloads, verifier)?;
    if let Some(key) = which.key.filter(|key| node.key_id() == Some(*key)) {
        return Err(own_key(key));
    }
    let mut done = Vec::new();
    let revoked = targets.iter().try_for_each(|target| {
        let info = node.revoke(target)?;
        if format == ChangeFormat::Text && !downloads {
            output::show(&describe(target))?;
        }
        if let Some(until) = info.issued_until
            && !wait_out(until, &SystemClock, thread::sleep)
        {
            output::remark(&format!(
                "The service's clock is ahead of this machine's: links minted before {until} are \
                 refused as well. Synchronize the clocks."
            ));
        }
        done.push((target, info));
        Ok::<_, Failure>(())
    });
    let judged =
        revoked.and_then(|()| downloads.then(|| recorded(&done).judge(node, wait)).transpose());
    show(&done, judged.as_ref().ok().and_then(Option::as_ref), format, downloads)?;
    let judged = judged?;
    // The warnings come last: a possible typo must not delay the revocation of others.
    for (target, info) in &done {
        if let Some(warning) = unmatched_warning(target, info) {
            output::report(&warning);
        }
    }
    if downloads
        && let Some(ProfilesConfig::Issue { passwords, .. }) = config.profiles
        && passwords.allow(ProfileKind::ServerLocked)
    {
        output::remark(
            "A server-locked profile has no certificate, so only tls-crypt-v2 can revoke it. If the \
             server does not use that, change the user's password.",
        );
    }
    if let Some(key) = which.key {
        output::remark(&format!("If this machine signs with it, also run: jeton key retire {key}"));
    }
    let Some(judged) = judged else {
        let devices: Vec<_> = done.iter().flat_map(|(_, info)| info.devices.clone()).collect();
        if !devices.is_empty() {
            output::remark(&format!("Already downloaded, and still valid: {}", devices.join(", ")));
        }
        if may_have_devices(&done, node, &config.keys.trusted) {
            output::remark(&devices_remark(which.user.as_ref(), node.has_appliance()));
        }
        return Ok(());
    };
    if let Some(user) = &which.user {
        report_other_ways(node, user);
    }
    judged.conclude()
}

fn recorded(done: &[DoneRevocation<'_>]) -> RecordedChanges {
    let revocations = done.iter().map(|(target, _)| (*target).clone()).collect();
    RecordedChanges {
        query: VerdictQuery { revocations, ..VerdictQuery::default() },
        targets: Vec::new(),
        positions: done
            .iter()
            .flat_map(|(_, info)| [info.since, info.position])
            .flatten()
            .collect(),
    }
}

/// A revocation that the node has recorded.
type DoneRevocation<'a> = (&'a NewRevocation, RevocationInfo);

/// Shows the verdicts about the devices or, if there are none, what was done.
fn show(
    done: &[DoneRevocation<'_>],
    judged: Option<&ShutoutResult>,
    format: ChangeFormat,
    downloads: bool,
) -> Result<(), Failure> {
    let mut lines = done.iter().map(|(target, info)| for_programs(target, info));
    match (format, judged) {
        (ChangeFormat::Text, None) if downloads => {
            done.iter().try_for_each(|(target, _)| output::show(&describe(target)))
        }
        (ChangeFormat::Text, None) => Ok(()),
        (ChangeFormat::Text, Some(judged)) => output::show(&judged.text()),
        (ChangeFormat::Json, None) => {
            lines.try_for_each(|line| output::show(&table::to_json(&line)?))
        }
        (ChangeFormat::Json, Some(judged)) => {
            judged.to_json(lines).iter().try_for_each(|line| output::show(&table::to_json(line)?))
        }
    }
}

fn targets(
    which: &RevokedLinks,
    downloads: bool,
    verifier: LinkVerifier<'_>,
) -> Result<Vec<NewRevocation>, Failure> {
    let named = which.user.clone().map(NewRevocation::user);
    let named = named.or_else(|| which.batch.map(NewRevocation::batch));
    let named = named.or_else(|| which.key.map(NewRevocation::key));
    let texts = which.tokens.iter().map(|argument| pasted::read_all(argument));
    let texts = texts.collect::<Result<Vec<_>, _>>()?.concat();
    let target = |text: &String| match text.trim().parse::<DownloadName>() {
        Ok(download) if downloads => Ok(NewRevocation::download(download)),
        Ok(download) => Err(Failure::say(
            format!("{download} is a device, not a link"),
            format!("to revoke it: `jeton revoke --downloads {download}`"),
        )),
        Err(_) => token(text, verifier).map(|(nonce, expiry)| NewRevocation::token(nonce, expiry)),
    };
    let tokens = texts.iter().zip(1..).map(|(text, number)| match (target(text), texts.len()) {
        (Err(failure), count @ 2..) => Err(Failure::say(
            format!("link {number} of {count}: {}", failure.reason()),
            format!("nothing was revoked; {}", failure.hint()),
        )),
        (target, _) => target,
    });
    let all = named.map(Ok).into_iter().chain(tokens);
    all.map(|target| target.map(|new| if downloads { new.with_downloads() } else { new })).collect()
}

/// Parses an id, or a token or link. Returns the expiry only of a token that a trusted key signed.
pub(crate) fn token(
    argument: &str,
    verifier: LinkVerifier<'_>,
) -> Result<(Nonce, Option<UnixSeconds>), Failure> {
    let text = pasted::read(argument)?;
    if let Ok(nonce) = text.trim().parse::<Nonce>() {
        return Ok((nonce, None));
    }
    if text.trim().len() <= ID_LIKE_LEN_MAX {
        return Err(Failure::say(
            format!("`{}` is not the id of a link, and too short for a link itself", text.trim()),
            other_targets(text.trim()),
        ));
    }
    // The ledger drops a revocation some time after the expiry of the token. So an early, forged
    // expiry would revive the token.
    let claims = verifier.claims(&pasted::link(&text)?.token)?;
    Ok((claims.nonce, Some(claims.expires_at())))
}

/// Returns the hint for a short `word` that is not an id: what revokes the thing that it may name.
fn other_targets(word: &str) -> String {
    let ids = "`jeton list` shows the ids of links, which have 22 characters";
    let is_hex_id = |text: &str| text.to_ascii_lowercase().parse::<Batch>().is_ok();
    let operand = shell::operand(word);
    if is_hex_id(word) {
        format!(
            "for a batch: `jeton revoke --batch {word}`; for a key: `jeton revoke --key {word}`"
        )
    } else if word.rsplit_once('.').is_some_and(|(_, end)| is_hex_id(end)) {
        format!("for a device: `jeton device revoke {operand}`")
    } else if UserName::new(word).is_ok() {
        format!(
            "for a user who leaves: `jeton user block {operand}`; for only the user's links: \
             `jeton revoke {}`. {ids}",
            shell::option("--user", word)
        )
    } else {
        ids.to_owned()
    }
}

/// Returns the line that says what is revoked.
fn describe(target: &NewRevocation) -> String {
    let (_, id) = kind_and_id(target, ToString::to_string);
    let what = match target {
        NewRevocation::Download(_) => return format!("Revoked the device {id}.\n"),
        NewRevocation::Token(_) => format!("the link {id}"),
        NewRevocation::Batch(_) => format!("the links of the batch {id}"),
        NewRevocation::User(_) => format!("the links of {id}"),
        NewRevocation::Key(_) => format!("the links of the key {id}, later ones too"),
    };
    let too = if target.ends_downloads() { ", with the devices" } else { "" };
    format!("Revoked {what}{too}.\n")
}

/// Returns the fields of a line of JSON.
fn for_programs<'a>(target: &NewRevocation, info: &'a RevocationInfo) -> impl Serialize + use<'a> {
    #[derive(Serialize)]
    struct RevokedLine<'a> {
        revoked: &'a str,
        id: String,
        issued_until: Option<UnixSeconds>,
        #[serde(skip_serializing_if = "Option::is_none")]
        matched: Option<bool>,
        #[serde(skip_serializing_if = "Option::is_none")]
        did_you_mean: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        downloads: Option<usize>,
        #[serde(skip_serializing_if = "Option::is_none")]
        unendable: Option<&'a str>,
    }
    let (revoked, id) = kind_and_id(target, |user| user.as_str().to_owned());
    let RevocationInfo { issued_until, matched, downloads, .. } = *info;
    let did_you_mean = info.did_you_mean.as_deref();
    let unendable = info.unendable.as_deref();
    RevokedLine { revoked, id, issued_until, matched, did_you_mean, downloads, unendable }
}

fn own_key(id: KeyId) -> Failure {
    Failure::say(
        format!("this command signs in with the key {id} itself"),
        "create another one first: `jeton key new --purpose admin`, then reload the service",
    )
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use jeton_core::keyring::write_new;
    use jeton_core::token::{KeyPurpose, SigningKey};

    use super::*;
    use crate::samples::{mint, order};

    fn trusted_key() -> (tempfile::TempDir, SigningKey) {
        let temp = tempfile::tempdir().unwrap();
        let (trusted, signing) = (temp.path().join("trusted"), temp.path().join("signing"));
        let key = SigningKey::from_seed(&[7; 32]);
        write_new(&trusted, &signing, KeyPurpose::Profile, &key, None).unwrap();
        (temp, key)
    }

    #[test]
    fn takes_the_expiry_only_from_a_signed_token() {
        let (temp, _) = trusted_key();
        let trusted = temp.path().join("trusted");
        let minted = mint(&[order("alice")], 1_000).remove(0);
        let nonce = minted.claims.nonce;
        let known = (nonce, Some(UnixSeconds::new(4_600)));
        assert_eq!(token(&minted.links.share, LinkVerifier::Keys(&trusted)).unwrap(), known);
        assert_eq!(token(minted.token.as_str(), LinkVerifier::Keys(&trusted)).unwrap(), known);
        let by_id = (nonce, None);
        assert_eq!(token(&nonce.to_string(), LinkVerifier::Keys(&trusted)).unwrap(), by_id);
        let mut forged = minted.token.as_str().to_owned();
        let other = if forged.as_bytes()[12] == b'B' { "C" } else { "B" };
        forged.replace_range(12..13, other);
        assert!(
            token(&forged, LinkVerifier::Keys(&trusted))
                .unwrap_err()
                .to_string()
                .contains("not valid")
        );
        assert!(
            token("AQEBAQ", LinkVerifier::Keys(&trusted))
                .unwrap_err()
                .to_string()
                .contains("not the id of a")
        );
    }

    #[test]
    fn json_has_what_is_revoked() {
        let user = NewRevocation::user(UserName::new("alice").unwrap());
        let until = Some(UnixSeconds::new(1_795_435_200));
        let info = RevocationInfo { issued_until: until, ..RevocationInfo::default() };
        assert_eq!(
            table::to_json(&for_programs(&user, &info)).unwrap(),
            "{\"revoked\":\"user\",\"id\":\"alice\",\"issued_until\":\"2026-11-23T12:00:00Z\"}\n"
        );
        let (batch, info) = (NewRevocation::batch(Batch([1; 4])), RevocationInfo::default());
        let batch = table::to_json(&for_programs(&batch, &info)).unwrap();
        assert_eq!(batch, "{\"revoked\":\"batch\",\"id\":\"01010101\",\"issued_until\":null}\n");
    }

    #[test]
    fn describes_what_is_revoked() {
        let user = NewRevocation::user(UserName::new("alice").unwrap());
        assert_eq!(describe(&user), "Revoked the links of alice.\n");
        let nonce = Nonce::new(Batch([1; 4]), [2; 12]);
        let token = NewRevocation::token(nonce, None);
        assert_eq!(describe(&token), "Revoked the link AQEBAQICAgICAgICAgICAg.\n");
    }

    #[test]
    fn names_the_command_for_a_word_that_is_not_an_id() {
        for (word, command) in [
            ("tom", "`jeton user block tom`"),
            ("tom.smith", "`jeton revoke --user tom.smith`"),
            ("tom.4f3c2a10", "`jeton device revoke tom.4f3c2a10`"),
            ("0A1B2C3D", "`jeton revoke --batch 0A1B2C3D`"),
            ("a/b", "`jeton list`"),
        ] {
            let failure = token(word, LinkVerifier::Keys(Path::new(""))).unwrap_err();
            assert!(failure.hint().contains(command), "{failure}");
        }
    }
}
