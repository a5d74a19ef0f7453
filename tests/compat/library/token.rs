//! The public items of `jeton::token`.

use std::error::Error;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU32;
use std::str::FromStr;

use jeton::keyring::Keyring;
use jeton::token::pasted::{self, PastedLink};
use jeton::token::url::{
    IMPORT_PREFIX, PublicUrl, REST_PATH, SHARE_PATH, SIGN_IN_PATH, SignInOrigin, UrlError,
    origin_in_pasted, sign_in, token_in_pasted, token_in_path, token_in_query,
};
use jeton::token::{
    AdminRole, Batch, CLOCK_ALLOWANCE, Claims, ClaimsError, IpNetwork, KeyError, KeyId, KeyIdError,
    KeyPurpose, Lifetime, NetworkError, Nonce, NonceError, ProfileKind, Purpose, SigningKey,
    TOKEN_LEN_MAX, TimeError, TimeParseError, Token, TokenId, TrustedKey, TrustedKeys, UnixSeconds,
    UnknownKind, UntrustedToken, UseLimit, UserName, UserNameError, VerifiedToken, VerifyError,
    VerifyingKey, sign, verify,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use zeroize::Zeroizing;

functions! {
    const fn Claims::expires_at(a: &Claims) -> UnixSeconds;
    const fn Claims::valid_from(a: &Claims) -> UnixSeconds;
    const fn Claims::validate_time(a: &Claims, b: UnixSeconds) -> Result<(), TimeError>;
    const fn IpNetwork::address(a: &IpNetwork) -> IpAddr;
    fn IpNetwork::contains(a: &IpNetwork, b: IpAddr) -> bool;
    fn IpNetwork::new(a: IpAddr, b: u8) -> Result<IpNetwork, NetworkError>;
    const fn KeyPurpose::as_str(a: KeyPurpose) -> &'static str;
    const fn Lifetime::from_seconds(a: u32) -> Result<Lifetime, ClaimsError>;
    const fn Lifetime::seconds(a: Lifetime) -> u32;
    const fn Nonce::batch(a: &Nonce) -> Batch;
    const fn Nonce::new(a: Batch, b: [u8; 12]) -> Nonce;
    const fn ProfileKind::access_server_name(a: ProfileKind) -> &'static str;
    const fn ProfileKind::as_str(a: ProfileKind) -> &'static str;
    const fn Purpose::key_purpose(a: Purpose) -> KeyPurpose;
    fn SigningKey::dangerous_seed(a: &SigningKey) -> Zeroizing<[u8; 32]>;
    fn SigningKey::from_seed(a: &[u8; 32]) -> SigningKey;
    const fn SigningKey::verifying_key(a: &SigningKey) -> &VerifyingKey;
    fn Token::as_str(a: &Token) -> &str;
    const fn Token::id(a: &Token) -> TokenId;
    fn TrustedKeys::find(a: &impl TrustedKeys, b: KeyId) -> Option<&TrustedKey>;
    const fn UnixSeconds::get(a: UnixSeconds) -> u64;
    const fn UnixSeconds::minus(a: UnixSeconds, b: u64) -> UnixSeconds;
    const fn UnixSeconds::new(a: u64) -> UnixSeconds;
    const fn UnixSeconds::plus(a: UnixSeconds, b: u64) -> UnixSeconds;
    fn UntrustedToken::parse(a: &str) -> Result<UntrustedToken, VerifyError>;
    fn UntrustedToken::untrusted_claims(a: &UntrustedToken) -> Result<Claims, ClaimsError>;
    const fn UntrustedToken::untrusted_key_id(a: &UntrustedToken) -> KeyId;
    const fn UseLimit::count(a: UseLimit) -> Option<u32>;
    fn UserName::as_str(a: &UserName) -> &str;
    fn UserName::new(a: impl Into<String>) -> Result<UserName, UserNameError>;
    const fn VerifiedToken::claims(a: &VerifiedToken) -> &Claims;
    const fn VerifiedToken::id(a: &VerifiedToken) -> TokenId;
    fn VerifyingKey::from_bytes(a: &[u8; 32]) -> Result<VerifyingKey, KeyError>;
    const fn VerifyingKey::id(a: &VerifyingKey) -> KeyId;
    fn VerifyingKey::is_signature(a: &VerifyingKey, b: &[u8], c: &[u8; 64]) -> bool;
    fn VerifyingKey::sha256(a: VerifyingKey) -> String;
    fn VerifyingKey::to_bytes(a: VerifyingKey) -> [u8; 32];
    fn sign(a: &Claims, b: &SigningKey) -> Result<Token, ClaimsError>;
    fn PublicUrl::download(a: &PublicUrl, b: &Token) -> String;
    fn PublicUrl::host(a: &PublicUrl) -> &str;
    fn PublicUrl::import(a: &PublicUrl, b: &Token) -> String;
    fn PublicUrl::import_by_path(a: &PublicUrl, b: &Token) -> String;
    fn PublicUrl::import_by_path_of(a: &PublicUrl, b: &str) -> Result<String, UrlError>;
    fn PublicUrl::is_origin(a: &PublicUrl, b: &str) -> bool;
    fn PublicUrl::path(a: &PublicUrl) -> &str;
    fn PublicUrl::port(a: &PublicUrl) -> u16;
    fn PublicUrl::share(a: &PublicUrl, b: &Token) -> String;
    fn SignInOrigin::into_origin(a: &str) -> String;
    fn origin_in_pasted(a: &str) -> Option<PublicUrl>;
    fn pasted::find(a: &str) -> Result<PastedLink, UrlError>;
    fn pasted::trimmed(a: &str) -> &str;
    fn sign_in(a: SocketAddr, b: &Token) -> String;
    fn sign_in(a: &str, b: &Token) -> String;
    fn token_in_pasted(a: &str) -> Result<&str, UrlError>;
    fn token_in_path, 'a(a: &'a str, b: &str) -> Result<&'a str, UrlError>;
    fn token_in_query(a: &str) -> Result<&str, UrlError>;
    fn verify(a: &str, b: &impl TrustedKeys) -> Result<VerifiedToken, VerifyError>;
}

