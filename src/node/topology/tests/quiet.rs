//! Power cuts of all voters at level `memory`, while the market is open and while it is closed.

use super::cluster::trading_cluster;
use super::*;
use crate::cluster::view::View;
use rialto_base::types::units::MS;
use rialto_base::wire::ouch;
use rialto_client::{Lifetime, Order};
use rialto_replay::replay::stored_genesis;
use rialto_store::{DayView, data_dir};

/// A cluster whose market closes in a few seconds, with one order that is good till canceled.
fn before_the_close() -> World {
    let settings =
        at_level("memory").market_hours("09:00", "09:30:03").set("orders.lasting_max", 10);
    let mut cluster = trading_cluster(settings);
    let sell = Order::sell(Symbol::new("ALPH").unwrap(), 10).limit(Price(11_0000));
    cluster.firms[0].broker.send(&sell.lifetime(Lifetime::TillCanceled)).unwrap();
    cluster.trade();
    cluster
}

fn after_the_close() -> World {
    let mut cluster = before_the_close();
    cluster.until(|cluster| cluster.machines.iter().all(|machine| machine.report().quiet == 1));
    cluster.run(50 * MS);
    cluster
}

impl World {
    /// Returns when a voter serves again, or after 3 s. True if `status` then asks for `force`.
    fn needs_force_after_a_power_cut(&mut self) -> bool {
        self.machines.iter_mut().for_each(Machine::lose_power);
        self.firms.clear();
        let end = self.now().plus(3 * S);
        let serves = |machine: &Machine| machine.venue.is_some() && machine.report().serves();
        self.until(|cluster| cluster.now() > end || cluster.machines.iter().any(serves));
        let reports = Vec::from_iter(self.machines.iter().map(Machine::report));
        let config = self.machines[0].config.cluster.as_ref().unwrap();
        let needs_force = View::new(config, &reports[0], &reports).needs_force();
        assert_ne!(needs_force, self.machines.iter().any(serves), "{reports:#?}");
        needs_force
    }
}

#[test]
fn after_the_close_the_cluster_goes_on_by_itself_with_the_orders_that_last() {
    let mut cluster = after_the_close();
    assert!(!cluster.needs_force_after_a_power_cut());
    cluster.until(|cluster| cluster.machines.iter().all(|machine| machine.venue.is_some()));
    for machine in &cluster.machines {
        let day = DayView::open_in(machine.files(), &machine.day("2025-01-02-B")).unwrap();
        assert_eq!(stored_genesis(&day).unwrap().genesis().trading.lasting.carried.len(), 1);
    }
}

#[test]
fn on_a_later_date_the_quiet_day_gets_its_end_before_the_next_one_begins() {
    let mut cluster = after_the_close();
    cluster.machines.iter_mut().for_each(Machine::lose_power);
    cluster.firms.clear();
    cluster.clock.advance(86_400 * S);
    let has = |machine: &Machine, name| machine.files().exists(&machine.day(name));
    cluster.run_until(90 * S, |cluster| has(&cluster.machines[0], "2025-01-03"));
    assert!(has(&cluster.machines[0], "2025-01-02-B/ended"));
}

#[test]
fn while_the_market_is_open_an_operator_must_accept_the_loss() {
    let mut cluster = before_the_close();
    cluster.run(3 * S / 2);
    assert!(cluster.needs_force_after_a_power_cut());
}

#[test]
fn a_binding_command_after_the_close_takes_the_promise_back_before_it_is_answered() {
    let mut cluster = after_the_close();
    let reports = cluster.firms[0].reports.len();
    cluster.firms[0].broker.send(ouch::Cancel::new(Urn(1), Quantity(0))).unwrap();
    cluster.until(|cluster| cluster.firms[0].reports.len() > reports);
    assert!(!cluster.files().exists(&Path::new(DAY).join(data_dir::QUIET)));
    assert!(cluster.needs_force_after_a_power_cut());
}
