//! Which hosts this listener answers for.
//!
//! A page of another site can have its own name resolve to this machine (DNS rebinding). Its browser
//! then takes this listener for a part of that site, and lets the page read the answers. The name in
//! `Host` gives it away: an address cannot be rebound, and no one else owns `localhost`.

use std::net::IpAddr;

use actix_web::body::MessageBody;
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{HOST, HeaderMap};
use actix_web::http::uri::Authority;
use actix_web::middleware::Next;
use actix_web::web::Data;
use actix_web::{Error, ResponseError as _};
use jeton_net::web_security::values;

use super::error::AdminError;

/// The names of this listener besides `localhost`.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnHosts(pub(super) Vec<String>);

/// In the data of an application that has TLS, so that other machines can reach it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exposed;

/// Rejects a request for a host that this listener does not have.
pub(super) async fn check_host(
    names: Data<OwnHosts>,
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<impl MessageBody>, Error> {
    if is_own(request.headers(), &names) {
        return Ok(next.call(request).await?.map_into_left_body());
    }
    let response = AdminError::Host.error_response();
    Ok(request.into_response(response).map_into_right_body())
}

fn is_own(headers: &HeaderMap, OwnHosts(names): &OwnHosts) -> bool {
    let host = match values(headers, HOST).as_slice() {
        // Browsers always send it.
        [] => return true,
        [Some(host)] => host.parse::<Authority>().ok(),
        _ => None,
    };
    let Some(host) = host else { return false };
    let host = host.host();
    let address = host.trim_start_matches('[').trim_end_matches(']');
    address.parse::<IpAddr>().is_ok()
        || host.eq_ignore_ascii_case("localhost")
        || names.iter().any(|name| host.eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use actix_web::http::header::HeaderValue;

    use super::*;

    #[test]
    fn answers_for_addresses_localhost_and_configured_names() {
        let names = OwnHosts(vec!["admin.example.com".to_owned()]);
        let judge = |hosts: &[&'static str]| {
            let mut headers = HeaderMap::new();
            for host in hosts {
                headers.append(HOST, HeaderValue::from_static(host));
            }
            is_own(&headers, &names)
        };
        for own in [
            "127.0.0.1:8444",
            "127.0.0.1",
            "[::1]:8444",
            "192.0.2.7:9",
            "localhost:9000",
            "LOCALHOST",
            "Admin.example.com",
            "admin.example.com:443",
        ] {
            assert!(judge(&[own]), "{own}");
        }
        for other in [
            "evil.example:8444",
            "127.0.0.1.evil.example",
            "localhost.evil.example",
            "example.com",
            "not-admin.example.com",
            "a b",
            "",
        ] {
            assert!(!judge(&[other]), "{other}");
        }
        assert!(!judge(&["localhost", "localhost"]));
        assert!(judge(&[]));
    }
}
