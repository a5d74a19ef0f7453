//! Notices a web server on the port of the links, and says what it needs to pass them on.

use std::fs;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;

use jeton_core::os::input;
use jeton_core::token::url::PublicUrl;

/// The tests run the examples of this page.
const GUIDE: &str = include_str!("../../../docs/guide/https.md");

/// The name of each program, and the heading of its example.
const EXAMPLES: [(&str, &str); 4] = [
    ("nginx", "nginx"),
    ("caddy", "Caddy"),
    ("haproxy", "HAProxy with the certificate"),
    ("traefik", "Traefik"),
];

/// The state of a listening socket in `/proc/net/tcp`.
const LISTENING: &str = "0A";

pub(super) fn is_taken(address: SocketAddr) -> bool {
    TcpListener::bind(address).is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

/// Returns the first free port of loopback from `first` on.
pub(super) fn free_from(first: u16) -> SocketAddr {
    let address = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    (first..u16::MAX).map(address).find(|one| !is_taken(*one)).unwrap_or_else(|| address(first))
}

/// Returns the name of the program that listens on `port`, if this user can see it.
pub(super) fn program_on(port: u16) -> Option<String> {
    let read = |file: &str| input::text(Path::new(file), input::LIST_MAX).unwrap_or_default();
    let sockets = read("/proc/net/tcp") + &read("/proc/net/tcp6");
    let end = format!(":{port:04X}");
    let link = sockets.lines().find_map(|line| {
        match line.split_whitespace().collect::<Vec<_>>().as_slice() {
            [_, local, _, LISTENING, _, _, _, _, _, inode, ..] if local.ends_with(&end) => {
                Some(format!("socket:[{inode}]"))
            }
            _ => None,
        }
    })?;
    let has_socket = |process: &fs::DirEntry| {
        let mut files = fs::read_dir(process.path().join("fd")).into_iter().flatten().flatten();
        files.any(|file| fs::read_link(file.path()).is_ok_and(|target| target == Path::new(&link)))
    };
    let process = fs::read_dir("/proc").ok()?.flatten().find(has_socket)?;
    let name = input::text(&process.path().join("comm"), input::KEY_MAX).ok()?;
    Some(name.trim().escape_debug().to_string())
}

/// Returns what to tell `program`, so that it passes the links at `url` on to `listen`.
pub(super) fn lines_for(program: Option<&str>, url: &PublicUrl, listen: SocketAddr) -> String {
    let name = program.unwrap_or("the web server");
    let host = url.host();
    let Some(example) = program.and_then(example) else {
        return format!(
            "Let {name} pass {url} on to http://{listen}, with X-Forwarded-For, without a cache and \
             without paths in its logs. \"HTTPS\" in the manual explains why."
        );
    };
    let example =
        example.replace("127.0.0.1:8080", &listen.to_string()).replace("vpn.example.com", host);
    let example = example.replace("listen 443", &format!("listen {}", url.port()));
    let example = example.replace(":443", &format!(":{}", url.port()));
    format!("Give {name} these lines and a certificate for {host}, and reload it:\n\n{example}")
}

/// Returns the files that the guide has for `program`.
fn example(program: &str) -> Option<String> {
    let (_, heading) = EXAMPLES.iter().find(|(name, _)| *name == program)?;
    let section = GUIDE.split_once(&format!("# {heading}\n"))?.1.split("\n##").next()?;
    let blocks = section.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    let files: Vec<_> =
        blocks.filter(|(language, _)| *language != "console").map(|(_, text)| text).collect();
    Some(files.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn has_the_lines_of_each_proxy_for_this_host_and_port() {
        let url = "https://vpn.test".parse().unwrap();
        let listen = "127.0.0.1:8081".parse().unwrap();
        for (program, _) in EXAMPLES {
            let lines = lines_for(Some(program), &url, listen);
            assert!(lines.contains(&format!("# /etc/{program}/")), "{lines}");
            assert!(lines.contains("127.0.0.1:8081") && !lines.contains("example.com"), "{lines}");
        }
        assert!(lines_for(Some("apache2"), &url, listen).starts_with("Let apache2 pass"));
    }

    #[test]
    fn names_the_program_on_a_port() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert!(is_taken(address) && free_from(address.port()) != address);
        let own = fs::read_to_string("/proc/self/comm").unwrap();
        assert_eq!(program_on(address.port()).as_deref(), Some(own.trim()));
    }
}
