//! Orders, volumes and prices from day to day: an exchange, its closing file, and the next Genesis.

use super::*;
use crate::day::{carry::carry, changes};
use rialto_base::testing::MustReplace;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::act::{Act, Deed, Limit, Target, Why};
use rialto_exchange::command::*;
use rialto_exchange::event::{Event, EventBody};
use std::path::Path;

const DATE: u64 = 20_000;
const FEES: &str = r#"
[[account]]
name = "FEES"
firm = "BRVO"
[fees]
account = "FEES"
period_days = 2
[[fees.schedule]]
name = "ALL"
remove = "0.003"
tiers = [{ from_shares = 40, remove = "0.002" }, { from_shares = 41, remove = "0.001" }]
"#;

fn text() -> String {
    include_str!("../../../../rialto.toml").must_replace("orders_max = 200000", "orders_max = 99")
        + FEES
}

fn config(text: &str) -> Config {
    Config::parse(Path::new("x.toml"), text).unwrap_or_else(|error| panic!("{error}"))
}

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

struct Day {
    exchange: Exchange,
    seq: u64,
}

impl Day {
    fn of(genesis: &Genesis) -> Day {
        let mut day = Day { exchange: Exchange::new(genesis).unwrap(), seq: 0 };
        day.apply(&Command::Genesis(&genesis.encode()));
        day
    }

    /// 40 ALPH trade at 10.00. Good till canceled stay: 60 of ALFA02, 7 of ALFA01 behind them, and 5 BETA of BRVO01.
    fn traded() -> Day {
        let mut day = Day::of(&config(&text()).genesis_of(DATE, Nanos(0), b'A', 1));
        day.apply(&Command::Phase(Phase::Open));
        for (session, side, shares, symbol, tif) in [
            (1, b'B', 100, "ALPH", GOOD_TILL_CANCELED),
            (0, b'B', 7, "ALPH", GOOD_TILL_CANCELED),
            (3, b'S', 40, "ALPH", b'0'),
            (2, b'S', 5, "BETA", GOOD_TILL_CANCELED),
        ] {
            let session = SessionSlot(session);
            day.apply(&Command::Login(Login::plain(session, 1, Nanos(0))));
            let enter = Enter {
                urn: Urn(1),
                quantity: Quantity(shares),
                price: 10_0000,
                symbol: name(symbol),
                account: name(""),
                min_quantity: Quantity(0),
                cl_ord_id: name("MINE"),
                side,
                tif,
                display: b'Y',
                capacity: b'A',
                iso: b'N',
                cross: b'N',
                flags: 0,
                group: [0; 2],
                zero: 0,
            };
            let head = MessageHead {
                session,
                verdict: Verdict::Ok as u8,
                body: body::ENTER,
                generation: 1,
                client_seq: 1,
                received: Nanos(0),
            };
            day.apply(&Command::Message(head, MessageBody::Enter(enter)));
        }
        day
    }

    fn apply(&mut self, command: &Command) {
        self.seq += 1;
        self.exchange.apply(Seq(self.seq), Nanos(self.seq), command, &mut Vec::<Event>::new());
    }

    fn act(&mut self, deed: Deed) {
        let (by, member, why) = (name("ANNA"), name(""), Why::new("a test").unwrap());
        let act = Act { id: self.seq, by, member, lapse_seconds: 0, deed: deed.pack(), why };
        self.apply(&Command::Act(&act.bytes()));
        assert!(self.exchange.acts().records().last().unwrap().is_done(), "{deed}");
    }

    fn end(&mut self) -> Closing {
        self.apply(&Command::EndOfDay);
        while !self.exchange.day_over() {
            self.apply(&Command::Continue);
        }
        let closing = Closing::of(&self.exchange, Seq(self.seq));
        assert_eq!(Closing::decode(&closing.encode()).as_ref(), Ok(&closing));
        closing
    }
}

fn next(closing: &Closing, text: &str, date: u64) -> (Genesis, ActNotes) {
    let (config, mut notes) = (config(text), ActNotes::default());
    let genesis = carry(&config, closing, config.genesis_of(date, Nanos(0), b'A', 1), &mut notes);
    let genesis = genesis.unwrap();
    assert_eq!(Genesis::decode(&genesis.encode()).as_ref(), Ok(&genesis));
    assert_eq!(changes::since(&genesis, &config), [""; 0], "what is carried is no change");
    (genesis, notes)
}

/// User and open shares of each order, after the day has begun.
fn open(genesis: &Genesis) -> Vec<String> {
    let user = |carried: &Carried| genesis.sessions[usize::from(carried.session.0)].user;
    let orders = Day::of(genesis).exchange.lasting();
    orders.iter().map(|one| format!("{} {}", user(one), one.order.quantity.0)).collect()
}

