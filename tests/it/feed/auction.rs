//! A day with an auction, hidden shares, a bust, a pause and a breaker, from the exchange itself to `rialto feed`.

use super::command::feed;
use super::*;
use rialto::config::Config;
use rialto::exchange::Exchange;
use rialto::exchange::act::{Act, Deed, Party, Standing, Why};
use rialto::exchange::command::*;
use rialto::exchange::event::{Event, EventBody, Executed};
use rialto::exchange::genesis::{Auctions, Breakers, Pauses, Reference, Room, Trading};
use rialto::subscriber::{BookDigest, MirrorListener, Trade};
use rialto_base::types::units::MS;
use serde_json::{Value, json};
use std::path::Path;

const RELEASE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/93ff9f6");
const ALPH: Locate = Locate(1);

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

#[derive(Default)]
struct Tape(Vec<u64>);

impl MirrorListener for Tape {
    fn on_trade(&mut self, trade: &Trade) {
        self.0.push(trade.shares);
    }
}

struct Day {
    exchange: Exchange,
    venue: KernelVenue,
    commands: u64,
    urn: u32,
    executions: Vec<Executed>,
    mirror: BookMirror,
    tape: Tape,
}

impl Day {
    fn new() -> Day {
        let text = std::fs::read_to_string(format!("{RELEASE}/open-day.toml")).unwrap();
        let config = Config::parse(Path::new("rialto.toml"), &text).unwrap();
        let mut genesis = config.genesis(start(), b'A', 1);
        // The release has read the feed of this version, in which one account's orders could begin a pause.
        genesis.core_version = 5;
        genesis.admin.standing.clear();
        genesis.admin.room = Room { symbols: 0, accounts: 0, sessions: 0, acts: 100 };
        let (locate, price) = (Locate(2), Price(200_000));
        genesis.references = vec![Reference { locate, price, configured: price }];
        genesis.trading = Trading {
            icebergs: true,
            hidden: true,
            stops: true,
            auctions: Some(Auctions { reopening_seconds: 60, spread_ms: 0, extensions_max: 0 }),
            pauses: Pauses { percent: 50_000, symbols: Vec::new(), window_seconds: 300 },
            breakers: Some(Breakers {
                percents: [70_000, 130_000, 200_000],
                halt_seconds: 900,
                weights: vec![(locate, 1)],
                ..Breakers::default()
            }),
            ..Trading::default()
        };
        let mut day = Day {
            exchange: Exchange::new(&genesis).unwrap(),
            venue: KernelVenue::new(1),
            commands: 0,
            urn: 0,
            executions: Vec::new(),
            mirror: BookMirror::default(),
            tape: Tape::default(),
        };
        let stored = day.exchange.stored_genesis().clone();
        day.apply(&Command::Genesis(stored.bytes()));
        day.apply(&Command::Login(Login::plain(SessionSlot(0), 1, start())));
        day
    }

    /// After each command a subscriber has the books that the exchange shows.
    fn apply(&mut self, command: &Command<'_>) {
        self.commands += 1;
        let (rig, mut events) = (&mut self.venue.rig, Vec::<Event>::new());
        self.exchange.apply(Seq(self.commands), rig.now, command, &mut events);
        for event in &events {
            assert!(!matches!(event.body, EventBody::Rejected(_)), "{event:?}");
            if let EventBody::Executed(side) = event.body {
                self.executions.push(side);
            }
        }
        let public = events.iter().filter(|event| event.head.feed != 0);
        let (public, before): (Vec<_>, _) = (public.map(|e| e.body).collect(), rig.said.len());
        rig.command(&public);
        assert_eq!(rig.said.len(), before + public.len());
        for message in &rig.said[before..] {
            self.mirror.apply(message, false, &mut self.tape).unwrap();
        }
        let mut shown = BookDigest::default();
        for side in [Side::Buy, Side::Sell] {
            for order in self.exchange.orders(ALPH, side) {
                shown.order(ALPH, side, order.price, order.order_ref, order.open);
            }
        }
        assert_eq!(self.mirror.digest(), shown.finish(), "{command:?}");
    }

    fn tick(&mut self) {
        self.venue.rig.now = self.venue.rig.now.plus(1_000 * MS);
        self.apply(&Command::Tick);
    }

    /// `cents` 0: a market order on open.
    fn order(&mut self, side: u8, shares: u32, cents: u64, display: u8, conditions: Conditions) {
        self.urn += 1;
        let order = Enter {
            urn: Urn(self.urn),
            quantity: Quantity(shares),
            price: if cents == 0 { Price::MARKET.0.into() } else { cents * 100 },
            symbol: name("ALPH"),
            account: Alpha::BLANK,
            min_quantity: Quantity(0),
            cl_ord_id: Alpha::BLANK,
            side,
            tif: b'0',
            display,
            capacity: b'P',
            iso: b'N',
            cross: if cents == 0 { b'O' } else { b'N' },
            flags: 0,
            group: [0; 2],
            zero: 0,
        };
        let (body, message) = match conditions {
            Conditions::NONE => (body::ENTER, MessageBody::Enter(order)),
            _ => (body::ENTER_WITH, MessageBody::EnterWith(order, conditions)),
        };
        let head = MessageHead {
            session: SessionSlot(0),
            verdict: Verdict::Ok as u8,
            body,
            generation: 1,
            client_seq: self.urn.into(),
            received: self.venue.rig.now,
        };
        self.apply(&Command::Message(head, message));
    }

