//! A hub without sockets: rounds are made by hand, and clients take what they got when the test says so.

use super::*;
use crate::live::events::Entry;
use crate::live::records::Records;
use crate::live::records::tests::acts::{halt, name};
use crate::live::records::tests::{Day, Row};
use rialto_base::types::{Locate, Side, Symbol, parse_price};
use rialto_exchange::act::{Deed, Target};
use rialto_exchange::command::{Command, Phase};
use serde_json::Value;
use std::cell::Cell;

const ALPH: Locate = Locate(1);

thread_local! {
    /// A channel whose messages cannot be made.
    static BROKEN: Cell<Option<Channel>> = const { Cell::new(None) };
}

pub(super) fn panic_if_asked(channel: Channel) {
    assert_ne!(BROKEN.get(), Some(channel), "a fault that the test wants");
}

struct Market {
    day: Day,
    /// Events of it that the records have.
    applied: usize,
    data: MarketData,
    hub: Hub,
    today: Option<String>,
    rounds: u64,
}

impl Market {
    fn new() -> Market {
        let mut day = Day::new(3);
        day.apply(&Command::Phase(Phase::Open));
        let data = MarketData::of(Arc::default());
        let (hub, today) = (Hub::default(), None);
        let mut market = Market { day, applied: 0, data, hub, today, rounds: 0 };
        market.begin("2026-03-06");
        market
    }

    /// The same events as another day's.
    fn begin(&mut self, name: &str) {
        let genesis = self.day.exchange.genesis().clone();
        self.data.live.set(Records::new(name, genesis, &BTreeMap::new()));
        self.applied = 0;
    }

    /// Trades a little, then a round.
    fn round(&mut self, steps: usize) {
        (0..steps).for_each(|_| self.day.step());
        let new = self.day.log[self.applied..].iter();
        let entries = new.map(|&(seq, time, event)| Entry { seq, time, event: Some(event) });
        self.data.live.apply(&entries.collect::<Vec<_>>());
        self.applied = self.day.log.len();
        self.hub.round(&self.data, &mut self.today, self.rounds);
        self.rounds += 1;
    }

    fn connect(&self, channel: Channel) -> Arc<Client> {
        let client = self.hub.connect(Arc::default());
        client.take(Request::Subscribe(channel, None)).unwrap();
        client
    }

    fn book(&self) -> [Vec<Row>; 2] {
        [Side::Buy, Side::Sell].map(|side| self.day.rows(ALPH, side))
    }
}

fn alph() -> Symbol {
    Symbol::new("ALPH").unwrap()
}

/// Takes all that waits.
fn read(client: &Client) -> Vec<Value> {
    let texts = client.outbox.take();
    client.outbox.taken();
    texts.iter().map(|text| serde_json::from_str(text).unwrap()).collect()
}

/// A client's book, as docs/api.md says how to keep one.
#[derive(Default)]
struct Kept {
    seq: u64,
    sides: [BTreeMap<u32, (u64, u32)>; 2],
}

impl Kept {
    fn take(&mut self, message: &Value) {
        match message["type"].as_str() {
            Some("snapshot") => *self = Kept::default(),
            _ => assert_eq!(message["prev"], self.seq, "{message}"),
        }
        self.seq = message["seq"].as_u64().unwrap();
        for (side, key) in self.sides.iter_mut().zip(["bids", "asks"]) {
            for row in message[key].as_array().unwrap() {
                let price = parse_price(row[0].as_str().unwrap()).unwrap().0;
                match row[1].as_u64().unwrap() {
                    0 => side.remove(&price),
                    shares => side.insert(price, (shares, row[2].as_u64().unwrap() as u32)),
                };
            }
        }
    }

    fn rows(&self) -> [Vec<Row>; 2] {
        let row = |(&price, &(shares, orders)): (&u32, &(u64, u32))| (price, shares, orders);
        let [bids, asks] = &self.sides;
        [bids.iter().rev().map(row).collect(), asks.iter().map(row).collect()]
    }
}

