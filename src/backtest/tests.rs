use super::*;
use rialto_base::testing::MustReplace;
use rialto_base::types::units::{HOUR, MS, SECOND, US};
use rialto_base::types::*;
use rialto_client::{ClientEvent, Event, FeedEvent, FeedMessage, Lifetime, Order, Report};
use rialto_control::config::Config;
use rialto_control::practice::EXAMPLE;
use rialto_load::recording::{Recording, write_message};
use rialto_replay::replay::{Until, replay};
use rialto_store::DayView;
use std::path::Path;
use tempfile::TempDir;

const TEN: u64 = 10 * HOUR;
const FEES: &str = "[fees]\naccount = \"B001\"\n[[fees.schedule]]\nname = \"ALL\"\nremove = \"0.003\"\nadd = \"-0.002\"\n";

fn alph() -> Symbol {
    Symbol::new("ALPH").unwrap()
}

fn write(dir: &TempDir, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
    let path = dir.path().join(name);
    std::fs::write(&path, content).unwrap();
    path
}

/// A backtest of a command CSV. The times of `rows` are milliseconds after 10:00.
fn of_rows(dir: &TempDir, rows: &[(u64, &str)]) -> Backtest {
    let rows = String::from_iter(rows.iter().map(|(ms, row)| format!("{},{row}\n", TEN + ms * MS)));
    let header = rialto_load::flow::csv::HEADER;
    Backtest::new(Flow::Recorded(write(dir, "flow.csv", format!("{header}\n{rows}"))))
}

fn synthetic(seconds: u64) -> Backtest {
    Backtest::new(Flow::Synthetic { seed: 7, seconds, rate: 200 })
}

fn of_day(dir: &Path) -> Backtest {
    Backtest::new(Flow::Recorded(dir.into()))
}

/// Sends `order` when the feed adds an order of so many shares.
fn reacting(shares: u32, order: Order) -> Engine<'static> {
    Engine::new(move |mut client| {
        while let Some(event) = client.poll(Duration::MAX) {
            if let ClientEvent::Feed(FeedEvent::Message(update)) = event
                && matches!(update.message, FeedMessage::Add(add) if add.quantity.0 == shares)
            {
                client.enter(&order)?;
            }
        }
        Ok(())
    })
}

