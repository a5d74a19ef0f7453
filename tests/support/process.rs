//! The program as a process, and a client for its downloads.

use std::fs;
use std::io::Read as _;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use rustls::crypto::aws_lc_rs;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

/// How long a process may take for any step, on a slow and busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) fn jeton(dir: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(snapbox::cmd::cargo_bin!("jeton"));
    command.env_clear().current_dir(dir).args(arguments);
    command.env("PATH", std::env::var_os("PATH").unwrap_or_default());
    command
}

pub(crate) fn run(dir: &Path, arguments: &[&str]) -> Output {
    jeton(dir, arguments).output().unwrap()
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Returns a port without a listener. No other test gets it, and it is below the range
/// that Linux uses for outgoing connections.
pub(crate) fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(20_000);
    loop {
        // A demo with three nodes also uses the five ports above it.
        let port = NEXT.fetch_add(6, Ordering::Relaxed);
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

/// A process that is killed if its test ends early.
pub(crate) struct Running(pub(crate) Child);

impl Running {
    pub(crate) fn start(mut command: Command) -> Self {
        Self(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
    }

    /// Starts a node and waits until it is ready.
    pub(crate) fn serve(dir: &Path) -> Self {
        let running = Self::start(jeton(dir, &["serve"]));
        let started = Instant::now();
        while !run(dir, &["healthcheck"]).status.success() {
            assert!(started.elapsed() < TIMEOUT, "the node is not ready");
            std::thread::sleep(Duration::from_millis(20));
        }
        running
    }

    /// Discards the process's log, which would stop the process once it has filled the pipe.
    pub(crate) fn without_log(mut self) -> Self {
        let mut log = self.0.stderr.take().unwrap();
        std::thread::spawn(move || std::io::copy(&mut log, &mut std::io::sink()));
        self
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
    }

    /// Waits until the process exits; returns its exit code and its stderr.
    pub(crate) fn wait(mut self) -> (Option<i32>, String) {
        let started = Instant::now();
        let status = loop {
            if let Some(status) = self.0.try_wait().unwrap() {
                break status;
            }
            assert!(started.elapsed() < TIMEOUT, "the process does not exit");
            std::thread::sleep(Duration::from_millis(10));
        };
        let mut written = String::new();
        self.0.stderr.take().unwrap().read_to_string(&mut written).unwrap();
        (status.code(), written)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Fetches `url`, trusting only the certificate of the node in `dir`; returns the status and the body.
pub(crate) fn fetch(dir: &Path, url: &str) -> (u16, String) {
    fetch_as("test", dir, url)
}

/// Does the same as a client with the name `agent`.
pub(crate) fn fetch_as(agent: &str, dir: &Path, url: &str) -> (u16, String) {
    let certificate = Certificate::from_pem(&fs::read(dir.join("tls/cert.pem")).unwrap()).unwrap();
    let tls = TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(aws_lc_rs::default_provider()))
        .root_certs(RootCerts::new_with_certs(&[certificate]));
    let client = ureq::Agent::config_builder()
        .timeout_global(Some(TIMEOUT))
        .http_status_as_error(false)
        .proxy(None)
        .user_agent(agent)
        .tls_config(tls.build());
    let mut response = client.build().new_agent().get(url).call().unwrap();
    (response.status().as_u16(), response.body_mut().read_to_string().unwrap())
}

/// Mints a link for one use; returns its https form.
pub(crate) fn mint(dir: &Path) -> String {
    let minted = run(dir, &["mint", "--user", "alice"]);
    assert!(minted.status.success(), "{}", text(&minted.stderr));
    link_in(&(text(&minted.stdout) + &text(&minted.stderr)))
}

/// Returns the https form of the first link in the output of a command.
pub(crate) fn link_in(output: &str) -> String {
    let link = output.split_whitespace().find(|word| word.contains("GetProfileViaToken"));
    link.unwrap().trim_start_matches("openvpn://import-profile/").to_owned()
}