constructors! {
    AdminRole::Admin;
    AdminRole::Operator;
    AdminRole::Viewer;
    Batch([u8; 4]);
    Claims { purpose: Purpose, nonce: Nonce, issued_at: UnixSeconds, lifetime: Lifetime, uses:
        UseLimit, user: UserName, network: Option<IpNetwork> };
    ClaimsError::Lifetime;
    ClaimsError::Malformed;
    ClaimsError::NotCanonical;
    ClaimsError::Time;
    ClaimsError::Uses;
    KeyError::NoPoint;
    KeyError::NotCanonical;
    KeyError::Weak;
    KeyId([u8; 4]);
    KeyIdError;
    KeyPurpose::Admin;
    KeyPurpose::Profile;
    NetworkError::HostBits;
    NetworkError::Mapped;
    NetworkError::Prefix { prefix: u8, width: u8 };
    NetworkError::Syntax;
    Nonce([u8; 16]);
    NonceError::Batch;
    NonceError::Nonce;
    ProfileKind::Autologin;
    ProfileKind::ServerLocked;
    ProfileKind::UserLocked;
    Purpose::Admin(AdminRole);
    Purpose::Profile(ProfileKind);
    TimeError::Expired(UnixSeconds);
    TimeError::NotYet(UnixSeconds);
    TimeParseError;
    TokenId { key_id: KeyId, nonce: Nonce };
    TrustedKey { purpose: KeyPurpose, key: VerifyingKey };
    UnknownKind(String);
    UseLimit::Limited(NonZeroU32);
    UseLimit::Unlimited;
    UserNameError::ControlCharacter;
    UserNameError::Empty;
    UserNameError::ExtraBlank;
    UserNameError::InvisibleCharacter(char);
    UserNameError::PathLike;
    UserNameError::SteeringCharacter(char);
    UserNameError::TooLong(usize);
    VerifyError::Base64;
    VerifyError::Claims(ClaimsError);
    VerifyError::KeyPurpose { key_id: KeyId, trusted: KeyPurpose };
    VerifyError::Signature;
    VerifyError::TooLong;
    VerifyError::TooShort;
    VerifyError::UnknownKey(KeyId);
    VerifyError::Version(u8);
    UrlError::Character;
    UrlError::Missing;
    UrlError::PublicHost;
    UrlError::PublicScheme;
    UrlError::Repeated;
}

const _: u32 = CLOCK_ALLOWANCE;
const _: [KeyPurpose; 2] = KeyPurpose::ALL;
const _: Lifetime = Lifetime::HOUR;
const _: Lifetime = Lifetime::MAX;
const _: [ProfileKind; 3] = ProfileKind::ALL;
const _: usize = TOKEN_LEN_MAX;
const _: UnixSeconds = UnixSeconds::MAX;
const _: UseLimit = UseLimit::ONCE;
const _: usize = UserName::LEN_MAX;
const _: &str = IMPORT_PREFIX;
const _: &str = REST_PATH;
const _: &str = SHARE_PATH;
const _: &str = SIGN_IN_PATH;
const _: usize = pasted::PASTED_LEN_MAX;
const _: fn(PastedLink) -> String = |value| value.token;
const _: fn(PastedLink) -> Option<PublicUrl> = |value| value.origin;
const _: fn(PastedLink) -> bool = |value| value.is_disguised;

