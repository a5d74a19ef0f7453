//! Damage that pasting does to certificates and keys, and that keeps clients from loading them.

use super::clients::Clients;

/// The label of the key for `tls-auth` and `tls-crypt`, which is hex instead of base64.
pub(super) const STATIC_KEY: &str = "OpenVPN Static key V1";

/// Returns the first line of `body` with whitespace that some clients reject, counted from 0, and
/// those clients.
///
/// OpenSSL takes a blank line for the end of the headers, so it may follow only `BEGIN` or a
/// header. OpenVPN 2 skips all whitespace in a static key, but OpenVPN 3 skips only empty lines.
///
/// Sources: OpenSSL 3, `pem_lib.c`, `get_header_and_data`; openvpn3, `crypto/static_key.hpp`.
pub(super) fn rejected_whitespace(body: &str) -> Option<(usize, Clients)> {
    let mut open_label = None;
    let mut is_in_headers = false;
    for (index, line) in body.lines().enumerate() {
        let content = line.trim();
        if let Some(rest) = content.strip_prefix("-----BEGIN ") {
            open_label = rest.strip_suffix("-----");
            is_in_headers = true;
        }
        let is_marker = content.starts_with("-----");
        if open_label == Some(STATIC_KEY) {
            if content != line || (!is_marker && content.contains(' ')) {
                return Some((index, Clients::CONNECT));
            }
        } else if open_label.is_some() && !is_marker {
            if content.is_empty() && !is_in_headers {
                return Some((index, Clients::ALL));
            }
            is_in_headers &= content.contains(':');
        }
        if content.starts_with("-----END ") {
            open_label = None;
        }
    }
    None
}

/// Returns `true` if a part of a certificate or key in `body` is missing.
#[cfg(feature = "program")]
pub(super) fn is_incomplete(body: &str) -> bool {
    use x509_cert::der::asn1::AnyRef;
    use x509_cert::der::{Decode as _, ErrorKind};

    /// The number of hex digits in a static key, which has 2,048 bits.
    const STATIC_KEY_DIGITS: usize = 512;

    super::pem::blocks(body).iter().any(|pem| {
        let payload = pem.text.lines().filter(|line| !line.contains(['-', ':']));
        let digits: usize = payload.flat_map(str::split_whitespace).map(str::len).sum();
        if pem.label == STATIC_KEY {
            return digits < STATIC_KEY_DIGITS;
        }
        if !digits.is_multiple_of(4) {
            return true;
        }
        // DER begins with its own length. Whole lines can be missing from valid base64.
        let is_der = pem.label == "CERTIFICATE" || (pem.is_private_key() && !pem.is_encrypted());
        let Some(der) = pem.decode().filter(|_| is_der) else { return false };
        AnyRef::from_der(&der)
            .is_err_and(|error| matches!(error.kind(), ErrorKind::Incomplete { .. }))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pem(label: &str, lines: &str) -> String {
        format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
    }

    #[test]
    fn finds_the_whitespace_that_clients_reject() {
        let (all, connect) = (Clients::ALL, Clients::CONNECT);
        for (label, lines, expected) in [
            ("CERTIFICATE", "AAAA\nAAAA\n", None),
            ("CERTIFICATE", "\nAAAA\n", None),
            ("CERTIFICATE", " AAAA \n", None),
            ("CERTIFICATE", "AAAA\n\n", Some((2, all))),
            ("CERTIFICATE", "AAAA\n  \nAAAA\n", Some((2, all))),
            ("CERTIFICATE", "\n\nAAAA\n", Some((2, all))),
            ("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\nDEK-Info: X,00\n\nAAAA\n", None),
            ("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\n\nAAAA\n\n", Some((4, all))),
            ("OpenVPN tls-crypt-v2 client key", "AAAA\n\n", Some((2, all))),
            (STATIC_KEY, "00\n\n00\n\n", None),
            (STATIC_KEY, "00\n00 \n", Some((2, connect))),
            (STATIC_KEY, "00 00\n", Some((1, connect))),
            (STATIC_KEY, "00\n \n", Some((2, connect))),
        ] {
            assert_eq!(rejected_whitespace(&pem(label, lines)), expected, "{label}: {lines:?}");
        }
        let padded_end = pem(STATIC_KEY, "00\n")
            .replace("END OpenVPN Static key V1-----", "END OpenVPN Static key V1----- ");
        assert_eq!(rejected_whitespace(&padded_end), Some((2, connect)));
    }

    #[test]
    fn allows_any_whitespace_between_pem_blocks() {
        let [key, certificate] = [STATIC_KEY, "CERTIFICATE"].map(|label| pem(label, "AAAA\n"));
        assert_eq!(rejected_whitespace(&format!("\n{key} \n{certificate}\n{certificate}\n")), None);
    }

    #[cfg(feature = "program")]
    #[test]
    fn notices_missing_lines_and_characters() {
        // "MAQEAgAA" is the DER of a sequence with four bytes of content.
        let hex_line = format!("{}\n", "0".repeat(32));
        for (label, lines, expected) in [
            ("CERTIFICATE", "MAQE\nAgAA\n", false),
            ("CERTIFICATE", "MAQE\n AgAA\n", false),
            ("CERTIFICATE", "MAQE\n", true),
            ("PRIVATE KEY", "MAQE\n", true),
            ("PRIVATE KEY", "MAQE\nAgA\n", true),
            ("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\nDEK-Info: X,00\n\nMAQE\n", false),
            (STATIC_KEY, &hex_line.repeat(16), false),
            (STATIC_KEY, &hex_line.repeat(15), true),
        ] {
            assert_eq!(is_incomplete(&pem(label, lines)), expected, "{label}: {lines:?}");
        }
    }
}
