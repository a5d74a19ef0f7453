//! A client of the public listener, for commands that need no token of an operator.

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use ureq::http::Response;
use ureq::{Agent, Body};
use zeroize::Zeroizing;

use super::endpoint::Endpoint;

/// The most bytes of a response: a list of a million revoked certificates has some 50 MB.
const RESPONSE_LEN_MAX: u64 = 256 << 20;

/// A client of the nodes at one public URL.
pub(crate) struct PublicClient {
    agent: Agent,
    url: String,
}

impl PublicClient {
    pub(crate) fn new(url: &PublicUrl) -> Self {
        Self { agent: Endpoint::Url(url.into()).agent(), url: url.to_string() }
    }

    /// Returns the list of revoked certificates, in PEM.
    pub(crate) fn crl(&self) -> Result<String, Failure> {
        let response = self.agent.get(format!("{}/crl.pem", self.url)).call();
        let text = self.read(response)?;
        Ok(text.to_string())
    }

    /// Asks for a profile for the key that signed `request`, in PEM.
    pub(crate) fn profile(&self, token: &str, request: &str) -> Result<Zeroizing<String>, Failure> {
        let ask = || {
            let asking = self.agent.post(format!("{}/t/{token}", self.url));
            self.read(asking.header("Content-Type", "application/pkcs10").send(request))
        };
        // A lost answer costs no further use: the key identifies the request.
        ask().or_else(|_| ask())
    }

    fn read(
        &self,
        response: Result<Response<Body>, ureq::Error>,
    ) -> Result<Zeroizing<String>, Failure> {
        let unanswered = |error: ureq::Error| {
            let what = format!("cannot reach {}: {error}", self.url);
            Failure::say(what, "check the URL, and whether `curl` reaches it from here")
        };
        let mut response = response.map_err(unanswered)?;
        let status = response.status();
        let body = response.body_mut().with_config().limit(RESPONSE_LEN_MAX).read_to_string();
        let body = Zeroizing::new(body.map_err(unanswered)?);
        if status.is_success() {
            return Ok(body);
        }
        let why = body.lines().next().unwrap_or_default();
        let why: String = why.chars().filter(|c| !c.is_control()).take(300).collect();
        let hint = "if the answer does not say what to do, see the log of the service";
        Err(Failure::say(format!("{} answers {}: {why}", self.url, status.as_u16()), hint))
    }
}
