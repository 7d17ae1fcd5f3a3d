//! Acts in stored days: what the next day has of them, and what the commands that read a day show.

use super::market::*;
use super::trade;
use crate::program::rialto;
use crate::venue::world::*;
use rialto::exchange::act::*;
use rialto::exchange::command::kind;
use rialto::exchange::roster::Roster;
use rialto::store::{CommitPolicy, LogIndex};
use rialto::types::*;
use rialto::wire::ouch;
use rialto::wire::ouch::{GoodTill, Instructions};
use rialto_base::types::units::{HOUR, MS, SECOND};
use serde_json::Value;

fn with_room() -> Settings {
    settings()
        .set("capacity.spare_symbols", 1)
        .set("capacity.spare_accounts", 1)
        .set("capacity.acts_max", 99)
}

fn name<const N: usize>(text: &str) -> Alpha<N> {
    Alpha::new(text).unwrap()
}

/// The process dies with these acts in its command log, and starts again.
fn act(world: &mut World, deeds: &[Deed]) {
    world.kill();
    let now = world.now();
    let day = world.open_logs(now);
    let log = day.log(LogIndex::Command);
    let mut writer = log.writer(&log.recover().unwrap()).unwrap();
    for deed in deeds {
        let (id, why) = (writer.next_seq().0, Why::new("a test").unwrap());
        let act = Act {
            id,
            by: name("ANNA"),
            member: name(""),
            lapse_seconds: 0,
            deed: deed.pack(),
            why,
        };
        writer.append(kind::ACT, 0, now, 1, Act::SIZE, |out| act.put(out)).unwrap();
    }
    CommitPolicy::Memory.advance(day.control(), LogIndex::Command);
    drop(writer);
    drop(day);
    world.start().unwrap();
    world.run(100 * MS);
}

fn next_morning(world: &mut World) -> Roster {
    world.firms.clear();
    world.skip_to(MIDNIGHT.plus(17 * HOUR));
    world.roll_off();
    world.clock.set(MIDNIGHT.plus(33 * HOUR));
    world.start().unwrap();
    Roster::of(&world.venue().genesis)
}

/// What the program prints; it must end with `code`.
#[track_caller]
fn run(world: &World, arguments: &str, code: i32) -> String {
    let arguments: Vec<&str> = arguments.split(' ').collect();
    let output = rialto(world.disk.home(), &arguments).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "{part}\n{text}"));
}

/// [`trade`]; NEWC is added and trades; FIRM00 replaces its first order, and an operator cancels it.
fn busy_day() -> World {
    let mut world = open_market(&with_room());
    // For the commands. They refuse the published keys beside an address of a network.
    with_room().set("gateway.listen", "127.0.0.1:9000").write(world.disk.home());
    trade(&mut world);
    let (symbol, account) = (symbol("NEWC"), name("N1"));
    let (price_min, price_max, reference) = (Price(100), Price(100_0000), Price(0));
    let deeds = [
        Deed::AddSymbol {
            symbol,
            tick: 100,
            lot: 1,
            price_min,
            price_max,
            protection: 0,
            band: 0,
            reference,
        },
        Deed::AddAccount {
            account,
            firm: name("F00"),
            bounds: Bounds::default(),
            verified: true,
            number: AccountNumber::NONE,
        },
        Deed::Deposit { account, symbol, amount: 5, id: name("wire-1") },
        Deed::Deposit { account: name("A00"), symbol, amount: 100, id: name("wire-2") },
        Deed::Withdraw { account: name("A01"), symbol: name(""), amount: 7, id: name("wire-3") },
        Deed::Restrict {
            target: Target::Firm(name("F01")),
            symbol: name("MSFT"),
            on: true,
            own: false,
        },
        Deed::Split { symbol, new: 3, old: 2 },
    ];
    act(&mut world, &deeds);
    world.firms[0].broker.send(&order(Side::Sell, "NEWC", 11, 9_0000)).unwrap();
    world.firms[0].broker.send(ouch::Replace::new(Urn(1), Quantity(400), Price(52_0000))).unwrap();
    world.run(SECOND);
    world.firms[1].broker.send(&order(Side::Buy, "NEWC", 11, 9_0000)).unwrap();
    let mut refused = order(Side::Buy, "MSFT", 1, 9_0000);
    refused.cl_ord_id = name("my-order");
    world.firms[1].broker.send(&refused).unwrap();
    world.run(SECOND);
    act(&mut world, &[Deed::Cancel { target: Target::Symbol(name("AAPL")) }]);
    world
}

