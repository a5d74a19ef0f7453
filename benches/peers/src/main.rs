//! What people would write without jeton's ledger, and the load for both: for `make bench`.
//!
//! ```text
//! jeton-peers serve redis|postgres|sync|signature|cache|none PORT DIR
//!     a download node that counts in a database, only syncs a file, checks only the signature,
//!     caches it, or checks nothing
//! jeton-peers load PORT CERTIFICATE LINKS CLIENTS SECONDS new|kept
//!     downloads each link of a file once, or its only link again and again, on new connections
//!     or on kept ones; prints the number of downloads, the seconds, the median and the 99th
//!     percentile of their times in ms, and the key exchange; a link with a tab and a text after it
//!     is a POST of that text
//! jeton-peers offer PORT CERTIFICATE SCHEDULE SECONDS
//!     starts a client for each line `TIME LINK` at that time, which gives up after SECONDS; prints
//!     when each arrived and left, and the status of its response, or 0
//! jeton-peers handshakes DIR
//!     prints the microseconds that rustls takes for the server's side of a handshake
//! jeton-peers etcd CLIENTS SECONDS ENDPOINT...
//!     prints how many uses per second etcd counts
//! ```
//!
//! The download node verifies the same links, with the same TLS library and HTTP server as jeton.
//! `DIR` is that of a jeton node, with a file `profile.ovpn`, which everyone gets.

mod cached;
mod load;
mod node;
mod tls;

use std::time::Duration;
use std::{env, fs};

use tokio::runtime::Runtime;

type AnyError = Box<dyn std::error::Error + Send + Sync>;

fn main() -> Result<(), AnyError> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let seconds = |text: &str| text.parse().map(Duration::from_secs);
    match arguments.as_slice() {
        ["serve", check, port, dir] => {
            let serve = async {
                let check = node::Check::open(check, dir.as_ref()).await?;
                node::serve(check, port.parse()?, dir.as_ref()).await
            };
            actix_web::rt::System::new().block_on(serve)
        }
        ["handshakes", dir] => tls::handshakes(dir.as_ref()),
        ["load", port, certificate, links, clients, time, connections] => {
            let (links, keeps) = (fs::read_to_string(links)?, *connections == "kept");
            let target = load::Target::new(port.parse()?, certificate, links.lines(), keeps)?;
            Runtime::new()?.block_on(load::downloads(target, clients.parse()?, seconds(time)?))
        }
        ["offer", port, certificate, schedule, patience] => {
            let schedule = fs::read_to_string(schedule)?;
            let (mut times, mut links) = (Vec::new(), Vec::new());
            for line in schedule.lines() {
                let (time, link) = line.split_once(' ').ok_or("a line without a time")?;
                times.push(Duration::try_from_secs_f64(time.parse()?)?);
                links.push(link);
            }
            let target = load::Target::new(port.parse()?, certificate, links.into_iter(), false)?;
            Runtime::new()?.block_on(load::offer(target, &times, seconds(patience)?))
        }
        ["etcd", clients, time, endpoints @ ..] => {
            Runtime::new()?.block_on(load::etcd(endpoints, clients.parse()?, seconds(time)?))
        }
        _ => Err("see the top of main.rs".into()),
    }
}
