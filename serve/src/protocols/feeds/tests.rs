//! Random orders through the exchange itself: what a subscriber of each feed knows is what the records say, and a
//! restart changes no byte.

mod restart;

use super::bars;
use super::channel::{Channel, RESENT_MESSAGES};
use super::content::Content;
use super::service::Feeds;
use crate::config::Active;
use crate::live::driver::Service;
use crate::live::driver::tests::commands;
use crate::live::node::Node;
use crate::live::records::market::{RESOLUTIONS, Resolution, Trade};
use crate::live::records::tests::Day;
use crate::protocols::snapshots::LevelDesk;
use rialto_base::types::*;
use rialto_base::wire::glimpse::EndOfSnapshot;
use rialto_base::wire::levels::{aggregated, bbo, candle};
use rialto_base::wire::mold::{self, Header};
use rialto_base::wire::soup;
use rialto_client::subscriber::{FeedHandler, FeedOptions};
use rialto_control::config::{Config, FeedLevel, LevelConfig};
use rialto_exchange::command::{Command, Phase};
use rialto_exchange::event::Event;
use rialto_net::{MemoryNetwork, MemoryPort, Port};
use rialto_path::retransmitter::Subscribers;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;
use std::sync::Arc;

const SYMBOLS: u16 = 5;

/// An open market.
fn open(seed: u64) -> Day {
    let mut day = Day::new(seed);
    day.apply(&Command::Phase(Phase::Open));
    day
}

fn end(day: &mut Day) {
    day.apply(&Command::Phase(Phase::Closed));
    day.apply(&Command::EndOfDay);
    while day.exchange.continue_wanted() {
        day.apply(&Command::Continue);
    }
}

/// What subscribers of the feeds know.
#[derive(Default)]
struct Client {
    /// Shares by symbol, side and price.
    levels: BTreeMap<(Symbol, usize, Price), u32>,
    quotations: BTreeMap<Symbol, bbo::Quotation>,
    finals: BTreeMap<(Locate, u16, u64), candle::Candle>,
    /// Candles since the last call of `told`.
    told: Vec<(Locate, u16)>,
    systems: Vec<(FeedLevel, u8)>,
}

impl Client {
    fn take(&mut self, level: FeedLevel, message: &[u8]) {
        match level {
            FeedLevel::One => match bbo::Message::decode(message).unwrap() {
                bbo::Message::Quotation(m) => {
                    let before = self.quotations.insert(m.symbol, m);
                    let known = before.map(|before| (before.bid, before.offer));
                    assert_ne!(known, Some((m.bid, m.offer)), "nothing changed");
                }
                bbo::Message::System(m) => self.systems.push((level, m.code)),
                _ => {}
            },
            FeedLevel::Two => match aggregated::Message::decode(message).unwrap() {
                aggregated::Message::PriceLevel(m) => {
                    let key = (m.symbol, m.side.index(), m.price);
                    let before = match m.shares.0 {
                        0 => self.levels.remove(&key),
                        shares => self.levels.insert(key, shares),
                    };
                    assert_ne!(before.unwrap_or(0), m.shares.0, "nothing changed");
                }
                aggregated::Message::System(m) => self.systems.push((level, m.code)),
                _ => {}
            },
            FeedLevel::Candles => match candle::Message::decode(message).unwrap() {
                candle::Message::Candle(m) => {
                    self.told.push((m.locate, m.seconds));
                    if m.is_final {
                        let before = self.finals.insert((m.locate, m.seconds, m.start), m);
                        assert_eq!(before, None, "a candle ends once");
                    }
                }
                candle::Message::System(m) => self.systems.push((level, m.code)),
                other => panic!("{other:?}"),
            },
        }
    }

