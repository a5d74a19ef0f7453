//! The requests of `jeton sign-in test`.

use std::thread;
use std::time::{Duration, Instant};

use jeton_api::json::sign_in::{SIGN_IN_TEST_PATH, SignInTest, SignInTestResult};
use jeton_core::failure::Failure;
use jeton_core::token::AdminRole;
use serde_json::json;

use super::{AdminClient, ClientError};

/// How often the service is asked whether the browser has come back.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

impl AdminClient {
    pub(crate) fn begin_sign_in_test(&self) -> Result<SignInTest, ClientError> {
        self.send(AdminRole::Admin, self.agent.post(self.sign_in_test_url()), &json!({}))
    }

    /// Waits at most `timeout` for the result of `test`.
    pub(crate) fn await_sign_in_test(
        &self,
        test: &SignInTest,
        timeout: Duration,
    ) -> Result<SignInTestResult, Failure> {
        let started = Instant::now();
        while started.elapsed() < timeout {
            thread::sleep(POLL_INTERVAL);
            let latest = self.latest_sign_in_test()?;
            let Some(latest) = latest.filter(|latest| latest.address == test.address) else {
                return Err(Failure::say(
                    "the test has expired, another test has begun, or the service was restarted",
                    "run this command again",
                ));
            };
            if let Some(result) = latest.result {
                return Ok(result);
            }
        }
        Err(Failure::say(
            format!("the test sign-in was not completed within {} s", timeout.as_secs()),
            "if the provider showed an error, check that jeton's client id and the redirect \
             address for users are registered there. --wait gives you more time",
        ))
    }

    fn latest_sign_in_test(&self) -> Result<Option<SignInTest>, ClientError> {
        let request = self.agent.get(self.sign_in_test_url());
        let response = request.header("Authorization", &*self.bearer(AdminRole::Admin)?).call();
        self.parse(&self.read_bytes(response)?)
    }

    fn sign_in_test_url(&self) -> String {
        format!("{}{SIGN_IN_TEST_PATH}", self.endpoint.origin())
    }
}
