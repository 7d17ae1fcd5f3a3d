//! `[serve.postgres]`: the server that gets the reports. The URL is libpq's, and is never printed: it may hold a password.

use super::TlsConfig;
use crate::common::remote::{SYSTEM_AUTHORITIES, is_this_host};
use rialto_control::config::Fault;
use rialto_control::config::serve::{self, Section};
use std::path::{Path, PathBuf};
use tokio_postgres::config::{Host, SslMode};

const URL: &str =
    "must be a URL such as \"postgresql://rialto@db.example:5432/reports?sslmode=verify-full\"";

/// A checked `[serve.postgres]`. Its files are read for each new connection.
#[derive(Clone, Debug)]
pub struct PostgresConfig {
    /// User, database, and whether to ask for TLS. Without a password.
    pub login: tokio_postgres::Config,
    /// At least one server, with its port. The first one that accepts writes is used.
    pub hosts: Vec<(Host, u16)>,
    /// Authorities in PEM, one of which must have signed the server's certificate; `None` = it is not checked.
    pub authorities: Option<PathBuf>,
    /// The certificate must also have the name of the host.
    pub checks_name: bool,
    /// Our own certificate.
    pub client: Option<TlsConfig>,
    /// Holds the password.
    pub password_file: Option<PathBuf>,
    /// Has the tables: lower-case letters, digits and `_`.
    pub schema: String,
    /// Rows are sent while the day runs.
    pub live: bool,
    /// This host writes `report.db` too.
    pub sqlite: bool,
    /// A connection is given up when a login or a transaction takes longer, s.
    pub timeout_seconds: u32,
}