    fn act(&mut self, deed: Deed) {
        let (id, by, why) = (self.commands, name("ann"), Why::new("a test").unwrap());
        let act = Act { id, by, member: Alpha::BLANK, lapse_seconds: 0, deed: deed.pack(), why };
        self.apply(&Command::Act(&act.bytes()));
    }

    /// What `rialto feed` prints of the first `count` messages.
    fn followed(&mut self, count: usize, arguments: &[&str]) -> String {
        let output = tempfile::NamedTempFile::new().unwrap();
        let count = count.to_string();
        let arguments =
            [&["--from", "1", "--count", &count, "--seconds", "120"], arguments].concat();
        let mut child = feed(&self.venue, output.path(), &arguments);
        while child.try_wait().unwrap().is_none() {
            // The publisher's time runs faster, so that the program soon gets a heartbeat.
            self.venue.rig.now = self.venue.rig.now.plus(20 * MS);
            self.venue.step(self.venue.rig.now);
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        std::fs::read_to_string(output.path()).unwrap()
    }

    /// The number of messages so far.
    fn messages(&self) -> usize {
        self.venue.rig.said.len()
    }
}

/// The day, and the number of its messages while it was in the opening call.
fn play() -> (Day, usize) {
    let mut day = Day::new();
    let (none, peak) = (Conditions::NONE, Conditions { peak: Quantity(100), ..Conditions::NONE });
    day.apply(&Command::Phase(Phase::OpeningCall));
    for (side, shares, cents, display, conditions) in [
        (b'B', 400, 1_005, b'Y', none),
        (b'S', 200, 1_000, b'Y', none),
        (b'S', 300, 1_002, b'Y', peak),
        (b'B', 150, 1_002, b'N', none),
        (b'S', 50, 0, b'Y', none),
        (b'B', 100, 990, b'Y', none),
        (b'S', 70, 1_008, b'N', none),
        (b'S', 500, 1_010, b'Y', peak),
        (b'B', 30, 1_010, b'Y', Conditions { stop: Price(101_000), ..none }),
        (b'S', 10, 1_100, b'Y', none),
    ] {
        day.order(side, shares, cents, display, conditions);
    }
    day.tick();
    let best = day.mirror.bbo(ALPH).unwrap();
    assert!(best.bid.unwrap().price > best.ask.unwrap().price, "{best:?}");
    let imbalance = day.mirror.imbalance(ALPH).unwrap();
    assert_eq!((imbalance.paired, imbalance.near_price), (550, Price(100_200)));
    let in_call = day.messages();

    day.apply(&Command::Phase(Phase::Open));
    day.tick();
    assert_eq!((day.mirror.imbalance(ALPH), &day.tape.0[..]), (None, &[550][..]));

    // The hidden order, a peak and a part of the next one. That triggers the stop.
    day.order(b'B', 200, 1_010, b'Y', none);
    assert_eq!(day.tape.0, [550, 70, 100, 30, 30]);
    let sell = day.executions.iter().position(|side| side.liquidity == b'J').unwrap();
    let (sell, buy) = (day.executions[sell], day.executions[sell + 1]);
    let party = |urn| Party { fee: 0, urn, account: name("A001"), user: name("ALFA01") };
    day.act(Deed::Bust {
        number: sell.match_number,
        symbol: name("ALPH"),
        price: sell.price,
        quantity: sell.quantity,
        buyer: party(buy.urn),
        seller: party(sell.urn),
        standing: Standing::NONE,
    });
    // The offer at 11.00 is outside the band.
    day.order(b'B', 600, 1_100, b'Y', none);
    day.act(Deed::Breaker { level: 1 });
    (day, in_call)
}

#[test]
fn the_command_shows_auctions_and_counts_each_share_once() {
    if !crate::host::loopback() {
        return;
    }
    let (mut day, in_call) = play();
    let book = day.followed(in_call, &["--book", "ALPH"]);
    for part in ["ALPH  in a call", "opening auction: 550 would trade at 10.02\n"] {
        assert!(book.contains(part), "{part} in {book}");
    }
    let lines = day.followed(day.messages(), &["--json"]);
    for part in [
        "V the market halts at index 930.00, 870.00, 800.00",
        "H ALPH Q\n",
        "I ALPH opening auction: 550 would trade at 10.02\n",
        " 200 at 10.02 match 2, counted in Q",
        "Q ALPH opening auction: 550 at 10.02",
        "Q BETA opening auction: no trade",
        "P ALPH 70 at 10.08",
        " is busted",
        "H ALPH P LUDP",
        "J ALPH collars",
        "W the market halts: level 1",
    ] {
        assert!(lines.contains(part), "{part} in {lines}");
    }
    let told: Value = serde_json::from_str(lines.lines().last().unwrap()).unwrap();
    let shares = day.executions.iter().map(|side| u64::from(side.quantity.0)).sum::<u64>() / 2;
    assert_eq!(
        ["digest", "unknown_types", "traded_shares", "busts"].map(|field| told[field].clone()),
        [json!(format!("{:016x}", day.mirror.digest())), json!(0), json!(shares), json!(1)]
    );
}