    fn check_books(&self, day: &Day) {
        for symbol in day.records.market.symbols() {
            let name = symbol.spec.symbol;
            for side in [Side::Buy, Side::Sell] {
                let own = self.levels.range((name, side.index(), Price(0))..);
                let own = own.take_while(|((of, at, _), _)| (*of, *at) == (name, side.index()));
                let mut own: Vec<_> =
                    own.map(|((_, _, price), shares)| (*price, *shares)).collect();
                if side == Side::Buy {
                    own.reverse();
                }
                let levels = symbol.book.levels(side);
                let levels = levels.map(|(price, level)| (price, level.shares as u32));
                assert_eq!(own, levels.collect::<Vec<_>>(), "{name} {side:?}");
                let best = self.quotations.get(&name).map(|q| match side {
                    Side::Buy => q.bid,
                    Side::Sell => q.offer,
                });
                let best =
                    best.filter(|best| best.1.0 > 0).map(|(price, shares)| (price, shares.0));
                assert_eq!(best, own.first().copied(), "{name} {side:?}");
            }
        }
    }
}

#[test]
fn after_each_command_subscribers_know_the_books_of_the_records() {
    for seed in 0..4 {
        let mut day = open(seed);
        let mut content = Content::new(day.exchange.genesis());
        let (mut client, mut read) = (Client::default(), 0);
        for _ in 0..2_000 {
            let mut say = |level, message: &[u8]| client.take(level, message);
            commands(&day.log[read..]).for_each(|events| content.command(&events, &mut say));
            read = day.log.len();
            client.check_books(&day);
            day.step();
        }
    }
}

#[test]
fn an_added_symbol_has_levels_and_candles() {
    let mut day = Day::with_acts(1);
    let (mut content, mut client) = (Content::new(day.exchange.genesis()), Client::default());
    let read = day.log.len();
    let mut say = |level, message: &[u8]| client.take(level, message);
    commands(&day.log).for_each(|events| content.command(&events, &mut say));
    client.check_books(&day);
    end(&mut day);
    let mut say = |level, message: &[u8]| client.take(level, message);
    commands(&day.log[read..]).for_each(|events| content.command(&events, &mut say));
    let of_day = client.finals[&(Locate(SYMBOLS + 1), 0, 0)];
    assert_eq!((of_day.symbol.text(), of_day.volume), ("NEWC".into(), 30));
}

#[test]
fn with_all_kinds_of_orders_levels_are_those_of_the_exchanges_feed_and_candles_count_once() {
    let mut day = Day::of_all_kinds(1, Vec::new());
    end(&mut day);
    let genesis = day.exchange.genesis();
    let (mut content, mut client) = (Content::new(genesis), Client::default());
    let (mut mirror, mut crossed) = (rialto_client::subscriber::BookMirror::default(), 0);
    for events in commands(&day.log) {
        content.command(&events, &mut |level, message: &[u8]| client.take(level, message));
        for entry in &events {
            let event = entry.event.as_ref().unwrap();
            if let Some(said) =
                rialto_path::publisher::feed::message(event, entry.time, genesis.midnight)
            {
                let mut bytes = vec![0; said.size()];
                said.encode(&mut bytes);
                mirror.apply(&bytes, false, &mut ()).unwrap();
            }
        }
        let mut shown = BTreeMap::new();
        for (locate, of) in mirror.symbols() {
            for side in [Side::Buy, Side::Sell] {
                let levels = mirror.levels(locate, side);
                shown.extend(
                    levels.map(|l| ((of.symbol, side.index(), l.price), l.quantity as u32)),
                );
            }
        }
        assert_eq!(client.levels, shown);
        crossed +=
            client.quotations.values().filter(|q| q.offer.1.0 > 0 && q.bid.0 >= q.offer.0).count();
    }
    let symbols = day.records.market.symbols();
    assert!(crossed > 0 && symbols.iter().any(|symbol| !symbol.busts.is_empty()));
    for (symbol, locate) in symbols.iter().zip((1..).map(Locate)) {
        let (own, all) = (client.finals[&(locate, 0, 0)], &symbol.statistics);
        assert_eq!(
            (own.volume, own.trades.into(), own.turnover),
            (all.volume, all.trades, all.turnover)
        );
    }
}

