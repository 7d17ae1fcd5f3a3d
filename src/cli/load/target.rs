//! Where `rialto load` sends, as whom, and in which symbols: from its options, and from the venue's configuration.

use super::Arguments;
use crate::cli::order::read_key;
use anyhow::{Context, ensure};
use rialto_base::clock::SystemClock;
use rialto_base::types::text::{grouped, money};
use rialto_base::types::*;
use rialto_client::Session;
use rialto_client::broker::{BrokerConfig, StartAt};
use rialto_client::subscriber::{FeedAddresses, FeedHandler, FeedOptions};
use rialto_control::config::{Config, SessionConfig};
use rialto_control::practice;
use rialto_exchange::genesis::Genesis;
use rialto_load::Driver;
use rialto_load::flow::SymbolFlow;
use rialto_net::xdp::ClientPorts;
use rialto_net::{UdpPort, facing};
use rialto_store::{DayView, FileStorage, newest_days};
use std::net::SocketAddrV4;

/// Sessions that are chosen at most: as many ports as AF_XDP takes.
const SESSIONS_MAX: usize = 16;
/// Firms that trade with each other, if the venue has so many.
const FIRMS: usize = 4;
/// Where a symbol without a reference price trades: 100.00.
const PRICE: Price = Price(1_000_000);

/// The venue's addresses, the sessions with their keys, and the symbols with the prices at which they trade.
pub struct Target {
    /// The configuration says that its keys are public.
    pub is_practice: bool,
    /// By their index in the flow.
    pub symbols: Vec<Symbol>,
    pub flows: Vec<SymbolFlow>,
    sessions: Vec<(User, [u8; 32])>,
    gateways: Vec<SocketAddrV4>,
    /// Lines A and B, and the repair servers.
    feed: Option<([SocketAddrV4; 2], Vec<SocketAddrV4>)>,
    /// The configuration, if the addresses come from it.
    venue: Option<Config>,
}

pub fn parse_symbol(text: &str) -> Result<(Symbol, Option<Price>), String> {
    let (name, price) =
        text.split_once('=').map_or((text, None), |(name, price)| (name, Some(price)));
    let price = price
        .map(|price| parse_price(price).ok_or("the price must be one such as 10.05"))
        .transpose()?;
    Ok((crate::cli::order::parse_symbol(name)?, price))
}

impl Target {
    /// `peak`: the messages a second that the sessions must take together.
    pub fn of(a: &Arguments, peak: u64) -> anyhow::Result<Target> {
        ensure!(
            a.key_file.is_empty() || a.key_file.len() == a.user.len(),
            "give one --key-file for each --user"
        );
        let twice = (0..a.user.len()).find(|&at| a.user[..at].contains(&a.user[at]));
        ensure!(twice.is_none(), "--user {} is given twice", a.user[twice.unwrap_or(0)]);
        let twice = (0..a.symbol.len())
            .find(|&at| a.symbol[..at].iter().any(|(name, _)| *name == a.symbol[at].0));
        ensure!(twice.is_none(), "--symbol {} is given twice", a.symbol[twice.unwrap_or(0)].0);
        let named = a.user.iter().zip(&a.key_file).map(|(user, file)| Ok((*user, read_key(file)?)));
        let named: Vec<_> = named.collect::<anyhow::Result<_>>()?;
        if !a.gateway.is_empty() {
            let near = |&(_, price): &(Symbol, Option<Price>)| {
                SymbolFlow::near(price.unwrap_or(PRICE), 100, 1, [Price(0), Price::MAX])
            };
            return Ok(Target {
                is_practice: false,
                symbols: a.symbol.iter().map(|(symbol, _)| *symbol).collect(),
                flows: a.symbol.iter().map(near).collect(),
                sessions: named,
                gateways: a.gateway.clone(),
                feed: a.group_a.zip(a.group_b).map(|groups| (groups.into(), a.request.clone())),
                venue: None,
            });
        }
        let config = practice::load(&a.config)?;
        let sessions = match named.is_empty() {
            true => sessions(&config, &a.user, peak)?
                .iter()
                .map(|session| (session.spec.user, session.key))
                .collect(),
            false => named,
        };
        let (symbols, flows) = symbols(&today(&config), &a.symbol)?.into_iter().unzip();
        let feed = (!a.no_feed).then(|| ([config.feed.a, config.feed.b], config.repair_servers()));
        Ok(Target {
            is_practice: config.test_keys,
            symbols,
            flows,
            sessions,
            gateways: config.gateways(),
            feed,
            venue: Some(config),
        })
    }

