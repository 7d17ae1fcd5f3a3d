//! TLS for a listener, from certificate files in PEM.

use super::certificate;
use crate::common::values::Time;
use crate::config::TlsConfig;
use anyhow::{Context, anyhow, bail};
use rialto_base::types::Nanos;
use rialto_control::config::read_key_text;
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::{self, PemObject};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{self, ServerConfig};

/// A certificate with its key: TLS 1.2 and 1.3, without client certificates.
#[derive(Clone)]
pub struct Tls {
    pub(crate) acceptor: TlsAcceptor,
    /// When the certificate ends; `None` = its date is not understood.
    pub ends: Option<Nanos>,
    /// How errors name the certificate's file.
    name: String,
}

impl Tls {
    /// Reads both files. An error names the file that is at fault.
    ///
    /// `ring` knows no key exchange that withstands quantum computers, which is why its use is deprecated. The other
    /// provider builds for minutes. Requests carry signatures and no secret; only the gateways' passwords cross it.
    #[allow(deprecated)]
    pub fn read(config: &TlsConfig) -> anyhow::Result<Tls> {
        let name = format!("serve.tls_certificate = {}", config.certificate.display());
        let key_name = format!("serve.tls_key = {}", config.key.display());
        let chain = read_chain(&config.certificate).context(name.clone())?;
        let key = read_key(&config.key).context(key_name.clone())?;
        let ends = certificate::ends(&chain[0]);
        let server = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, key)
            .map_err(|error| match error {
                rustls::Error::InconsistentKeys(_) => anyhow!(
                    "{key_name}: is not the key of the first certificate in {}. In a chain, the server's own \
                     certificate comes first",
                    config.certificate.display()
                ),
                rustls::Error::InvalidCertificate(_) => anyhow!(
                    "{name}: the first certificate is damaged, or older than X.509 version 3. Make a new one with a \
                     subjectAltName"
                ),
                _ => anyhow!(
                    "{key_name}: the key is damaged, or not one of RSA (2,048 to 4,096 bits), ECDSA (P-256, P-384) \
                     and Ed25519"
                ),
            })?;
        Ok(Tls { acceptor: TlsAcceptor::from(Arc::new(server)), ends, name })
    }

    /// An error if clients refuse the certificate at `now` because it has expired.
    pub fn check_date(&self, now: Nanos) -> anyhow::Result<()> {
        match self.ends {
            Some(ends) if ends < now => {
                bail!("{}: the certificate expired at {}", self.name, Time(ends))
            }
            _ => Ok(()),
        }
    }
}

/// At least one certificate.
pub fn read_chain(path: &Path) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let text = read_key_text(path)?;
    match CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(chain) if chain.is_empty() => bail!("has no certificate in PEM"),
        Ok(chain) => Ok(chain),
        Err(_) => bail!(DAMAGED),
    }
}

/// A key without a password.
pub fn read_key(path: &Path) -> anyhow::Result<PrivateKeyDer<'static>> {
    let text = read_key_text(path)?;
    if text.contains("ENCRYPTED") {
        bail!("the key has a password. Make a copy without one: openssl pkey -in FILE -out COPY");
    }
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| match error {
        pem::Error::NoItemsFound => anyhow!("has no private key in PEM"),
        _ => anyhow!(DAMAGED),
    })
}

const DAMAGED: &str = "the file is cut short or damaged: it is not valid PEM";