/// `None` without the table, or with a fault. `path`: the configuration file.
pub(super) fn read(
    serve: &mut Section,
    path: &Path,
    faults: &mut Vec<Fault>,
) -> Option<PostgresConfig> {
    let table = Some(serve.table("postgres")).filter(|table| !table.is_empty())?;
    let mut s = Section::new("serve.postgres", table);
    let url = s.password("url", URL, |text| Some(of_url(text.trim(), path)));
    let url = url.and_then(|url| url.map_err(|allowed| s.fault("url", None, allowed)).ok());
    let password_file =
        s.optional("password_file", "must name a file", |text| serve::path(path, text));
    let allowed = "must be a name of at most 63 lower-case letters, digits and `_`, that does not begin with pg_";
    let schema = s.optional("schema", allowed, |text| {
        let plain = text.bytes().all(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9' | b'_'));
        (plain && (1..64).contains(&text.len()) && !text.starts_with("pg_")).then(|| text.into())
    });
    let (live, sqlite) = (s.flag("live", false), s.flag("sqlite", true));
    let timeout_seconds = s.number_or("timeout_seconds", 60, 1..=3_600, "seconds");
    s.finish(faults);
    let schema = schema.unwrap_or("rialto".into());
    Some(PostgresConfig { password_file, schema, live, sqlite, timeout_seconds, ..url? })
}

/// The part that the URL says, or what is wrong with it. tokio-postgres reads the parameters that it knows.
fn of_url(url: &str, path: &Path) -> Result<PostgresConfig, String> {
    if !url.starts_with("postgresql://") && !url.starts_with("postgres://") {
        return Err(URL.into());
    }
    let (base, query) = url.split_once('?').unwrap_or((url, ""));
    let (mut known, mut mode, mut given_ports) = (format!("{base}?"), None, 0);
    let [mut authorities, mut certificate, mut key] = [None, None, None];
    let mut asks_for_tls = false;
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let file = |text| decoded(text).and_then(|text| serve::path(path, &text)).ok_or(URL);
        match pair.split_once('=').ok_or(URL)? {
            ("sslmode", text) => mode = Some(text),
            ("sslrootcert", "system") => {
                (authorities, mode) =
                    (Some(SYSTEM_AUTHORITIES.into()), mode.or(Some("verify-full")))
            }
            ("sslrootcert", text) => authorities = Some(file(text)?),
            ("sslcert", text) => certificate = Some(file(text)?),
            ("sslkey", text) => key = Some(file(text)?),
            ("ssl", "true") => asks_for_tls = true,
            ("host", hosts) => known.extend(hosts.split(',').map(|host| format!("host={host}&"))),
            ("port", ports) => {
                given_ports = ports.split(',').count();
                known += &format!("{pair}&");
            }
            // The parser takes all before an `@` for the user.
            (
                "user" | "password" | "dbname" | "options" | "application_name" | "connect_timeout"
                | "channel_binding",
                _,
            )
            | ("target_session_attrs", "read-write") => {
                known += &format!("{}&", pair.replace('@', "%40"))
            }
            // Each wait has its own limit, so a server that has gone is noticed without them.
            ("keepalives" | "keepalives_idle" | "keepalives_interval" | "keepalives_count", _) => {}
            (name, _) => {
                // What follows a `?` in a password is not shown.
                let name = if query.contains('@') && !base.contains('@') {
                    "one of its parameters"
                } else {
                    name
                };
                return Err(format!(
                    "cannot be used with {name}: it may only have host, port, user, dbname, options, application_name, \
                     connect_timeout, keepalives*, channel_binding, ssl=true, sslmode, sslrootcert, sslcert, sslkey and \
                     target_session_attrs=read-write"
                ));
            }
        }
    }
    let mut login: tokio_postgres::Config = known.parse().map_err(|_| URL)?;
    if login.get_password().is_some() {
        return Err(
            "must not have a password: put it into a file, and name that in password_file".into()
        );
    }
    let is_remote = |host: &Host| matches!(host, Host::Tcp(name) if !is_this_host(name));
    let mode = match mode {
        Some(written) => written,
        // Not libpq's default: with that, whoever answers at the address gets the password and all orders.
        None if login.get_hosts().iter().any(is_remote) => {
            authorities.get_or_insert(SYSTEM_AUTHORITIES.into());
            "verify-full"
        }
        None if asks_for_tls => "require",
        None => "prefer",
    };
    let is_system = authorities.as_deref() == Some(Path::new(SYSTEM_AUTHORITIES));
    login.ssl_mode(match mode {
        "verify-full" | "verify-ca" if authorities.is_none() => {
            return Err("needs sslrootcert=FILE or sslrootcert=system to verify the server".into());
        }
        "verify-full" => SslMode::Require,
        // Anybody can get a certificate for some name from these authorities.
        _ if is_system => return Err("needs sslmode=verify-full with sslrootcert=system".into()),
        "verify-ca" | "require" => SslMode::Require,
        "prefer" | "allow" => SslMode::Prefer,
        "disable" => SslMode::Disable,
        _ => {
            return Err(
                "sslmode must be disable, allow, prefer, require, verify-ca or verify-full".into(),
            );
        }
    });
    if certificate.is_some() != key.is_some() {
        return Err("needs both sslcert and sslkey, or neither".into());
    }
    // The parameter `port` follows the default that the parser gave to a host without one.
    let (hosts, ports) = (login.get_hosts(), login.get_ports());
    if given_ports > 1 && given_ports != hosts.len() {
        return Err("needs one port, or one for each host".into());
    }
    let ports = if given_ports > 1 { &ports[ports.len() - given_ports..] } else { ports };
    let port = |at| ports.get(at).filter(|_| ports.len() == hosts.len()).or(ports.last()).copied();
    let hosts = hosts.iter().enumerate().map(|(at, host)| (host.clone(), port(at).unwrap_or(5432)));
    let hosts: Vec<_> = hosts.collect();
    if hosts.is_empty() || hosts.iter().any(|(host, _)| *host == Host::Tcp(String::new())) {
        return Err("must name a host, or the directory of a socket: \"postgresql:///reports?host=/run/postgresql\"".into());
    }
    Ok(PostgresConfig {
        login,
        hosts,
        authorities,
        checks_name: mode == "verify-full",
        client: certificate.zip(key).map(|(certificate, key)| TlsConfig { certificate, key }),
        password_file: None,
        schema: String::new(),
        live: false,
        sqlite: true,
        timeout_seconds: 0,
    })
}