    /// The names of the sessions.
    pub fn users(&self) -> String {
        self.sessions.iter().map(|(user, _)| user.text()).collect::<Vec<_>>().join(", ")
    }

    /// Opens the ports and joins the feed. Returns the driver, and the path that its orders take.
    pub fn connect(
        &self,
        a: &Arguments,
        clock: SystemClock,
    ) -> anyhow::Result<(Driver<()>, String)> {
        let interface = a.interface.map_or_else(|| facing(self.gateways[0]), Ok)?;
        let ports = ClientPorts::open(a.path, interface, self.sessions.len(), &[]);
        let ClientPorts { unicast: ports, errand, path, .. } =
            ports.with_context(|| format!("--path {} cannot be used", a.path))?;
        let config = |&(user, key): &(User, [u8; 32])| BrokerConfig {
            start_at: StartAt::Live,
            packet_mac: a.mac,
            ..BrokerConfig::relay(user, key, self.gateways.clone())
        };
        let sessions = self.sessions.iter().map(config).zip(ports).collect();
        let mut driver = Driver::new(sessions, self.symbols.clone(), clock, ())?;
        // It must not throw a broker's own program out.
        driver.brokers().iter_mut().for_each(Session::give_way);
        errand.into_iter().for_each(|errand| driver.set_errand(errand));
        if let Some(([group_a, group_b], repair)) = self.feed.clone() {
            let addresses = FeedAddresses::new([group_a, group_b], interface, repair);
            let [line_a, line_b] = a.lines.join(&addresses, self.venue.as_ref())?;
            let request = UdpPort::bind(SocketAddrV4::new(interface, 0))?;
            let options = FeedOptions { from: 0, ..FeedOptions::default() };
            let mut feed = FeedHandler::new(line_a, line_b, request, addresses.repair, options);
            if let Some(venue) = &self.venue {
                feed.set_repair_rate(venue.feed.repair_bytes_per_second);
            }
            driver.listen(feed);
        }
        Ok((driver, path.to_string()))
    }
}

/// The sessions of `users`. Without any: the last one of each firm, which leaves the first to `rialto order`, and then
/// others until their limits allow `peak`.
fn sessions<'a>(
    config: &'a Config,
    users: &[User],
    peak: u64,
) -> anyhow::Result<Vec<&'a SessionConfig>> {
    let allowed = |chosen: &[&SessionConfig]| {
        chosen.len() as u64
            * chosen.iter().map(|session| u64::from(session.rate)).min().unwrap_or(0)
    };
    let find = |user: &User| {
        let found = config.sessions.iter().find(|session| session.spec.user == *user);
        found.with_context(|| {
            format!(
                "--user {user} is not in {}. Give its key with --key-file",
                config.path.display()
            )
        })
    };
    let mut chosen: Vec<_> = users.iter().map(find).collect::<anyhow::Result<_>>()?;
    if users.is_empty() {
        let own: Vec<_> = config.sessions.iter().filter(|session| !session.services).collect();
        let is_last =
            |at: &usize| own[at + 1..].iter().all(|later| later.spec.firm != own[*at].spec.firm);
        let (last, others): (Vec<_>, Vec<_>) = (0..own.len()).partition(is_last);
        for at in last.iter().chain(others.iter().rev()).take(SESSIONS_MAX) {
            if chosen.len() < last.len().min(FIRMS) || allowed(&chosen) < peak {
                chosen.push(own[*at]);
            }
        }
    }
    ensure!(!chosen.is_empty(), "{} has no [[session]] with a key", config.path.display());
    if allowed(&chosen) < peak {
        let [allowed, peak] = [allowed(&chosen), peak].map(grouped);
        eprintln!(
            "warning: the sessions may send {allowed} messages a second, and the flow has bursts of {peak}. Raise their `rate`"
        );
    }
    Ok(chosen)
}

