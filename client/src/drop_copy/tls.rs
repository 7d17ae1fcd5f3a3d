//! TLS that trusts only the certificates of a member's sheet, and none of the host's.

use crate::Error;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use std::io;
use std::net::{IpAddr, TcpStream};
use std::sync::Arc;

pub(super) struct Tls {
    config: Arc<ClientConfig>,
    server_name: Option<ServerName<'static>>,
}

impl Tls {
    /// With the fields of [`Encryption::Tls`](super::Encryption::Tls).
    #[allow(
        deprecated,
        reason = "`ring` has no post-quantum key exchange, but the gateways use it too"
    )]
    pub(super) fn new(pem: &str, server_name: Option<&str>) -> Result<Tls, Error> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
            let certificate = certificate.map_err(|error| invalid("certificate", error))?;
            roots.add(certificate).map_err(|error| invalid("certificate", error))?;
        }
        if roots.is_empty() {
            return Err(invalid("certificate", "must be the text of a certificate in PEM"));
        }
        let config =
            ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
                .with_safe_default_protocol_versions()
                .expect("ring has the default versions")
                .with_root_certificates(roots)
                .with_no_client_auth();
        let server_name = server_name.map(|name| ServerName::try_from(name.to_owned())).transpose();
        let server_name = server_name.map_err(|error| invalid("server_name", error))?;
        Ok(Tls { config: config.into(), server_name })
    }

    /// The stream's first reads and writes do the handshake. It sends no data before the certificate is verified.
    pub(super) fn wrap(
        &self,
        socket: TcpStream,
        gateway: IpAddr,
    ) -> io::Result<StreamOwned<ClientConnection, TcpStream>> {
        let name = self.server_name.clone().unwrap_or(gateway.into());
        let connection =
            ClientConnection::new(self.config.clone(), name).map_err(io::Error::other)?;
        Ok(StreamOwned::new(connection, socket))
    }
}

fn invalid(setting: &str, why: impl std::fmt::Display) -> Error {
    Error::Invalid(format!("{setting}: {why}"))
}
