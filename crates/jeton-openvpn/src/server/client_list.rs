//! The clients in a server's status, of version 1, 2 or 3. Pure.
//!
//! The server also lists clients that are in their handshake, and those that it has just refused.
//! Only a client that it has admitted has an address in the VPN, or a route.
//!
//! Source: `multi_print_status` in `multi.c` of OpenVPN 2.6.

use std::collections::{HashMap, HashSet};
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

/// The first line of version 1.
const VERSION_1_TITLE: &str = "OpenVPN CLIENT LIST";

/// What the server lists in place of a name that it does not have.
const NO_NAME: &str = "UNDEF";

/// One row of the list.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ListedClient {
    /// The common name; `None` if the server has seen neither a certificate nor a login for it.
    pub name: Option<String>,
    /// The name with which the client has logged in. Version 1 lacks it.
    pub login: Option<String>,
    /// When the connection began, in Unix time. Version 1 lacks it.
    pub since: Option<u64>,
    /// The number of the connection, if no name has shifted the columns.
    pub id: Option<u64>,
    pub is_admitted: bool,
    pub details: ClientDetails,
}

/// The addresses and the traffic of a client. They are only shown, and decide nothing.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ClientDetails {
    /// The address from which the client connects.
    pub source: Option<IpAddr>,
    /// Its IPv4 address in the VPN, or else its IPv6 address.
    pub vpn_address: Option<IpAddr>,
    /// The bytes that the server has received from it.
    pub bytes_received: Option<u64>,
    pub bytes_sent: Option<u64>,
}

/// Returns the admitted clients in a status file; `None` if the file is not complete.
pub fn admitted_clients(file: &str) -> Option<Vec<ListedClient>> {
    // The server overwrites the file in place, so its end may be left of an older list.
    let (status, _rest) = file.split_once("\nGLOBAL")?;
    let mut clients = listed_clients(&status.lines().collect::<Vec<_>>())?;
    clients.retain(|client| client.is_admitted);
    Some(clients)
}

/// Returns all clients in the `lines` of a status.
pub(crate) fn listed_clients(lines: &[&str]) -> Option<Vec<ListedClient>> {
    if lines.first() == Some(&VERSION_1_TITLE) {
        return version_1(lines);
    }

    let header = lines.iter().find_map(|line| {
        let (separator, rest) = line.strip_prefix("HEADER")?.split_at_checked(1)?;
        Some((separator, rest.strip_prefix("CLIENT_LIST")?.strip_prefix(separator)?))
    });
    let (separator, header) = header?;
    let columns: Vec<_> = header.split(separator).collect();
    let rows = |kind: &'static str| {
        lines.iter().filter_map(move |line| line.strip_prefix(kind)?.strip_prefix(separator))
    };
    let routed: HashSet<_> =
        rows("ROUTING_TABLE").filter_map(|row| row.rsplit(separator).nth(2)).collect();

    let client = |row: &str| {
        let cells: Vec<_> = row.split(separator).collect();
        // OpenVPN quotes nothing, and a name may have commas. The address after it has a colon.
        let is_exact = cells.len() == columns.len();
        let name_len =
            if is_exact { 1 } else { cells.iter().position(|cell| cell.contains(':'))? };
        let cell = |title: &str| {
            let column = columns.iter().position(|column| *column == title)?;
            cells.get((column + name_len).checked_sub(1)?).copied()
        };

        let name = named(&cells.get(..name_len)?.join(separator));
        let is_admitted = match cell("Virtual Address") {
            None => name.is_some(),
            Some(address) => {
                !address.is_empty()
                    || cell("Virtual IPv6 Address").is_some_and(|address| !address.is_empty())
                    || cell("Real Address").is_some_and(|address| routed.contains(address))
            }
        };
        Some(ListedClient {
            name,
            login: cell("Username").and_then(named),
            since: cell("Connected Since (time_t)").and_then(|since| since.parse().ok()),
            id: cell("Client ID").filter(|_| is_exact).and_then(|id| id.parse().ok()),
            is_admitted,
            details: ClientDetails {
                source: cell("Real Address").and_then(source_address),
                vpn_address: ["Virtual Address", "Virtual IPv6 Address"]
                    .into_iter()
                    .find_map(|title| cell(title)?.parse().ok()),
                bytes_received: cell("Bytes Received").and_then(|bytes| bytes.parse().ok()),
                bytes_sent: cell("Bytes Sent").and_then(|bytes| bytes.parse().ok()),
            },
        })
    };
    rows("CLIENT_LIST").map(client).collect()
}

