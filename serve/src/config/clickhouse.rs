//! `[serve.clickhouse]`: the server that gets the files of past days. A faulty URL is never printed: it may hold a password.

use crate::common::remote::is_this_host;
use axum::http::Uri;
use rialto_control::config::serve::{self, Section};
use std::path::{Path, PathBuf};

/// A checked `[serve.clickhouse]`. Its files are read for each request.
#[derive(Clone, Debug)]
pub struct ClickHouseConfig {
    /// `http` or `https`, with a host, and without user and query.
    pub url: Uri,
    /// Letters, digits and `_`.
    pub database: String,
    /// Who logs in.
    pub user: String,
    /// Holds the password; `None` = the user has none.
    pub password_file: Option<PathBuf>,
    /// Authorities in PEM for `https`; `None` = those of the host.
    pub ca_file: Option<PathBuf>,
    /// A request is given up after this time, s.
    pub timeout_seconds: u32,
}

impl ClickHouseConfig {
    /// Whether the URL is `https`.
    pub fn has_tls(&self) -> bool {
        self.url.scheme_str() == Some("https")
    }

    /// Name or address of the server, and its port.
    pub fn host(&self) -> (&str, u16) {
        let port = self.url.port_u16().unwrap_or(if self.has_tls() { 443 } else { 80 });
        (host_of(&self.url), port)
    }
}

/// `None` without the table, or with a fault. `path`: the configuration file; `store`: the value of `serve.store`.
pub(super) fn read(serve: &mut Section, path: &Path, store: bool) -> Option<ClickHouseConfig> {
    let table = Some(serve.table("clickhouse")).filter(|table| !table.is_empty())?;
    if !store {
        serve.fault("clickhouse", None, "needs store = true: it loads the files of past days");
    }
    let mut s = Section::new("serve.clickhouse", table);
    let allowed = "must be the server's HTTP interface, such as \"https://clickhouse.example:8443\", without user, \
                   password and parameters: use the keys user, password_file and database";
    let url = s.password("url", allowed, url);
    let database = s.optional("database", "must be a name of letters, digits and `_`", |text| {
        let plain = text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
        (plain && !text.is_empty()).then(|| text.into())
    });
    let user = s.optional("user", "must be a name without `:`", |text| {
        (!text.is_empty() && !text.contains(':')).then(|| text.into())
    });
    let [password_file, ca_file] = ["password_file", "ca_file"]
        .map(|key| s.optional(key, "must name a file", |text| serve::path(path, text)));
    let needs_tls = s.flag("require_tls", true);
    if let Some(url) = url.as_ref().filter(|url| url.scheme_str() == Some("http")) {
        if ca_file.is_some() {
            s.fault("ca_file", None, "needs a url with https");
        } else if needs_tls && !is_this_host(host_of(url)) {
            let allowed = "would send the password and all orders to another host without TLS: use https, or for a \
                           private line set require_tls = false";
            s.fault("url", None, allowed);
        }
    }
    let timeout_seconds = s.number_or("timeout_seconds", 300, 1..=86_400, "seconds");
    serve.end_inner(s);
    let (database, user) = (database.unwrap_or("rialto".into()), user.unwrap_or("default".into()));
    Some(ClickHouseConfig { url: url?, database, user, password_file, ca_file, timeout_seconds })
}

fn host_of(url: &Uri) -> &str {
    url.host().unwrap_or_default().trim_matches(['[', ']'])
}

fn url(text: &str) -> Option<Uri> {
    let url: Uri = text.trim().parse().ok().filter(|_| !text.contains(['@', '?', '#']))?;
    let (host, authority) = (url.host()?, url.authority()?);
    let has_port = authority.as_str() == host || url.port_u16().is_some();
    (matches!(url.scheme_str()?, "http" | "https") && !host.is_empty() && has_port).then_some(url)
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse;

    #[test]
    fn a_bad_url_is_explained_and_not_shown() {
        let of = |url: &str| parse(&format!("[serve.clickhouse]\nurl = '{url}'"));
        assert_eq!(of("http://[::1]:8123/").unwrap().clickhouse.unwrap().host(), ("::1", 8123));
        assert_eq!(of("https://a/b").unwrap().clickhouse.unwrap().host(), ("a", 443));
        for bad in [
            "https://u:hunter2@a",
            "http://a/?password=hunter2",
            "a:8123",
            "tcp://a",
            "http://a:99999",
        ] {
            let error = of(bad).err().unwrap();
            assert!(error.contains("password_file") && !error.contains("hunter2"), "{error}");
        }
        let text = "[serve]\nstore = false\n[serve.clickhouse]\nurl = 'http://a'\nca_file = 'a'\ndatabase = 'a.b'";
        assert_eq!(parse(text).err().unwrap().matches("serve.clickhouse").count(), 3);
    }

    #[test]
    fn another_host_gets_plain_http_only_on_request() {
        let of = |lines: &str| parse(&format!("[serve.clickhouse]\n{lines}")).map(|_| ());
        for url in ["http://10.1.0.2:8123", "HTTP://localhost.example", "http://[2001:db8::1]"] {
            assert!(of(&format!("url = '{url}'")).unwrap_err().contains("without TLS"), "{url}");
            assert_eq!(of(&format!("url = '{url}'\nrequire_tls = false")), Ok(()));
        }
        assert_eq!(of("url = 'http://localhost:8123'"), Ok(()));
    }

    #[test]
    fn the_manual_shows_a_good_table() {
        let (_, rest) =
            include_str!("../../../docs/history.md").split_once("## ClickHouse").unwrap();
        let block = rest.split_once("```toml\n").unwrap().1.split_once("```").unwrap().0;
        assert!(parse(block).unwrap().clickhouse.unwrap().has_tls());
    }
}
