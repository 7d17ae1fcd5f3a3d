//! Settings from texts, as people and other languages give them. Each function returns [`Error::Invalid`] with the name of
//! the wrong setting, and may wait for the name service.

use crate::Error;
use crate::broker::BrokerConfig;
use crate::subscriber::{FeedAddresses, SnapshotServer};
use rialto_base::types::parse_hex;
use rialto_base::types::{Alpha, User};
use rialto_net::facing;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, ToSocketAddrs};

/// So many hexadecimal digits in a row may be a part of a key.
const KEY_LIKE_DIGITS: usize = 16;

/// A wrong value for an error, which must not repeat a key that was pasted into the wrong place.
fn quoted(text: &str) -> String {
    let mut runs = text.split(|c: char| !c.is_ascii_hexdigit());
    match runs.any(|digits| digits.len() >= KEY_LIKE_DIGITS) {
        true => "what looks like a key".into(),
        false => format!("{text:?}"),
    }
}

fn address(name: &str, text: &str) -> Result<SocketAddrV4, Error> {
    let ipv4 = |address| if let SocketAddr::V4(address) = address { Some(address) } else { None };
    let found = text.trim().to_socket_addrs().ok().and_then(|mut all| all.find_map(ipv4));
    found.ok_or_else(|| {
        let what = quoted(text);
        Error::Invalid(format!("{name}: {what} is no IPv4 host and port, such as 127.0.0.1:9001"))
    })
}

fn addresses(name: &str, list: &str) -> Result<Vec<SocketAddrV4>, Error> {
    list.split(',').map(|text| address(name, text)).collect()
}

/// The settings of a session. `gateways` is `host:port` of each node, with commas between them. `key` has 64 hexadecimal
/// digits; blanks and line ends around them do no harm. No error repeats the key.
pub fn session(gateways: &str, user: &str, key: &str) -> Result<BrokerConfig, Error> {
    let key = parse_hex(key.trim_start_matches('\u{feff}').trim());
    let key = key.ok_or_else(|| Error::Invalid("key: must have 64 hexadecimal digits".into()))?;
    let user =
        user.parse().map_err(|_| Error::Invalid("user: must have 1 to 6 characters".into()))?;
    Ok(BrokerConfig::new(user, key, addresses("gateways", gateways)?))
}

/// The numbers of a session that every language can set. Each is the field of [`BrokerConfig`] with its name, and `None`
/// leaves that as it is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Tuning {
    /// The shortest wait before a repeat.
    pub resend_after_ns: Option<u64>,
    /// The longest wait before a repeat.
    pub resend_max_ns: Option<u64>,
    /// Messages that may wait for an answer.
    pub window: Option<u64>,
    /// Earlier messages in each datagram.
    pub repeat_previous: Option<u64>,
    /// The session timeout that is asked for.
    pub dead_time_ms: Option<u64>,
}

impl Tuning {
    /// Sets the numbers in `config`, and checks all of it.
    pub fn apply(&self, config: &mut BrokerConfig) -> Result<(), Error> {
        fn set<T: TryFrom<u64>>(name: &str, place: &mut T, to: Option<u64>) -> Result<(), Error> {
            let Some(to) = to else { return Ok(()) };
            *place =
                to.try_into().map_err(|_| Error::Invalid(format!("{name} {to}: too large")))?;
            Ok(())
        }
        set("resend_after_ns", &mut config.resend_after_ns, self.resend_after_ns)?;
        set("resend_max_ns", &mut config.resend_max_ns, self.resend_max_ns)?;
        set("window", &mut config.window, self.window)?;
        set("repeat_previous", &mut config.repeat_previous, self.repeat_previous)?;
        set("dead_time_ms", &mut config.dead_time_ms, self.dead_time_ms)?;
        // `BrokerConfig` takes these, and the exchange or the library then uses another value.
        if let Some(ms) = self.dead_time_ms.filter(|ms| !matches!(ms, 0 | 1_000..=15_000)) {
            return Err(Error::Invalid(format!("dead_time_ms {ms}: must be 1000 to 15000")));
        }
        if let Some(ns) = self.resend_max_ns.filter(|ns| *ns < config.resend_after_ns) {
            return Err(Error::Invalid(format!(
                "resend_max_ns {ns}: must be resend_after_ns or more"
            )));
        }
        Ok(config.check()?)
    }
}