#[test]
fn who_joins_late_knows_what_others_know() {
    let mut day = open(6);
    let mut content = Content::new(day.exchange.genesis());
    let (mut clients, mut read) = (vec![Client::default()], 0);
    for _ in 0..2_000 {
        for events in commands(&day.log[read..]) {
            if events.iter().any(|entry| entry.seq.0.is_multiple_of(300)) {
                let mut client = Client::default();
                for level in FeedLevel::ALL {
                    content.tell_state(level, &mut |message: &[u8]| client.take(level, message));
                }
                clients.push(client);
            }
            content.command(&events, &mut |level, message: &[u8]| {
                clients.iter_mut().for_each(|client| client.take(level, message));
            });
        }
        read = day.log.len();
        clients.iter().for_each(|client| client.check_books(&day));
        day.step();
    }
    assert!(clients.len() > 3, "{} clients", clients.len());
}

#[test]
fn each_candle_ends_once_with_all_its_trades() {
    let mut day = open(7);
    let mut content = Content::new(day.exchange.genesis());
    let (mut client, mut read) = (Client::default(), 0);
    let mut told = BTreeSet::new();
    for step in 0..=3_000 {
        match step {
            3_000 => end(&mut day),
            _ => day.step(),
        }
        let mut say = |level, message: &[u8]| client.take(level, message);
        commands(&day.log[read..]).for_each(|events| content.command(&events, &mut say));
        read = day.log.len();
        // The end of the day does not wait for the end of a second.
        for candle in client.told.drain(..).filter(|_| step < 3_000) {
            let second = day.time / 1_000_000_000;
            assert!(told.insert((second, candle)), "{candle:?} twice in a second");
        }
    }
    let midnight = day.exchange.genesis().midnight;
    let mut count = 0;
    for (symbol, locate) in day.records.market.symbols().iter().zip((1..).map(Locate)) {
        for (name, seconds, _) in RESOLUTIONS {
            let seconds = if seconds == 86_400 { 0 } else { seconds as u16 };
            for candle in symbol.candles.of(Resolution::of(name).unwrap()).iter() {
                let start = candle.start.since(midnight);
                let own = client.finals.remove(&(locate, seconds, start)).expect("it was sent");
                let prices = [own.open, own.high, own.low, own.close];
                assert_eq!(prices, [candle.open, candle.high, candle.low, candle.close]);
                assert_eq!((own.volume, own.trades), (candle.volume, candle.trades));
                assert_eq!(own.turnover, candle.turnover);
                count += 1;
            }
        }
        let day = symbol.candles.of(Resolution::of("1d").unwrap()).last().unwrap();
        assert_eq!(day.turnover, symbol.statistics.turnover);
    }
    assert!(client.finals.is_empty() && count > 1_000, "{count}");
    for level in FeedLevel::ALL {
        let codes = client.systems.iter().filter(|(of, _)| *of == level).map(|(_, code)| *code);
        assert_eq!(codes.collect::<Vec<_>>(), *b"OSQMEC");
    }
}

fn trade(seconds: u64) -> Trade {
    Trade {
        match_number: MatchNumber(1),
        seq: Seq(1),
        time: Nanos(seconds * 1_000_000_000),
        price: Price(100),
        quantity: Quantity(1),
        aggressor: Some(Side::Buy),
        auction: None,
        busted: false,
    }
}

#[test]
fn candles_end_when_nobody_trades() {
    let mut bars = bars::Bars::new(1, Nanos(0));
    let mut due = |seconds: u64, trades: bool| {
        let mut said = Vec::new();
        bars.advance(Nanos(seconds * 1_000_000_000), |due| said.push((due.seconds, due.is_final)));
        if trades {
            bars.add(Locate(1), &trade(seconds));
        }
        said
    };
    assert_eq!(due(3_590, true), []);
    assert_eq!(due(3_590, true), []);
    let all_change =
        [(1, true), (60, false), (300, false), (900, false), (3_600, false), (0, false)];
    assert_eq!(due(3_591, false), all_change);
    assert_eq!(due(3_592, false), []);
    assert_eq!(due(3_601, false), [(60, true), (300, true), (900, true), (3_600, true)]);
    assert_eq!(due(7_201, false), []);
}

/// The services of one host, and a subscriber on another.
struct Rig {
    network: MemoryNetwork,
    levels: Vec<LevelConfig>,
    desks: Vec<LevelDesk>,
    data: tempfile::TempDir,
    /// Clock of all.
    now: Nanos,
    subscribers: Vec<FeedHandler<MemoryPort>>,
    heard: Vec<Vec<Vec<u8>>>,
}

