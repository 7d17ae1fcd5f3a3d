//! The market of these tests, and how they read what a day has left.

use crate::venue::world::{Disk, MIDNIGHT, Settings, World};
use rialto::broker::NewOrder;
use rialto::clock::ManualClock;
use rialto::exchange::Exchange;
use rialto::exchange::event::Event;
use rialto::net::MemoryNetwork;
use rialto::store::{DayView, LogIndex};
use rialto::types::*;
use rialto_base::types::units::{HOUR, MS};
use rialto_replay::replay::{Until, replay};
use std::collections::BTreeMap;
use std::path::Path;

/// Two firms; the second one also has an empty account.
pub fn without_hours() -> Settings {
    Settings::market(2)
        .on_real_files()
        .set("venue.linger_seconds", 10)
        .set("capacity.hot_segments_max", 16)
        .set("symbol[AAPL].price_max", "1000.00")
        .set("symbol[MSFT].price_max", "1000.00")
        .funds("A00", "1000000.00", 100_000)
        .set("account[A00].order_quantity_max", 5_000)
        .funds("A01", "2000000.00", 200_000)
        .account("A02", "F01")
}

pub fn settings() -> Settings {
    without_hours().day_hours("08:00", "17:00").market_hours("09:00", "16:30")
}

/// Real files and a subscriber. The venue has not started.
pub fn world_at(settings: &Settings, now: Nanos) -> World {
    let mut world = World::on(MemoryNetwork::new(), Disk::real(), settings);
    world.clock = ManualClock::new(now);
    world.subscribe();
    world
}

/// The same at 09:00, with the market open and both firms logged in.
pub fn open_market(settings: &Settings) -> World {
    let mut world = world_at(settings, MIDNIGHT.plus(9 * HOUR));
    world.start().unwrap();
    world.log_in();
    world.run(100 * MS);
    world
}

pub fn symbol(name: &str) -> Symbol {
    Symbol::new(name).unwrap()
}

pub fn order(side: Side, name: &str, quantity: u32, price: u32) -> NewOrder {
    NewOrder::limit(side, symbol(name), Quantity(quantity), Price(price))
}

/// The exchange of a day as its log says, the event log verified, and the Genesis records in it.
pub fn replayed(dir: &Path) -> (Exchange, Vec<Event>) {
    let view = DayView::open(dir).unwrap();
    let mut events = Vec::new();
    let done = replay(&view, Until::End, true, |_, e| events.push(*e), |_| {}).unwrap();
    let mut reader = view.log(LogIndex::Command).reader().unwrap();
    let mut genesis = 0;
    while let Some(record) = reader.next().unwrap() {
        genesis += usize::from(record.kind == rialto::exchange::command::kind::GENESIS);
    }
    assert_eq!(genesis, 1, "one Genesis a day");
    (done.exchange, events)
}

/// Cash and shares by name; nothing may be held.
pub type Holdings = BTreeMap<String, (u64, BTreeMap<String, u64>)>;

pub fn holdings(exchange: &Exchange) -> Holdings {
    let genesis = exchange.genesis();
    let mut all = Holdings::new();
    for (slot, spec) in (0u16..).zip(&genesis.accounts) {
        let view = exchange.account(AccountSlot(slot)).unwrap();
        assert_eq!(view.cash_held, Notional(0));
        let mut shares = BTreeMap::new();
        for p in view.positions {
            assert_eq!(p.held, 0);
            let name = genesis.symbols[p.locate.0 as usize - 1].symbol.text();
            if p.free > 0 {
                shares.insert(name, p.free);
            }
        }
        all.insert(spec.name.text(), (view.cash_free.0, shares));
    }
    all
}

/// The same of what a Genesis opens with.
pub fn opening(genesis: &rialto::exchange::genesis::Genesis) -> Holdings {
    let name = |l: Locate| genesis.symbols[l.0 as usize - 1].symbol.text();
    let account = |a: &rialto::exchange::genesis::AccountSpec| {
        let shares = a.positions.iter().filter(|p| p.1 > 0).map(|&(l, n)| (name(l), n));
        (a.name.text(), (a.cash.0, shares.collect()))
    };
    genesis.accounts.iter().map(account).collect()
}
