//! Which of the orders that a day has left open would not survive the night with another configuration.

use crate::error::BacktestError;
use crate::stored::StoredDay;
use rialto_base::types::text::Decimal;
use rialto_base::types::units::DAY;
use rialto_base::types::*;
use rialto_client::broker::RejectWords;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::command::Command;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::{LastingOrders, StoredGenesis, Trading};
use rialto_node::StartError;
use rialto_node::day::{PlayedDay, played_genesis};
use rialto_store::{FoundDay, files};
use std::collections::{BTreeMap, BTreeSet};

/// A sentence for each order that `config` would end, and that the day's own market would keep. Or why no next day would begin.
pub(super) fn not_carried(day: &StoredDay, config: &Config) -> Result<Vec<String>, BacktestError> {
    let Some(found) = day.found()?.0 else { return Ok(Vec::new()) };
    let next = PlayedDay { days: day.days()? + 1, begun: day.begun().plus(DAY), seed: 0 };
    let mut lost = match ended_over_night(config, &found, next) {
        Ok(lost) => lost,
        Err(StartError::Carry { cause, .. }) => {
            return Ok(vec![format!("the next day would not begin: {cause}")]);
        }
        Err(error) => return Err(error.into()),
    };
    if !lost.is_empty() {
        // Such as after a split, or outside tomorrow's band.
        let anyway = ended_over_night(&own_market(day, config), &found, next).unwrap_or_default();
        let anyway = BTreeSet::from_iter(anyway);
        lost.retain(|order| !anyway.contains(order));
    }
    Ok(lost)
}

/// `config` with the tables and the rules of `day`.
fn own_market(day: &StoredDay, config: &Config) -> Config {
    let (mut own, trading) = (config.with_market_of(day.genesis()), day.genesis().trading.clone());
    let lasting = LastingOrders { carried: Vec::new(), ..trading.lasting };
    own.trading.rules = Trading { lasting, splits: Vec::new(), volumes: Vec::new(), ..trading };
    own
}

fn ended_over_night(
    config: &Config,
    day: &FoundDay,
    next: PlayedDay,
) -> Result<Vec<String>, StartError> {
    let (genesis, notes) = played_genesis(config, &files(), Some(day), next)?;
    let (stored, mut ended) = (StoredGenesis::new(genesis)?, notes.orders);
    let genesis = stored.genesis();
    if genesis.trading.lasting.carried.is_empty() {
        return Ok(ended);
    }
    let (mut exchange, mut events) = (Exchange::of_day(&stored)?, Vec::<Event>::new());
    exchange.apply_dyn(Seq(1), next.begun, &Command::Genesis(stored.bytes()), &mut events);
    let refusals = BTreeMap::from_iter(events.iter().filter_map(|event| match event.body {
        EventBody::Canceled(e) => Some(((event.head.session, e.urn), e.refused)),
        EventBody::Rejected(e) => Some(((event.head.session, e.urn), e.reason)),
        _ => None,
    }));
    // Carried orders get their sessions' first references.
    let mut urns = BTreeMap::<SessionSlot, u32>::new();
    for carried in &genesis.trading.lasting.carried {
        let urn = urns.entry(carried.session).or_default();
        *urn += 1;
        let Some(&reason @ 1..) = refusals.get(&(carried.session, Urn(*urn))) else { continue };
        let (user, order) = (genesis.sessions[usize::from(carried.session.0)].user, carried.order);
        let side = if order.side == Side::Buy.letter() { "buy" } else { "sell" };
        ended.push(format!(
            "order {} of {user}, {side} {} {} at {}: {}",
            carried.earlier.0,
            order.quantity.0,
            order.symbol,
            Decimal(order.price),
            RejectWords(reason)
        ));
    }
    Ok(ended)
}