#[test]
fn a_quiet_channel_has_ten_messages_at_once_and_a_busy_one_a_message_in_each_tick() {
    let mut market = Market::new();
    let (client, mut kept) = (market.connect(Channel::Book(alph())), Kept::default());
    let messages = [0, 1, 2, 6, 100].map(|tick| {
        let rounds = (0..30).map(|_| {
            market.rounds = tick;
            market.round(50);
            read(&client).iter().inspect(|message| kept.take(message)).count()
        });
        rounds.sum::<usize>()
    });
    assert_eq!(messages, [10, 1, 1, 4, 10]);
    market.round(0);
    read(&client).iter().for_each(|message| kept.take(message));
    assert_eq!(kept.rows(), market.book());
}

#[test]
fn halts_and_added_symbols_are_news_and_other_acts_are_not() {
    let mut market = Market { day: Day::with_room(3, &[]), ..Market::new() };
    market.begin("2026-03-06");
    let clients = [Channel::Statistics, Channel::Status].map(|channel| market.connect(channel));
    let news = |market: &mut Market| {
        (0..10).for_each(|_| market.round(0));
        let [statistics, status] = clients.each_ref().map(|client| read(client).pop());
        (statistics.map(|message| message["statistics"].clone()), status.unwrap())
    };
    assert!(news(&mut market).0.unwrap()[0]["halt"].is_null());

    market.day.act(Deed::Block { firm: name("ALFA"), cancel: false, own: false }, "secret");
    assert_eq!(news(&mut market).0, None);
    market.day.act(halt(Target::Symbol(alph()), "T1"), "<news>");
    let (rows, status) = news(&mut market);
    let [row] = &rows.as_ref().and_then(Value::as_array).unwrap()[..] else { panic!("{rows:?}") };
    assert_eq!(
        [&row["state"], &row["halt"]["reason"], &row["halt"]["code"]],
        ["halted", "<news>", "T1"]
    );
    assert!(status["halt"].is_null() && status["symbols_seq"] == 0);

    market.day.act(halt(Target::Market, ""), "fire");
    market.day.add_names();
    let (rows, status) = news(&mut market);
    let added = rows.unwrap().as_array_mut().unwrap().pop().unwrap();
    assert_eq!(
        [&added["symbol"], &added["halt"]["reason"], &status["halt"]["reason"]],
        ["NEWC", "fire", "fire"]
    );
    assert!(status["symbols_seq"].as_u64() > Some(0));
}

#[test]
fn a_hold_and_a_price_test_are_news_without_their_reasons() {
    let mut market = Market { day: Day::offering_all(3, Vec::new()), ..Market::new() };
    market.day.apply(&Command::Phase(Phase::Open));
    market.begin("2026-03-06");
    let (client, symbol) = (market.connect(Channel::Statistics), alph());
    for (deed, state, held, short_test) in [
        (Deed::Call { symbol }, "call", false, "off"),
        (Deed::Hold { symbol }, "call", true, "off"),
        (Deed::short_test(symbol, true), "call", true, "started"),
        (Deed::Uncross { symbol }, "open", false, "started"),
        (Deed::short_test(symbol, false), "open", false, "off"),
    ] {
        market.day.act(deed, "secret");
        (0..10).for_each(|_| market.round(0));
        let message = read(&client).pop().unwrap();
        let row = &message["statistics"][0];
        assert!(row["state"] == state && row["held"] == held, "{deed}: {row}");
        assert!(
            row["short_test"] == short_test && !message.to_string().contains("secret"),
            "{row}"
        );
    }
}

