//! Random orders through the exchange itself; after each command the records must say what it says, and
//! trades, candles and figures what a plain sum over the executions gives.

pub(crate) mod acts;
mod repairs;
mod figures;
mod restored;
mod trading;

use super::*;
use crate::live::records::market::{RESOLUTIONS, Resolution};
use rialto_base::random::SplitMix64;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::command::*;
use std::path::Path;

/// A price level: price, shares, orders.
pub(crate) type Row = (u32, u64, u32);

/// Shares and orders by price.
type Levels = BTreeMap<u32, (u64, u32)>;

/// A match as the incoming order's event has it, which the records do not read.
struct Match {
    time: u64,
    price: u32,
    shares: u64,
    number: MatchNumber,
    aggressor: Option<Side>,
}

pub(crate) struct Day {
    pub(crate) exchange: Exchange,
    /// Every event so far.
    pub(crate) log: Vec<(Seq, Nanos, Event)>,
    pub(crate) records: Records,
    random: SplitMix64,
    pub(crate) time: u64,
    command: u64,
    event: u64,
    /// With a place for a session that an act adds.
    next_block: [u64; SESSIONS + 1],
    next_urn: [u32; SESSIONS + 1],
    matches: Vec<Vec<Match>>,
    /// Books kept by their changes alone, each from its own event on.
    clients: Vec<(Seq, [Levels; 2])>,
}

const SESSIONS: usize = 4;
const SYMBOLS: u64 = 5;

impl Day {
    pub(crate) fn new(seed: u64) -> Day {
        Day::with(seed, |_| {})
    }

    /// `change`: what its Genesis has otherwise than the configuration.
    pub(crate) fn with(seed: u64, change: impl FnOnce(&mut Genesis)) -> Day {
        let text = include_str!("../../../../rialto.toml");
        // Each session stands for many traders.
        let text = text.replacen("[venue]\n", "[venue]\nself_match = \"none\"\n", 1);
        let mut config = Config::parse(Path::new("rialto.toml"), &text).unwrap();
        config.sessions.truncate(SESSIONS);
        let begin = 1_772_809_200_000_000_000;
        let mut genesis = config.genesis(Nanos(begin), b'A', seed);
        change(&mut genesis);
        let exchange = Exchange::new(&genesis).unwrap();
        let count = genesis.symbols_max();
        let mut day = Day {
            records: Records::new("2026-03-06", genesis, &BTreeMap::new()),
            random: SplitMix64::new(seed),
            time: begin,
            command: 0,
            event: 0,
            next_block: [1; SESSIONS + 1],
            next_urn: [1; SESSIONS + 1],
            matches: (0..count).map(|_| Vec::new()).collect(),
            clients: (0..count).map(|_| Default::default()).collect(),
            log: Vec::new(),
            exchange,
        };
        let stored = day.exchange.stored_genesis().clone();
        day.apply(&Command::Genesis(stored.bytes()));
        for session in 0..SESSIONS {
            day.apply(&Command::Login(Login::plain(SessionSlot(session as u16), 1, Nanos(begin))));
        }
        day
    }

    fn below(&mut self, n: u64) -> u64 {
        self.random.draw() % n
    }

    pub(crate) fn apply(&mut self, command: &Command<'_>) {
        self.command += 1;
        let mut events: Vec<Event> = Vec::new();
        self.exchange.apply(Seq(self.command), Nanos(self.time), command, &mut events);
        for event in &events {
            self.event += 1;
            self.records.apply(Seq(self.event), Nanos(self.time), event);
            self.log.push((Seq(self.event), Nanos(self.time), *event));
            if let EventBody::Executed(e) = &event.body
                && !e.is_first()
            {
                let is_shown = matches!(self.log[self.log.len() - 2].2.body, EventBody::Executed(first) if first.liquidity == b'A');
                self.matches[usize::from(e.locate.0) - 1].push(Match {
                    time: self.time,
                    price: e.price.0,
                    shares: e.quantity.0.into(),
                    number: e.match_number,
                    aggressor: is_shown.then_some(e.side),
                });
            }
            if let EventBody::Broken(e) = &event.body {
                self.matches[usize::from(e.locate.0) - 1].retain(|m| m.number != e.match_number);
            }
        }
    }

    fn send(&mut self, session: usize, body: MessageBody) {
        let head = MessageHead {
            session: SessionSlot(session as u16),
            verdict: Verdict::Ok as u8,
            body: match body {
                MessageBody::Enter(_) => body::ENTER,
                MessageBody::EnterWith(..) => body::ENTER_WITH,
                MessageBody::Replace(_) => body::REPLACE,
                MessageBody::MassCancel(_) => body::MASS_CANCEL,
                MessageBody::SwitchEntry(_) => body::SWITCH_ENTRY,
                _ => body::CANCEL,
            },
            generation: 1,
            client_seq: self.next_block[session],
            received: Nanos(self.time),
        };
        self.next_block[session] += 1;
        self.apply(&Command::Message(head, body));
    }

