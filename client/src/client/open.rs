//! Opens a [`Client`] from texts, as C and Python give them, over sockets or AF_XDP.

use super::{Client, SlowPath};
use crate::broker::BrokerConfig;
use crate::settings::{self, Tuning};
use crate::subscriber::{FeedAddresses, FeedHandler, FeedOptions};
use crate::{Error, Feed, Session, Sheet};
use rialto_base::types::Nanos;
use rialto_net::xdp::ClientPorts;
use rialto_net::{AnyPort, UdpPort, facing};

/// What [`Client::open`] needs. Any setting of a session asks for a session, and any of a feed for a feed. A sheet asks
/// for both. The texts have the forms of [`settings`].
#[derive(Clone, Copy, Default)]
#[non_exhaustive]
pub struct ClientSettings<'a> {
    /// A member's sheet. It gives those of the next seven settings that are `None`.
    pub sheet: Option<&'a Sheet>,
    /// `host:port` of each node.
    pub gateways: Option<&'a str>,
    /// The session's user.
    pub user: Option<&'a str>,
    /// 64 hexadecimal digits.
    pub key: Option<&'a str>,
    /// `group:port` of line A.
    pub feed_a: Option<&'a str>,
    /// `group:port` of line B.
    pub feed_b: Option<&'a str>,
    /// `host:port` of each node's repair server.
    pub repair: Option<&'a str>,
    /// The addresses from which the venue sends the feed.
    pub sources: Option<&'a str>,
    /// The feed over TCP, in place of the lines, also of a sheet's: see [`settings::feed_tcp`].
    pub feed_tcp: Option<&'a str>,
    /// For a late join. `None`: the earlier part of the day comes by repair, as events.
    pub snapshots: Option<&'a str>,
    /// This host's address on the exchange's network. `None`: the one that leads to the exchange.
    pub interface: Option<&'a str>,
    /// This host's address on the network of line A, if that is another one. The line then uses a socket.
    pub interface_a: Option<&'a str>,
    /// This host's address on the network of line B.
    pub interface_b: Option<&'a str>,
    /// `af_xdp`, `af_xdp:native:zero-copy`, `auto` and so on. `None`: `udp`.
    pub path: Option<&'a str>,
    /// Whether the exchange cancels the open orders when the session ends. `None`: it does.
    pub cancel_on_disconnect: Option<bool>,
    /// Whether orders that were not applied are sent again after a lost login. `None`: they are dropped.
    pub keep_unsettled: Option<bool>,
    /// The session's numbers.
    pub tuning: Tuning,
}

