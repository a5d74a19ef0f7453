use super::*;

const CA: &str = include_str!("../../../../tests/data/pki/ca.crt");
const ALICE: &str = include_str!("../../../../tests/data/pki/issued/alice.crt");
const CRL_VERSION_1: &str = include_str!("../../../../tests/data/crl-version-1.pem");
const VERSION_1: &str = include_str!("../../../../tests/data/x509/version-1.crt");
const SHA_1: &str = include_str!("../../../../tests/data/x509/sha-1.crt");
const RSA_1024: &str = include_str!("../../../../tests/data/x509/rsa-1024.crt");
const SECP256K1: &str = include_str!("../../../../tests/data/x509/secp256k1.crt");
const ED448: &str = include_str!("../../../../tests/data/x509/ed448.crt");

fn parse(pem: &str) -> Certificate {
    Certificate::parse_pem(pem.as_bytes()).next().unwrap().unwrap()
}

#[test]
fn reads_the_fields_that_openssl_prints() {
    let alice = parse(ALICE);
    assert_eq!(alice.common_name().as_deref(), Some("alice"));
    assert_eq!(
        alice.fingerprint(),
        "54:E5:B5:45:EE:74:77:27:06:9D:9F:21:A2:C6:0D:33:\
         39:1D:66:A2:32:40:50:4C:0A:AE:06:60:A9:84:FC:CD"
    );
    assert_eq!(alice.has_purpose(CLIENT_AUTH), Some(true));
    assert_eq!(alice.has_purpose(SERVER_AUTH), Some(false));
    assert_eq!(parse(CA).has_purpose(SERVER_AUTH), None);
    assert_eq!(alice.authority_key_id().unwrap(), parse(CA).subject_key_id().unwrap().0.as_bytes());
    assert_eq!(parse(CA).to_pem(), CA);
}

#[test]
fn reads_pem_as_editors_and_other_programs_leave_it() {
    let with_trust_settings = [parse(CA).der(), &[0x30, 0]].concat();
    for text in [
        format!("\u{feff}{CA}"),
        format!("Bag Attributes\n  friendlyName: \u{e4}\n{CA}more text"),
        format!("{CRL_VERSION_1}\u{feff}{CA}"),
        CA.replace('\n', "\r\n"),
        CA.replace('\n', " \r"),
        CA.trim_end().to_owned(),
        CA.replace("CERTIFICATE", "X509 CERTIFICATE"),
        pem::encode("TRUSTED CERTIFICATE", &with_trust_settings),
    ] {
        let found: Vec<_> = Certificate::parse_pem(text.as_bytes()).collect();
        assert_eq!(found, [Ok(parse(CA))], "{text}");
    }
}

#[test]
fn a_damaged_block_does_not_hide_the_next_block() {
    for (damaged, error) in [
        (format!("{}\n", &CA[..100]), ParseError::Truncated),
        (CA.replace("END CERTIFICATE", "END X509 CRL"), ParseError::Truncated),
        (CA.replace('\n', " ") + "\n", ParseError::Truncated),
        (CA.replacen("MI", "M!", 1), ParseError::Base64),
    ] {
        let text = damaged + CA;
        let found: Vec<_> = Certificate::parse_pem(text.as_bytes()).collect();
        assert_eq!(found, [Err(error), Ok(parse(CA))], "{text}");
    }
}

#[test]
fn the_range_of_a_section_is_exactly_its_block() {
    let block = CRL_VERSION_1.trim_end().replace('\n', "\r\n");
    let text = format!("{CA}\u{feff}{block} \r\nrest");
    let section = pem::sections(text.as_bytes(), pem::CRL).next().unwrap().unwrap();
    assert_eq!(text[section.range], block);
}

#[test]
fn reads_a_version_1_crl_and_no_part_of_it() {
    let crl = Crl::parse_pem(CRL_VERSION_1.as_bytes()).next().unwrap().unwrap();
    assert_eq!(crl.serials().collect::<Vec<_>>(), [[5]]);
    assert!(crl.this_update() < crl.next_update().unwrap());
    assert!(!crl.is_issued_by(&parse(CA)));
    for len in 0..crl.der().len() {
        assert!(Crl::from_der(&crl.der()[..len]).is_err(), "{len}");
    }
}

#[test]
fn only_a_root_is_a_ca_without_basic_constraints() {
    for (pem, is_ca) in [(CA, true), (ALICE, false), (VERSION_1, true), (SHA_1, false)] {
        assert_eq!(parse(pem).is_ca(), is_ca, "{pem}");
    }
}

#[test]
fn names_the_kind_of_key() {
    for (pem, name, is_supported) in [
        (VERSION_1, "RSA with 2048 bits", true),
        (RSA_1024, "RSA with 1024 bits", false),
        (SECP256K1, "ECDSA on the curve secp256k1", false),
        (ED448, "Ed448", false),
    ] {
        let kind = parse(pem).key_kind();
        assert_eq!(kind.to_string(), name);
        assert_eq!(kind.is_supported(), is_supported, "{name}");
    }
}

/// Changes one bit in the identifier of the algorithm beside the signature.
fn with_other_algorithm(der: &[u8]) -> Vec<u8> {
    let [_, algorithm, _] = signed_parts(der).unwrap();
    let algorithm = algorithm.value();
    let start = der.windows(algorithm.len()).rposition(|bytes| bytes == algorithm).unwrap();
    let mut damaged = der.to_vec();
    damaged[start + 5] ^= 1;
    damaged
}

#[test]
fn a_crl_whose_algorithms_differ_is_invalid_even_under_an_unsupported_key() {
    let crl = Crl::parse_pem(CRL_VERSION_1.as_bytes()).next().unwrap().unwrap();
    let damaged = Crl::from_der(&with_other_algorithm(crl.der())).unwrap();
    let checks = [crl, damaged].map(|crl| crl.check_signature(&parse(RSA_1024)));
    assert_eq!(checks, [SignatureCheck::Unknown, SignatureCheck::Invalid]);
}

#[test]
fn only_a_valid_signature_proves_the_issuer() {
    let mut forged = parse(ALICE).der().to_vec();
    *forged.last_mut().unwrap() ^= 1;
    let forged = pem::encode("CERTIFICATE", &forged);
    let relabeled = pem::encode("CERTIFICATE", &with_other_algorithm(parse(SHA_1).der()));

    for (pem, ca, expected) in [
        (ALICE, CA, SignatureCheck::Valid),
        (VERSION_1, VERSION_1, SignatureCheck::Valid),
        (&forged, CA, SignatureCheck::Invalid),
        (SHA_1, VERSION_1, SignatureCheck::Unknown),
        (&relabeled, VERSION_1, SignatureCheck::Invalid),
        (RSA_1024, RSA_1024, SignatureCheck::Unknown),
        (SECP256K1, SECP256K1, SignatureCheck::Unknown),
    ] {
        let certificate = parse(pem);
        let ca = parse(ca);
        assert!(certificate.names_issuer(&ca), "{pem}");
        assert_eq!(certificate.check_signature(&ca), expected, "{pem}");
        assert_eq!(certificate.is_issued_by(&ca), expected == SignatureCheck::Valid, "{pem}");
    }
}
