//! What clients of database servers share: a password from a file, and TLS that checks the server.

use crate::web::http::tls::read_chain;
use anyhow::{bail, ensure};
use rialto_control::config::read_key_text;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{
    WantsClientCert, verify_server_cert_signed_by_trust_anchor, verify_server_name,
};
use tokio_rustls::rustls::crypto::{self, WebPkiSupportedAlgorithms, ring};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    self, CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, RootCertStore,
    SignatureScheme,
};

/// Where Debian keeps the authorities that the host trusts.
pub const SYSTEM_AUTHORITIES: &str = "/etc/ssl/certs/ca-certificates.crt";

/// True for `localhost` and the addresses of loopback. Any other name may lead to another host.
pub fn is_this_host(name: &str) -> bool {
    name.eq_ignore_ascii_case("localhost")
        || name.parse().is_ok_and(|address: IpAddr| address.to_canonical().is_loopback())
}

/// The file's only line, without a byte-order mark and line ends. Blanks belong to the password.
pub fn password(path: &Path) -> anyhow::Result<String> {
    let text = read_key_text(path)?;
    let password = text.trim_end_matches(['\r', '\n']);
    if password.is_empty() || password.contains(['\n', '\0', char::REPLACEMENT_CHARACTER]) {
        bail!("must have one line in UTF-8, with the password and nothing else");
    }
    Ok(password.into())
}

/// TLS to a server whose certificate is in the PEM file `authorities`, or was signed by one of those; `None` = any server.
/// `checks_name`: the certificate must also name the host. About `ring`, see [`crate::web::http::Tls::read`].
#[allow(deprecated)]
pub fn tls(
    authorities: Option<&Path>,
    checks_name: bool,
) -> anyhow::Result<ConfigBuilder<ClientConfig, WantsClientCert>> {
    let certificates = authorities.map(read_chain).transpose()?.unwrap_or_default();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates.clone());
    ensure!(authorities.is_none() || !roots.is_empty(), "its certificates are damaged");
    let provider = Arc::new(ring::default_provider());
    let algorithms = provider.signature_verification_algorithms;
    let verifier = Arc::new(Verifier { certificates, roots, checks_name, algorithms });
    let builder =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(builder.dangerous().with_custom_certificate_verifier(verifier))
}

/// rustls has only `verify-full`. Without certificates this one accepts every server.
#[derive(Debug)]
struct Verifier {
    certificates: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        server: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if self.certificates.is_empty() {
            return Ok(ServerCertVerified::assertion());
        }
        let parsed = ParsedCertificate::try_from(server)?;
        // A self-signed certificate is its own authority for libpq. rustls refuses an authority as a server.
        if self.certificates.iter().any(|trusted| trusted == server) {
            let ends = crate::web::http::certificate::ends(server);
            if ends.is_none_or(|ends| ends.0 / 1_000_000_000 < now.as_secs()) {
                return Err(CertificateError::Expired.into());
            }
        } else {
            let (roots, all) = (&self.roots, self.algorithms.all);
            verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, now, all)?;
        }
        if self.checks_name {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    // The signature of an unchecked certificate proves nothing, and rustls cannot read those of X.509 version 1.
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        match self.certificates.is_empty() {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => crypto::verify_tls12_signature(message, server, signed, &self.algorithms),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        match self.certificates.is_empty() {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => crypto::verify_tls13_signature(message, server, signed, &self.algorithms),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
