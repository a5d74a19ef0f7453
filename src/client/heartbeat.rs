//! Requests the heartbeat URL, by which another service notices that the alerts have stopped.
//!
//! Whoever knows the URL can hide that, so no message contains any part of it.

use std::path::Path;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_net::{https_client, trusted_roots};
use url::Url;
use zeroize::Zeroizing;

const SETTING: &str = "alerts.heartbeat_url_file";
const TIMEOUT: Duration = Duration::from_secs(15);

/// The secret URL.
pub(crate) struct Heartbeat {
    url: Zeroizing<String>,
    has_tls: bool,
}

impl Heartbeat {
    /// Reads the URL, which is all that `file` contains.
    pub(crate) fn read(file: &Path) -> Result<Self, Failure> {
        let hint = format!("write the URL into the file that `{SETTING}` names, and nothing else");
        let text = input::secret(file, input::KEY_MAX).map_err(Failure::cannot(
            "read the heartbeat URL in",
            file,
            &hint,
        ))?;
        let is_one_word = !text.trim().contains(char::is_whitespace);
        match Url::parse(text.trim()) {
            Ok(url) if is_one_word && matches!(url.scheme(), "http" | "https") => {
                Ok(Self { has_tls: url.scheme() == "https", url: Zeroizing::new(url.into()) })
            }
            Ok(_) | Err(_) => {
                Err(Failure::say(format!("the file in `{SETTING}` contains no https:// URL"), hint))
            }
        }
    }

    /// Sends one `GET`, which must be answered with success.
    pub(crate) fn send(&self) -> Result<(), Failure> {
        // Reading the system's CAs would be most of a run's CPU time.
        let roots = if self.has_tls { trusted_roots::with(&[]) } else { trusted_roots::only(&[]) };
        let agent = https_client::config(TIMEOUT).tls_config(roots).build().new_agent();
        let why = match agent.get(self.url.as_str()).call() {
            Ok(response) if response.status().is_success() => return Ok(()),
            Ok(response) => format!("it answers with the status {}", response.status().as_u16()),
            Err(error) if trusted_roots::certificate_error(&error).is_some() => {
                "its certificate is not trusted".to_owned()
            }
            Err(ureq::Error::Timeout(_)) => "it does not answer".to_owned(),
            Err(ureq::Error::Io(error)) => format!("there is no connection: {}", error.kind()),
            Err(_) => "there is no connection".to_owned(),
        };
        let hint = format!("check the URL in `{SETTING}`, and whether `curl` reaches it from here");
        Err(Failure::say(format!("cannot request the heartbeat URL: {why}"), hint))
    }
}