/// With each `%XX` as its byte.
fn decoded(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse;
    use super::*;

    fn of(url: &str) -> Result<PostgresConfig, String> {
        Ok(parse(&format!("[serve.postgres]\nurl = \"{url}\""))?.postgres.unwrap())
    }

    #[test]
    fn the_url_means_what_it_means_to_libpq() {
        assert!(parse("").unwrap().postgres.is_none());
        let two = of("postgres://u@a,[::1]:6/d?sslmode=verify-ca&sslrootcert=my%20ca.pem").unwrap();
        assert_eq!(two.hosts, [(Host::Tcp("a".into()), 5432), (Host::Tcp("::1".into()), 6)]);
        assert_eq!((two.authorities, two.checks_name), (Some("here/my ca.pem".into()), false));
        assert_eq!(two.login.get_ssl_mode(), SslMode::Require);
        let socket = of("postgresql:///d?host=/run/pg&port=7").unwrap();
        assert_eq!(socket.hosts, [(Host::Unix("/run/pg".into()), 7)]);
        assert_eq!(of("postgresql://a/d?port=7").unwrap().hosts[0].1, 7);
        let pasted = of(
            "postgresql:///d?user=me@srv&host=a,b&port=1,2&ssl=true&keepalives=1&connect_timeout=3",
        )
        .unwrap();
        assert_eq!(pasted.hosts, [(Host::Tcp("a".into()), 1), (Host::Tcp("b".into()), 2)]);
        assert_eq!(
            (pasted.login.get_user(), pasted.login.get_ssl_mode()),
            (Some("me@srv"), SslMode::Require)
        );
        assert_eq!(of("postgresql://a,b/d?port=1,2").unwrap().hosts, pasted.hosts);
        assert!(of("postgresql://a/d?sslrootcert=system").unwrap().checks_name);
    }

    #[test]
    fn a_server_on_another_host_is_verified_unless_the_url_says_otherwise() {
        let verified = (SslMode::Require, Some(SYSTEM_AUTHORITIES), true);
        for (rest, expected) in [
            ("10.1.0.2/d", verified),
            ("db.example/d?ssl=true", verified),
            ("localhost.example/d", verified),
            ("localhost/d?host=db.example", verified),
            ("127.0.0.1,[2001:db8::1]/d", verified),
            ("db.example/d?sslrootcert=ca.pem", (SslMode::Require, Some("here/ca.pem"), true)),
            ("db.example/d?sslmode=require", (SslMode::Require, None, false)),
            ("db.example/d?ssl=true&sslmode=disable", (SslMode::Disable, None, false)),
            ("LOCALHOST,127.0.0.2,[::1]/d", (SslMode::Prefer, None, false)),
            ("localhost/d?ssl=true", (SslMode::Require, None, false)),
            ("/d?host=/run/postgresql", (SslMode::Prefer, None, false)),
        ] {
            let it = of(&format!("postgresql://{rest}")).unwrap();
            let authorities = it.authorities.as_deref().and_then(Path::to_str);
            assert_eq!((it.login.get_ssl_mode(), authorities, it.checks_name), expected, "{rest}");
        }
    }

    #[test]
    fn a_bad_url_is_explained_and_not_shown() {
        for (url, why) in [
            ("postgresql://u:hunter2@a/d", "password_file"),
            ("postgresql://u@a/d?password=hunter2", "password_file"),
            ("postgresql://u:x?hunter2=@a/d", "may only have"),
            ("postgresql://u@a/d?gssencmode=hunter2", "with gssencmode"),
            ("postgresql://a/d?port=1,2", "one port"),
            ("host=a password=hunter2", "must be a URL"),
            ("postgresql://a:hunter2/d", "must be a URL"),
            ("postgresql:///d", "must name a host"),
            ("postgresql://a/d?sslmode=verify-full", "needs sslrootcert"),
            ("postgresql://a/d?sslmode=require&sslrootcert=system", "needs sslmode=verify-full"),
            ("postgresql://a/d?sslmode=on", "sslmode must be"),
            ("postgresql://a/d?sslcert=c.pem", "sslkey"),
        ] {
            let error = of(url).unwrap_err();
            assert!(error.contains(why) && !error.contains("hunter2"), "{url}: {error}");
        }
    }

    #[test]
    fn the_manual_shows_a_good_table() {
        let (_, block) = include_str!("../../../docs/postgres.md").split_once("```toml\n").unwrap();
        assert!(parse(block.split_once("```").unwrap().0).unwrap().postgres.unwrap().checks_name);
    }
}