/// Keeps one order at the best bid of ALPH, and one at the best offer.
fn quoting() -> Engine<'static> {
    Engine::new(|mut client| {
        while client.poll(Duration::MAX).is_some() {
            let Ok(best) = client.feed()?.best_of_others(client.now(), alph()) else { continue };
            for (side, top) in [(Side::Buy, best.bid), (Side::Sell, best.ask)] {
                let own = client.orders()?.live().find(|order| order.side == side).copied();
                match (top.filter(|_| client.is_settled()), own) {
                    (Some(top), None) => {
                        _ = client.enter(&Order::new(side, alph(), 10).limit(top.price))?
                    }
                    (Some(top), Some(own)) if own.price != top.price => {
                        _ = client.cancel(own.urn, 0)?
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    })
}

fn replayed_hash(day: &Path) -> u64 {
    let replayed = replay(&DayView::open(day).unwrap(), Until::End, true, |_, _| {}, |_| {});
    replayed.unwrap().exchange.state_hash()
}

/// The practice venue's configuration, changed by `edit`.
fn config(dir: &TempDir, edit: impl FnOnce(String) -> String) -> PathBuf {
    write(dir, "rialto.toml", edit(EXAMPLE.into()))
}

#[test]
fn a_resting_order_waits_behind_those_that_came_before_it() {
    let dir = TempDir::new().unwrap();
    let rows = [
        (0, "N,1,B,100000,100,"),
        (10, "N,2,B,100000,70,"),
        (20, "I,3,S,100000,100,1"),
        (30, "I,4,S,100000,70,2"),
        (40, "C,1,B,100000,100,"),
        (50, "N,5,S,100500,5,"),
        (60, "I,6,B,100500,5,5"),
    ];
    let backtest = of_rows(&dir, &rows);
    let alone = backtest.run(Vec::new()).unwrap();
    assert_eq!((alone.hits, alone.recorded_executions, alone.matches), (3, 3, 3));

    let outcome =
        backtest.run(vec![reacting(100, Order::buy(alph(), 30).limit(Price(100_000)))]).unwrap();
    assert_eq!((outcome.hits, outcome.recorded_executions, outcome.matches), (2, 3, 4));
    let mut csv = Vec::new();
    outcome.executions_table().write_csv(&mut csv).unwrap();
    outcome.positions_table().write_csv(&mut csv).unwrap();
    let expected = "time_ns,engine,symbol,urn,side,quantity,price,liquidity,fee,position,profit\n\
        36000030000000,TEST01,ALPH,1,buy,30,10.0000,A,0.0000,30,0.0000\n\
        engine,symbol,executions,bought,sold,position,last,fees,profit\n\
        TEST01,ALPH,1,30,0,30,10.0500,0.0000,1.5000\n";
    assert_eq!(String::from_utf8(csv).unwrap(), expected);
}

#[test]
fn a_race_is_won_within_two_latencies() {
    let dir = TempDir::new().unwrap();
    let mut backtest = of_rows(&dir, &[(0, "N,1,S,100000,100,"), (1, "C,1,S,100000,100,")]);
    for (latency_ns, time_ns) in
        [(0, Some(TEN)), (7, Some(TEN + 14)), (500 * US - 1, Some(TEN + MS - 2)), (500 * US, None)]
    {
        backtest.latency = Duration::from_nanos(latency_ns);
        let taker = reacting(
            100,
            Order::buy(alph(), 9).limit(Price(100_000)).lifetime(Lifetime::Immediate),
        );
        let executions = backtest.run(vec![taker]).unwrap().executions;
        assert_eq!(executions.first().map(|it| it.time_ns), time_ns, "{latency_ns}");
    }
}

#[test]
fn equal_runs_are_equal_and_another_latency_is_not() {
    let mut backtest = synthetic(20);
    let first = backtest.run(vec![quoting(), quoting()]).unwrap();
    assert_eq!(first.positions.len(), 2, "{first}");
    assert_eq!(backtest.run(vec![quoting(), quoting()]).unwrap(), first);
    backtest.latency = Duration::from_millis(20);
    let slow = backtest.run(vec![quoting(), quoting()]).unwrap();
    assert_ne!(slow.positions, first.positions);
    assert_ne!(slow.hash, first.hash);
}

#[test]
fn a_kept_day_replays_to_the_hash_and_plays_again_as_a_day_and_as_a_file() {
    let (dir, mut backtest) = (TempDir::new().unwrap(), synthetic(10));
    let in_memory = backtest.run(vec![quoting()]).unwrap();
    backtest.keep = Some(dir.path().join("kept"));
    let kept = backtest.run(vec![quoting()]).unwrap();
    let day = kept.day.unwrap();
    assert_eq!((kept.hash, replayed_hash(&day)), (in_memory.hash, in_memory.hash));
    let refused = backtest.run(Vec::new()).unwrap_err().to_string();
    assert!(refused.ends_with("kept is not empty: name a new directory"), "{refused}");

    assert_eq!(of_day(&day).run(Vec::new()).unwrap().hash, kept.hash);
    let joined = of_day(&day).run(vec![quoting()]).unwrap();
    assert_eq!(
        (joined.positions[0].engine.text().as_str(), joined.flow_rejections.len()),
        ("TEST02", 0)
    );
    // In the place of the first engine, an equal one trades nearly as it did, and not beside it.
    let instead = of_day(&day).run(vec![quoting().as_user(kept.engines[0])]).unwrap();
    assert_eq!(instead.matches, kept.matches);

    let (mut recording, mut file) = (Recording::open(&day, None).unwrap(), Vec::new());
    while recording
        .read(&mut |_, message: &[u8], _| write_message(&mut file, message).unwrap())
        .unwrap()
    {}
    let of_itch =
        Backtest::new(Flow::Recorded(write(&dir, "day.itch", file))).run(Vec::new()).unwrap();
    assert_eq!(
        [of_itch.hits, of_itch.recorded_executions, of_itch.shares],
        [kept.matches, kept.matches, kept.shares]
    );
}

#[test]
fn a_long_flow_uses_its_logs_again() {
    let backtest = Backtest::new(Flow::Synthetic { seed: 1, seconds: 10, rate: 35_000 });
    let outcome = backtest.run(Vec::new()).unwrap();
    assert!(outcome.commands > 349_000 && outcome.flow_rejections.is_empty(), "{outcome}");
}

#[test]
fn timers_go_by_the_virtual_clock_and_every_kind_of_loop_ends() {
    let (mut waited, mut saw_end) = (0, false);
    let waiter = Engine::new(|mut client| {
        while !client.is_settled() || client.poll(Duration::ZERO).is_some() {
            client.poll(Duration::ZERO);
        }
        let before = client.now();
        assert_eq!(client.poll(Duration::from_micros(123_456)), None);
        waited = client.now().since(before);
        while !client.has_ended() {
            saw_end |= client.poll(Duration::ZERO) == Some(ClientEvent::Session(Event::EndOfDay));
        }
        Ok(client.close()?)
    });
    let endless = Engine::new(|mut client| {
        loop {
            client.poll(Duration::from_millis(1));
        }
    });
    let dir = TempDir::new().unwrap();
    of_rows(&dir, &[(0, "N,1,B,100000,100,")]).run(vec![waiter, endless]).unwrap();
    assert_eq!((waited, saw_end), (123_456 * US, true));
}

#[test]
fn it_ends_although_orders_are_on_their_way() {
    let restless = Engine::new(|mut client| {
        while !client.has_ended() {
            client.poll(Duration::from_millis(50));
            let _ = client.enter(&Order::buy(alph(), 1).limit(Price(100)));
        }
        Ok(())
    });
    let mut backtest = synthetic(2);
    backtest.latency = Duration::from_millis(400);
    assert!(backtest.run(vec![restless]).is_ok());
}

#[test]
fn a_backtest_that_fails_keeps_no_day() {
    let (dir, mut backtest) = (TempDir::new().unwrap(), synthetic(2));
    backtest.keep = Some(dir.path().into());
    assert!(backtest.run(vec![Engine::new(|_| Err("broken".into()))]).is_err());
    assert!(backtest.run(Vec::new()).unwrap().day.is_some());
}

#[test]
fn an_engine_that_fails_ends_the_backtest_and_one_that_leaves_loses_its_orders() {
    let failing = Engine::new(|_| Err("out of luck".into()));
    let error = synthetic(5).run(vec![quoting(), failing]).unwrap_err();
    assert_eq!(error.to_string(), "engine TEST02: out of luck");

    let leaving = Engine::new(|mut client| {
        while client.poll(Duration::MAX) != Some(ClientEvent::Session(Event::Ready)) {}
        client.enter(&Order::buy(alph(), 1).limit(Price(100_000)))?;
        while client.orders()?.live().len() == 0 || !client.is_settled() {
            client.poll(Duration::from_millis(1));
        }
        Ok(())
    });
    let dir = TempDir::new().unwrap();
    assert_eq!(of_rows(&dir, &[(0, "I,1,S,100000,1,")]).run(vec![leaving]).unwrap().matches, 0);
}

#[test]
fn a_configuration_brings_its_fees_limits_and_throttle() {
    let dir = TempDir::new().unwrap();
    let mut backtest = of_rows(&dir, &[(0, "N,1,S,100000,200000,")]);
    let rate = |text: String| {
        text.must_replace("user = \"ALFA01\"", "user = \"ALFA01\"\nrate = 10\nburst = 3")
    };
    backtest.config = Some(config(&dir, |text| rate(text) + FEES));
    let mut rejected = Vec::new();
    let engine = Engine::new(|mut client| {
        while client.poll(Duration::MAX).is_some() && client.now().0 % (24 * HOUR) < TEN {}
        for shares in [100, 100_001, 100, 100] {
            client.enter(&Order::buy(alph(), shares).limit(Price(100_000)))?;
        }
        while let Some(event) = client.poll(Duration::MAX) {
            if let ClientEvent::Session(Event::Report(update)) = event
                && let Report::Rejected(_) = update.report
            {
                rejected.push(update.summary().reject_reason);
            }
        }
        Ok(())
    });
    let outcome = backtest.run(vec![engine.as_user(User::new("ALFA01").unwrap())]).unwrap();
    assert_eq!((rejected.len(), rejected[1]), (2, RejectReason::PortRate as u16), "{outcome}");
    assert_eq!(outcome.engine_rejections.len(), 2);
    let position = outcome.positions[0];
    assert_eq!((position.shares(), position.fees, position.profit()), (200, 6_000, -6_000));
}

#[test]
fn bad_settings_are_named() {
    let dir = TempDir::new().unwrap();
    let error = |backtest: &Backtest, engines| backtest.run(engines).unwrap_err().to_string();
    let mut backtest = of_rows(&dir, &[]);
    assert!(error(&backtest, Vec::new()).ends_with("flow.csv has no orders"));
    backtest = of_rows(&dir, &[(0, "N,1,B,100000,100,"), (1, "N,2,B,ten,100,")]);
    assert!(error(&backtest, Vec::new()).contains("flow.csv line 3: price_e4"));
    backtest = of_rows(&dir, &[(1_700_000_000 * SECOND / MS, "N,1,B,100000,100,")]);
    assert!(error(&backtest, Vec::new()).ends_with("times must count nanoseconds since midnight"));
    backtest = synthetic(1);
    let stranger = quoting().as_user(User::new("NOBODY").unwrap());
    assert_eq!(error(&backtest, vec![stranger]), "the day does not begin with a user NOBODY");
    backtest.config = Some(config(&dir, |text| text));
    backtest.symbols = vec![Symbol::new("AAPL").unwrap()];
    assert!(
        error(&backtest, Vec::new())
            .starts_with("the configuration has no symbol AAPL, but ALPH, BETA")
    );
    backtest = synthetic(600);
    backtest.is_interrupted = || true;
    assert_eq!(error(&backtest, vec![quoting()]), "interrupted");
}

/// A day of the practice venue: ALFA01 leaves an order at 9.99 for the next day, and sells 100 shares at 10.01 to BRVO01.
fn practice_day(dir: &TempDir) -> PathBuf {
    let sending = |user: &str, orders: Vec<Order>| {
        let mut session = BrokerConfig::new(User::BLANK, [0; 32], Vec::new());
        session.cancel_on_disconnect = false;
        let engine = Engine::new(move |mut client| {
            while client.poll(Duration::MAX) != Some(ClientEvent::Session(Event::Ready)) {}
            orders.iter().try_for_each(|order| client.enter(order).map(drop))?;
            while client.poll(Duration::MAX).is_some() {}
            Ok(())
        });
        engine.with_session(session).as_user(User::new(user).unwrap())
    };
    let lasting = Order::buy(alph(), 5).limit(Price(99_900)).lifetime(Lifetime::TillCanceled);
    let [sell, buy] =
        [Side::Sell, Side::Buy].map(|side| Order::new(side, alph(), 100).limit(Price(100_100)));
    let mut backtest = of_rows(dir, &[(0, "C,1,B,100000,100,")]);
    (backtest.config, backtest.keep) =
        (Some(config(dir, |text| text)), Some(dir.path().join("days")));
    let outcome =
        backtest.run(vec![sending("ALFA01", vec![lasting, sell]), sending("BRVO01", vec![buy])]);
    outcome.unwrap().day.unwrap()
}

#[test]
fn a_rehearsal_finds_what_a_configuration_changes_and_nothing_else() {
    let dir = TempDir::new().unwrap();
    let day = practice_day(&dir);
    // The firms of the backtest's flow must stay: their accounts have money.
    let flow = String::from_iter([1, 2].map(|n| {
        format!(
            "[[firm]]\nname = \"F0{n}\"\n[[account]]\nname = \"F0{n}\"\nfirm = \"F0{n}\"\n\
             [[session]]\nuser = \"FLOW0{n}\"\nfirm = \"F0{n}\"\naccount = \"F0{n}\"\nallow = [\"127.0.0.1\"]\nservices = true\n"
        )
    }));
    let rehearse = |edit: &dyn Fn(String) -> String| {
        let config = Config::load(&config(&dir, |text| edit(text) + &flow)).unwrap();
        rehearsal::rehearse(&day, &config, false).unwrap()
    };
    let same = rehearse(&|text| text);
    assert!(same.is_empty() && same.to_string().starts_with("no difference in "), "{same}");
    let first_symbol = "[[symbol]]\nname = \"ALPH\"";
    let reordered = rehearse(&|text| {
        let text =
            text.must_replace(first_symbol, &format!("[[symbol]]\nname = \"NEW\"\n{first_symbol}"));
        text.replace("ALFA01", "ALFAXX").replace("ALFA02", "ALFA01")
    });
    assert!(reordered.is_empty(), "{reordered}");

    let fees = rehearse(&|text| text + FEES);
    let changes =
        Vec::from_iter(fees.fees.iter().map(|(firm, fee)| (firm.text(), fee.day, fee.rehearsal)));
    assert_eq!(changes, [("ALFA".into(), 0, -2_000), ("BRVO".into(), 0, 3_000)]);
    assert_eq!((fees.first, fees.trades.len(), fees.not_carried.len()), (None, 0, 0));

    let coarse = rehearse(&|text| text.must_replace("tick = \"0.01\"", "tick = \"0.05\""));
    assert_eq!(
        Vec::from_iter(coarse.rejections.values().map(|it| (it.day, it.rehearsal))),
        [(0, 3)]
    );
    assert_eq!(coarse.trades[&alph()].day, rehearsal::Trades { matches: 1, shares: 100 });
    assert_eq!(
        coarse.closes[&alph()],
        rehearsal::Pair { day: Some(Price(100_100)), rehearsal: None }
    );
    assert!(
        matches!(&coarse.not_carried[..], [it] if it.contains("of ALFA01, buy 5 ALPH at 9.99")),
        "{coarse}"
    );

    let without = rehearse(&|text| text.replace("BRVO01", "BRVO09"));
    assert_eq!(Vec::from_iter(without.lacking_users), [(User::new("BRVO01").unwrap(), 1)]);
}
