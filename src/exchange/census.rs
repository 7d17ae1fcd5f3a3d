//! The census: how full each shared table is, and which firm holds the most of it.
//!
//! Reads an exchange, and changes nothing of it. It is for operators, and not on the way of an order.

use crate::Exchange;
use crate::orders::room::page_holders;
use crate::places::{Fill, STOPS_MAX};
use crate::state::sweep_queue::OF_MEMBERS_MAX;
use rialto_base::types::*;

/// The memory for counting places by firm.
pub struct Census {
    /// By firm.
    held: Vec<u32>,
}

impl Census {
    /// For the day of `exchange`. Allocates.
    pub fn new(exchange: &Exchange) -> Census {
        Census { held: Vec::with_capacity(exchange.genesis().firms_max()) }
    }

    /// The fill of each table, in the order of [`SharedTable::ALL`](crate::places::SharedTable::ALL).
    /// O(firms + symbols + pages of one symbol + waiting mass cancels). Does not allocate.
    pub fn take(&mut self, exchange: &Exchange) -> [Fill; 5] {
        let Exchange { state, sessions, .. } = exchange;
        let (wallet, firms) = (&state.wallet, &state.market.roster.firms);
        let mut fill = |places: u32, holdings: &mut dyn Iterator<Item = (u16, u32)>| {
            self.held.clear();
            self.held.resize(firms.len(), 0);
            holdings.for_each(|(firm, count)| self.held[usize::from(firm)] += count);
            // Backwards, so that the first of several equal ones wins.
            let holders = firms.iter().zip(&self.held).rev().filter(|(_, held)| **held > 0);
            let most =
                holders.max_by_key(|(_, held)| **held).map(|(firm, held)| (firm.name, *held));
            Fill::new(state.sharing, self.held.iter().sum(), places, most.unwrap_or_default())
        };
        let all = || 0..firms.len() as u16;
        let symbol = |locate| state.market.symbol(locate).spec.symbol;

        let mut open = all().map(|firm| (firm, wallet.row_of_firm(firm).open_orders));
        let orders = fill(state.orders_max, &mut open);
        let mut lasting = all().map(|firm| (firm, wallet.row_of_firm(firm).lasting));
        let lasting = fill(state.trading.lasting.orders_max, &mut lasting);

        let with_stops = state.locates().filter(|_| state.trading.stops);
        let stops = fullest(with_stops, |locate| state.aside.of(locate).stops).map(|locate| {
            let mut stops = all().map(|firm| (firm, wallet.stops_of_firm(firm, locate)));
            Fill { symbol: symbol(locate), ..fill(STOPS_MAX, &mut stops) }
        });
        let scarce = state.locates().filter(|&locate| !state.book(locate).has_all_pages());
        let pages = fullest(scarce, |locate| state.book(locate).pages_used().0).map(|locate| {
            let mut pages = page_holders(state, locate).map(|firm| (firm, 1));
            Fill { symbol: symbol(locate), ..fill(state.book(locate).pages_used().1, &mut pages) }
        });

        let members = state.sweeps.0.iter().filter_map(|sweep| sweep.member(sessions));
        let mass_cancels = fill(OF_MEMBERS_MAX, &mut members.map(|firm| (firm, 1)));
        [orders, lasting, stops.unwrap_or_default(), pages.unwrap_or_default(), mass_cancels]
    }
}

/// The first of the symbols that use the most.
fn fullest(locates: impl Iterator<Item = Locate>, used: impl Fn(Locate) -> u32) -> Option<Locate> {
    locates.min_by_key(|&locate| std::cmp::Reverse(used(locate)))
}
