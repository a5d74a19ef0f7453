//! Lists of ports, as firewalls print them. Pure.

/// Returns `true` if `ports`, such as `80,443`, `400-500` or `443/tcp`, includes the TCP `port`.
pub(super) fn include(ports: &str, port: u16) -> bool {
    let ports = ports.strip_suffix("/tcp").unwrap_or(ports);
    if ports.contains('/') {
        return false;
    }

    ports.split(',').any(|range| {
        let (first, last) = range.split_once(['-', ':']).unwrap_or((range, range));
        match (first.parse::<u16>(), last.parse()) {
            (Ok(first), Ok(last)) => (first..=last).contains(&port),
            _ => false,
        }
    })
}

/// Returns `true` if `ports` is the whole range, such as `1:65535/tcp`, and so names no port.
pub(super) fn are_all(ports: &str) -> bool {
    !ports.contains(',') && include(ports, 1) && include(ports, u16::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_lists_ranges_and_protocols() {
        for ports in ["443", "443/tcp", "80,443/tcp", "400-500", "22,400:443"] {
            assert!(include(ports, 443), "{ports}");
        }
        for ports in ["", "4430", "443/udp", "443,1194/udp", "444:500"] {
            assert!(!include(ports, 443), "{ports}");
        }
    }
}
