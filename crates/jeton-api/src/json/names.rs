//! Names, and the users whom they mean.

use jeton_core::token::UserName;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::names::{NamePurpose, NameSource, ResolvedName};

/// The names to look up.
#[derive(Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NameQuery {
    #[schema(min_items = 1, max_items = 200_000)]
    pub names: Vec<UserName>,
    pub purpose: NamePurpose,
    pub source: NameSource,
}

/// Whom the names mean.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct ResolvedNames {
    /// In the order of the request.
    pub names: Vec<ResolvedName>,
}
