//! The options that several commands of `jeton ca` have.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_mint::keys::passphrase::Passphrase;
use jeton_redeem::ca::CertificateChain;

use crate::cli::global::Global;
use crate::init::authority::files::AuthorityFiles;
use crate::init::authority::parent::Parent;
use crate::init::authority::{self, DAYS};

/// The most days that a CA can be valid: 100 years.
const DAYS_MAX: i64 = 36_525;

/// The option that names the directory.
#[derive(Args)]
pub(super) struct DirArgs {
    /// Directory of the CA [default: ca next to jeton.toml, else the current directory]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    dir: Option<PathBuf>,
}

impl DirArgs {
    pub(super) const fn is_given(&self) -> bool {
        self.dir.is_some()
    }

    pub(super) fn new_files(&self, global: &Global) -> Result<AuthorityFiles, Failure> {
        AuthorityFiles::for_new_ca(self.dir.as_deref(), global.config.as_deref())
    }

    pub(super) fn find(&self, global: &Global) -> Result<AuthorityFiles, Failure> {
        AuthorityFiles::find(self.dir.as_deref(), global.config.as_deref())
    }
}

/// The option that names the key of the parent CA.
#[derive(Args)]
pub(super) struct ParentKeyArgs {
    /// Private key of the parent CA, if it is not private/ca.key of the PKI
    #[arg(
        long,
        visible_alias = "parent-key",
        value_name = "FILE",
        value_hint = ValueHint::FilePath,
        requires = "parent"
    )]
    ca_key: Option<PathBuf>,
}

impl ParentKeyArgs {
    pub(super) fn open(
        &self,
        pki: &Path,
        passphrase: &Passphrase,
        now: UnixSeconds,
    ) -> Result<Parent, Failure> {
        Parent::open(pki, self.ca_key.as_deref(), passphrase, now)
    }
}

/// How long a certificate is valid.
#[derive(Args)]
pub(super) struct LifetimeArgs {
    /// Days until the certificate expires; it never outlasts the parent CA
    #[arg(long, default_value_t = DAYS, value_parser = clap::value_parser!(u32).range(1..=DAYS_MAX))]
    days: u32,
}

impl LifetimeArgs {
    pub(super) fn end(&self, now: UnixSeconds) -> UnixSeconds {
        authority::end(now, self.days)
    }

    /// Returns the remark on a certificate that expires earlier because the parent CA does.
    pub(super) fn remark(&self, chain: &CertificateChain, now: UnixSeconds) -> &'static str {
        if chain.validity().1 < self.end(now) { ", when the parent CA expires" } else { "" }
    }
}