const SERVER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

impl Rig {
    fn new() -> Rig {
        let network = MemoryNetwork::new();
        let path = Path::new("rialto.toml");
        let text = include_str!("../../../../rialto.toml");
        let mut exchange = Config::parse(path, text).unwrap().feed;
        exchange.interface = SERVER;
        exchange.repair = SocketAddrV4::new(SERVER, 9_103);
        let levels = LevelConfig::parse(path, text, &exchange).unwrap().to_vec();
        let subscribe = |level: &LevelConfig| {
            let join = |group| network.join(group, CLIENT).unwrap();
            let request = network.bind(SocketAddrV4::new(CLIENT, 0)).unwrap();
            let (a, b) = (join(level.feed.a), join(level.feed.b));
            FeedHandler::new(a, b, request, vec![level.feed.repair], FeedOptions::default())
        };
        let subscribers = levels.iter().map(subscribe).collect();
        Rig {
            subscribers,
            heard: vec![Vec::new(); levels.len()],
            desks: LevelDesk::of(&levels),
            levels,
            network,
            data: tempfile::tempdir().unwrap(),
            now: Nanos(1_000_000_000),
        }
    }

    /// A process that has read nothing yet.
    fn launch(&self) -> Feeds<MemoryPort> {
        let channels = self.levels.iter().map(|level| {
            let lines = self.network.multicast_sender(SERVER).unwrap();
            let repair = self.network.bind(level.feed.repair).unwrap();
            Channel::new(level.clone(), &Default::default(), &Subscribers::anybody(), lines, repair)
        });
        Feeds::new(channels.collect(), self.data.path(), self.data.path(), &self.desks)
    }

    /// A process begins to follow the day.
    fn start(&self, day: &Day) -> Feeds<MemoryPort> {
        let mut feeds = self.launch();
        feeds.begin_sessions(day.exchange.genesis(), false);
        feeds
    }

    fn apply(&mut self, feeds: &mut Feeds<MemoryPort>, events: &[(Seq, Nanos, Event)]) {
        commands(events).for_each(|events| feeds.command(&events));
    }

    /// Time passes until nobody has anything to say.
    fn pass(&mut self, feeds: &mut Feeds<MemoryPort>) {
        for _ in 0..400 {
            self.now.0 += 1_000_000;
            feeds.send(self.now);
            for (subscriber, heard) in self.subscribers.iter_mut().zip(&mut self.heard) {
                subscriber.poll(self.now, &mut |number: u64, message: &[u8], _: bool| {
                    assert_eq!(number, heard.len() as u64 + 1);
                    heard.push(message.to_vec());
                });
            }
        }
    }
}

/// Lowest number of a message on a joined line, and how many packets came.
fn lowest(line: &mut MemoryPort) -> Option<u64> {
    let mut lowest = None;
    while line.receive(|datagram, _| {
        if let Ok((Header { sequence, .. }, mold::Packet::Messages(_))) = mold::parse(datagram) {
            lowest = Some(lowest.map_or(sequence, |lowest: u64| lowest.min(sequence)));
        }
    }) > 0
    {}
    lowest
}