    /// One random message: few prices and sizes, so that orders meet.
    pub(crate) fn step(&mut self) {
        self.time += self.below(3) * self.below(40) * 1_000_000_000 / 7;
        let session = self.below(SESSIONS as u64) as usize;
        let urn = self.next_urn[session];
        let recent = Urn(urn.saturating_sub(1 + self.below(20) as u32).max(1));
        let price = 100_000 + self.below(12) * 100;
        let quantity = Quantity(1 + self.below(30) as u32);
        let symbol = self.below(SYMBOLS) as usize;
        let tif = if self.below(5) == 0 { b'3' } else { b'0' };
        let body = match self.below(10) {
            0..=5 => MessageBody::Enter(Enter {
                urn: Urn(urn),
                quantity,
                price,
                symbol: self.exchange.genesis().symbols[symbol].symbol,
                account: Alpha::BLANK,
                min_quantity: Quantity(0),
                cl_ord_id: Alpha::BLANK,
                side: if self.below(2) == 0 { b'B' } else { b'S' },
                tif,
                display: b'Y',
                capacity: b'P',
                iso: b'N',
                cross: b'N',
                flags: 0,
                group: [0; 2],
                zero: 0,
            }),
            6 | 7 => MessageBody::Replace(Replace {
                old_urn: recent,
                urn: Urn(urn),
                quantity,
                tif: b'0',
                display: b'Y',
                iso: b'N',
                keep_old: 0,
                price,
                cl_ord_id: Alpha::BLANK,
                zero_tail: [0; 2],
            }),
            _ => {
                let quantity = Quantity(self.below(3) as u32 * 5);
                MessageBody::Cancel(Cancel { urn: recent, quantity })
            }
        };
        self.next_urn[session] += 1;
        self.send(session, body);
    }

    pub(crate) fn rows(&self, locate: Locate, side: Side) -> Vec<Row> {
        let levels = self.exchange.levels(locate, side);
        levels.map(|level| (level.price.0, level.quantity, level.count)).collect()
    }

    fn check_books(&mut self) {
        let open = self.records.market.open_orders().iter().map(|&count| u64::from(count));
        assert_eq!(open.sum::<u64>(), u64::from(self.exchange.open_orders()));
        for locate in (1..=SYMBOLS as u16).map(Locate) {
            let book = &self.records.market.symbol(locate).unwrap().book;
            for side in [Side::Buy, Side::Sell] {
                let own = book.levels(side).map(|(price, l)| (price.0, l.shares, l.orders));
                assert_eq!(own.collect::<Vec<_>>(), self.rows(locate, side), "{locate:?} {side:?}");
            }
        }
    }

    /// A client that knew the book some events ago knows it again from the changes.
    fn check_changes(&mut self) {
        let locate = Locate(1 + self.below(SYMBOLS) as u16);
        let expected = [Side::Buy, Side::Sell].map(|side| self.rows(locate, side));
        let book = &self.records.market.symbol(locate).unwrap().book;
        let (known, sides) = &mut self.clients[usize::from(locate.0) - 1];
        let changes = book.changes(*known).expect("fewer changes than are remembered");
        *known = self.records.seq();
        for ((side, levels), (side_of, expected)) in
            sides.iter_mut().zip(changes).zip([Side::Buy, Side::Sell].into_iter().zip(expected))
        {
            for (price, level) in levels {
                match level.orders {
                    0 => side.remove(&price.0),
                    _ => side.insert(price.0, (level.shares, level.orders)),
                };
            }
            let mut own: Vec<Row> = side.iter().map(|(&p, &(s, o))| (p, s, o)).collect();
            if side_of == Side::Buy {
                own.reverse();
            }
            assert_eq!(own, expected);
        }
    }