#[test]
fn commands_show_fees_hidden_shares_auctions_busts_and_carried_orders() {
    let settings = with_room()
        .set("orders.icebergs", true)
        .set("orders.hidden", true)
        .set("orders.lasting_max", 10)
        .table("auctions")
        .firm("FEES")
        .account("FEES", "FEES")
        .fees("FEES")
        .set("fees.schedule[ALL].hidden", "0")
        .set("fees.schedule[ALL].auction", "0.001");
    let mut world = open_market(&settings);
    settings.write(world.disk.home());
    let [plain, mut hidden, mut iceberg] = [Instructions::default(); 3];
    hidden.hidden = true;
    (iceberg.peak, iceberg.good_till) = (Some(Quantity(100)), Some(GoodTill::Canceled));
    let enter = |world: &mut World, side: Side, shares, price, how| {
        let order = order(side, "AAPL", shares, price);
        world.firms[usize::from(side == Side::Buy)]
            .broker
            .send(&rialto::client::Order::of_parts(order, how))
            .unwrap();
        world.run(SECOND);
    };
    enter(&mut world, Side::Sell, 100, 50_0000, hidden);
    enter(&mut world, Side::Sell, 300, 50_1000, iceberg);
    enter(&mut world, Side::Buy, 250, 50_1000, plain);
    let symbol = symbol("AAPL");
    let party =
        |fee, account, user| Party { fee, urn: Urn(1), account: name(account), user: name(user) };
    let bust = Deed::Bust {
        number: MatchNumber(1),
        symbol,
        price: Price(50_0000),
        quantity: Quantity(100),
        buyer: party(3_000, "A01", "FIRM01"),
        seller: party(0, "A00", "FIRM00"),
        standing: Standing::NONE,
    };
    act(&mut world, &[bust, Deed::Call { symbol }]);
    enter(&mut world, Side::Buy, 20, 50_1000, plain);
    assert_has(&run(&world, "replay data/2025-01-02 --book AAPL", 0), &["AAPL is in a call"]);
    act(&mut world, &[Deed::Uncross { symbol }]);

    let csv = run(&world, "log data/2025-01-02 --trades --csv", 0);
    let columns = |line: &str| {
        let fields: Vec<_> = line.split(',').collect();
        [1, 4, 5, 10, 11, 12].map(|at| fields[at]).join(",")
    };
    let rows = [
        "match,shares,aggressor,buy_fee,sell_fee,kind",
        "1,100,buyer,0.30,0.00,hidden",
        "2,100,buyer,0.30,-0.20,",
        "3,50,buyer,0.15,-0.10,",
        "1,-100,none,-0.30,0.00,bust",
        "4,20,none,0.02,0.02,re-opening auction",
    ];
    assert_eq!(csv.lines().map(columns).collect::<Vec<_>>(), rows);
    let trades = run(&world, "log data/2025-01-02 --trades", 0);
    assert_has(&trades, &["A01 buys from A00, re-opening auction, fees 0.02 and 0.02", "-100 at"]);
    let found = run(&world, "admin find FIRM00:1", 0);
    assert_has(&found, &[", hidden", "as the hidden resting order", "match 1 is reversed"]);
    let found = run(&world, "admin find FIRM00:2", 0);
    assert_has(&found, &["peak 100", "new peak", "fee -0.20", "in the re-opening auction"]);
    let reference = found.split("accepted   reference ").nth(1).unwrap().split(',').next().unwrap();
    let history = run(&world, &format!("replay data/2025-01-02 --verify --order {reference}"), 0);
    assert_has(&history, &["Conditioned", "Restated", "rests: 130 open at 50.10"]);
    assert_has(&run(&world, "replay data/2025-01-02 --account A00", 0), &["sell 130 AAPL"]);

    next_morning(&mut world);
    world.run(SECOND);
    let carried = format!("carried over, with reference {reference} on the day before");
    assert_has(&run(&world, "admin find FIRM00:1", 0), &[&carried, "account A00", "100 at 50.10"]);
}

