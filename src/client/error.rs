//! The errors of requests to a node, with their hints.

use std::io;

use jeton_api::json::error::ErrorBody;
use jeton_core::failure::{Failure, SUDO};
use jeton_mint::MintError;
use thiserror::Error;

use super::endpoint::Endpoint;

/// The hint for a service of this machine that does not run.
pub(crate) const START_HINT: &str =
    "start it: `systemctl start jeton`, or `jeton serve` without the package";

const UPGRADE_HINT: &str = "install this version of jeton on the service's machine, and restart the \
                            service: `systemctl restart jeton`";

/// Why a request to a node failed.
#[derive(Debug, Error)]
pub(crate) enum ClientError {
    /// If nothing listens on a socket, the system's error would not help.
    #[error("cannot reach the service at {at}")]
    Unreachable { at: Endpoint, source: Option<ureq::Error> },
    /// Only root and the user of the node can use its socket.
    #[error("this user cannot use the socket of the service, {at}")]
    Forbidden { at: Endpoint },
    /// The connection ended before the response was complete.
    #[error("the service at {at} did not answer")]
    NoResponse { at: Endpoint, source: ureq::Error },
    #[error("the server at {at} is not the admin API of jeton (status {status})")]
    NotAnAdminApi { at: Endpoint, status: u16 },
    /// The node rejected the request, with this HTTP status, message and hint.
    #[error("{message}")]
    Refused { status: u16, message: String, hint: String },
    /// No admin token can be minted.
    #[error(transparent)]
    Mint(#[from] MintError),
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let hint = match &error {
            ClientError::Unreachable { at: Endpoint::Socket(_), .. } => START_HINT,
            ClientError::Unreachable { at: Endpoint::Url(_), .. } => {
                "check that the service and any tunnel to it are running, and that `listen` in \
                 [admin] of its configuration has this port"
            }
            ClientError::Forbidden { .. } => SUDO,
            ClientError::NoResponse { .. } => {
                "the service may have carried out the request anyway. It is safe to try again; \
                 see also its log"
            }
            ClientError::NotAnAdminApi { .. } => "check whether another program listens there",
            ClientError::Refused { hint, .. } => hint,
            ClientError::Mint(_) => {
                "nothing was sent; set this machine's clock, or try again when it has finished booting"
            }
        };
        Self::new(&error, hint)
    }
}

impl ClientError {
    /// Returns the error of a connection without a response.
    pub(super) fn unanswered(at: Endpoint, source: ureq::Error) -> Self {
        match (&at, &source) {
            (Endpoint::Socket(_), ureq::Error::Io(error))
                if error.kind() == io::ErrorKind::PermissionDenied =>
            {
                Self::Forbidden { at }
            }
            (Endpoint::Socket(_), _) if is_unreachable(&source) => {
                Self::Unreachable { at, source: None }
            }
            _ if is_unreachable(&source) => Self::Unreachable { at, source: Some(source) },
            _ => Self::NoResponse { at, source },
        }
    }

    /// Reads the error in a response.
    ///
    /// # Errors
    ///
    /// [`serde_json::Error`] if the response has none.
    pub(super) fn refusal(status: u16, body: &[u8]) -> Result<Self, serde_json::Error> {
        let ErrorBody { error, .. } = serde_json::from_slice(body)?;
        let unknown = match error.code.as_str() {
            "not_found" | "method" => "route",
            // The service names the field if a value is wrong, and commands send well-formed requests.
            "request" if error.field.is_none() => "field",
            _ => return Ok(Self::Refused { status, message: error.message, hint: error.hint }),
        };
        let message = format!(
            "the service is older than this command: it does not know a {unknown} of the request"
        );
        Ok(Self::Refused { status, message, hint: UPGRADE_HINT.to_owned() })
    }
}

/// Returns `true` if nothing can have reached the node.
fn is_unreachable(error: &ureq::Error) -> bool {
    if let ureq::Error::Io(error) = error {
        return matches!(
            error.kind(),
            io::ErrorKind::NotFound
                | io::ErrorKind::ConnectionRefused
                | io::ErrorKind::AddrNotAvailable
                | io::ErrorKind::HostUnreachable
                | io::ErrorKind::NetworkUnreachable
        );
    }
    matches!(
        error,
        ureq::Error::ConnectionFailed
            | ureq::Error::HostNotFound
            | ureq::Error::Timeout(ureq::Timeout::Connect)
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_unknown_route_or_field_means_that_the_service_is_older() {
        let field = json!({ "name": "until", "message": "this is no time" });
        for (status, code, field, is_older) in [
            (404, "not_found", None, true),
            (405, "method", None, true),
            (400, "request", None, true),
            (400, "request", Some(field), false),
            (404, "no_user", None, false),
        ] {
            let error = json!({ "code": code, "message": "no", "hint": "ask", "field": field });
            let body = json!({ "error": error }).to_string();
            let failure = Failure::from(ClientError::refusal(status, body.as_bytes()).unwrap());
            assert_eq!(failure.reason().contains("older than this command"), is_older, "{code}");
            assert_eq!(failure.hint(), if is_older { UPGRADE_HINT } else { "ask" }, "{code}");
        }
    }
}
