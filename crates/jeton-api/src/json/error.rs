//! The body of every response that is an error.

use jeton_core::text::plain_fields::plain;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Why a request failed.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Failure)]
pub struct ErrorBody {
    pub error: ErrorInfo,
    /// The message and the hint, only for a request that expects the responses of Access Server.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What is wrong, and what to do about it.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Reason)]
pub struct ErrorInfo {
    /// One word for programs, which does not change between versions.
    #[schema(example = "role")]
    pub code: String,
    /// What is wrong, for people.
    #[serde(deserialize_with = "plain")]
    pub message: String,
    /// What to do about it, for people.
    #[serde(deserialize_with = "plain")]
    pub hint: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = FieldError, required = false)]
    pub field: Option<FieldError>,
    /// `true` if the cause lies with the user or device, so that a run over many can go on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub concerns_one_user: bool,
}

/// The field that an error is about.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct FieldError {
    #[serde(deserialize_with = "plain")]
    pub name: String,
    /// What is wrong, for a form to show beside the field.
    #[serde(deserialize_with = "plain")]
    pub message: String,
}