#[test]
fn the_next_day_begins_with_what_acts_have_changed() {
    let mut world = busy_day();
    assert!(!world.venue().facts.configuration_differs);
    let added = "Add symbol NEWC, tick 0.01";
    let restricted = "Restrict MSFT for firm F01 (ANNA, 2025-01-02 09:00 UTC, \"a test\"): the \
                      configuration says allowed";
    assert_has(&run(&world, "config check", 0), &["acts that count before", added, restricted]);
    let log = run(&world, "log data/2025-01-02 --no-ticks", 0);
    assert_has(
        &log,
        &[
            "by ANNA: Deposit 5 NEWC to account N1 (id wire-1), why \"a test\"",
            "Acted by ANNA: done",
        ],
    );
    assert_has(&log, &["barred \"the symbol is restricted", "Swept act"]);
    let trade = log.lines().rfind(|line| line.contains(" Rested ") || line.contains("Replaced"));
    let from = trade.unwrap().split("event ").nth(1).unwrap().split(' ').next().unwrap();
    let trades = run(&world, &format!("log data/2025-01-02 --trades --from {from}"), 0);
    assert_has(&trades, &["NEWC", "A01 buys (aggressor) from A00"]);
    assert_has(
        &run(&world, "replay data/2025-01-02 --verify --account N1", 0),
        &["NEWC", "5 free"],
    );

    let roster = next_morning(&mut world);
    assert_has(&run(&world, "days verify 2025-01-02", 0), &["good"]);
    let closing = std::fs::read_to_string(world.day(TODAY).join("closing")).unwrap();
    assert_has(
        &closing,
        &["\naction\tNEWC\t3\t2\t0.0000\t9.0000\tdone\n", "\tN1\tNEWC\t5\t7\t0.0000\t3.0000\n"],
    );
    let opening = opening(&world.venue().genesis);
    assert_eq!(opening["N1"], (3_0000, [("NEWC".into(), 7)].into()));
    assert_eq!((opening["A00"].1["NEWC"], opening["A01"].1["NEWC"]), (133, 16));
    assert_eq!(roster.symbols[2].reference, Price(6_0000));
    world.run(SECOND);
    world.kill();
    world.start().unwrap();
    assert!(world.venue().facts.changes.is_empty() && world.venue().facts.ignored.is_empty());
}

#[test]
fn a_key_that_was_configured_during_the_day_and_then_replaced_stays_replaced() {
    let with_key = |byte: u8| with_room().set("session[FIRM00].key", [byte; 32]);
    for (tomorrow, stays_replaced) in [(0xaa, true), (0xbb, false)] {
        let mut world = open_market(&with_room());
        world.firms.clear();
        world.configure(&with_key(0xaa));
        act(&mut world, &[]);
        act(&mut world, &[Deed::NewKey { user: name("FIRM00"), key: 0 }]);
        world.configure(&with_key(tomorrow));
        assert_eq!(next_morning(&mut world).sessions[0].key != 0, stays_replaced);
    }
}

#[test]
fn a_day_without_room_continues_when_the_configuration_gets_some() {
    let mut world = open_market(&settings());
    trade(&mut world);
    world.kill();
    world.configure(&with_room().set("firm[F00].collar_percent", 5));
    world.start().unwrap();
    assert_has(&world.venue().facts.changes[0], &["capacity.acts_max; changed firms F00"]);
    assert_eq!(next_morning(&mut world).firms[0].controls.venue.of(Limit::Collar), 5_0000);
}

