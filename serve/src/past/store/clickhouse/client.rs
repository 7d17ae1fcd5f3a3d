//! Requests to ClickHouse's HTTP interface, each on a connection of its own.
//!
//! Source: ClickHouse's manual, "HTTP interface". A status of 200 does not prove success: an error that comes after the
//! status line is in a header, or in the body. Must not know the tables.

use crate::common::remote;
use crate::config::ClickHouseConfig;
use crate::disk::database::Health;
use anyhow::{Context, anyhow, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, CONNECTION, CONTENT_LENGTH, HOST, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

/// After this time without an answer, the log and the metrics say that the server is slow.
const SLOW: Duration = Duration::from_secs(30);
/// The longest answer is the list of days, some 60 bytes for each.
const ANSWER_BYTES_MAX: usize = 16 << 20;
/// Characters of an error that go into the log.
const ERROR_CHARS_MAX: usize = 400;

/// A server, with the contents of the files that the configuration names.
pub struct Client<'a> {
    config: &'a ClickHouseConfig,
    health: &'a Health,
    /// User and password, as HTTP's Basic scheme has them.
    login: String,
    tls: Option<TlsConnector>,
}

impl<'a> Client<'a> {
    /// Connects to nothing yet. An error names the file that is at fault.
    pub fn new(config: &'a ClickHouseConfig, health: &'a Health) -> anyhow::Result<Client<'a>> {
        let name = |key, path: &Path| format!("serve.clickhouse.{key} = {}", path.display());
        let password = config.password_file.as_deref();
        let password =
            password.map(|path| remote::password(path).context(name("password_file", path)));
        let password = password.transpose()?.unwrap_or_default();
        let authorities = config.ca_file.as_deref().unwrap_or(remote::SYSTEM_AUTHORITIES.as_ref());
        let tls = config.has_tls().then(|| remote::tls(Some(authorities), true)).transpose();
        let tls = tls.context(name("ca_file", authorities))?;
        let tls = tls.map(|tls| Arc::new(tls.with_no_client_auth()).into());
        let login = STANDARD.encode(format!("{}:{password}", config.user));
        Ok(Client { config, health, login, tls })
    }

    /// Runs a statement that has no result. `data`: the rows of an INSERT.
    pub async fn execute(&self, sql: &str, data: &[u8]) -> anyhow::Result<()> {
        let answer = self.ask(sql, data).await?;
        ensure!(answer.is_empty(), "the answer is not ClickHouse's: {}", one_line(&answer));
        Ok(())
    }

    /// The result of a query: a line for each row, with tabs between its values.
    pub async fn select(&self, sql: &str) -> anyhow::Result<String> {
        self.ask(&format!("{sql} FORMAT TabSeparated"), &[]).await
    }

    async fn ask(&self, sql: &str, data: &[u8]) -> anyhow::Result<String> {
        let limit = Duration::from_secs(self.config.timeout_seconds.into());
        let mut request = std::pin::pin!(timeout(limit, self.request(sql, data)));
        let answer = match timeout(SLOW, &mut request).await {
            Ok(answer) => answer,
            Err(_) => {
                let url = &self.config.url;
                self.health.failed(&format!("{url} is slow: still waiting for it after {SLOW:?}"));
                request.await
            }
        };
        answer.map_err(|_| anyhow!("no answer within {limit:?} (timeout_seconds)"))?
    }

    async fn request(&self, sql: &str, data: &[u8]) -> anyhow::Result<String> {
        let (url, (host, port)) = (&self.config.url, self.config.host());
        // The server refuses every statement for a database that does not exist, also the one that makes it.
        let database = ("database", self.config.database.as_str());
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs((!sql.starts_with("CREATE DATABASE")).then_some(database))
            .extend_pairs([("wait_end_of_query", "1"), ("query", sql)])
            .finish();
        let request = Request::post(format!("{}?{query}", url.path()))
            .header(HOST, url.authority().map_or(host, |authority| authority.as_str()))
            .header(AUTHORIZATION, format!("Basic {}", self.login))
            .header(USER_AGENT, "rialto-serve")
            .header(CONTENT_LENGTH, data.len())
            .header(CONNECTION, "close")
            .body(Full::new(Bytes::copy_from_slice(data)))?;
        let stream = TcpStream::connect((host, port)).await.context("no connection")?;
        stream.set_nodelay(true)?;
        let Some(tls) = &self.tls else { return exchange(stream, request).await };
        let stream = tls.connect(host.to_string().try_into()?, stream).await.context("TLS")?;
        exchange(stream, request).await
    }
}