/// Where a feed is. `a` and `b` are `group:port`. `repair` is `host:port` of each node, with commas between them. Without
/// `interface`, an address of this host, the groups are joined on the one that leads to the first repair server.
pub fn feed(
    a: &str,
    b: &str,
    repair: &str,
    interface: Option<&str>,
) -> Result<FeedAddresses, Error> {
    let repair = addresses("repair", repair)?;
    let interface = own_address("interface", interface)?.map_or_else(|| facing(repair[0]), Ok)?;
    Ok(FeedAddresses::new([address("line A", a)?, address("line B", b)?], interface, repair))
}

/// An IPv4 address of this host, if the setting `name` has a text.
pub fn own_address(name: &str, text: Option<&str>) -> Result<Option<Ipv4Addr>, Error> {
    let wrong = |text| Error::Invalid(format!("{name}: {} is no IPv4 address", quoted(text)));
    text.map(|text| text.parse().map_err(|_| wrong(text))).transpose()
}

/// The sources of a feed: the IPv4 addresses from which the venue sends, with commas between them. An empty text has none.
pub fn sources(list: &str) -> Result<Vec<Ipv4Addr>, Error> {
    let is_of_host =
        |ip: &Ipv4Addr| !(ip.is_unspecified() || ip.is_multicast() || ip.is_broadcast());
    let source = |text: &str| {
        text.trim().parse().ok().filter(is_of_host).ok_or_else(|| {
            Error::Invalid(format!(
                "sources: {} is no IPv4 address of a host, such as 10.1.0.1",
                quoted(text)
            ))
        })
    };
    if list.trim().is_empty() { Ok(Vec::new()) } else { list.split(',').map(source).collect() }
}

/// A server of snapshots: `host:port`, or with a login `user:password@host:port`.
pub fn snapshots(text: &str) -> Result<SnapshotServer, Error> {
    let (user, password, at) = login("snapshots", text)?;
    Ok(SnapshotServer::new(address("snapshots", at)?.into()).with_login(user, password))
}

/// The servers of the feed over TCP: `host:port` of each node, with commas between them. `user:password@` may stand before them.
///
/// # Errors
/// [`Error::Invalid`].
pub fn feed_tcp(text: &str) -> Result<Vec<SnapshotServer>, Error> {
    let (user, password, list) = login("feed_tcp", text)?;
    let server = |at: &str| {
        Ok(SnapshotServer::new(address("feed_tcp", at.trim())?.into()).with_login(user, password))
    };
    list.split(',').map(server).collect()
}

/// The user and the password before an `@`, and the text behind it.
fn login<'a>(setting: &str, text: &'a str) -> Result<(User, Alpha<10>, &'a str), Error> {
    let (login, rest) = text.rsplit_once('@').unwrap_or((":", text));
    let login = login.split_once(':');
    let login =
        login.and_then(|(user, password)| Some((user.parse().ok()?, password.parse().ok()?, rest)));
    login.ok_or_else(|| {
        Error::Invalid(format!(
            "{setting}: a login is user:password, of at most 6 and 10 characters"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_repeats_a_wrong_address_but_not_a_key() {
        let key = "5a".repeat(32);
        let told = |gateways| session(gateways, "ALFA01", &key).err().unwrap().to_string();
        assert!(told("10.0.0.7").contains("\"10.0.0.7\""));
        for told in [told(&key), sources(&key).unwrap_err().to_string()] {
            assert!(told.contains("what looks like a key") && !told.contains("5a5a"), "{told}");
        }
    }
}