#[test]
fn a_restarted_service_continues_byte_for_byte() {
    let mut day = open(3);
    (0..6_000).for_each(|_| day.step());
    end(&mut day);

    let mut undisturbed = Rig::new();
    let mut feeds = undisturbed.start(&day);
    feeds.caught_up(true);
    undisturbed.apply(&mut feeds, &day.log);
    undisturbed.pass(&mut feeds);
    assert!(undisturbed.subscribers.iter().all(FeedHandler::finished));
    assert!(undisturbed.heard[1].len() > 3 * RESENT_MESSAGES as usize);

    let mut rig = Rig::new();
    let mut feeds = rig.start(&day);
    feeds.caught_up(true);
    rig.pass(&mut feeds);
    for cut in [day.log.len() / 7, day.log.len() / 2, day.log.len() / 2 + 1, day.log.len() - 9] {
        // The feeds get whole commands only.
        let command = day.log[cut].2.head.command;
        let cut = day.log.partition_point(|(.., event)| event.head.command < command);
        let known = rig.heard[1].len() as u64;
        let mut line = rig.network.join(rig.levels[1].feed.a, CLIENT).unwrap();
        let mut next = rig.restart(feeds, &day);
        rig.apply(&mut next, &day.log[..cut]);
        next.caught_up(false);
        rig.pass(&mut next);
        if known > RESENT_MESSAGES {
            let again = known + 1 - lowest(&mut line).expect("the last messages are repeated");
            assert!(again <= RESENT_MESSAGES, "{again} messages again");
        }
        feeds = next;
    }
    let mut last = rig.restart(feeds, &day);
    rig.apply(&mut last, &day.log);
    rig.pass(&mut last);
    assert!(rig.subscribers.iter().all(FeedHandler::finished));
    assert!(rig.heard == undisturbed.heard, "the same messages under the same numbers");
    let counters = rig.subscribers.iter().map(FeedHandler::counters);
    assert_eq!(counters.map(|c| c.lost + c.gaps).sum::<u64>(), 0, "nothing was missing");
}

#[test]
fn a_host_that_stands_by_repairs_and_repeats_the_last_messages_when_it_takes_over() {
    let mut day = open(5);
    (0..6_000).for_each(|_| day.step());
    let mut rig = Rig::new();
    let mut line = rig.network.join(rig.levels[1].feed.a, CLIENT).unwrap();
    let mut feeds = rig.start(&day);
    feeds.node = Arc::new(Node::new(Active::Never, true));
    feeds.caught_up(true);
    rig.apply(&mut feeds, &day.log);
    (0..3).for_each(|_| rig.pass(&mut feeds));
    assert_eq!(line.receive(|_, _| {}), 0, "not even a heartbeat");

    let mut asker = rig.network.bind(SocketAddrV4::new(CLIENT, 0)).unwrap();
    let session = super::service::session_name(day.exchange.genesis(), FeedLevel::Two);
    let request = Header { session, sequence: 7, count: 1 };
    asker.send(rig.levels[1].feed.repair, |out| request.write(out));
    asker.flush();
    feeds.send(rig.now);
    assert_eq!(lowest(&mut asker), Some(7));

    // What it made in the last moments is repeated in addition.
    let before = day.log.len();
    (0..500).for_each(|_| day.step());
    let mut known = 0;
    let mut content = Content::new(day.exchange.genesis());
    let mut count = |level, _: &[u8]| known += u64::from(level == FeedLevel::Two);
    commands(&day.log[..before]).for_each(|events| content.command(&events, &mut count));
    rig.apply(&mut feeds, &day.log[before..]);
    rig.pass(&mut feeds);
    feeds.node = Arc::default();
    rig.pass(&mut feeds);
    assert_eq!(lowest(&mut line), Some(known + 1 - RESENT_MESSAGES));
    assert!(rig.heard[1].len() as u64 > known);
}

impl Rig {
    /// The process dies, and another one begins.
    fn restart(&self, feeds: Feeds<MemoryPort>, day: &Day) -> Feeds<MemoryPort> {
        drop(feeds);
        self.start(day)
    }
}

#[test]
fn a_service_that_starts_late_leaves_the_past_to_repair() {
    let mut day = open(5);
    (0..6_000).for_each(|_| day.step());
    let mut rig = Rig::new();
    let mut line = rig.network.join(rig.levels[1].feed.b, CLIENT).unwrap();
    let mut feeds = rig.start(&day);
    rig.apply(&mut feeds, &day.log);
    rig.now.0 += 1_000_000;
    feeds.send(rig.now);
    assert_eq!(lowest(&mut line), None, "it catches up");
    feeds.caught_up(true);
    rig.pass(&mut feeds);
    let known = rig.heard[1].len() as u64;
    assert_eq!(lowest(&mut line), Some(known + 1 - RESENT_MESSAGES));
    let repaired = rig.subscribers[1].counters().repaired;
    assert!(repaired >= known - RESENT_MESSAGES, "{repaired} of {known}");
}