impl<'a> ClientSettings<'a> {
    /// The setting `name`, from `given` or else from the sheet.
    fn required(&self, name: &str, given: Option<&'a str>) -> Result<&'a str, Error> {
        match (given, self.sheet) {
            (Some(text), _) => Ok(text),
            (None, Some(sheet)) => sheet.value(name),
            (None, None) => Err(Error::Invalid(format!("{name}: must be set"))),
        }
    }

    fn session(&self) -> Result<Option<BrokerConfig>, Error> {
        let is_wanted = self.sheet.is_some()
            || [self.gateways, self.user, self.key].iter().any(Option::is_some)
            || [self.cancel_on_disconnect, self.keep_unsettled].iter().any(Option::is_some)
            || self.tuning != Tuning::default();
        if !is_wanted {
            return Ok(None);
        }
        let mut config = settings::session(
            self.required("gateways", self.gateways)?,
            self.required("user", self.user)?,
            self.required("key", self.key)?,
        )?;
        config.cancel_on_disconnect = self.cancel_on_disconnect.unwrap_or(true);
        config.keep_unsettled = self.keep_unsettled.unwrap_or(false);
        self.tuning.apply(&mut config)?;
        Ok(Some(config))
    }

    fn feed(&self) -> Result<Option<FeedAddresses>, Error> {
        let of_lines = [
            self.feed_a,
            self.feed_b,
            self.repair,
            self.sources,
            self.interface_a,
            self.interface_b,
        ];
        let names_lines = of_lines.iter().any(Option::is_some);
        if self.feed_tcp.is_some() && names_lines {
            return Err(Error::Invalid("feed_tcp: leave the settings of the lines out".into()));
        }
        if self.feed_tcp.is_some()
            || !(names_lines || self.sheet.is_some() || self.snapshots.is_some())
        {
            return Ok(None);
        }
        let mut feed = settings::feed(
            self.required("feed_a", self.feed_a)?,
            self.required("feed_b", self.feed_b)?,
            self.required("repair", self.repair)?,
            self.interface,
        )?;
        feed.line_interfaces = [
            settings::own_address("interface_a", self.interface_a)?,
            settings::own_address("interface_b", self.interface_b)?,
        ];
        feed.sources = match (self.sources, self.sheet) {
            (None, Some(sheet)) => sheet.sources()?,
            (list, _) => settings::sources(list.unwrap_or(""))?,
        };
        Ok(Some(feed))
    }
}

impl Client<AnyPort> {
    /// Opens the ports of a session, of a feed, or of both. The first poll begins the login.
    ///
    /// # Errors
    /// [`Error::Invalid`] with the name of a wrong setting; [`Error::Host`] if the host refuses a socket, or AF_XDP.
    pub fn open(given: &ClientSettings<'_>) -> Result<Client<AnyPort>, Error> {
        let (config, addresses) = (given.session()?, given.feed()?);
        let snapshots = given.snapshots.map(settings::snapshots).transpose()?;
        let over_tcp = given.feed_tcp.map(settings::feed_tcp).transpose()?.map(|servers| {
            Feed::new(FeedHandler::over_tcp(servers, FeedOptions::default()), snapshots)
        });
        let own = match (settings::own_address("interface", given.interface)?, &config, &addresses)
        {
            (_, None, None) if over_tcp.is_some() => return Ok(Client::new(None, over_tcp)),
            (_, None, None) => return Err(Error::Invalid("set gateways, feed_a, or both".into())),
            (Some(own), ..) => own,
            (_, Some(config), _) => facing(config.gateways[0])?,
            (_, _, Some(feed)) => feed.interface,
        };
        let path = given.path.unwrap_or("udp").parse();
        let path = path.map_err(|why| Error::Invalid(format!("path: {why}")))?;
        let lines = || {
            addresses.iter().flat_map(|feed| {
                let groups = [feed.group_a, feed.group_b].into_iter();
                groups.zip(feed.line_sources()).zip(feed.line_interfaces)
            })
        };
        let groups: Vec<_> = lines().filter(|line| line.1.is_none()).map(|line| line.0).collect();
        let count = usize::from(config.is_some()) + usize::from(addresses.is_some());
        let ClientPorts { mut unicast, mut groups, errand, .. } =
            ClientPorts::open_sources(path, own, count, &groups).map_err(std::io::Error::other)?;
        for (at, ((group, sources), own)) in lines().enumerate() {
            if let Some(own) = own {
                groups.insert(at, AnyPort::Udp(UdpPort::join_sources(group, own, &sources)?));
            }
        }
        // The session gets the last port, which receives for the feed too.
        let session =
            config.map(|config| Session::new(config, unicast.remove(count - 1))).transpose()?;
        let feed = addresses.map(|feed| {
            let (a, b, request) = (groups.remove(0), groups.remove(0), unicast.remove(0));
            let handler = FeedHandler::new(a, b, request, feed.repair, FeedOptions::default());
            Feed::new(handler, snapshots)
        });
        let slow_path = errand.map(|errand| SlowPath { agent: Box::new(errand), due: Nanos(0) });
        Ok(Client { slow_path, ..Client::new(session, feed.or(over_tcp)) })
    }
}