#[test]
fn orders_keep_their_place_and_firms_their_tier_for_the_period() {
    let mut closing = Day::traded().end();
    let file = String::from_utf8(closing.encode()).unwrap();
    assert!(file.contains("\norder\tALFA02\tB 60 ALPH at 10.0000 for account A001\t"), "{file}");
    assert!(file.contains("\nvolume\tALFA\t20000\t40\nvolume\tBRVO\t20000\t40\n"), "{file}");
    // The sessions have other slots.
    let text = text().must_replace("ALFA01", "SWAP").must_replace("ALFA02", "ALFA01");
    let text = text.must_replace("SWAP", "ALFA02");
    for (later, tier) in [(1, "ALL/2"), (2, "ALL/2"), (3, "ALL")] {
        let (genesis, _) = next(&closing, &text, DATE + later);
        assert_eq!(open(&genesis), ["ALFA02 60", "ALFA01 7", "BRVO01 5"]);
        assert_eq!(genesis.trading.fees.as_ref().unwrap().of_firm(0).name, name(tier));
        let references: Vec<_> = genesis.references.iter().map(|r| (r.locate, r.price)).collect();
        assert_eq!(references, [(Locate(1), Price(10_0000))]);
        closing = Day::of(&genesis).end();
    }
    assert_eq!(closing.volumes, []);
    assert_eq!(open(&next(&closing, &text, DATE + 91).0), [""; 0], "their last date has passed");
}

#[test]
fn a_day_that_is_given_up_leaves_its_volume_and_no_order() {
    let day = Day::traded();
    let closing = Closing::of(&day.exchange, Seq(day.seq));
    assert_eq!(closing.orders, []);
    assert_eq!(closing.volumes.iter().map(|volume| volume.shares).collect::<Vec<_>>(), [40, 40]);
}

#[test]
fn an_order_ends_when_its_price_means_something_else() {
    let symbol = name("ALPH");
    let (target, limit) = (Target::Symbol(symbol), Limit::Reference);
    for deed in [
        Deed::Split { symbol, new: 2, old: 1 },
        Deed::Dividend { symbol, per_share: Price(100) },
        Deed::SetLimit { target, limit, value: 11_0000, own: false },
    ] {
        let mut day = Day::traded();
        day.act(deed);
        let (genesis, _) = next(&day.end(), &text(), DATE + 1);
        assert_eq!(genesis.trading.lasting.carried.len(), 3, "each gets a report");
        assert_eq!(open(&genesis), ["BRVO01 5"], "{deed}");
    }
}

#[test]
fn the_next_configuration_ends_orders() {
    let (second, _) = next(&Day::traded().end(), &text(), DATE + 1);
    let closing = Day::of(&second).end();
    let alfa = "user = \"ALFA02\"\nfirm = \"ALFA\"\naccount = \"A001\"";
    let moved = "user = \"ALFA02\"\nfirm = \"BRVO\"\naccount = \"B001\"";
    for (old, new, left, cause) in [
        ("lasting_max = 10000", "", &[][..], None),
        ("name = \"ALPH\"", "name = \"ALPH\"\nreference = 5", &["BRVO01 5"], None),
        ("ALFA02", "ALFA03", &["ALFA01 7", "BRVO01 5"], Some("does not exist")),
        (alfa, moved, &["ALFA01 7", "BRVO01 5"], Some("the same firm")),
    ] {
        let (genesis, notes) = next(&closing, &text().must_replace(old, new), DATE + 2);
        assert_eq!(open(&genesis), left, "{new}");
        assert_eq!(notes.orders.len(), usize::from(cause.is_some()));
        assert_eq!(genesis.trading.lasting.carried.len() + notes.orders.len(), 3);
        for (note, cause) in notes.orders.iter().zip(cause) {
            assert!(note.contains("of ALFA02, B 60 ALPH") && note.contains(cause), "{note}");
        }
    }
}

#[test]
fn a_day_that_offers_nothing_still_reports_the_end_of_each_order() {
    let text = text();
    let text = &text[..text.find("[fees]\naccount").unwrap()];
    let (from, to) = (text.find("[orders]").unwrap(), text.find("[admin]").unwrap());
    let (genesis, _) =
        next(&Day::traded().end(), &(text[..from].to_string() + &text[to..]), DATE + 1);
    let (mut exchange, mut events) = (Exchange::new(&genesis).unwrap(), Vec::<Event>::new());
    exchange.apply(Seq(1), Nanos(1), &Command::Genesis(&genesis.encode()), &mut events);
    let canceled = events.iter().filter(|event| matches!(event.body, EventBody::Canceled(_)));
    assert_eq!((canceled.count(), exchange.open_orders()), (3, 0));
    assert_eq!(genesis.trading.volumes, []);
}

#[test]
fn calls_and_breakers_end_with_the_day_and_changed_tables_are_named() {
    let text = text().must_replace("\n[breakers]\n", "\n[breakers]\nuntil = \"15:25\"\n");
    let genesis = config(&text).genesis_of(DATE, Nanos(0), b'A', 1);
    let mut day = Day::of(&genesis);
    day.apply(&Command::Phase(Phase::Open));
    day.act(Deed::Call { symbol: name("ALPH") });
    day.act(Deed::Breaker { level: 3 });
    let next = Day::of(&next(&day.end(), &text, DATE + 1).0).exchange;
    assert_eq!((next.calls(), next.roster().halt), (0, None));
    for (old, new, table) in [
        ("stops = true", "", "[orders]"),
        ("# reopening_seconds", "reopening_seconds", "[auctions]"),
        ("15:25", "15:30", "[breakers]"),
        ("\"0.001\"", "\"0.0015\"", "[fees]"),
    ] {
        let told = changes::since(&genesis, &config(&text.must_replace(old, new)));
        assert!(told[0].ends_with(&format!("From the next day on: {table}")), "{told:?}");
    }
}