/// Else subscribers who begin now would take yesterday's last messages for those of today.
#[test]
fn of_a_day_that_was_over_before_only_the_end_is_sent() {
    let mut day = open(5);
    (0..6_000).for_each(|_| day.step());
    end(&mut day);
    let mut rig = Rig::new();
    let mut line = rig.network.join(rig.levels[1].feed.a, CLIENT).unwrap();
    let mut feeds = rig.launch();
    feeds.begin_sessions(day.exchange.genesis(), true);
    rig.apply(&mut feeds, &day.log);
    feeds.caught_up(true);
    // All of the day comes by repair, packet by packet.
    (0..5).for_each(|_| rig.pass(&mut feeds));
    let (mut messages, mut ends) = (0, 0);
    while line.receive(|datagram, _| match mold::parse(datagram) {
        Ok((_, mold::Packet::EndOfSession)) => ends += 1,
        _ => messages += 1,
    }) > 0
    {}
    assert_eq!((messages, ends > 0), (0, true));
    assert!(rig.subscribers.iter().all(FeedHandler::finished));
}

/// The lines would leave them out, and nobody could repair them.
#[test]
fn candles_of_all_symbols_displace_none_that_were_not_sent() {
    let mut rig = Rig::new();
    // The smallest that can be configured.
    rig.levels[2].repair_messages = 1 << 16;
    let lines = rig.network.multicast_sender(SERVER).unwrap();
    let repair = rig.network.bind(rig.levels[2].feed.repair).unwrap();
    let mut channel = Channel::new(
        rig.levels[2].clone(),
        &Default::default(),
        &Subscribers::anybody(),
        lines,
        repair,
    );
    channel.begin(SessionName::new("RIALTCA007").unwrap(), Some(0));
    while channel.has_room() {
        channel.push(&[0; candle::MESSAGE_BYTES_MAX]);
    }
    // A batch of the log has an event for each second of a market that has become quiet.
    let (before, mut bars) = (channel.waiting(), bars::Bars::new(10_000, Nanos(0)));
    (1..=10_000).for_each(|locate| bars.add(Locate(locate), &trade(3_538)));
    for seconds in [3_539, 3_600] {
        let time = Nanos(seconds * 1_000_000_000);
        bars.advance(time, |_| channel.push(&[0; candle::MESSAGE_BYTES_MAX]));
    }
    bars.finish(|_| channel.push(&[0; candle::MESSAGE_BYTES_MAX]));
    assert_eq!(channel.waiting(), before + 110_000);
    let history = channel.history().unwrap();
    assert!(history.first() <= history.last() + 1 - channel.waiting(), "all that wait are kept");
}

/// A day of many symbols begins with thousands of messages before the log has been read for the first time.
#[test]
fn a_day_that_was_waited_for_is_sent_from_its_first_message() {
    let mut day = open(5);
    (0..6_000).for_each(|_| day.step());
    let mut rig = Rig::new();
    let mut feeds = rig.launch();
    // There is no day yet.
    feeds.caught_up(true);
    feeds.begin_sessions(day.exchange.genesis(), false);
    rig.apply(&mut feeds, &day.log);
    feeds.caught_up(true);
    rig.pass(&mut feeds);
    assert!(rig.heard[1].len() > RESENT_MESSAGES as usize);
    assert_eq!(rig.subscribers[1].counters().repaired, 0, "all came on the lines");
}

#[test]
fn a_day_that_began_again_under_its_name_is_sent() {
    let mut day = open(5);
    (0..6_000).for_each(|_| day.step());
    let mut rig = Rig::new();
    let mut feeds = rig.start(&day);
    feeds.caught_up(true);
    rig.apply(&mut feeds, &day.log);
    rig.pass(&mut feeds);
    // Somebody removed its directory: the log is short, and the session has the same name.
    let mut line = rig.network.join(rig.levels[1].feed.a, CLIENT).unwrap();
    let mut feeds = rig.restart(feeds, &day);
    rig.apply(&mut feeds, &day.log[..100]);
    feeds.caught_up(true);
    rig.now.0 += 1_000_000;
    feeds.send(rig.now);
    assert_eq!(lowest(&mut line), Some(1));
}

