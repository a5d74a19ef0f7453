//! Verifies a link with public keys alone, as a download node does first.
//!
//! ```text
//! cargo run -p jeton --no-default-features --example inspect -- keys/trusted < link.txt
//! ```
//!
//! Only a node knows whether the link is revoked or used up.
#![allow(clippy::disallowed_methods, reason = "it reads its own files, which need no limit")]

use std::error::Error;
use std::path::Path;
use std::time::UNIX_EPOCH;
use std::{env, io};

use jeton::keyring::Keyring;
use jeton::token::url::token_in_pasted;
use jeton::token::{UnixSeconds, verify};

#[expect(clippy::print_stdout, reason = "the result of the example")]
fn main() -> Result<(), Box<dyn Error>> {
    let trusted = env::args_os().nth(1).ok_or("expected the directory of the trusted keys")?;
    // Other users could read an argument in the list of processes.
    let link = io::read_to_string(io::stdin())?;
    #[expect(clippy::disallowed_methods, reason = "another program has a clock of its own")]
    let now = UnixSeconds::new(UNIX_EPOCH.elapsed()?.as_secs());
    println!("{}", describe(&link, trusted.as_ref(), now)?);
    Ok(())
}

fn describe(link: &str, trusted: &Path, now: UnixSeconds) -> Result<String, Box<dyn Error>> {
    let token = verify(token_in_pasted(link)?, &Keyring::load(trusted)?)?;
    let claims = token.claims();
    claims.validate_time(now)?;
    Ok(format!("a link for {}, valid until {}", claims.user, claims.expires_at()))
}

#[test]
fn describes_a_link_until_it_expires() {
    use jeton::token::{
        Claims, KeyPurpose, Lifetime, Nonce, ProfileKind, Purpose, SigningKey, UseLimit, sign,
    };

    let (keys, key) = (tempfile::tempdir().unwrap(), SigningKey::from_seed(&[7; 32]));
    let (trusted, signing) = (keys.path().join("trusted"), keys.path().join("signing"));
    jeton::keyring::write_new(&trusted, &signing, KeyPurpose::Profile, &key, None).unwrap();
    let claims = Claims {
        purpose: Purpose::Profile(ProfileKind::UserLocked),
        nonce: Nonce([1; 16]),
        issued_at: UnixSeconds::new(0),
        lifetime: Lifetime::HOUR,
        uses: UseLimit::ONCE,
        user: "alice".parse().unwrap(),
        network: None,
    };
    let link = format!("https://vpn.example.com/t/{}\n", sign(&claims, &key).unwrap().as_str());
    let at = |now| describe(&link, &trusted, UnixSeconds::new(now));
    assert_eq!(at(0).unwrap(), "a link for alice, valid until 1970-01-01T01:00:00Z");
    assert!(at(3_600).is_err());
}
