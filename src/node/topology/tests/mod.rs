//! Whole venues as `assemble` makes them, on one thread, on a simulated host: a command that kills the
//! exchange, disks that fill up, slow down and fail, threads that stand still when the day ends.

mod accepted;
mod admin;
mod cluster;
mod disks;
mod encryption;
mod ending;
mod joined;
mod loan;
mod opening;
mod quiet;
mod succession;
#[cfg(debug_assertions)] // it needs the poisoned order
mod void;
#[allow(dead_code)] // other tests use the rest
#[path = "../../../../tests/it/venue/world/mod.rs"]
mod world;

use crate as node; // for `world`
use crate::StartError;
use rialto_base::agent::Agent;
use rialto_base::clock::{Clock, ManualClock};
use rialto_base::types::units::MS;
use rialto_base::types::units::SECOND as S;
use rialto_base::types::*;
use rialto_base::wire::ouch::Report;
use rialto_client::broker::{BrokerConfig, NewOrder};
use rialto_control::config::AgentName;
use rialto_exchange::command::Mode;
use rialto_exchange::event::Event;
use rialto_net::{AnyPort, MemoryNetwork, MemoryPort};
use rialto_store::{LogIndex, MemoryStorage};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;
use std::sync::Arc;
use world::*;

const DAY: &str = "/disk/data/2025-01-02";

/// One symbol, two firms with one session each, and three operators.
fn settings() -> Settings {
    let mut settings = Settings::small()
        .set("venue.name", "GUARD")
        .set("capacity.orders_max", 100_000)
        .set("capacity.price_pages_max", 16)
        .set("capacity.hot_segments_max", 6)
        .symbol("ALPH")
        .operator("ANNA", [0x0a; 32])
        .operator("BERT", [0x0b; 32])
        .operator("CARL", [0x0c; 32]);
    for (firm, account, user) in [("ALFA", "A001", "ALFA01"), ("BRVO", "B001", "BRVO01")] {
        settings = settings
            .member(firm, account, user)
            .funds(account, "100000000.00", 100_000_000)
            .unthrottled(user);
    }
    settings
}

fn at_level(durability: &str) -> Settings {
    settings().set("venue.durability", durability)
}

impl World {
    /// The venue is away for a day, and then ends the open one.
    fn end_day(&mut self) {
        self.kill();
        self.clock.advance(86_400 * S);
        self.start().unwrap();
        self.run_until(S, |world| world.over());
        self.close_day();
    }

    fn next_day(&mut self) {
        self.end_day();
        self.start().unwrap();
    }

    fn mode(&self) -> Mode {
        self.venue().status.mode()
    }

    fn percent(&self) -> u64 {
        let control = self.venue().day.control();
        LogIndex::ALL.map(|log| control.backlog(log).percent()).into_iter().max().unwrap()
    }

    /// Sends `count` orders that rest, of firm 0, in `ns`.
    fn rest_orders(&mut self, count: usize) {
        for _ in 0..count {
            while self.firms[0].broker.free() == 0 {
                self.run(MS);
            }
            self.firms[0].broker.send(&order(Side::Sell, 11_0000)).unwrap();
        }
        self.run(MS);
    }
}

fn order(side: Side, price: u32) -> NewOrder {
    NewOrder::limit(side, Symbol::new("ALPH").unwrap(), Quantity(10), Price(price))
}