/// Else whoever begins to listen then would leave out all messages up to that number.
#[test]
fn while_a_day_that_began_again_is_read_no_number_of_the_old_one_is_said() {
    let mut day = open(5);
    (0..6_000).for_each(|_| day.step());
    let mut rig = Rig::new();
    let mut feeds = rig.start(&day);
    feeds.caught_up(true);
    rig.apply(&mut feeds, &day.log);
    rig.pass(&mut feeds);
    let sent = rig.heard[1].len() as u64;
    let mut line = rig.network.join(rig.levels[1].feed.a, CLIENT).unwrap();
    let mut feeds = rig.restart(feeds, &day);
    for part in day.log[..200].chunks(100) {
        rig.apply(&mut feeds, part);
        rig.now.0 += 1_000_000;
        feeds.send(rig.now);
    }
    feeds.caught_up(true);
    rig.now.0 += 1_000_000;
    feeds.send(rig.now);
    let mut highest = 0;
    while line.receive(|datagram, _| {
        highest = Header::read(datagram).unwrap().sequence.max(highest);
    }) > 0
    {}
    assert!((1..=sent).contains(&highest), "{highest}, and {sent} were sent of the old one");
}

#[test]
fn repair_is_for_allowed_networks() {
    let mut day = open(5);
    (0..300).for_each(|_| day.step());
    let mut rig = Rig::new();
    rig.levels[1].allow = vec![Ipv4Addr::new(10, 0, 0, 2).into()];
    let mut feeds = rig.start(&day);
    rig.apply(&mut feeds, &day.log);
    feeds.caught_up(true);
    let session = super::service::session_name(day.exchange.genesis(), FeedLevel::Two);
    let mut ask = |from: Ipv4Addr, count: u16| {
        let mut port = rig.network.bind(SocketAddrV4::new(from, 0)).unwrap();
        let request = Header { session, sequence: 2, count };
        port.send(rig.levels[1].feed.repair, |out| request.write(out));
        port.flush();
        rig.now.0 += 1_000_000;
        feeds.send(rig.now);
        let mut answer = None;
        port.receive(|datagram, _| answer = mold::parse(datagram).ok().map(|(header, _)| header));
        answer
    };
    assert_eq!(ask(CLIENT, 3), Some(Header { session, sequence: 2, count: 3 }));
    assert_eq!(ask(Ipv4Addr::new(10, 0, 0, 3), 3), None);
    let most = ask(CLIENT, 0xFFFE);
    assert!(most.is_some());
    assert_eq!(ask(CLIENT, 0xFFFF), most);
}

#[test]
fn a_snapshot_stands_before_the_next_message_of_its_feed() {
    let mut day = open(5);
    (0..300).for_each(|_| day.step());
    let mut rig = Rig::new();
    let mut feeds = rig.start(&day);
    rig.apply(&mut feeds, &day.log);
    rig.pass(&mut feeds);
    feeds.issue_snapshots();
    assert_eq!(rig.desks[1].desk.session(), None, "the day is being read");
    feeds.caught_up(true);
    rig.pass(&mut feeds);
    feeds.issue_snapshots();
    let mut client = Client::default();
    for (desk, heard) in rig.desks.iter().zip(&rig.heard) {
        let level = desk.config.level;
        let mut asked = desk.desk.ask();
        feeds.issue_snapshots();
        let image = asked.try_recv().unwrap();
        let session = super::service::session_name(day.exchange.genesis(), level);
        assert_eq!((image.session, image.next), (session, heard.len() as u64 + 1));
        let mut rest = &image.packets[..];
        let mut end: Option<EndOfSnapshot> = None;
        while let Ok(Some((soup::Packet::Sequenced(message), size))) = soup::Packet::read(rest) {
            assert_eq!(end, None, "nothing is behind the end");
            end = EndOfSnapshot::decode(message);
            if end.is_none() {
                client.take(level, message);
            }
            rest = &rest[size..];
        }
        assert_eq!((end, rest.len()), (Some(EndOfSnapshot { next: image.next }), 0));
    }
    client.check_books(&day);
}