#[test]
fn find_shows_the_way_of_an_order_by_each_of_its_ids() {
    let mut world = busy_day();
    let find = |world: &World, id: &str| -> Value {
        serde_json::from_str(&run(world, &format!("admin find {id} --json"), 0)).unwrap()
    };
    let each = |list: &Value, key: &str| {
        let texts = list.as_array().unwrap().iter().map(|item| item[key].as_str().unwrap());
        texts.collect::<Vec<_>>().join(" ")
    };
    let steps = find(&world, "FIRM00:1")["found"][0]["steps"].clone();
    let stages =
        "received sequenced accepted executed executed received sequenced replaced canceled act";
    assert_eq!(each(&steps, "stage"), stages);
    assert_has(
        &each(&steps, "text"),
        &["sell 300 AAPL at 50.00", "250 shares by an operator", "by ANNA"],
    );
    assert!(steps[2]["report"] == 2 && steps[2]["feed"].is_u64(), "{steps}");
    let reference = steps[7]["text"].as_str().unwrap().split([' ', ':']).nth(4).unwrap();
    let execution = format!("{TODAY}.{}", steps[3]["event"]);
    // 20,090 days since 1970.
    let trade = (20_090 * 26 * 10_000_000_000u64 + 2).to_string();
    let ids =
        ["FIRM00:4", reference, "20250102-0041-8000-8000-000000000004", &execution, &trade, "1"];
    for id in ids {
        assert_eq!(find(&world, id)["found"][0]["steps"], steps, "{id}");
    }
    assert_eq!(each(&find(&world, "1")["found"], "name"), "FIRM00:1 FIRM01:1", "both sides");
    assert_has(&run(&world, "admin find my-order", 0), &["rejected", "the symbol is restricted"]);
    assert_has(&run(&world, "admin find wire-3", 0), &["Withdraw 0.0007 from account A01"]);
    let number = steps[9]["command"].to_string();
    assert_has(&run(&world, &format!("admin find {number}"), 0), &["Cancel the orders of AAPL"]);

    // A long chain is cut in its middle, and many orders with one id at their end.
    let mut quote = order(Side::Buy, "AAPL", 1, 1_0000);
    quote.cl_ord_id = name("same");
    for _ in 0..25 {
        world.firms[0].broker.send(&quote).unwrap();
    }
    for urn in 29..229 {
        world.run(MS);
        let replace = ouch::Replace::new(Urn(urn), Quantity(urn), Price(1_0000));
        world.firms[0].broker.send(replace).unwrap();
    }
    world.run(SECOND);
    assert_has(&run(&world, "admin find same", 0), &["not shown: 5 more uses"]);
    let chain = run(&world, "admin find FIRM00:100", 0);
    assert_has(
        &chain,
        &["order FIRM00:29", "steps are not shown", "by order 100,", "by order 229,"],
    );

    next_morning(&mut world);
    world.run(SECOND);
    assert_has(&run(&world, "admin find my-order", 1), &["nothing in 2025-01-03"]);
    assert_has(&run(&world, "admin find my-order --day 2025-01-02", 0), &["rejected"]);
    assert_eq!(find(&world, &trade)["found"][0]["steps"], steps);
}

#[test]
fn a_day_that_is_given_up_leaves_its_acts_and_splits_once() {
    for (hours, shares) in [(1, 100_000), (24, 200_000)] {
        let mut world = open_market(&with_room());
        world.firms.clear();
        let split = Deed::Split { symbol: name("AAPL"), new: 2, old: 1 };
        act(&mut world, &[split, Deed::Block { firm: name("F01"), cancel: false, own: false }]);
        world.run(2 * SECOND);
        world.kill();
        std::fs::remove_dir_all(world.hot()).unwrap();
        world.configure(&with_room().set("venue.incarnation", "B"));
        world.clock.advance(hours * HOUR);
        world.start().unwrap();
        let genesis = &world.venue().genesis;
        assert_eq!(genesis.incarnation, b'B');
        assert!(Roster::of(genesis).firms[1].blocked());
        assert_eq!(opening(genesis)["A00"].1["AAPL"], shares);
        if hours == 1 {
            assert!(next_morning(&mut world).firms[1].blocked());
            assert_eq!(opening(&world.venue().genesis)["A00"].1["AAPL"], 200_000);
        }
    }
}
