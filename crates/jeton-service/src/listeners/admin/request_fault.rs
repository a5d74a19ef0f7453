//! What is wrong with a request.
//!
//! The messages name fields and never quote what was sent: it may be a token.

use std::borrow::Cow;
use std::fmt;

use jeton_core::token::UserNameError;
use jeton_mint::qr;
use thiserror::Error;

/// What is wrong with a request.
#[derive(Debug, Error)]
pub(super) enum RequestFault {
    #[error("the body is incomplete")]
    BodyIncomplete,
    #[error("the body is not a JSON object (line {line}, column {column})")]
    NoObject { line: usize, column: usize },
    #[error("the body {0}: send JSON in UTF-8")]
    BodyEncoding(&'static str),
    #[error("the body is not a form")]
    NoForm,
    #[error("the body has more than {max} JSON {what}")]
    TooMany { what: &'static str, max: usize },
    #[error("the query is badly encoded")]
    QueryEncoding,
    #[error("{part} `{name}` {what}")]
    Field { part: Part, name: String, what: Cow<'static, str> },
    #[error("{part} `{name}` is invalid: {cause}")]
    Invalid { part: Part, name: String, cause: String },
    /// People type this field into the pages, so it has a hint of its own.
    #[error("{part} `{name}` must be one email address")]
    NoAddress { part: Part, name: &'static str },
    #[error("{part} `{name}` is given twice")]
    Twice { part: Part, name: String },
    #[error("{part} `{name}` is unknown; {}", expected(known))]
    Unknown { part: Part, name: String, known: Vec<&'static str> },
    #[error("the header `Authorization` is given twice")]
    TwoTokens,
    #[error("the user in the path is badly encoded")]
    UserEncoding,
    #[error(transparent)]
    User(UserNameError),
    #[error("expected one of token, batch, user, key and download")]
    NothingToRevoke,
    #[error("expected one of promote, demote, remove, replace and lead")]
    NothingToChange,
    #[error(transparent)]
    NoQrCode(qr::TooLong),
}

/// The part of a request that holds a field.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Part {
    Body,
    Query,
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Body => "the field",
            Self::Query => "the query key",
        })
    }
}

fn expected(known: &[&str]) -> String {
    match known {
        [] => "expected none".to_owned(),
        known => format!("expected {}", known.join(", ")),
    }
}
