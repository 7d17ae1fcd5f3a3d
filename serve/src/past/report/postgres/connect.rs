//! A connection to one PostgreSQL server: socket, TLS as libpq's `sslmode` has it, and the login.

use crate::common::remote;
use crate::config::PostgresConfig;
use crate::web::http::tls::{read_chain, read_key};
use anyhow::Context as _;
use futures_util::future::BoxFuture;
use sha2::{Digest, Sha256, Sha384, Sha512};
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, UnixStream};
use tokio::task::JoinSet;
use tokio_postgres::config::{self, Host, SslMode};
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};
use tokio_postgres::{Client, IsolationLevel, NoTls, Transaction};
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::{TlsConnector, client};

/// A session. Dropping it closes the socket, also if the server does not answer.
pub struct Connection {
    client: Client,
    /// Has the tables.
    pub schema: String,
    _task: JoinSet<Result<(), tokio_postgres::Error>>,
}

impl Connection {
    /// Every statement runs in one of these. Its settings end with it, so other clients of a pool never get them.
    pub async fn transaction(&mut self) -> anyhow::Result<Transaction<'_>> {
        let transaction =
            self.client.build_transaction().isolation_level(IsolationLevel::ReadCommitted);
        let transaction = transaction.start().await?;
        // A day may be removed here after its commit, so the commit must be on the server's disk.
        let sql = format!(
            "SET LOCAL search_path = \"{}\";
             SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'",
            self.schema
        );
        transaction.batch_execute(&sql).await?;
        Ok(transaction)
    }
}

/// What a login needs, with the contents of its files.
pub struct Credentials {
    login: tokio_postgres::Config,
    tls: TlsConnector,
    schema: String,
}

impl Credentials {
    /// An error names the file that is at fault.
    pub fn read(config: &PostgresConfig) -> anyhow::Result<Credentials> {
        let name = |key, path: &Path| format!("serve.postgres: {key} {}", path.display());
        let mut login = config.login.clone();
        let own = login.get_application_name().unwrap_or_default();
        login.application_name(format!("rialto-serve {} {own}", config.schema).trim_end());
        if let Some(path) = &config.password_file {
            login.password(remote::password(path).context(name("password_file", path))?);
        }
        let authorities = config.authorities.as_deref();
        let tls = remote::tls(authorities, config.checks_name)
            .context(name("sslrootcert", authorities.unwrap_or(Path::new(""))))?;
        let tls = match &config.client {
            None => tls.with_no_client_auth(),
            Some(own) => {
                let chain =
                    read_chain(&own.certificate).context(name("sslcert", &own.certificate))?;
                let key = read_key(&own.key).context(name("sslkey", &own.key))?;
                tls.with_client_auth_cert(chain, key).context(name("sslcert", &own.certificate))?
            }
        };
        Ok(Credentials { login, tls: Arc::new(tls).into(), schema: config.schema.clone() })
    }

    /// Logs in. It has no time limit of its own.
    pub async fn connect(&self, host: &Host, port: u16) -> anyhow::Result<Connection> {
        let mut task = JoinSet::new();
        let client = match host {
            Host::Tcp(name) => {
                let stream = TcpStream::connect((name.as_str(), port)).await?;
                stream.set_nodelay(true)?;
                let binds = self.login.get_channel_binding() == config::ChannelBinding::Require;
                let tls = Handshake(self.tls.clone(), name.clone(), binds);
                let (client, connection) = self.login.connect_raw(stream, tls).await?;
                task.spawn(connection);
                client
            }
            // As with libpq, a local socket has no TLS.
            Host::Unix(dir) => {
                let stream = UnixStream::connect(dir.join(format!(".s.PGSQL.{port}"))).await?;
                let mut login = self.login.clone();
                login.ssl_mode(SslMode::Disable);
                let (client, connection) = login.connect_raw(stream, NoTls).await?;
                task.spawn(connection);
                client
            }
        };
        Ok(Connection { client, schema: self.schema.clone(), _task: task })
    }
}

/// With the host of this name, and whether the login is bound to its certificate. tokio-postgres begins it when the server
/// has agreed to TLS.
struct Handshake(TlsConnector, String, bool);

impl TlsConnect<TcpStream> for Handshake {
    type Stream = Encrypted;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Encrypted>>;

    fn connect(self, stream: TcpStream) -> Self::Future {
        Box::pin(async move {
            let name = ServerName::try_from(self.1).map_err(io::Error::other)?;
            self.0.connect(name, stream).await.map(|stream| Encrypted(stream, self.2))
        })
    }
}

struct Encrypted(client::TlsStream<TcpStream>, bool);

impl TlsStream for Encrypted {
    /// Source: RFC 5929, 4.1: the hash that the certificate was signed with, and SHA-256 at least.
    fn channel_binding(&self) -> ChannelBinding {
        let certificate = self.0.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let Some(certificate) = certificate.filter(|_| self.1) else {
            return ChannelBinding::none();
        };
        // The object ids of RSA and ECDSA signatures; their last byte names the hash.
        let has = |rsa: u8, ecdsa: u8| {
            let ids: [&[u8]; 2] = [
                &[6, 9, 0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 1, 1, rsa],
                &[6, 8, 0x2A, 0x86, 0x48, 0xCE, 0x3D, 4, 3, ecdsa],
            ];
            ids.iter().any(|id| memchr::memmem::find(certificate, id).is_some())
        };
        ChannelBinding::tls_server_end_point(match (has(12, 3), has(13, 4)) {
            (true, _) => Sha384::digest(certificate).to_vec(),
            (_, true) => Sha512::digest(certificate).to_vec(),
            _ => Sha256::digest(certificate).to_vec(),
        })
    }
}

impl AsyncRead for Encrypted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Encrypted {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