    fn check_trades(&self) {
        for (symbol, matches) in self.records.market.symbols().iter().zip(&self.matches) {
            let tape: Vec<_> = symbol.trades.iter().filter(|trade| !trade.busted).collect();
            assert_eq!(tape.len(), matches.len(), "the test has fewer trades than are kept");
            for (trade, m) in tape.iter().zip(matches) {
                let own = (trade.time.0, trade.price.0, u64::from(trade.quantity.0));
                assert_eq!(own, (m.time, m.price, m.shares));
                assert_eq!(trade.aggressor, m.aggressor);
            }
            let figures = &symbol.statistics;
            let prices = || matches.iter().map(|m| Price(m.price));
            assert_eq!(figures.open, prices().next());
            assert_eq!(figures.last, prices().next_back());
            assert_eq!((figures.high, figures.low), (prices().max(), prices().min()));
            assert_eq!(figures.volume, matches.iter().map(|m| m.shares).sum::<u64>());
            let turnover: u64 = matches.iter().map(|m| m.shares * u64::from(m.price)).sum();
            assert_eq!((figures.turnover, figures.trades), (Notional(turnover), tape.len() as u64));
            for (name, seconds, kept) in RESOLUTIONS {
                let length = seconds * 1_000_000_000;
                let mut expected: BTreeMap<u64, Vec<&Match>> = BTreeMap::new();
                for m in matches {
                    expected.entry(m.time / length * length).or_default().push(m);
                }
                let candles = symbol.candles.of(Resolution::of(name).unwrap());
                assert_eq!(candles.len(), expected.len().min(kept));
                for (candle, (start, of)) in candles.iter().rev().zip(expected.iter().rev()) {
                    let prices = || of.iter().map(|m| m.price);
                    assert_eq!(candle.start.0, *start, "{name}");
                    let own = [candle.open.0, candle.high.0, candle.low.0, candle.close.0];
                    let sums = [
                        of[0].price,
                        prices().max().unwrap(),
                        prices().min().unwrap(),
                        of[of.len() - 1].price,
                    ];
                    assert_eq!(own, sums);
                    assert_eq!(candle.volume, of.iter().map(|m| m.shares).sum::<u64>());
                    assert_eq!(candle.trades as usize, of.len());
                }
            }
        }
    }
}

#[test]
fn records_say_what_the_exchange_says() {
    for seed in 0..6 {
        let mut day = Day::new(seed);
        assert_eq!(day.records.state(), TradingState::Closed);
        day.apply(&Command::Phase(Phase::Open));
        assert_eq!(day.records.state(), TradingState::Open);
        for _ in 0..3_000 {
            day.step();
            day.check_books();
            if day.below(10) == 0 {
                day.check_changes();
            }
        }
        assert!(
            day.matches[..SYMBOLS as usize].iter().all(|matches| matches.len() > 50),
            "orders meet"
        );
        day.check_trades();
        day.apply(&Command::Mode(Mode::CancelOnly));
        assert_eq!(day.records.state(), TradingState::CancelsOnly);
        assert_eq!(day.records.state_since(), Some(Nanos(day.time)));
        day.apply(&Command::Mode(Mode::Halt));
        assert_eq!(day.records.state(), TradingState::Halted);
        day.apply(&Command::Mode(Mode::Normal));
        day.apply(&Command::Phase(Phase::Closed));
        assert_eq!(day.records.state(), TradingState::Closed);
        day.apply(&Command::EndOfDay);
        while day.exchange.continue_wanted() {
            day.apply(&Command::Continue);
        }
        day.check_books();
        assert!(day.records.market.symbols().iter().all(|s| s.book.best(Side::Buy).is_none()));
        assert!(day.records.is_over());
    }
}

#[test]
fn books_have_every_order_of_a_full_venue() {
    const ORDERS_MAX: u32 = 20;
    let mut day = Day::with(1, |genesis| genesis.capacities.orders_max = ORDERS_MAX);
    day.apply(&Command::Phase(Phase::Open));
    for _ in 0..3_000 {
        day.step();
        day.check_books();
    }
    let rests_in_the_last_slot = |body: &EventBody| match body {
        EventBody::Accepted(e) => e.on_book == 1 && e.order_ref.0 as u32 == ORDERS_MAX,
        _ => false,
    };
    assert!(day.log.iter().any(|(.., event)| rests_in_the_last_slot(&event.body)));
}

#[test]
fn changes_of_long_ago_are_not_known() {
    let mut book = market::Book::new(4);
    for seq in 1..=10 {
        let (side, price, shares) = (Side::Buy, Price(seq as u32), Quantity(1));
        let kind = market::ChangeKind::Added;
        let change = market::Change { locate: Locate(1), side, price, shares, kind };
        book.change(Seq(seq), &change);
    }
    assert!(book.changes(Seq(5)).is_none());
    let [bids, asks] = book.changes(Seq(6)).unwrap();
    assert_eq!(bids.iter().map(|(price, _)| price.0).collect::<Vec<_>>(), [10, 9, 8, 7]);
    assert!(asks.is_empty());
    assert_eq!(book.changes(Seq(10)).unwrap(), [vec![], vec![]]);
}

/// Companies that have had these tickers on all days.
pub(crate) fn listed(tickers: &[&str]) -> companies::Companies {
    let symbols = tickers.iter().map(|ticker| Symbol::new(ticker).unwrap());
    companies::Companies::new(
        &Default::default(),
        (crate::common::values::Day::LAST, symbols),
        |_| [],
    )
}
