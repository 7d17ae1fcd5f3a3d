//! What a reverse proxy changes: the client's address is in a header, and paths may have a prefix.

use super::Problem;
use axum::http::{HeaderMap, Uri};
use ipnet::IpNet;
use rialto_control::config::serve::is_in;
use std::net::{IpAddr, SocketAddr};

/// What proxies add to a request.
const PROXY_HEADERS: [&str; 4] = ["x-forwarded-for", "forwarded", "x-real-ip", "via"];

/// The client of a request that came from `peer`: the last address in `X-Forwarded-For` that is not one of `proxies`.
/// Each proxy appends the address that it saw, and what stands before that is only the client's claim. 400 if a proxy
/// wrote something else than an address.
pub fn client(proxies: &[IpNet], peer: IpAddr, headers: &HeaderMap) -> Result<IpAddr, Problem> {
    let lines = headers.get_all("x-forwarded-for").into_iter().rev();
    let mut entries = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
    let mut client = peer;
    while is_in(proxies, client)
        && let Some(entry) = entries.next()
    {
        client = address(entry).ok_or_else(|| {
            Problem::bad_request("the header X-Forwarded-For must be a list of IP addresses")
        })?;
    }
    Ok(client)
}

/// The host of a request's client; an extension of each request. `None`: a proxy that `serve.proxies` does not name has passed the
/// request on, so it may come from anywhere.
#[derive(Clone, Copy)]
pub struct ClientHost(pub Option<IpAddr>);

impl ClientHost {
    /// Of a request that came from `peer`, and whose [`client`] is `client`.
    pub(super) fn of(
        proxies: &[IpNet],
        peer: IpAddr,
        client: IpAddr,
        headers: &HeaderMap,
    ) -> ClientHost {
        let is_told = is_in(proxies, peer) && headers.contains_key("x-forwarded-for");
        let is_passed_on = PROXY_HEADERS.iter().any(|name| headers.contains_key(*name));
        ClientHost((is_told || !is_passed_on).then_some(client))
    }
}

/// Some load balancers add the client's port.
fn address(entry: &[u8]) -> Option<IpAddr> {
    let text = str::from_utf8(entry).ok()?.trim();
    text.parse().or_else(|_| text.parse().map(|both: SocketAddr| both.ip())).ok()
}

/// `uri` without `prefix`; `None` if its path is not below the prefix. Percent signs stay as they are: they are signed.
pub fn without_prefix(prefix: &str, uri: &Uri) -> Option<Uri> {
    let rest = uri.path_and_query()?.as_str().strip_prefix(prefix)?;
    rest.starts_with('/').then(|| Uri::builder().path_and_query(rest).build().ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_proxies_are_believed() {
        let proxies = ["10.0.0.0/8".parse().unwrap()];
        for (peer, lines, expected) in [
            ("192.0.2.9", &["192.0.2.1"][..], Some("192.0.2.9")),
            ("192.0.2.9", &["nonsense"], Some("192.0.2.9")),
            ("10.0.0.1", &[], Some("10.0.0.1")),
            ("10.0.0.1", &["nonsense, 192.0.2.1,192.0.2.2"], Some("192.0.2.2")),
            ("10.0.0.1", &["192.0.2.1", "192.0.2.2:4711, 10.0.0.2"], Some("192.0.2.2")),
            ("::ffff:10.0.0.1", &["[2001:db8::1]:4711"], Some("2001:db8::1")),
            ("10.0.0.1", &["192.0.2.1, unknown"], None),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append("x-forwarded-for", line.parse().unwrap());
            }
            let found = client(&proxies, peer.parse().unwrap(), &headers).ok();
            assert_eq!(found, expected.map(|text| text.parse().unwrap()), "{peer} {lines:?}");
        }
    }

    #[test]
    fn a_prefix_is_whole_parts_of_a_path() {
        let rest = |uri: &str| without_prefix("/a/b", &uri.parse().unwrap()).map(|u| u.to_string());
        assert_eq!(rest("/a/b/v1/X%2FY?n=1").as_deref(), Some("/v1/X%2FY?n=1"));
        assert_eq!(rest("/a/b/").as_deref(), Some("/"));
        assert_eq!([rest("/a/bc/"), rest("/a/b"), rest("/v1/status")], [None, None, None]);
    }
}
