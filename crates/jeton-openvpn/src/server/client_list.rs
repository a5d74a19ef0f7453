//! The clients in a server's status, of version 1, 2 or 3. Pure.
//!
//! The server also lists clients that are in their handshake, and those that it has just refused.
//! Only a client that it has admitted has an address in the VPN, or a route.
//!
//! Source: `multi_print_status` in `multi.c` of OpenVPN 2.6.

use std::collections::HashSet;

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
        })
    };
    rows("CLIENT_LIST").map(client).collect()
}

fn version_1(lines: &[&str]) -> Option<Vec<ListedClient>> {
    let mut parts = lines.get(3..)?.split(|line| *line == "ROUTING TABLE");
    let (clients, routes) = (parts.next()?, parts.next()?);
    let routed: HashSet<_> = routes.iter().filter_map(|row| row.rsplit(',').nth(1)).collect();

    let client = |row: &&str| {
        let mut cells = row.rsplitn(5, ',').skip(3);
        let (address, name) = (cells.next()?, cells.next()?);
        let is_admitted = routed.contains(address);
        Some(ListedClient { name: named(name), is_admitted, ..ListedClient::default() })
    };
    clients.iter().map(client).collect()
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
    fn gives_no_number_to_a_row_whose_columns_are_shifted() {
        let clients = admitted_clients(FILES[1]).unwrap();
        for client in clients {
            assert_eq!(client.id.is_none(), client.name.unwrap().contains(','));
            assert!(client.since.is_some() && client.login.is_none());
        }
    }
}