#[test]
fn who_reads_slowly_gets_fewer_updates_and_never_an_old_book() {
    let mut market = Market::new();
    let [fast, slow] = [0; 2].map(|_| market.connect(Channel::Book(alph())));
    let (mut of_fast, mut of_slow) = (Kept::default(), Kept::default());
    for round in 1..=60 {
        market.round(10);
        for message in read(&fast) {
            of_fast.take(&message);
        }
        assert_eq!(of_fast.rows(), market.book());
        if round % 20 == 0 {
            // One message of 20 rounds ago, and with the next round all that happened since.
            let late = read(&slow);
            assert_eq!(late.len(), 1, "{late:?}");
            of_slow.take(&late[0]);
            market.round(0);
            read(&slow).iter().for_each(|message| of_slow.take(message));
            assert_eq!(of_slow.rows(), market.book());
            read(&fast).iter().for_each(|message| of_fast.take(message));
        }
    }
}

#[test]
fn a_message_is_made_once_for_all_and_clients_take_turns() {
    let mut market = Market::new();
    let clients: Vec<_> = (0..5).map(|_| market.connect(Channel::Trades(alph()))).collect();
    let mut firsts = std::collections::BTreeSet::new();
    for _ in 0..10 {
        market.round(40);
        let texts: Vec<_> = clients.iter().map(|client| client.outbox.take()).collect();
        clients.iter().for_each(|client| client.outbox.taken());
        assert!(texts.iter().all(|text| text[0].as_ptr() == texts[0][0].as_ptr()));
        let first = market.hub.clients()[0].as_ptr();
        firsts.insert(clients.iter().position(|client| Arc::as_ptr(client) == first));
    }
    assert!(firsts.len() > 1, "the same client is always first");
}

#[test]
fn trades_and_candles_come_once_and_resume() {
    let mut market = Market::new();
    let minutes = crate::live::records::market::Resolution::of("1m").unwrap();
    let client = market.connect(Channel::Trades(alph()));
    client.take(Request::Subscribe(Channel::Candles(alph(), minutes), None)).unwrap();
    let (mut matches, mut candles, mut last) = (Vec::new(), BTreeMap::new(), Value::Null);
    for _ in 0..30 {
        market.round(5);
        for message in read(&client) {
            match message["type"].as_str().unwrap() {
                "candle" => {
                    let start = message["candle"]["start"].as_str().unwrap().to_string();
                    candles.insert(start, message["candle"]["trades"].as_u64().unwrap());
                }
                _ => {
                    let trades = message["trades"].as_array().unwrap();
                    matches.extend(trades.iter().map(|trade| trade["match"].as_u64().unwrap()));
                    last = message;
                }
            }
        }
    }
    let all = market.data.live.read(|records| {
        let trades = records.market.symbol(ALPH).unwrap().trades.iter();
        trades.map(|trade| trade.match_number.0).collect::<Vec<_>>()
    });
    assert_eq!(Some(&matches), all.as_ref());
    assert_eq!(candles.values().sum::<u64>(), matches.len() as u64);

    let known = Known { day: "2026-03-06".into(), seq: last["seq"].as_u64().unwrap() };
    let again = market.hub.connect(Arc::default());
    again.take(Request::Subscribe(Channel::Trades(alph()), Some(known))).unwrap();
    market.round(0);
    assert_eq!(read(&again)[0]["trades"], Value::Array(Vec::new()));
}

#[test]
fn a_new_day_gives_new_snapshots_by_itself() {
    let mut market = Market::new();
    let client = market.connect(Channel::Book(alph()));
    market.round(50);
    assert_eq!(read(&client).len(), 1);
    market.begin("2026-03-09");
    market.round(0);
    let told = read(&client);
    assert_eq!((&told[0]["type"], &told[0]["day"]), (&"day".into(), &"2026-03-09".into()));
    assert_eq!((&told[1]["type"], &told[1]["day"]), (&"snapshot".into(), &"2026-03-09".into()));
    let mut kept = Kept::default();
    kept.take(&told[1]);
    assert_eq!(kept.rows(), market.book());
}