/// The newest day's Genesis on the venue's host, with its price bands. Elsewhere that of a first day.
fn today(config: &Config) -> Genesis {
    let stored = || {
        let day = newest_days(&FileStorage, &config.data).ok()?.0?;
        rialto_replay::replay::genesis(&DayView::open(&day.dir).ok()?).ok()
    };
    stored().unwrap_or_else(|| config.genesis(Nanos(0), b'A', 0))
}

/// The `wanted` symbols; without any, all of the day.
fn symbols(
    day: &Genesis,
    wanted: &[(Symbol, Option<Price>)],
) -> anyhow::Result<Vec<(Symbol, SymbolFlow)>> {
    let all: Vec<_> = day.symbols.iter().map(|spec| (spec.symbol, None)).collect();
    let flow = |&(symbol, price): &(Symbol, Option<Price>)| {
        let Some(at) = day.symbols.iter().position(|spec| spec.symbol == symbol) else {
            let price = price.with_context(|| format!("--symbol {symbol} is not known. If an act has added it, give its price: {symbol}=10.00"))?;
            return Ok((symbol, SymbolFlow::near(price, 100, 1, [Price(0), Price::MAX])));
        };
        let (spec, locate) = (&day.symbols[at], Locate(at as u16 + 1));
        let band = [spec.price_min, spec.price_max];
        let [lowest, highest] = band.map(|price| money(price.0.into()));
        ensure!(
            price.is_none_or(|price| (band[0]..=band[1]).contains(&price)),
            "--symbol {symbol}: its prices are {lowest} to {highest}"
        );
        let reference = day
            .references
            .iter()
            .find(|reference| reference.locate == locate)
            .map(|reference| reference.price);
        let usual = if (band[0]..band[1]).contains(&PRICE) {
            PRICE
        } else {
            Price(band[0].0 / 2 + band[1].0 / 2)
        };
        let start = price.or(reference).unwrap_or(usual);
        // The widest step that the flow can meet.
        let ranges = day.tick_ranges.iter().filter(|range| {
            range.locate == locate && range.from.0 <= start.0.saturating_add(start.0 / 4)
        });
        Ok((
            symbol,
            SymbolFlow::near(
                start,
                ranges.map(|range| range.tick).max().unwrap_or(spec.tick),
                spec.lot,
                band,
            ),
        ))
    };
    (if wanted.is_empty() { &all } else { wanted }).iter().map(flow).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn practice(change: impl FnOnce(&str) -> String) -> Config {
        Config::parse("rialto.toml".as_ref(), &change(practice::EXAMPLE)).unwrap()
    }

    #[test]
    fn the_first_sessions_of_the_firms_are_taken_only_when_the_rate_needs_them() {
        let config = practice(str::to_string);
        let users = |peak| {
            sessions(&config, &[], peak)
                .unwrap()
                .iter()
                .map(|s| s.spec.user.text())
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(users(10), "ALFA02 BRVO02");
        assert_eq!(users(10_001), "ALFA02 BRVO02 BRVO01");
        assert_eq!(users(1_000_000), "ALFA02 BRVO02 BRVO01 ALFA01");
    }

    #[test]
    fn the_flow_keeps_to_band_tick_and_lot() {
        let keys =
            "name = \"BETA\"\nreference = \"10.00\"\nband_percent = 3\ntick = \"0.05\"\nlot = 100";
        let day = practice(|text| text.replace("name = \"BETA\"", keys)).genesis(Nanos(0), b'A', 0);
        let prices = |flow: SymbolFlow| {
            [flow.lowest, flow.start, flow.highest, flow.tick].map(|price| price.0 / 100)
        };
        let all = symbols(&day, &[]).unwrap();
        assert_eq!((all.len(), prices(all[0].1)), (5, [9_600, 10_000, 10_400, 1]));
        assert_eq!((prices(all[1].1), all[1].1.lot), ([970, 1_000, 1_030, 5], Quantity(100)));
        let error = symbols(&day, &[parse_symbol("BETA=11").unwrap()]).unwrap_err();
        assert_eq!(error.to_string(), "--symbol BETA: its prices are 9.70 to 10.30");
    }
}
