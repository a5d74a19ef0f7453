//! Checks `[sign_in]`: its files, its provider, and whether the service has the same settings.

use std::net::SocketAddr;
use std::sync::Arc;

use jeton_api::json::people::Overview;
use jeton_api::json::sign_in::{SignInOverview, SignInTest};
use jeton_core::failure::Failure;
use jeton_core::os::file_access::is_readable_by_others;
use jeton_core::problem::{Level, Problem, Topic};
use jeton_core::text::shell;
use jeton_core::token::url::PublicUrl;
use jeton_service::node::config::Config;
use jeton_service::node::startup::runtime;
use jeton_service::sign_in::{OidcProvider, SignInSettings, operator_callback};

use crate::client::{AdminClient, ClientError};

const SECTION: Topic = Topic::Section("sign_in");

const PROVIDER_HINT: &str = "check that the provider is running, and that `sign_in.issuer` is \
    exactly its issuer; a private CA needs `sign_in.ca_file`";

/// Returns the problems that can be found without a connection.
pub(crate) fn problems(config: &Config) -> Vec<Problem> {
    let Some(settings) = &config.sign_in else { return Vec::new() };
    let mut problems: Vec<_> = settings.warnings().into_iter().map(Problem::warning).collect();

    if config.admin.signing_key.is_some() {
        if let Err(failure) = OidcProvider::open(Arc::new(settings.clone())) {
            problems.push(Problem::from_failure(Level::Fault, &failure).about(SECTION));
        }
    } else if config.cluster.listener.is_none() {
        let cause = "no account can sign in, because the service cannot mint links";
        let remedy = "set `admin.signing_key` to the file of a profile key";
        problems.push(Problem::warning(cause).with_remedy(remedy).about(SECTION));
    }

    if let Some(file) = &settings.client_secret_file
        && is_readable_by_others(file, &config.users())
    {
        let cause = "other users can read `sign_in.client_secret_file`";
        problems
            .push(Problem::warning(cause).with_remedy(format!("chmod 600 {}", shell::path(file))));
    }
    problems
}

/// Fetches the provider's settings and keys from this process.
pub(crate) fn ask_provider(settings: &SignInSettings) -> Result<(), Failure> {
    let provider = OidcProvider::open(Arc::new(settings.clone()))?;
    let checked = runtime()?.block_on(provider.check());
    checked.map_err(|error| Failure::say(error.to_string(), PROVIDER_HINT))
}

/// Checks that the service has the provider of `settings`, and gets its keys.
pub(crate) fn ask_service(node: &AdminClient, settings: &SignInSettings) -> Result<(), Failure> {
    let Some(problem) = loaded_provider(node, settings)?.problem else { return Ok(()) };
    Err(Failure::say(
        format!("the service cannot use the provider: {problem}"),
        format!(
            "after a change of [sign_in] or its files, reload the service. Otherwise, {PROVIDER_HINT}"
        ),
    ))
}

/// Has the service begin a test, which must be a test of `settings`.
pub(crate) fn begin_test(
    node: &AdminClient,
    settings: &SignInSettings,
) -> Result<SignInTest, Failure> {
    // A problem does not stop the test: only a new sign-in shows that a refused secret works again.
    loaded_provider(node, settings)?;
    let test = node.begin_sign_in_test()?;
    if test.settings_hash == settings.content_hash() { Ok(test) } else { Err(not_reloaded()) }
}

fn loaded_provider(
    node: &AdminClient,
    settings: &SignInSettings,
) -> Result<SignInOverview, Failure> {
    let Overview { sign_in, .. } = node.get("overview").map_err(|error| {
        // The usual hint offers --node, but only the service on this machine has these settings.
        if matches!(error, ClientError::Unreachable { .. }) {
            Failure::new(&error, "start the service with this configuration, and try again")
        } else {
            error.into()
        }
    })?;
    sign_in.filter(|provider| provider.issuer == settings.issuer).ok_or_else(not_reloaded)
}

fn not_reloaded() -> Failure {
    Failure::say(
        "the service has not loaded the current settings of [sign_in]",
        "run `systemctl reload jeton`, or send SIGHUP to `jeton serve`; if that does not help, see its log",
    )
}

/// Returns the redirect address for each way in which a browser can reach the admin listener.
pub(crate) fn operator_callbacks(config: &Config) -> Vec<String> {
    let Some(listen) = config.admin.listen else { return Vec::new() };
    let public_host = config.public_url.as_ref().map(PublicUrl::host);
    let hosts = admin_hosts(listen, public_host, &config.admin.hosts);
    hosts.iter().map(|host| operator_callback(host, config.admin.is_exposed())).collect()
}

/// Returns the values of `Host` that browsers send to an admin listener with these `names`.
fn admin_hosts(listen: SocketAddr, public_host: Option<&str>, names: &[String]) -> Vec<String> {
    let is_local = listen.ip().is_loopback();
    // A browser leaves out the usual port of the scheme.
    let usual_port = if is_local { 80 } else { 443 };
    let port =
        if listen.port() == usual_port { String::new() } else { format!(":{}", listen.port()) };
    let direct = |host: &str| {
        if host.contains(':') { format!("[{host}]{port}") } else { format!("{host}{port}") }
    };

    let names = names.iter().map(String::as_str);
    if is_local {
        // Any other name is that of a proxy, whose port is unknown.
        let proxies = names.map(str::to_owned);
        return proxies.chain([direct("localhost"), direct(&listen.ip().to_string())]).collect();
    }
    let others = names.filter(|name| Some(*name) != public_host);
    let localhost = Some("localhost").filter(|name| Some(*name) != public_host);
    public_host.into_iter().chain(others).chain(localhost).map(direct).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_each_way_to_the_admin_listener() {
        for (listen, public_host, names, expected) in [
            ("127.0.0.1:8444", "vpn", "", "localhost:8444 127.0.0.1:8444"),
            ("[::1]:80", "vpn", "proxy", "proxy localhost [::1]"),
            ("0.0.0.0:8444", "vpn", "desk vpn", "vpn:8444 desk:8444 localhost:8444"),
            ("0.0.0.0:443", "localhost", "", "localhost"),
            ("[::]:8444", "2001:db8::1", "", "[2001:db8::1]:8444 localhost:8444"),
        ] {
            let names: Vec<_> = names.split_whitespace().map(str::to_owned).collect();
            let hosts = admin_hosts(listen.parse().unwrap(), Some(public_host), &names);
            assert_eq!(hosts.join(" "), expected);
        }
    }
}
