//! The download nodes of `jeton demo --nodes`, each in a process of its own.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input, random};
use jeton_core::text::hex;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use zeroize::Zeroizing;

use super::free;
use crate::client::health::{ProxyHeader, ask};
use crate::init::staging::write_if_missing;

/// The configuration that all download nodes share.
pub(crate) const DOWNLOAD_NODE: &str = "download-node.toml";

/// How long the nodes may take to become ready, and how often they are asked.
const READY_WITHIN: Duration = Duration::from_mins(1);
const ASKED_EVERY: Duration = Duration::from_millis(50);

const SEE_THE_LOG: &str = "run the demo again with --log-level info";

/// The demo's download nodes, which are killed when this is dropped.
pub(crate) struct DownloadNodes {
    dir: PathBuf,
    /// The public address of each node.
    pub(crate) addresses: Vec<SocketAddr>,
    /// A free address for a node that the user adds.
    pub(crate) spare: SocketAddr,
    processes: Vec<Child>,
}

impl DownloadNodes {
    /// Lets the node in `dir` admit others, and chooses ports above `last_used` for `count` of them.
    pub(crate) fn prepare(dir: &Path, count: u16, last_used: u16) -> Result<Self, Failure> {
        let addresses = (1..=count).map(|offset| free_above(last_used, offset));
        let addresses = addresses.collect::<Result<_, _>>()?;
        let (spare, peer) = (free_above(last_used, count + 1)?, free_above(last_used, count + 2)?);

        let secret = Zeroizing::new(hex::lower(&random::bytes::<32>()?));
        write_if_missing(&dir.join("secret"), 0o600, secret.as_bytes())?;
        let cluster = "[cluster]\nsecret_file = \"secret\"";
        let joining = format!(
            "{cluster}\npeers = [\"{peer}\"]\nephemeral = true\n\n[profiles]\npki = \"openvpn/pki\"\n"
        );
        write_if_missing(&dir.join(DOWNLOAD_NODE), 0o644, joining.as_bytes())?;

        let file = dir.join("jeton.toml");
        input::text(&file, input::SETTINGS_MAX)
            .map(|text| format!("{text}\n{cluster}\nlisten = \"{peer}\"\n"))
            .and_then(|text| durable::rewrite(&file, text.as_bytes()))
            .map_err(Failure::cannot("change", &file, "check that the disk is not full"))?;
        Ok(Self { dir: dir.to_owned(), addresses, spare, processes: Vec::new() })
    }

    /// Starts the nodes with `binary`, and waits until all of them are ready.
    pub(crate) async fn start(&mut self, binary: &Path, log_level: &str) -> Result<(), Failure> {
        for address in &self.addresses {
            let started = Command::new(binary)
                .args(["serve", "--log-level", log_level, "--config"])
                .arg(self.dir.join(DOWNLOAD_NODE))
                .env_clear()
                .env("JETON_PUBLIC_LISTEN", address.to_string())
                .env("TMPDIR", &self.dir)
                .stdout(Stdio::null())
                .spawn();
            self.processes.push(started.map_err(Failure::cannot("start", binary, SEE_THE_LOG))?);
        }

        let deadline = Instant::now() + READY_WITHIN;
        for (address, process) in self.addresses.iter().zip(&mut self.processes) {
            while !is_ready(*address).await {
                if Instant::now() > deadline || !matches!(process.try_wait(), Ok(None)) {
                    return Err(Failure::say(
                        format!("the node at {address} did not start"),
                        SEE_THE_LOG,
                    ));
                }
                sleep(ASKED_EVERY).await;
            }
        }
        Ok(())
    }
}

impl Drop for DownloadNodes {
    fn drop(&mut self) {
        for process in &mut self.processes {
            // Ctrl-C may have ended it already.
            let _ = process.kill().and_then(|()| process.wait());
        }
    }
}

fn free_above(port: u16, offset: u16) -> Result<SocketAddr, Failure> {
    free((Ipv4Addr::LOCALHOST, port.checked_add(offset).unwrap_or_default()).into())
}

async fn is_ready(address: SocketAddr) -> bool {
    let url = format!("https://{address}/readyz");
    let answer = spawn_blocking(move || matches!(ask(&url, ProxyHeader::default()), Ok((200, _))));
    answer.await.unwrap_or_default()
}
