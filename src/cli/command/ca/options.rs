//! The options that several commands of `jeton ca` have.

use std::path::PathBuf;

use clap::{Args, ValueHint};

use crate::ca::CertificateChain;
use crate::cli::global::Global;
use crate::failure::Failure;
use crate::setup::authority::files::AuthorityFiles;
use crate::setup::authority::{self, DAYS};
use crate::token::UnixSeconds;

/// The most days that an authority can be valid: 100 years.
const DAYS_MAX: i64 = 36_525;

/// The option that names the directory.
#[derive(Args)]
pub(super) struct DirArgs {
    /// Directory of the authority [default: ca beside jeton.toml, else the current directory]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    dir: Option<PathBuf>,
}

impl DirArgs {
    pub(super) fn new_files(&self, global: &Global) -> Result<AuthorityFiles, Failure> {
        AuthorityFiles::of_new(self.dir.as_deref(), global.config.as_deref())
    }

    pub(super) fn find(&self, global: &Global) -> Result<AuthorityFiles, Failure> {
        AuthorityFiles::find(self.dir.as_deref(), global.config.as_deref())
    }
}

/// How long a certificate is valid.
#[derive(Args)]
pub(super) struct LifetimeArgs {
    /// Days until the certificate ends, at the latest with that of the parent
    #[arg(long, default_value_t = DAYS, value_parser = clap::value_parser!(u32).range(1..=DAYS_MAX))]
    days: u32,
}

impl LifetimeArgs {
    pub(super) fn end(&self, now: UnixSeconds) -> UnixSeconds {
        authority::end(now, self.days)
    }

    /// Returns the remark on a certificate that ends earlier because the one above does.
    pub(super) fn remark(&self, chain: &CertificateChain, now: UnixSeconds) -> &'static str {
        if chain.validity().1 < self.end(now) { ", when the authority above ends" } else { "" }
    }
}
