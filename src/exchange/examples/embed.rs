//! The matching core inside another program: no sockets, no logs, no threads.
//!
//! ```text
//! cargo run -p rialto-exchange --example embed
//! ```
//!
//! The program is its own sequencer: it gives each command a number and a time. Two firms trade 40 shares.

use rialto_base::types::text::money_text;
use rialto_exchange::Exchange;
use rialto_exchange::command::{Command, Enter, Login, MessageBody, MessageHead, Phase};
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::*;
use rialto_exchange::types::*;

const ALPH: Symbol = Alpha(*b"ALPH    ");
/// Prices and cash are in 1/10,000.
const CENT: u32 = 100;
const BUYER: SessionSlot = SessionSlot(0);
const SELLER: SessionSlot = SessionSlot(1);

/// One symbol, and two firms with an account and a session each.
fn genesis() -> Genesis {
    let account = |name: &[u8; 4], firm| AccountSpec {
        name: Alpha(*name),
        firm,
        cash: Notional(1_000_000 * u64::from(CENT)),
        limits: Limits::default(),
        positions: vec![(Locate(1), 1_000)],
    };
    let session = |user: &[u8; 6], firm| SessionSpec {
        user: Alpha(*user),
        firm,
        default_account: AccountSlot(firm),
    };
    Genesis {
        core_version: CORE_VERSION,
        midnight: Nanos(0),
        day_of_year: 1,
        incarnation: b'A',
        feed_name: Alpha(*b"EMBED1"),
        // Draw it at random if others choose the orders: it protects the hash tables.
        hash_seed: 1,
        capacities: Capacities { orders_max: 1_000, price_pages_max: 64 },
        symbols: vec![SymbolSpec {
            symbol: ALPH,
            tick: CENT,
            lot: 1,
            price_min: Price(CENT),
            price_max: Price(10_000 * CENT),
            protection: 100 * CENT,
        }],
        firms: vec![Alpha(*b"ALFA"), Alpha(*b"BRVO")],
        accounts: vec![account(b"A001", 0), account(b"B001", 1)],
        sessions: vec![session(b"ALFA01", 0), session(b"BRVO01", 1)],
        ..Genesis::empty()
    }
}

/// The first message of a session: a limit order for the day.
fn first_order(session: SessionSlot, side: u8, shares: u32, cents: u32) -> Command<'static> {
    let head = MessageHead {
        session,
        verdict: 0,
        body: 0,
        generation: 1,
        client_seq: 1,
        received: Nanos(0),
    };
    // The letters are those of OUCH 5.0.
    let order = Enter {
        urn: Urn(1),
        quantity: Quantity(shares),
        price: u64::from(cents * CENT),
        symbol: ALPH,
        account: Alpha::BLANK,
        min_quantity: Quantity(0),
        cl_ord_id: Alpha::BLANK,
        side,
        tif: b'0',
        display: b'Y',
        capacity: b'A',
        iso: b'N',
        cross: b'N',
        flags: 0,
        group: [0; 2],
        zero: 0,
    };
    Command::Message(head, MessageBody::Enter(order))
}

/// Runs the day, and returns a line for each side of each match.
fn executions() -> Result<Vec<String>, GenesisError> {
    let genesis = genesis();
    let mut exchange = Exchange::new(&genesis)?;
    let genesis_bytes = genesis.encode();
    let commands = [
        Command::Genesis(&genesis_bytes),
        Command::Login(Login::plain(BUYER, 1, Nanos(1))),
        Command::Login(Login::plain(SELLER, 1, Nanos(1))),
        Command::Phase(Phase::Open),
        first_order(BUYER, b'B', 100, 1_005),
        first_order(SELLER, b'S', 40, 1_000),
    ];
    let mut events: Vec<Event> = Vec::new();
    for (number, command) in (1..).zip(&commands) {
        exchange.apply(Seq(number), Nanos(number), command, &mut events);
    }
    let line = |event: &Event| {
        let EventBody::Executed(executed) = event.body else { return None };
        let user = genesis.sessions[usize::from(event.head.session.0)].user;
        let price = money_text(executed.price.0.into());
        Some(format!("{user}: {:?} {} at {price}", executed.side, executed.quantity.0))
    };
    Ok(events.iter().filter_map(line).collect())
}

fn main() -> Result<(), GenesisError> {
    executions()?.iter().for_each(|line| println!("{line}"));
    Ok(())
}

#[test]
fn both_sides_trade_at_the_price_of_the_resting_order() {
    assert_eq!(executions().unwrap(), ["ALFA01: Buy 40 at 10.0500", "BRVO01: Sell 40 at 10.0500"]);
}