exhaustive! {
    AdminRole: Admin, Operator, Viewer;
    ClaimsError: Lifetime, Malformed, NotCanonical, Time, Uses;
    KeyError: NoPoint, NotCanonical, Weak;
    KeyPurpose: Admin, Profile;
    ProfileKind: Autologin, ServerLocked, UserLocked;
    Purpose: Admin, Profile;
    TimeError: Expired, NotYet;
    UseLimit: Limited, Unlimited;
    VerifyError: Base64, Claims, KeyPurpose, Signature, TooLong, TooShort, UnknownKey, Version;
}

traits! {
    AdminRole, KeyPurpose, TokenId: [Copy + Debug + DeserializeOwned + Display + Hash + Ord + Send +
        Serialize + Sync];
    Batch, KeyId, Nonce: [Copy + Debug + DeserializeOwned + Display + FromStr + Hash + Ord + Send +
        Serialize + Sync];
    Claims: [Clone + Debug + DeserializeOwned + Eq + Send + Serialize + Sync];
    ClaimsError, KeyError, KeyIdError, NetworkError, NonceError, TimeError, TimeParseError,
        UrlError, UserNameError, VerifyError: [Copy + Eq + Error + Send + Sync];
    IpNetwork, UseLimit: [Copy + Debug + DeserializeOwned + Display + Eq + FromStr + Hash + Send +
        Serialize + Sync];
    Keyring: [TrustedKeys];
    Lifetime: [Copy + Debug + DeserializeOwned + Ord + Send + Serialize + Sync + TryFrom<u32>];
    ProfileKind, UnixSeconds: [Copy + Debug + Default + DeserializeOwned + Display + FromStr + Hash
        + Ord + Send + Serialize + Sync];
    PublicUrl: [Clone + Debug + DeserializeOwned + Display + Eq + FromStr + Send + Serialize + Sync
        + TryFrom<String>];
    Purpose: [Copy + Debug + DeserializeOwned + Eq + Hash + Send + Serialize + Sync];
    SigningKey: [Debug + Send + Sync];
    Token, VerifiedToken: [Clone + Debug + Eq + Send + Sync];
    TrustedKey, VerifyingKey: [Copy + Debug + Eq + Send + Sync];
    UnknownKind: [Clone + Eq + Error + Send + Sync];
    PastedLink, UntrustedToken: [Clone + Eq + Send + Sync];
    UserName: [Clone + Debug + DeserializeOwned + Display + FromStr + Hash + Ord + Send + Serialize
        + Sync + TryFrom<String>];
}

traits! {
    Batch, Nonce: [FromStr<Err = NonceError>];
    IpNetwork: [FromStr<Err = NetworkError>];
    KeyId: [FromStr<Err = KeyIdError>];
    ProfileKind: [FromStr<Err = UnknownKind>];
    PublicUrl: [FromStr<Err = UrlError> + TryFrom<String, Error = UrlError>];
    UnixSeconds: [FromStr<Err = TimeParseError>];
    UserName: [FromStr<Err = UserNameError> + TryFrom<String, Error = UserNameError>];
    Lifetime: [TryFrom<u32, Error = ClaimsError>];
}

// What coerces to `&str`.
functions! {
    fn sign_in(a: &String, b: &Token) -> String;
    fn sign_in(a: &&str, b: &Token) -> String;
    fn sign_in(a: &Zeroizing<String>, b: &Token) -> String;
}

struct NoKeys;

impl TrustedKeys for NoKeys {
    fn find(&self, _: KeyId) -> Option<&TrustedKey> {
        None
    }
}

#[test]
fn an_operator_signs_in_at_an_address() -> Result<(), Box<dyn Error>> {
    assert!(AdminRole::Viewer < AdminRole::Operator && AdminRole::Operator < AdminRole::Admin);
    let claims = Claims {
        purpose: Purpose::Admin(AdminRole::Operator),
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
fn values_convert_to_what_they_were_made_of() {
    assert_eq!(u32::from(Lifetime::HOUR), 3_600);
    assert_eq!(String::from(UserName::new("alice").unwrap()), "alice");
    let url: PublicUrl = "https://vpn.example.com".parse().unwrap();
    assert_eq!(String::from(url), "https://vpn.example.com");
}

#[cfg(feature = "server")]
mod with_default_features {
    use jeton::token::{NewUserName, look_alike};

    use super::{Debug, Display, FromStr, UserName, UserNameError};

    functions! {
        fn NewUserName::new(a: impl Into<String>) -> Result<NewUserName, UserNameError>;
        const fn NewUserName::name(a: &NewUserName) -> &UserName;
        fn look_alike(a: &UserName, b: &UserName) -> bool;
    }

    traits! {
        NewUserName: [Clone + Debug + Display + Eq + Into<UserName> + Send + Sync];
        NewUserName: [FromStr<Err = UserNameError> + TryFrom<UserName, Error = UserNameError>];
    }
}
