//! Who may use the routes: only this address's own page or a program, and only with a pass.
//!
//! A pass is its expiry with an HMAC under a secret of this process. So nothing is stored for a client, and a restart ends
//! all passes. So does a change of the exchange's operators or their roles, and a revocation.

use crate::web::http::Problem;
use axum::http::{HeaderMap, StatusCode, header};
use hmac::{Hmac, KeyInit, Mac};
use rialto_base::types::{Nanos, hex, parse_hex};
use sha2::Sha256;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU32, Ordering};

/// A pass is valid for so long. The page renews it every few seconds; the rest is for a time in which the exchange is down.
const PASS_NS: u64 = 15 * 60 * 1_000_000_000;

/// See the module's head.
pub struct Guard {
    secret: [u8; 32],
    /// The digest of the operators that the exchange has stated last.
    operators: AtomicU32,
    /// Neither a certificate nor a proxy gives this address a name.
    is_nameless: bool,
}

impl Guard {
    /// With a new secret. Fails if the host has no random numbers.
    pub fn new(is_nameless: bool) -> anyhow::Result<Guard> {
        let mut secret = [0; 32];
        getrandom::fill(&mut secret)
            .map_err(|error| anyhow::anyhow!("no random numbers: {error}"))?;
        Ok(Guard { secret, operators: 0.into(), is_nameless })
    }

    /// 403 for a page of another site, also if that site has made its name point at this host.
    pub fn check_site(&self, request: &HeaderMap) -> Result<(), Problem> {
        let text = |name| request.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
        let host = text(header::HOST).unwrap_or_default().to_ascii_lowercase();
        let name = host
            .rsplit_once(':')
            .filter(|(_, port)| !port.contains(']'))
            .map_or(&*host, |(name, _)| name);
        let is_local =
            name == "localhost" || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        if self.is_nameless && !is_local {
            let detail = format!(
                "the header Host is {host:.80}: without TLS, use localhost or an IP address, or name the proxy in serve.proxies"
            );
            return Err(Problem::new(StatusCode::FORBIDDEN, "foreign_host", detail));
        }
        let is_own = |origin: &str| {
            origin.split_once("://").is_some_and(|(_, site)| site.eq_ignore_ascii_case(&host))
        };
        match text(header::ORIGIN).filter(|origin| !is_own(origin)) {
            None => Ok(()),
            Some(origin) => {
                let detail = format!(
                    "a page of {origin:.80} may not use this address: the header Host is {host:.80}. A proxy has to pass on \
                     Host with its port"
                );
                Err(Problem::new(StatusCode::FORBIDDEN, "foreign_origin", detail))
            }
        }
    }

    fn mac(&self, until: &str) -> Hmac<Sha256> {
        Hmac::<Sha256>::new_from_slice(&self.secret)
            .expect("HMAC takes any key")
            .chain_update(self.operators.load(Ordering::Relaxed).to_le_bytes())
            .chain_update(until)
    }

    /// Passes that were given under another digest of the operators are no longer valid.
    pub fn set_operators(&self, digest: u32) {
        self.operators.store(digest, Ordering::Relaxed);
    }

    /// For somebody whose signature the exchange has accepted at `now`.
    pub fn pass(&self, now: Nanos) -> String {
        let until = now.plus(PASS_NS).0.to_string();
        format!("{until}.{}", hex(&self.mac(&until).finalize().into_bytes()))
    }

    /// 401 unless the request has a valid pass.
    pub fn check_pass(&self, request: &HeaderMap, now: Nanos) -> Result<(), Problem> {
        let pass = request.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
        let pass = pass.and_then(|text| text.strip_prefix("Bearer ")?.split_once('.'));
        let sealed = pass.filter(|(until, seal)| {
            parse_hex::<32>(seal).is_some_and(|seal| self.mac(until).verify_slice(&seal).is_ok())
        });
        match sealed.and_then(|(until, _)| until.parse::<u64>().ok()) {
            Some(until) if now.0 < until => Ok(()),
            _ => {
                let detail =
                    "the pass is missing or has expired; a new one needs an answer of the exchange";
                Err(Problem::new(StatusCode::UNAUTHORIZED, "not_signed_in", detail))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(lines: &[(&str, &str)]) -> HeaderMap {
        lines.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()
    }

    #[test]
    fn a_pass_ends_and_cannot_be_made_by_others() {
        let [guard, other] = [true; 2].map(|nameless| Guard::new(nameless).unwrap());
        let passes = |pass: &str, now| {
            guard
                .check_pass(&headers(&[("authorization", &format!("Bearer {pass}"))]), Nanos(now))
                .is_ok()
        };
        let pass = guard.pass(Nanos(5));
        assert!(passes(&pass, PASS_NS) && !passes(&pass, PASS_NS + 5));
        assert!(!passes(&format!("9{pass}"), 5) && !passes(&other.pass(Nanos(5)), 5));
        guard.set_operators(7);
        assert!(!passes(&pass, 5) && passes(&guard.pass(Nanos(5)), 5));
    }

    #[test]
    fn only_the_own_page_and_programs_are_answered() {
        for (nameless, host, origin, expected) in [
            (true, "127.0.0.1:8082", None, None),
            (true, "[::1]", Some("http://[::1]"), None),
            (true, "Localhost:1", Some("http://localhost:1"), None),
            (true, "localhost:1", Some("http://localhost:2"), Some("foreign_origin")),
            (true, "localhost:1", Some("null"), Some("foreign_origin")),
            (true, "news.example:1", Some("http://news.example:1"), Some("foreign_host")),
            (false, "ops.example", Some("https://ops.example"), None),
        ] {
            let lines: Vec<_> =
                [("host", host)].into_iter().chain(origin.map(|site| ("origin", site))).collect();
            let checked = Guard::new(nameless).unwrap().check_site(&headers(&lines));
            assert_eq!(checked.err().map(|problem| problem.code), expected, "{host} {origin:?}");
        }
    }
}
