//! TLS as all contenders have it, and the cost of a handshake without a network.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, ServerConnection};

use crate::AnyError;

const HANDSHAKES: u32 = 2_000;

/// Returns the configuration of a server with the certificate of the jeton node in `dir`.
pub(crate) fn server(dir: &Path) -> Result<ServerConfig, AnyError> {
    let certificates = CertificateDer::pem_file_iter(dir.join("tls/cert.pem"))?;
    let key = PrivateKeyDer::from_pem_file(dir.join("tls/key.pem"))?;
    let mut config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(certificates.collect::<Result<_, _>>()?, key)?;
    // As jeton.
    config.send_tls13_tickets = 0;
    Ok(config)
}

/// Returns the configuration of a client that trusts `certificate`.
pub(crate) fn client(certificate: &Path) -> Result<ClientConfig, AnyError> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(certificate)?)?;
    // Current browsers send a key share for each of these, so an older server needs no retry.
    let kx_groups = vec![aws_lc_rs::kx_group::X25519MLKEM768, aws_lc_rs::kx_group::X25519];
    let provider = Arc::new(CryptoProvider { kx_groups, ..aws_lc_rs::default_provider() });
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    // Each download is another user's.
    config.resumption = rustls::client::Resumption::disabled();
    Ok(config)
}

/// Prints the microseconds that the server's side of a handshake takes.
pub(crate) fn handshakes(dir: &Path) -> Result<(), AnyError> {
    let (server, client) = (Arc::new(server(dir)?), Arc::new(client(&dir.join("tls/cert.pem"))?));
    let mut time = Duration::ZERO;
    for _ in 0..HANDSHAKES {
        let mut client = ClientConnection::new(Arc::clone(&client), "localhost".try_into()?)?;
        let mut server = ServerConnection::new(Arc::clone(&server))?;
        while server.is_handshaking() {
            let (mut sent, mut answer) = (Vec::new(), Vec::new());
            client.write_tls(&mut sent)?;
            let started = Instant::now();
            server.read_tls(&mut sent.as_slice())?;
            server.process_new_packets()?;
            server.write_tls(&mut answer)?;
            time += started.elapsed();
            client.read_tls(&mut answer.as_slice())?;
            client.process_new_packets()?;
        }
    }
    println!("{:.1}", (time / HANDSHAKES).as_secs_f64() * 1e6);
    Ok(())
}