const CUT: &str = "the connection ended before the answer was complete";

/// Sends a request, and returns the body of a complete answer that has no error.
async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Full<Bytes>>,
) -> anyhow::Result<String> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let drive = async {
        // Its error reaches the answer too.
        _ = connection.await;
        std::future::pending().await
    };
    let answer = async {
        let answer =
            sender.send_request(request).await.map_err(|error| match error.is_parse() {
                true => anyhow!("the answer is not HTTP: check the url's port and scheme"),
                false => anyhow!(error).context(CUT),
            })?;
        let (head, mut frames) = answer.into_parts();
        // A server that fails after its status line writes the cause, and then breaks the answer off.
        let mut body = Vec::new();
        let is_complete = loop {
            match frames.frame().await {
                Some(Ok(frame)) => body.extend(frame.into_data().unwrap_or_default()),
                end => break end.is_none(),
            }
            ensure!(body.len() <= ANSWER_BYTES_MAX, "the answer is too long for ClickHouse's");
        };
        let body = String::from_utf8_lossy(&body).into_owned();
        let late_error =
            body.find("DB::Exception").map(|at| body[..at].rfind("Code: ").unwrap_or(at));
        let has_code = head.headers.contains_key("X-ClickHouse-Exception-Code");
        if head.status != StatusCode::OK || has_code || late_error.is_some() {
            bail!("{}: {}", head.status, one_line(&body[late_error.unwrap_or(0)..]));
        }
        ensure!(is_complete, CUT);
        Ok(body)
    };
    tokio::select! { answer = answer => answer, never = drive => never }
}

/// A server's text for the log.
pub fn one_line(text: &str) -> String {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ").replace(char::is_control, "?");
    match text.char_indices().nth(ERROR_CHARS_MAX) {
        Some((end, _)) => format!("{} ...", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    /// The result of a request whose server sends `answer`, and closes.
    fn check(answer: &str) -> Result<String, String> {
        let (stream, mut server) = tokio::io::duplex(4_096);
        let serve = async move {
            assert!(server.read(&mut [0; 4_096]).await.unwrap() > 0);
            server.write_all(answer.as_bytes()).await.unwrap();
        };
        let both = async { tokio::join!(exchange(stream, Request::default()), serve).0 };
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(both).map_err(|error| error.to_string())
    }

    #[test]
    fn only_a_complete_answer_without_an_exception_counts() {
        let chunked = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
        let good = format!("{chunked}2\r\n12\r\n2;a\r\n3\n\r\n0\r\n\r\n");
        assert_eq!(check(&good).as_deref(), Ok("123\n"));
        for end in 0..good.len() - 2 {
            assert!(check(&good[..end]).is_err(), "{end}");
        }
        for (answer, why) in [
            (&*format!("{chunked}1d\r\n1\nCode: 241. DB::Exception: a\r\n"), "200 OK: Code: 241."),
            (&format!("{chunked}ffffffffffffffff\r\n1"), CUT),
            ("HTTP/1.1 200 OK\r\nX-ClickHouse-Exception-Code: 1\r\n\r\nwhy", "why"),
            ("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n1", CUT),
            ("HTTP/1.1 502 Bad Gateway\r\n\r\n<b>\n\x1b", "502 Bad Gateway: <b> ?"),
            ("\x15\x03\x01", "not HTTP"),
        ] {
            assert!(check(answer).unwrap_err().contains(why), "{answer}");
        }
    }
}
