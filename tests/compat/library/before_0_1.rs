//! What commit 66f4961 has and 0.1.0 lacks. `../README.md` lists what cannot be restored.

use std::error::Error;
use std::net::SocketAddr;
use std::path::PathBuf;

use jeton::profile::{
    Directory, Finding, Findings, Fingerprint, Profile, ProfileError, ProfileSource, Rule, Subject,
    check_all, lint,
};
use jeton::token::Role::{Admin, Operator, Viewer};
use jeton::token::url::{PublicUrl, sign_in};
use jeton::token::{
    Batch, Claims, KeyId, Lifetime, Nonce, NonceError, ProfileKind, Purpose, Role, SigningKey,
    Token, UnixSeconds, UseLimit, UserName, sign,
};

functions! {
    const fn Finding::is_fatal(a: &Finding) -> bool;
    fn Findings::fatal(a: &Findings) -> Findings;
    const fn Rule::is_fatal(a: Rule) -> bool;
    fn sign_in(a: SocketAddr, b: &Token) -> String;
}

constructors! {
    NonceError::KeyId;
    ProfileError::CertificateOfAnother { user: UserName, path: PathBuf };
    ProfileError::NoFolder { path: PathBuf };
    Purpose::Admin(Role);
}

exhaustive! {
    Role: Admin, Operator, Viewer;
}

/// Has `fingerprint` and no `files`, and gives each user the certificate of another.
#[derive(Debug)]
struct MixedUp(Directory);

impl ProfileSource for MixedUp {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        Ok(Vec::from_iter(UserName::new("alice")))
    }

    fn load(
        &self,
        user: &UserName,
        _: ProfileKind,
        _: UnixSeconds,
    ) -> Result<Profile, ProfileError> {
        Err(ProfileError::CertificateOfAnother { user: user.clone(), path: "bob.crt".into() })
    }

    fn fingerprint(&self, user: &UserName, kind: ProfileKind) -> Fingerprint {
        self.0.fingerprint(user, kind)
    }
}

#[test]
fn a_source_needs_no_list_of_files() {
    let source = MixedUp(Directory::open(env!("CARGO_MANIFEST_DIR")).unwrap());
    let problems = check_all(&source, UnixSeconds::new(0));
    assert!(matches!(&problems[..], [only] if only.is_warning()), "{problems:?}");
}

#[test]
fn an_operator_signs_in_at_an_address() -> Result<(), Box<dyn Error>> {
    assert!(Viewer < Operator && Operator < Admin);
    let claims = Claims {
        purpose: Purpose::Admin(Operator),
        nonce: Nonce::new(Batch([1; 4]), [2; 12]),
        issued_at: UnixSeconds::new(1_800_000_000),
        lifetime: Lifetime::HOUR,
        uses: UseLimit::Unlimited,
        user: UserName::new("alice")?,
        network: None,
    };
    let token = sign(&claims, &SigningKey::from_seed(&[7; 32]))?;
    let link = format!("http://[::1]:8444/sign-in#{}", token.as_str());
    assert_eq!(sign_in("[::1]:8444".parse::<SocketAddr>()?, &token), link);
    assert_eq!(sign_in("http://[::1]:8444", &token), link);
    Ok(())
}

#[test]
fn advice_is_not_fatal() {
    let findings = lint("client\nup update-dns.sh\ndev tap\n", Subject::Template);
    let fatal = findings.fatal();
    for (rule, is_fatal) in [(Rule::Script, true), (Rule::Tap, false)] {
        let finding = findings.0.iter().find(|finding| finding.rule == rule).unwrap();
        let found = [rule.is_fatal(), finding.is_fatal(), fatal.0.contains(finding)];
        assert_eq!(found, [is_fatal; 3], "{rule:?}");
    }
}

#[test]
fn values_convert_to_what_they_were_made_of() {
    assert_eq!(u32::from(Lifetime::HOUR), 3_600);
    assert_eq!(String::from(UserName::new("alice").unwrap()), "alice");
    let url: PublicUrl = "https://vpn.example.com".parse().unwrap();
    assert_eq!(String::from(url), "https://vpn.example.com");
}

#[test]
fn a_wrong_key_id_is_passed_on_as_a_nonce_error() {
    let parse =
        |text: &str| -> Result<(KeyId, Batch), NonceError> { Ok((text.parse()?, text.parse()?)) };
    assert_eq!(parse("x"), Err(NonceError::KeyId));
}
