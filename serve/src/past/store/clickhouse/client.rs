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
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

/// After this time without an answer, the log and the metrics say that the server is slow.
const SLOW: Duration = Duration::from_secs(30);
/// The longest answer is the list of days, some 60 bytes for each.
const ANSWER_BYTES_MAX: u64 = 16 << 20;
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
        body(&answer.map_err(|_| anyhow!("no answer within {limit:?} (timeout_seconds)"))??)
    }

    async fn request(&self, sql: &str, data: &[u8]) -> anyhow::Result<Vec<u8>> {
        let (url, (host, port)) = (&self.config.url, self.config.host());
        let sql: String = sql.bytes().map(escaped).collect();
        // The server refuses every statement for a database that does not exist, also the one that makes it.
        let database = match sql.starts_with("CREATE+DATABASE") {
            true => String::new(),
            false => format!("database={}&", self.config.database),
        };
        let head = format!(
            "POST {}?{database}wait_end_of_query=1&query={sql} HTTP/1.1\r\nHost: {}\r\nAuthorization: Basic {}\r\n\
             User-Agent: rialto-serve\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
            url.path(),
            url.authority().map_or(host, |authority| authority.as_str()),
            self.login,
            data.len()
        );
        let stream = TcpStream::connect((host, port)).await.context("no connection")?;
        stream.set_nodelay(true)?;
        let Some(tls) = &self.tls else { return exchange(stream, &head, data).await };
        let stream = tls.connect(host.to_string().try_into()?, stream).await.context("TLS")?;
        exchange(stream, &head, data).await
    }
}

/// A byte of a URL's parameter.
fn escaped(byte: u8) -> String {
    match byte {
        b' ' => "+".into(),
        _ if byte.is_ascii_alphanumeric() || byte == b'_' => char::from(byte).into(),
        _ => format!("%{byte:02X}"),
    }
}

/// Sends a request, and reads until the connection ends. A server may answer and close before it has all of the
/// request, and may close without ending TLS. So the bytes that came decide, not the errors of the socket.
async fn exchange(
    stream: impl AsyncRead + AsyncWrite,
    head: &str,
    data: &[u8],
) -> anyhow::Result<Vec<u8>> {
    let (from, mut to) = tokio::io::split(stream);
    let send = async {
        let mut request = head.as_bytes().chain(data);
        let _ = tokio::io::copy(&mut request, &mut to).await;
        std::future::pending().await
    };
    let (mut from, mut answer) = (from.take(ANSWER_BYTES_MAX), Vec::new());
    let read =
        tokio::select! { read = from.read_to_end(&mut answer) => read, never = send => never };
    if answer.is_empty() {
        read.context(CUT)?;
    }
    Ok(answer)
}

const CUT: &str = "the connection ended before the answer was complete";

/// The body of a complete answer that has no error.
fn body(answer: &[u8]) -> anyhow::Result<String> {
    ensure!(
        answer.is_empty() || answer.starts_with(b"HTTP/1."),
        "the answer is not HTTP: check the url's port and scheme"
    );
    let (head, rest) = split(answer, b"\r\n\r\n").context(CUT)?;
    let head = String::from_utf8_lossy(head);
    let status = head.lines().next().and_then(|line| line.split_once(' ')).unwrap_or_default().1;
    let header = |wanted: &str| {
        let mut headers = head.lines().filter_map(|line| line.split_once(':'));
        headers.find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value.trim())
    };
    let (body, is_complete) = match (header("Transfer-Encoding"), header("Content-Length")) {
        (Some(_), _) => unchunked(rest),
        (None, length) => (rest.to_vec(), length.is_none_or(|n| n.parse() == Ok(rest.len()))),
    };
    let body = String::from_utf8_lossy(&body).into_owned();
    let late_error = body.find("DB::Exception").map(|at| body[..at].rfind("Code: ").unwrap_or(at));
    let code = header("X-ClickHouse-Exception-Code");
    if !status.starts_with("200") || code.is_some() || late_error.is_some() {
        bail!("{status}: {}", one_line(&body[late_error.unwrap_or(0)..]));
    }
    ensure!(is_complete, CUT);
    Ok(body)
}

/// What the chunks hold, and whether the last one is there. Source: RFC 9112, 7.1.
fn unchunked(mut rest: &[u8]) -> (Vec<u8>, bool) {
    let mut body = Vec::new();
    while let Some((line, after)) = split(rest, b"\r\n") {
        let line = String::from_utf8_lossy(line);
        match usize::from_str_radix(line.split(';').next().unwrap_or_default().trim(), 16) {
            Ok(0) => return (body, true),
            Ok(size) => {
                let (chunk, after) = after.split_at(size.min(after.len()));
                body.extend(chunk);
                rest = after.get(2..).unwrap_or_default();
            }
            Err(_) => break,
        }
    }
    (body, false)
}

fn split<'a>(bytes: &'a [u8], mark: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = bytes.windows(mark.len()).position(|window| window == mark)?;
    Some((&bytes[..at], &bytes[at + mark.len()..]))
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

    #[test]
    fn only_a_complete_answer_without_an_exception_counts() {
        let chunked = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
        let check = |answer: &str| body(answer.as_bytes()).map_err(|error| error.to_string());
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
