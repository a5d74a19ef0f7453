//! The public items of `jeton::profile`.

use std::assert_matches;
use std::error::Error;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::io;
use std::path::PathBuf;
use std::str::FromStr;

use jeton::profile::{
    AuthorityId, Clients, Directory, Download, DownloadName, DownloadNameError, EasyRsa,
    EasyRsaFiles, Finding, Findings, Fingerprint, IndexFault, IssuedCertificate, IssuedProfiles,
    KeyMetadata, Passwords, Profile, ProfileError, ProfileSource, Rule, SharedFiles, Subject,
    TlsKeyFile, TlsKeyKind, UseNumber, check_all, lint,
};
use jeton::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};
use serde::Serialize;
use serde::de::DeserializeOwned;
use zeroize::Zeroizing;

functions! {
    fn AuthorityId::of(a: &[u8]) -> AuthorityId;
    const fn Clients::and(a: Clients, b: Clients) -> Clients;
    const fn Clients::contain(a: Clients, b: Clients) -> bool;
    fn Clients::names(a: Clients, b: &str) -> String;
    const fn Clients::without(a: Clients, b: Clients) -> Clients;
    fn Directory::open(a: impl Into<PathBuf>) -> Result<Directory, ProfileError>;
    fn Directory::with_crl(a: Directory, b: Option<PathBuf>) -> Directory;
    fn Directory::with_passwords(a: Directory, b: Passwords) -> Directory;
    fn EasyRsa::open(a: EasyRsaFiles) -> Result<EasyRsa, ProfileError>;
    fn EasyRsa::with_passwords(a: EasyRsa, b: Passwords) -> EasyRsa;
    fn EasyRsaFiles::check(a: &EasyRsaFiles) -> Vec<ProfileError>;
    fn Findings::accepted_by(a: &Findings) -> Clients;
    fn Findings::is_fatal(a: &Findings) -> bool;
    fn IssuedProfiles::open(a: SharedFiles, b: PathBuf, c: u64, d: Passwords) ->
        Result<IssuedProfiles, ProfileError>;
    fn KeyMetadata::read(a: &[u8]) -> Option<KeyMetadata>;
    const fn Passwords::allow(a: Passwords, b: ProfileKind) -> bool;
    const fn Passwords::are_asked_by(a: Passwords, b: ProfileKind) -> bool;
    fn Profile::authority(a: &Profile) -> Option<AuthorityId>;
    fn Profile::certificate_until(a: &Profile, b: UnixSeconds) -> Option<UnixSeconds>;
    fn Profile::clients(a: &Profile) -> Clients;
    fn Profile::for_download(a: &Profile, b: &Download<'_>, c: Option<IssuedCertificate<'_>>) ->
        Profile;
    const fn Profile::has_download_keys(a: &Profile) -> bool;
    fn Profile::is_refused_by_network_manager(a: &Profile) -> bool;
    fn Profile::is_valid_at(a: &Profile, b: UnixSeconds) -> bool;
    fn Profile::needs(a: &Profile) -> Option<String>;
    fn Profile::needs_tap(a: &Profile) -> bool;
    fn Profile::new(a: Zeroizing<String>, b: Option<UnixSeconds>) -> Profile;
    const fn Profile::not_after(a: &Profile) -> Option<UnixSeconds>;
    fn Profile::text(a: &Profile) -> &str;
    const fn ProfileError::is_warning(a: &ProfileError) -> bool;
    fn ProfileSource::files(a: &impl ProfileSource, b: &UserName, c: ProfileKind) -> Vec<PathBuf>;
    fn ProfileSource::fingerprint(a: &impl ProfileSource, b: &UserName, c: ProfileKind) ->
        Fingerprint;
    fn ProfileSource::has_download_keys(a: &impl ProfileSource) -> bool;
    fn ProfileSource::load(a: &impl ProfileSource, b: &UserName, c: ProfileKind, d: UnixSeconds) ->
        Result<Profile, ProfileError>;
    fn ProfileSource::passwords(a: &impl ProfileSource) -> Passwords;
    fn ProfileSource::serves_any_user(a: &impl ProfileSource) -> bool;
    fn ProfileSource::users(a: &impl ProfileSource) -> Result<Vec<UserName>, ProfileError>;
    fn ProfileSource::warnings(a: &impl ProfileSource, b: UnixSeconds) -> Vec<ProfileError>;
    const fn Rule::advice(a: Rule) -> &'static str;
    const fn UseNumber::get(a: UseNumber) -> u32;
    fn check_all(a: &dyn ProfileSource, b: UnixSeconds) -> Vec<ProfileError>;
    fn lint(a: &str, b: Subject<'_>) -> Findings;
}

constructors! {
    Download { name: DownloadName, key_id: KeyId, kind: ProfileKind, user: &UserName, at:
        UnixSeconds };
    DownloadName { token: Nonce, number: UseNumber };
    DownloadNameError;
    EasyRsaFiles { pki: PathBuf, shared: SharedFiles, fingerprints: Option<PathBuf> };
    Finding { line: Option<usize>, name: String, rule: Rule, refused_by: Clients };
    Findings(Vec<Finding>);
    IndexFault { line: usize };
    IssuedCertificate { certificate: &str, key: Option<&str> };
    KeyMetadata { made_at: UnixSeconds, token: TokenId, number: u32, kind: ProfileKind, user:
        UserName };
    Passwords::Asked;
    Passwords::AskedWithCertificate;
    Passwords::None;
    ProfileError::AuthorityExpired { path: PathBuf, at: UnixSeconds };
    ProfileError::AuthorityReplaced { path: PathBuf };
    ProfileError::Certificate { path: PathBuf };
    ProfileError::CertificateExpired { user: UserName, at: UnixSeconds };
    ProfileError::CertificateNotYetValid { user: UserName, from: UnixSeconds };
    ProfileError::CertificateRevoked { user: UserName };
    ProfileError::CertificateUnlisted { user: UserName, serial: String, index: PathBuf };
    ProfileError::CrlExpired { path: PathBuf, at: UnixSeconds };
    ProfileError::Encoding { path: PathBuf, source: io::Error };
    ProfileError::FileTooLong { path: PathBuf, len_max: u64 };
    ProfileError::Index { path: PathBuf, source: IndexFault };
    ProfileError::Io { path: PathBuf, source: io::Error };
    ProfileError::KeyMissing { user: UserName, path: PathBuf };
    ProfileError::Limited { user: UserName, findings: Findings };
    ProfileError::Misnamed { path: PathBuf, why: &'static str };
    ProfileError::NameTooLong { user: UserName, len_max: usize };
    ProfileError::NoPem { path: PathBuf, what: &'static str };
    ProfileError::NotADirectory { path: PathBuf };
    ProfileError::NotAServer { path: PathBuf };
    ProfileError::NotFound { user: UserName, kind: ProfileKind };
    ProfileError::NotUtf8 { path: PathBuf };
    ProfileError::OfUser { user: UserName, source: Box<ProfileError> };
    ProfileError::Rejected { user: UserName, kind: ProfileKind, path: PathBuf, findings: Findings };
    ProfileError::ServerRefuses { user: UserName, kind: ProfileKind, cause: String };
    ProfileError::Template { path: PathBuf, findings: Findings };
    ProfileError::WrongCertificate { user: UserName, path: PathBuf, name: Option<String> };
    ProfileError::WrongKey { user: UserName, path: PathBuf };
    Rule::Address;
    Rule::Arguments;
    Rule::Contradiction;
    Rule::ControlCharacter;
    Rule::Dashes;
    Rule::EncryptedKey;
    Rule::FileReference;
    Rule::GenericConfig;
    Rule::KindForbids;
    Rule::LineTooLong;
    Rule::MetaAsDirective;
    Rule::MetaInBlock;
    Rule::MetaMalformed;
    Rule::NameTooLong;
    Rule::NestedBlock;
    Rule::NetworkManager;
    Rule::NoAuthUserPass;
    Rule::NoCa;
    Rule::NoCertificate;
    Rule::NoClient;
    Rule::NoClientCertZero;
    Rule::NoDevice;
    Rule::NoPem;
    Rule::NoRemote;
    Rule::NoServerCheck;
    Rule::NoUsername;
    Rule::NotForConnection;
    Rule::OtherUser;
    Rule::PemIncomplete;
    Rule::PemWhitespace;
    Rule::Placeholder;
    Rule::ProfileTooLong;
    Rule::PushOnly;
    Rule::Quoting;
    Rule::Removed;
    Rule::RepeatedBlock;
    Rule::ReplacedFile;
    Rule::ReplacedFileWithDirection0;
    Rule::ReplacedFileWithDirection1;
    Rule::Script;
    Rule::ServerOnly;
    Rule::Standalone;
    Rule::Tag;
    Rule::Tap;
    Rule::TwoTlsKeys;
    Rule::Typography;
    Rule::UnclosedBlock;
    Rule::UnclosedMeta;
    Rule::UnknownBlock;
    Rule::UnknownDirective;
    Rule::Unsupported;
    Rule::Value;
    Rule::VendorOption;
    Rule::Windows;
    SharedFiles { template: PathBuf, tls_key: Option<TlsKeyFile> };
    Subject::Profile { kind: ProfileKind, passwords: Passwords, user: &UserName };
    Subject::Template;
    TlsKeyFile { kind: TlsKeyKind, path: PathBuf };
    TlsKeyKind::Auth;
    TlsKeyKind::Crypt;
    TlsKeyKind::CryptV2Client;
    TlsKeyKind::CryptV2Server;
    UseNumber::Counted(u32);
    UseNumber::Random(u32);
}

const _: Clients = Clients::ALL;
const _: Clients = Clients::CONNECT;
const _: Clients = Clients::NONE;
const _: Clients = Clients::V2;
const _: Clients = Clients::V2_6;
const _: Clients = Clients::V2_7;

exhaustive! {
    Passwords: Asked, AskedWithCertificate, None;
    Subject: Profile, Template;
    TlsKeyKind: Auth, Crypt, CryptV2Client, CryptV2Server;
    UseNumber: Counted, Random;
}

traits! {
    AuthorityId: [Copy + Debug + DeserializeOwned + Eq + Send + Serialize + Sync];
    Clients, TlsKeyKind, UseNumber: [Copy + Debug + Eq + Send + Sync];
    Directory, EasyRsa, IssuedProfiles: [Clone + Debug + ProfileSource + Send + Sync];
    Download<'static>, IssuedCertificate<'static>, Subject<'static>: [Copy + Debug + Send + Sync];
    DownloadName: [Copy + Debug + DeserializeOwned + Display + Eq + FromStr + Send + Serialize +
        Sync];
    DownloadNameError, IndexFault: [Copy + Eq + Error + Send + Sync];
    EasyRsaFiles, KeyMetadata, Profile, SharedFiles, TlsKeyFile: [Clone + Debug + Eq + Send + Sync];
    Finding: [Clone + Debug + Display + Eq + Send + Sync];
    Findings: [Clone + Debug + Default + Display + Eq + Send + Sync];
    Fingerprint: [Clone + Debug + Default + Eq + Send + Sync];
    Passwords: [Copy + Debug + Default + Eq + Send + Sync];
    ProfileError: [Error + Send + Sync];
    Rule: [Copy + Debug + Eq + Hash + Send + Sync];
}

traits! {
    DownloadName: [FromStr<Err = DownloadNameError>];
}

/// Implements only what is required, and gives each user the certificate of another.
#[derive(Debug)]
struct MixedUp;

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
        let name = Some("bob".to_owned());
        Err(ProfileError::WrongCertificate { user: user.clone(), path: "bob.crt".into(), name })
    }
}

#[test]
fn a_source_needs_no_list_of_files() {
    let problems = check_all(&MixedUp, UnixSeconds::new(0));
    assert_matches!(&problems[..], [only] if only.is_warning(), "{problems:?}");
}

#[test]
fn advice_is_not_fatal() {
    let findings = lint("client\nup update-dns.sh\ndev tap\n", Subject::Template);
    for (rule, is_fatal) in [(Rule::Script, true), (Rule::Tap, false)] {
        let finding = findings.0.iter().find(|finding| finding.rule == rule).unwrap();
        assert_eq!(finding.refused_by != Clients::NONE, is_fatal, "{rule:?}");
    }
}
