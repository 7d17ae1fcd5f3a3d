//! A connection to one PostgreSQL server: socket, TLS as libpq's `sslmode` has it, and the login.

use crate::config::PostgresConfig;
use crate::http::tls::{read_chain, read_key};
use crate::remote;
use anyhow::Context as _;
use futures_util::future::BoxFuture;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, UnixStream};
use tokio::task::JoinSet;
use tokio_postgres::config::{Host, SslMode};
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};
use tokio_postgres::{Client, NoTls};
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::{TlsConnector, client};

/// A session. Dropping it closes the socket, also if the server does not answer.
pub struct Connection {
    pub client: Client,
    _task: JoinSet<Result<(), tokio_postgres::Error>>,
}

/// What a login needs, with the contents of its files.
pub struct Credentials {
    login: tokio_postgres::Config,
    tls: TlsConnector,
}

impl Credentials {
    /// An error names the file that is at fault.
    pub fn read(config: &PostgresConfig) -> anyhow::Result<Credentials> {
        let name = |key, path: &Path| format!("serve.postgres: {key} {}", path.display());
        let mut login = config.login.clone();
        login.application_name(format!("rialto-serve {}", config.schema));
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
        Ok(Credentials { login, tls: Arc::new(tls).into() })
    }

    /// Logs in. It has no time limit of its own.
    pub async fn connect(&self, host: &Host, port: u16) -> anyhow::Result<Connection> {
        let mut task = JoinSet::new();
        let client = match host {
            Host::Tcp(name) => {
                let stream = TcpStream::connect((name.as_str(), port)).await?;
                stream.set_nodelay(true)?;
                let tls = Handshake(self.tls.clone(), name.clone());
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
        Ok(Connection { client, _task: task })
    }
}

/// With the host of this name. tokio-postgres begins it when the server has agreed to TLS.
struct Handshake(TlsConnector, String);

impl TlsConnect<TcpStream> for Handshake {
    type Stream = Encrypted;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Encrypted>>;

    fn connect(self, stream: TcpStream) -> Self::Future {
        Box::pin(async move {
            let name = ServerName::try_from(self.1).map_err(io::Error::other)?;
            self.0.connect(name, stream).await.map(Encrypted)
        })
    }
}

struct Encrypted(client::TlsStream<TcpStream>);

impl TlsStream for Encrypted {
    fn channel_binding(&self) -> ChannelBinding {
        ChannelBinding::none()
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
