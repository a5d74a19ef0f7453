//! `apicall`: the one request of Access Server's Web API that mints a link.

use std::fmt;
use std::num::NonZeroU32;

use jeton_core::failure::Failure;
use jeton_core::token::{Lifetime, UseLimit};
use jeton_mint::{Links, Order};
use serde::Deserialize;
use serde_json::json;

use super::arguments::SacliArgs;

/// The body of `POST api/token-url`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TokenUrlBody {
    username: String,
    profile_type: Option<String>,
    /// In seconds.
    lifetime: Option<u32>,
    usages: Option<NonZeroU32>,
}

/// A link to mint, and how it is printed.
pub(super) struct ApiCall {
    pub(super) order: Order,
    pub(super) written: fn(&Links) -> String,
}

/// Reads the call. The options of `AddProfileToken` give what the body lacks.
pub(super) fn read(args: &SacliArgs) -> Result<ApiCall, Failure> {
    let path = args.url.as_deref().unwrap_or_default().trim_start_matches('/');
    let method = args.method.as_deref().unwrap_or("POST");
    if path != "api/token-url" || !method.eq_ignore_ascii_case("POST") {
        return Err(Failure::say(
            format!("apicall does not support {method} {path}"),
            "it supports POST api/token-url; the manual describes jeton's own API",
        ));
    }
    let wrong = |error: &dyn fmt::Display| {
        let example =
            r#"{"profile_type":"userlogin","username":"alice","lifetime":3600,"usages":1}"#;
        Failure::say(format!("--value: {error}"), format!("--value '{example}'"))
    };
    let body: TokenUrlBody = serde_json::from_str(args.value.as_deref().unwrap_or_default())
        .map_err(|error| wrong(&error))?;
    let kind = body.profile_type.map_or(Ok(args.profile_type), |kind| kind.parse());
    let lifetime = body.lifetime.map_or(Ok(args.token_expire), Lifetime::from_seconds);
    let order = Order {
        user: body.username.parse().map_err(|error| wrong(&error))?,
        kind: kind.map_err(|error| wrong(&error))?,
        lifetime: lifetime.map_err(|error| wrong(&error))?,
        uses: body.usages.map_or(args.token_usage_count, UseLimit::Limited),
        network: None,
    };
    let has_limits = body.lifetime.is_some() || body.usages.is_some();
    Ok(ApiCall { order, written: if has_limits { as_access_server } else { as_object } })
}

fn as_access_server(links: &Links) -> String {
    format!("{}\n", json!(links.import))
}

fn as_object(links: &Links) -> String {
    format!("{}\n", json!({ "import_url": links.import, "download_url": links.download }))
}

#[cfg(test)]
mod tests {
    use jeton_core::token::ProfileKind;

    use super::super::arguments::parsed;
    use super::*;
    use crate::samples::mint;

    fn call(fields: &str) -> Result<ApiCall, Failure> {
        let value = format!(r#"--value={{"username":"alice"{fields}}}"#);
        read(&parsed(&format!("--method POST --url api/token-url {value} apicall")).unwrap())
    }

    #[test]
    fn reads_the_calls_of_the_tutorial() {
        for (kind, expected) in [
            ("userlogin", ProfileKind::UserLocked),
            ("autologin", ProfileKind::Autologin),
            ("generic", ProfileKind::ServerLocked),
        ] {
            let order = call(&format!(r#","profile_type":"{kind}""#)).unwrap().order;
            assert_eq!((order.kind, order.user.name().as_str()), (expected, "alice"));
        }
    }

    #[test]
    fn a_call_with_a_limit_prints_the_import_link_alone() {
        for (fields, seconds, uses, begins) in [
            ("", 3_600, 1, "{"),
            (r#","lifetime":90"#, 90, 1, "\"openvpn://import-profile/https://"),
            (r#","usages":2"#, 3_600, 2, "\"openvpn://import-profile/https://"),
        ] {
            let ApiCall { order, written } = call(fields).unwrap();
            assert_eq!((order.lifetime.seconds(), order.uses.count()), (seconds, Some(uses)));
            let output = written(&mint(&[order], 1_000)[0].links);
            assert!(output.starts_with(begins), "{output}");
        }
    }

    #[test]
    fn rejects_other_calls_and_limits_out_of_range() {
        for (line, reason) in [
            ("--method GET --url api/users apicall", "apicall does not support GET api/users"),
            ("--url api/token-url apicall", "--value: EOF while parsing"),
            ("--url api/token-url --value={} apicall", "--value: missing field"),
        ] {
            let failure = read(&parsed(line).unwrap()).err().unwrap();
            assert!(failure.reason().contains(reason), "{failure}");
        }
        for fields in [r#","usages":0"#, r#","lifetime":0"#, r#","lifetime":31622401"#] {
            assert!(call(fields).is_err(), "{fields}");
        }
    }
}
