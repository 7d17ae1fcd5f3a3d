//! Whole-state invariants, for tests and the simulator: everything that is kept twice agrees, cash
//! and shares are conserved, held = what resting orders may cost, the entity sum equals the sum over
//! the entities. Panics with what is wrong. Walks everything and allocates.

use crate::act::Deed;
use crate::auction::price::is_crossed;
use crate::book::arena::kind;
use crate::genesis::Genesis;
use crate::roster::Place;
use crate::state::State;
use crate::state::due::NEVER;
use crate::state::market::Stage;
use crate::state::session::Sessions;
use crate::state_hash;
use rialto_base::types::*;

pub(crate) fn check(genesis: &Genesis, state: &State, sessions: &Sessions) {
    state.books.check();
    let symbols = state.market.roster.symbols.len();
    let accounts = state.market.roster.accounts.len();
    let mut open_orders = vec![0u32; accounts];
    let mut cash_held = vec![0u64; accounts];
    let mut shares_held = vec![0u64; accounts * symbols];
    let mut sum = 0u64;
    let (arena, slots) = (&state.books.arena, open_slots(state, sessions));
    state.aside.check(arena, slots.iter().copied());
    let resting: Vec<_> = slots.iter().map(|&slot| arena.order(slot).view(slot)).collect();
    assert_eq!(resting.len(), state.books.open_orders() as usize, "orders of sessions");
    for locate in state.locates().filter(|&locate| state.call(locate).stage == Stage::None) {
        assert!(!is_crossed(state, locate), "book is crossed outside a call");
    }
    assert!(
        state.locates().all(|locate| state.aside.is_led(locate)),
        "reached stops without a match"
    );
    for locate in state.locates().filter(|&locate| state.due_at(locate) != NEVER) {
        let due = state.agenda.due.next(Locate(locate.0 - 1), state.due_at(locate));
        assert_eq!(due, Some(locate), "a Tick would miss this symbol");
    }
    for locate in state.locates().filter(|&locate| state.window(locate).has_matches()) {
        let traded = state.agenda.traded.next(Locate(locate.0 - 1), Nanos(0));
        assert_eq!(traded, Some(locate), "a Tick would not move this band");
    }
    assert!(resting.len() as u64 <= state.orders_max as u64, "more orders than orders_max");
    for order in &resting {
        let slot = state.index.get(&state.books.arena, order.session, order.urn);
        assert_eq!(slot, Some(order.order_ref.0 as u32), "index of a resting order");
        let account = order.account.0 as usize;
        open_orders[account] += 1;
        match order.side {
            Side::Buy => {
                cash_held[account] += state.held(order.account, order.price).times(order.open).0
            }
            Side::Sell => {
                shares_held[account * symbols + order.locate.0 as usize - 1] += order.open.0 as u64;
            }
        }
        sum = sum.wrapping_add(state_hash::order(order.order_ref, order.open));
    }
    assert_eq!(sum, state.orders_sum, "entity sum of the orders");
    assert_eq!(state.index.count() as usize, resting.len(), "live orders in the index");
    check_wallet(genesis, state, &cash_held, &shares_held);
    check_use(state, &open_orders);
    let mut lasting = vec![0; state.market.roster.firms.len()];
    for order in slots.iter().map(|&slot| arena.order(slot)) {
        lasting[usize::from(state.wallet.firm(order.account))] +=
            u32::from(order.is(kind::LASTING));
    }
    for (firm, count) in (0..).zip(lasting) {
        assert_eq!(state.wallet.row_of_firm(firm).lasting, count, "lasting orders of firm {firm}");
    }
}

/// The orders in the sessions' lists, which are checked first.
fn open_slots(state: &State, sessions: &Sessions) -> Vec<u32> {
    let arena = &state.books.arena;
    let mut slots = Vec::with_capacity(sessions.check(arena) as usize);
    for session in (0..sessions.count()).map(SessionSlot) {
        let mut slot = sessions.row(session).oldest;
        while let Some(order) = arena.get(slot) {
            slots.push(slot);
            slot = order.session_next;
        }
    }
    slots
}

/// What all accounts together must have: cash, then shares by locate. Genesis, plus deposits, minus withdrawals.
pub(crate) fn totals(genesis: &Genesis, state: &State) -> Vec<i128> {
    let roster = &state.market.roster;
    let mut totals = vec![0; 1 + roster.symbols.len()];
    for account in &genesis.accounts {
        totals[0] += i128::from(account.cash.0);
        for &(locate, shares) in &account.positions {
            totals[locate.0 as usize] += i128::from(shares);
        }
    }
    for record in state.journal.records().iter().filter(|record| record.is_done()) {
        let (symbol, amount) = match record.deed {
            Deed::Deposit { symbol, amount, .. } => (symbol, i128::from(amount)),
            Deed::Withdraw { symbol, amount, .. } => (symbol, -i128::from(amount)),
            _ => continue,
        };
        let locate = roster.locate(symbol).filter(|_| !symbol.is_blank());
        totals[locate.map_or(0, |locate| locate.0 as usize)] += amount;
    }
    totals
}

/// What is counted against the limits of a firm is the sum over its accounts.
fn check_use(state: &State, open_orders: &[u32]) {
    let (roster, wallet) = (&state.market.roster, &state.wallet);
    let used = |place| {
        let shares =
            (1..=roster.symbols.len() as u16).map(move |l| wallet.shares_counted(place, Locate(l)));
        std::iter::once(u64::from(wallet.open_orders(place))).chain(shares)
    };
    let mut firms = vec![vec![0; 1 + roster.symbols.len()]; roster.firms.len()];
    for ((slot, account), &open) in (0u16..).zip(&roster.accounts).zip(open_orders) {
        let place = Place::Account(AccountSlot(slot));
        assert_eq!(wallet.open_orders(place), open, "open orders of account {slot}");
        firms[account.firm as usize].iter_mut().zip(used(place)).for_each(|(sum, own)| *sum += own);
    }
    for (firm, sums) in (0u16..).zip(firms) {
        assert!(used(Place::Firm(firm)).eq(sums), "open orders and shares of firm {firm}");
    }
}

fn check_wallet(genesis: &Genesis, state: &State, cash_held: &[u64], shares_held: &[u64]) {
    let symbols = state.market.roster.symbols.len();
    let mut sum = 0u64;
    let mut rest = totals(genesis, state);
    for slot in 0..cash_held.len() as u16 {
        let account = AccountSlot(slot);
        let view = state.wallet.view(account).expect("account of the day");
        assert_eq!(view.cash_held.0, cash_held[slot as usize], "cash held of account {slot}");
        rest[0] -= i128::from(view.cash_free.0 + view.cash_held.0);
        sum = sum.wrapping_add(state_hash::account(account, view.cash_free, view.cash_held));
        let mut held = vec![0u64; symbols];
        for position in &view.positions {
            let at = position.locate.0 as usize - 1;
            held[at] = position.held;
            rest[1 + at] -= position.free as i128 + position.held as i128;
            sum = sum.wrapping_add(state_hash::position(
                account,
                position.locate,
                position.free,
                position.held,
            ));
        }
        let wanted = &shares_held[slot as usize * symbols..][..symbols];
        assert_eq!(held, wanted, "shares held of account {slot}");
    }
    assert_eq!(rest[0], 0, "cash is not conserved");
    assert!(rest.iter().all(|&rest| rest == 0), "shares are not conserved: {rest:?}");
    assert_eq!(sum, state.wallet.sum(), "entity sum of accounts and positions");
}
