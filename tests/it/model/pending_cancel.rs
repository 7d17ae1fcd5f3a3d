//! Days on which mass cancels wait most of the time, so that orders, stops and auctions meet the orders that they select.

use std::collections::BTreeMap;

use rialto::exchange::act::{Deed, Limit, Target};
use rialto::exchange::command::*;
use rialto::exchange::genesis::CORE_VERSION;
use rialto::types::*;

use super::day::{self, Kind};
use super::flow::{Flow, send};
use super::pair::{AUCTION_AFTER_CANCELS, CONTACT, Pair};
use super::source::{Source, Xorshift};
use super::trading::{act, tick};
use super::{number, rules};
use crate::length;

/// Begins a few mass cancels in mode Halt. They then wait for a Continue, however few orders they have.
fn begin_mass_cancels(pair: &mut Pair, source: &mut Xorshift) {
    pair.apply(&Command::Mode(Mode::Halt));
    for _ in 0..1 + source.below(3) {
        let today = pair.naive.today();
        let session = SessionSlot(source.below(today.sessions.len() as u64) as u16);
        let view = pair.naive.session(session).expect("a session of today");
        let (symbol, account) = (source.pick(&today.symbols).symbol, today.accounts[0].name);
        match source.below(5) {
            0 => {
                let down = SessionDown { session, zero: [0; 2], generation: view.generation };
                pair.apply(&Command::SessionDown(down));
            }
            1 => {
                let target = source.pick(&[Target::Symbol(symbol), Target::Account(account)]);
                act(pair, 0, Deed::Cancel { target });
            }
            _ => {
                let request = MassCancel {
                    urn: Urn(view.last_urn.0.saturating_add(1)),
                    firm: Alpha::BLANK,
                    symbol: source.pick(&[symbol, Alpha::BLANK]),
                    side: source.pick(b"BS\0"),
                    zero: [0; 3],
                };
                send(pair, source, session, &view, MessageBody::MassCancel(request));
            }
        }
    }
    pair.apply(&Command::Mode(Mode::Normal));
}

fn step(flow: &mut Flow, pair: &mut Pair, source: &mut Xorshift) {
    let symbol = source.pick(&pair.naive.today().symbols).symbol;
    match source.below(200) {
        0..6 if !pair.naive.cancels_wait() => begin_mass_cancels(pair, source),
        6..16 => pair.apply(&Command::Continue),
        16..36 if pair.naive.is_any_uncrossing() => pair.apply(&Command::Continue),
        36..40 => tick(pair, source),
        40 => act(pair, 0, Deed::Call { symbol }),
        41..47 => act(pair, 0, Deed::Uncross { symbol }),
        _ => flow.trade(pair, source),
    }
}

#[test]
fn orders_and_auctions_meet_mass_cancels_that_wait() {
    let mut seen = BTreeMap::<String, u64>::new();
    let days = number("RIALTO_MODEL_DAYS").unwrap_or(length(16, 400));
    for seed in number("RIALTO_MODEL_SEED").map_or(0..days, |seed| seed..seed + 1) {
        let mut source = Xorshift::new(seed);
        let mut genesis = day::draw(Kind::Ample, &[CORE_VERSION], &mut source);
        rules::draw(&mut genesis, &mut source);
        (genesis.trading.breakers, genesis.trading.splits) = (None, Vec::new());
        genesis.admin.room.acts = 1_000;
        let note = format!("RIALTO_MODEL_SEED={seed} cargo test --test it model::pending_cancel");
        let mut pair = Pair::with_note(&genesis, note);
        pair.checks_every = 16;
        if seed % 2 == 1 {
            pair.restart_often(100);
        }
        let mut flow = Flow::draw_with_trading(Kind::Ample, &mut source);
        pair.apply(&Command::Phase(Phase::Open));
        let value = source.pick(&[0, 2, 5]);
        act(
            &mut pair,
            0,
            Deed::SetLimit { target: Target::Market, limit: Limit::Matches, value, own: false },
        );
        (0..1_000).for_each(|_| step(&mut flow, &mut pair, &mut source));
        flow.finish(&mut pair);
        for (what, count) in pair.seen() {
            *seen.entry(what.clone()).or_default() += count;
        }
    }
    let counts = [CONTACT, AUCTION_AFTER_CANCELS].map(|what| seen.get(what).copied().unwrap_or(0));
    println!("{counts:?}");
    assert!(number("RIALTO_MODEL_SEED").is_some() || !counts.contains(&0), "{counts:?}");
}
