//! How many events a second the records take: synthetic orders through the exchange first, then its events alone.
//!
//! ```text
//! cargo run --release -p rialto-serve --example records
//! ```

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::random::SplitMix64;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::Exchange;
use rialto_exchange::command::*;
use rialto_exchange::event::Event;
use rialto_serve::live::records::Records;
use std::collections::BTreeMap;
use std::path::Path;

const COMMANDS: u64 = 2_000_000;

fn main() {
    let text = include_str!("../../rialto.toml");
    let config = Config::parse(Path::new("rialto.toml"), text).expect("the example is good");
    let clock = SystemClock::new();
    let begin = clock.now();
    let genesis = config.genesis(begin, b'A', 1);
    let mut exchange = Exchange::new(&genesis).expect("the example is good");
    let mut events: Vec<Event> = Vec::with_capacity(3 * COMMANDS as usize);
    let stored = exchange.stored_genesis().clone();
    exchange.apply(Seq(1), begin, &Command::Genesis(stored.bytes()), &mut events);
    exchange.apply(Seq(2), begin, &Command::Phase(Phase::Open), &mut events);
    for session in 0..4 {
        let login = Login::plain(SessionSlot(session), 1, begin);
        exchange.apply(Seq(3), begin, &Command::Login(login), &mut events);
    }
    let mut random = SplitMix64::new(1);
    let symbols: Vec<Symbol> = genesis.symbols.iter().map(|spec| spec.symbol).collect();
    for n in 1..=COMMANDS {
        let mut below = |n: u64| random.draw() % n;
        let head = MessageHead {
            session: SessionSlot((n % 4) as u16),
            verdict: Verdict::Ok as u8,
            body: if n % 8 < 4 { body::ENTER } else { body::CANCEL },
            generation: 1,
            client_seq: (n - 1) / 4 + 1,
            received: begin,
        };
        let urn = Urn(((n - 1) / 4 + 1) as u32);
        let buys = below(2) == 0;
        // Buyers mostly below 10.00, sellers mostly above: some hundred levels, and trades in the middle.
        let away = below(300) * below(300) / 300 * 100;
        let price = if buys { 100_500 - away.min(90_000) } else { 99_500 + away };
        let body = match head.body {
            body::CANCEL => {
                let back = 1 + 2 * below(200) as u32;
                MessageBody::Cancel(Cancel {
                    urn: Urn(urn.0.saturating_sub(back)),
                    quantity: Quantity(0),
                })
            }
            _ => MessageBody::Enter(Enter {
                urn,
                quantity: Quantity(1 + below(200) as u32),
                price,
                symbol: symbols[below(symbols.len() as u64) as usize],
                account: Alpha::BLANK,
                min_quantity: Quantity(0),
                cl_ord_id: Alpha::BLANK,
                side: if buys { b'B' } else { b'S' },
                tif: b'0',
                display: b'Y',
                capacity: b'P',
                iso: b'N',
                cross: b'N',
                flags: 0,
                group: [0; 2],
                zero: 0,
            }),
        };
        let time = begin.plus(n * 20_000);
        exchange.apply(Seq(n + 3), time, &Command::Message(head, body), &mut events);
    }
    let mut records = Records::new("2026-01-01", genesis, &BTreeMap::new());
    let since = clock.now();
    for (event, seq) in events.iter().zip(1..) {
        records.apply(Seq(seq), begin.plus(seq * 20_000), event);
    }
    let ns = clock.now().since(since).max(1);
    let trades: u64 = records.market.symbols().iter().map(|symbol| symbol.statistics.trades).sum();
    println!(
        "{} events ({trades} trades) in {} ms: {} events/s",
        events.len(),
        ns / 1_000_000,
        events.len() as u64 * 1_000_000_000 / ns
    );
}
