//! No allocation from received datagram to sent report and multicast, once warm.
//!
//! A counting allocator for the whole test binary, with a counter per thread; what is counted is the
//! duty cycles of the order path and nothing of the test's own. The network in memory takes its
//! buffers from a pool, so it needs no exception.

use crate::counting::calls;
use crate::venue::client::*;
use crate::venue::{Options, Venue};
use rialto::exchange::Exchange;
use rialto::exchange::act::*;
use rialto::exchange::command::{Command, Mode};
use rialto::exchange::event::{Event, EventBody, EventSink};
use rialto::exchange::genesis::Room;
use rialto::net::capture::Capture;
use rialto::types::*;
use rialto_base::types::units::MS;
use rialto_path::gateway::Rate;

/// Cycles of the order path until it is idle; allocator calls in them.
fn counted(venue: &mut Venue) -> u64 {
    let before = calls();
    while venue.cycle() > 0 {}
    calls() - before
}

#[test]
fn the_counter_counts() {
    let before = calls();
    drop(std::hint::black_box(vec![1u8, 2, 3]));
    assert_eq!(calls() - before, 2);
}

#[test]
fn nothing_is_allocated_between_datagram_and_report() {
    check(64 << 20, None);
}

#[test]
fn nothing_is_allocated_when_segments_roll_over() {
    check(256 << 10, None);
}

/// Into rings with room for everything, and into rings that are full after some rounds.
#[test]
fn nothing_is_allocated_while_all_of_it_is_captured() {
    for ring_bytes in [64 << 20, 64 << 10] {
        let capture = Capture::new(true, ring_bytes);
        check(64 << 20, Some(capture.clone()));
        let home = tempfile::tempdir().unwrap();
        let writer = capture.writer(crate::capture::files(home.path()), None).unwrap();
        let counters = writer.counters();
        assert_eq!(counters.lacking() > 0, ring_bytes < 1 << 20, "{}", counters.lacking());
        drop(writer);
        assert!(counters.written() > 100);
    }
}

fn check(segment_bytes: u64, capture: Option<Capture>) {
    let rate = Rate { per_second: 1_000_000, burst: 100_000 };
    let options = Options { rate, segment_bytes, capture, ..Options::default() };
    let mut venue = Venue::with(options);
    let (mut maker, mut taker) = (venue.client(0), venue.client(1));
    maker.login(&mut venue);
    taker.login(&mut venue);
    let mut total = 0;
    let mut worst = (0, 0);
    let rounds = crate::length(600, 2_000);
    for round in 0..rounds as u32 {
        // Rests, is replaced, trades, is canceled; a refusal, a gap, nonsense, a repeat, a replay.
        let urn = round * 4;
        let orders =
            [sell(urn + 1, 1_000_000), replace(urn + 1, urn + 2, 1_000_100), buy(urn + 3, 999_000)];
        maker.send(&[&orders[0], &orders[1], &orders[2], &cancel(urn + 3), b"nonsense"]);
        taker.send(&[&buy(round * 2 + 1, 1_000_100), &buy(round * 2 + 2, 1)]);
        if round % 10 == 0 {
            taker.next += 3;
            maker.heartbeat();
            maker.request(round as u64 + 1, 5);
            let repeated = maker.packet(1, &[&orders[0]]);
            maker.send_raw(&repeated);
        }
        let here = counted(&mut venue);
        if round >= 200 {
            total += here;
            if here > 0 {
                worst = (round, here);
            }
        }
        maker.take();
        taker.take();
        venue.run(MS / 4);
    }
    assert_eq!(total, 0, "allocator calls in {rounds} rounds; last in round, calls: {worst:?}");
    assert!(venue.publisher.counters().messages.get() > 3 * rounds);
    venue.engine.exchange().check();
}

/// Counts the acts that were done, and keeps nothing.
struct Done(usize);

impl EventSink for Done {
    fn emit(&mut self, _: Nanos, event: &Event) {
        self.0 += usize::from(matches!(event.body, EventBody::Enacted(_)));
    }
}

/// Orders wait while an act is applied, and an allocation can fail on a host with locked memory.
#[test]
fn no_act_allocates_in_the_exchange() {
    let mut genesis = crate::venue::genesis(2);
    genesis.admin.room = Room { symbols: 1, accounts: 1, sessions: 1, acts: 100 };
    let (symbol, firm, account) = (Alpha(*b"NEWC    "), Alpha(*b"NEWF"), Alpha(*b"NEWA"));
    let (user, bounds, price) = (Alpha(*b"NEWU01"), Bounds::default(), Price(1_000_000));
    let allow = Allow::new([([127, 0, 0, 1], 32)]).unwrap();
    let (price_min, price_max, reference) = (Price(100), Price(20_000_000), price);
    let deeds = [
        Deed::AddFirm { firm, bounds, prevention: Prevention::Both },
        Deed::AddAccount { account, firm, bounds, verified: true, number: AccountNumber::NONE },
        Deed::AddSession { user, firm, account, rate: 1, burst: 1, allow, key: 0 },
        Deed::AddSymbol {
            symbol,
            tick: 100,
            lot: 1,
            price_min,
            price_max,
            protection: 0,
            band: 9,
            reference,
        },
        Deed::Deposit { account, symbol, amount: 5, id: Alpha([b'1'; 48]) },
        Deed::Restrict { target: Target::Firm(firm), symbol, on: true, own: false },
        Deed::SetLimit { target: Target::Symbol(symbol), limit: Limit::Band, value: 0, own: false },
        Deed::Halt { target: Target::Market, code: Alpha::BLANK },
        Deed::Block { firm, cancel: true, own: false },
    ];
    let (mut exchange, mut done) = (Exchange::new(&genesis).unwrap(), Done(0));
    exchange.apply(Seq(1), Nanos(1), &Command::Genesis(&genesis.encode()), &mut done);
    // In this mode the block's mass cancel has to wait.
    exchange.apply(Seq(2), Nanos(1), &Command::Mode(Mode::Halt), &mut done);
    let (before, mut id) = (calls(), 2);
    for deed in deeds {
        for (by, deed) in
            [(b'A', deed), (b'B', Deed::Approve { request: Seq(id + 1), standing: Standing::NONE })]
        {
            id += 1;
            let (by, member, deed) = (Alpha([by; 16]), Alpha::BLANK, deed.pack());
            let act = Act { id, by, member, lapse_seconds: 1, deed, why: Why::NONE };
            exchange.apply(Seq(id), Nanos(id), &Command::Act(&act.bytes()), &mut done);
        }
    }
    assert_eq!((calls() - before, done.0), (0, deeds.len()));
}