fn version_1(lines: &[&str]) -> Option<Vec<ListedClient>> {
    let mut parts = lines.get(3..)?.split(|line| *line == "ROUTING TABLE");
    let (clients, routes) = (parts.next()?, parts.next()?);
    // A route may also lead to a network or to a MAC address.
    let mut routed = HashMap::<_, Vec<IpAddr>>::new();
    for row in routes {
        if let (Some(source), Some((target, _))) = (row.rsplit(',').nth(1), row.split_once(',')) {
            routed.entry(source).or_default().extend(target.parse::<IpAddr>());
        }
    }

    let client = |row: &&str| {
        let mut cells = row.rsplitn(5, ',').skip(1);
        let (sent, received) = (cells.next()?, cells.next()?);
        let (address, name) = (cells.next()?, cells.next()?);
        let targets = routed.get(address);
        let details = ClientDetails {
            source: source_address(address),
            vpn_address: targets.and_then(|targets| targets.iter().min().copied()),
            bytes_received: received.parse().ok(),
            bytes_sent: sent.parse().ok(),
        };
        let is_admitted = targets.is_some();
        Some(ListedClient { name: named(name), is_admitted, details, ..ListedClient::default() })
    };
    clients.iter().map(client).collect()
}

/// Reads a real address. OpenVPN 2.6 writes IPv6 without a port, and 2.7 begins with the protocol, as
/// in `udp6:[2001:db8::1]:1194`.
fn source_address(cell: &str) -> Option<IpAddr> {
    let has_protocol = cell.starts_with("udp") || cell.starts_with("tcp");
    let text = if has_protocol { cell.split_once(':')?.1 } else { cell };
    let with_port = text.parse::<SocketAddr>().map(|address| address.ip());
    Some(with_port.or_else(|_| text.parse()).ok()?.to_canonical())
}

fn named(text: &str) -> Option<String> {
    (!text.is_empty() && text != NO_NAME).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// OpenVPN 2.6.14 wrote the files for two clients.
    const FILES: [&str; 3] = [
        include_str!("../../../../tests/data/openvpn-status-1.log"),
        include_str!("../../../../tests/data/openvpn-status-2.log"),
        include_str!("../../../../tests/data/openvpn-status-3.log"),
    ];

    fn names(file: &str) -> Vec<String> {
        let clients = admitted_clients(file).unwrap().into_iter();
        let mut names: Vec<_> = clients.map(|client| client.name.unwrap_or_default()).collect();
        names.sort_unstable();
        names
    }

    #[test]
    fn reads_each_version_unless_it_is_cut_off() {
        for file in FILES {
            assert_eq!(names(file), ["alice.0a1b2c3d", "smith, al.99999999"], "{file}");
            assert_eq!(admitted_clients(file.split_once("alice").unwrap().0), None);
        }
        assert_eq!(admitted_clients("OpenVPN STATISTICS\nGLOBAL"), None);
    }

    #[test]
    fn counts_a_client_only_with_an_address_or_a_route() {
        for file in FILES {
            let is_route = |line: &&str| line.contains("10.213.77.2") && !line.contains("CLIENT");
            let lines: Vec<_> = file.lines().filter(|line| !is_route(line)).collect();
            let refused = lines.join("\n").replace("10.213.77.2", "");
            assert_eq!(names(&refused), ["smith, al.99999999"], "{refused}");

            // A bridge knows its clients only by their routes.
            assert_eq!(names(&file.replacen("10.213.77.2", "", 1)).len(), 2, "{file}");
            let unnamed = file.replace("alice.0a1b2c3d", "UNDEF");
            assert_eq!(names(&unnamed), ["", "smith, al.99999999"], "{unnamed}");
        }
    }

    #[test]
    fn reads_the_addresses_and_the_traffic_of_each_version() {
        for file in FILES {
            for client in admitted_clients(file).unwrap() {
                let ClientDetails { source, vpn_address, bytes_received, bytes_sent } =
                    client.details;
                let host = if client.name.unwrap().contains(',') { 3 } else { 2 };
                assert_eq!(source, Some([127, 0, 0, 1].into()), "{file}");
                assert_eq!(vpn_address, Some([10, 213, 77, host].into()), "{file}");
                assert!(Some(2_000) < bytes_received && bytes_received < bytes_sent, "{file}");
            }
        }
    }

    #[test]
    fn reads_each_spelling_of_a_source_address() {
        for (cell, address) in [
            ("192.0.2.7:4711", "192.0.2.7"),
            ("2001:db8::1", "2001:db8::1"),
            ("::ffff:192.0.2.7", "192.0.2.7"),
            ("tcp4-server:192.0.2.7:4711", "192.0.2.7"),
            ("udp6:[2001:db8::1]:4711", "2001:db8::1"),
            ("UNDEF", ""),
        ] {
            assert_eq!(source_address(cell), address.parse().ok(), "{cell}");
        }
    }

    #[test]
    fn gives_no_number_to_a_row_whose_columns_are_shifted() {
        let clients = admitted_clients(FILES[1]).unwrap();
        for client in clients {
            assert_eq!(client.id.is_none(), client.name.unwrap().contains(','));
            assert!(client.since.is_some() && client.login.is_none());
        }
    }
}