#[test]
fn a_day_that_begins_while_nobody_is_there_is_not_told_later() {
    let mut market = Market::new();
    let client = market.connect(Channel::Book(alph()));
    market.round(50);
    drop(client);
    market.round(0);
    market.begin("2026-03-09");
    market.round(0);
    let client = market.connect(Channel::Book(alph()));
    market.round(0);
    let told = read(&client);
    assert_eq!((told.len(), &told[0]["type"]), (1, &"snapshot".into()));
}

/// Whoever forgets the old book when the new day is told would have none.
#[test]
fn a_day_that_begins_during_a_round_waits_for_the_next_one() {
    let market = Market::new();
    let first = (Channel::Book(alph()), true, None);
    for (today, is_made) in [(None, false), (Some("2026-03-05"), false), (Some("2026-03-06"), true)]
    {
        let mut made = Made::from([(first.clone(), None)]);
        assert!(make(&market.data, today, &mut made).is_empty());
        assert_eq!(made[&first].is_some(), is_made, "{today:?}");
    }
}

#[test]
fn statistics_have_only_what_changed() {
    let mut market = Market::new();
    let client = market.connect(Channel::Statistics);
    let rows = |client: &Client| {
        read(client).first().map_or(0, |first| first["statistics"].as_array().unwrap().len())
    };
    market.round(0);
    assert_eq!(rows(&client), 5);
    let mut told = Vec::new();
    for _ in 0..100 {
        market.round(1);
        told.push(rows(&client));
    }
    // In five rounds, once.
    assert!(told.iter().filter(|rows| **rows > 0).count() <= 20);
    assert!(told.iter().any(|rows| (1..5).contains(rows)), "{told:?}");
}

/// Clients take a connection without it for broken.
#[test]
fn who_is_never_ready_at_the_same_time_as_others_hears_the_status() {
    let mut market = Market::new();
    let client = market.connect(Channel::Status);
    let mut heard = 0;
    for round in 0..60 {
        // At every second round it is still being sent the last messages.
        let writes = round % 2 == 0;
        if writes {
            heard += client.outbox.take().len();
        }
        market.round(0);
        if writes {
            client.outbox.taken();
        }
    }
    assert_eq!(heard, 6);
}

#[test]
fn a_fault_in_a_channel_ends_that_channel_alone() {
    let mut market = Market::new();
    let client = market.connect(Channel::Book(alph()));
    client.take(Request::Subscribe(Channel::Trades(alph()), None)).unwrap();
    BROKEN.set(Some(Channel::Trades(alph())));
    market.round(10);
    let told: Vec<Value> = read(&client);
    assert_eq!((&told[0]["type"], &told[1]["code"]), (&"snapshot".into(), &"failed".into()));
    market.round(10);
    assert!(read(&client).iter().all(|message| message["channel"] == "book"), "told once");
    BROKEN.set(None);
    client.take(Request::Subscribe(Channel::Trades(alph()), None)).unwrap();
    market.round(10);
    assert!(read(&client).iter().any(|message| message["channel"] == "trades"));
}

/// What somebody sees who may see two levels is what the book's first two are.
#[test]
fn a_limited_book_comes_whole_when_one_of_its_levels_changed() {
    let mut market = Market::new();
    let client = market.connect(Channel::Top(alph(), 2));
    let (mut told, mut last) = (0, [Vec::new(), Vec::new()]);
    for round in 0..200 {
        market.round(1);
        let expected = market.book().map(|side| side.into_iter().take(2).collect::<Vec<Row>>());
        let messages = read(&client);
        if let [message] = &messages[..] {
            assert_eq!(
                (&message["type"], &message["channel"]),
                (&"snapshot".into(), &"book".into())
            );
            let mut kept = Kept::default();
            kept.take(message);
            last = kept.rows();
            told += 1;
        }
        assert!(messages.len() <= 1);
        assert_eq!(last, expected, "round {round}");
    }
    assert!((2..200).contains(&told), "{told}");
}
