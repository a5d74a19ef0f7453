//! Why jeton cannot be set up for the servers of this machine.

use jeton_core::failure::Failure;
use jeton_openvpn::server::ServerError;

/// Why the search for the servers and their files failed.
#[derive(Debug)]
pub(crate) enum SearchError {
    /// The path leads to no configuration of a server. The hint asks for another path.
    NoServer(Failure),
    /// The server is in a container, and the administrator has to name its published port.
    PortUnknown(Failure),
    /// A server is there, but its configuration, PKI, key or template cannot be used.
    Other(Failure),
}

impl From<Failure> for SearchError {
    fn from(failure: Failure) -> Self {
        Self::Other(failure)
    }
}

impl From<ServerError> for SearchError {
    fn from(error: ServerError) -> Self {
        let is_wrong_path = matches!(error, ServerError::File(_) | ServerError::NotAServer(_));
        if is_wrong_path && !error.is_permission_denied() {
            Self::NoServer(error.into())
        } else {
            Self::Other(error.into())
        }
    }
}

impl From<SearchError> for Failure {
    fn from(error: SearchError) -> Self {
        match error {
            SearchError::NoServer(failure)
            | SearchError::PortUnknown(failure)
            | SearchError::Other(failure) => failure,
        }
    }
}
