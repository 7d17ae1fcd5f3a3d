//! Days with fair use, in which the tables are small, or the mass cancels of several firms wait at once.

use super::day::{self, Kind};
use super::flow::Flow;
use super::pair::Pair;
use super::source::{Source, Xorshift};
use super::{login, play, rules, trading};
use crate::length;
use rialto::exchange::act::{Act, Deed};
use rialto::exchange::act::{Target, Why};
use rialto::exchange::command::*;
use rialto::exchange::genesis::CORE_VERSION;
use rialto::types::*;
use std::collections::BTreeSet;

#[test]
fn small_tables_are_shared_over_several_days() {
    let mut seen = BTreeSet::new();
    for seed in 0..length(16, 200) {
        let (mut source, kind) =
            (Xorshift::new(seed), [Kind::Scarce, Kind::Wide][seed as usize % 2]);
        let mut genesis = day::draw(kind, &[CORE_VERSION], &mut source);
        if seed % 4 > 1 {
            rules::draw(&mut genesis, &mut source);
        }
        for day in 1..=2 {
            let mut pair = Pair::with_rules(&genesis, true, format!("seed {seed}, day {day}"));
            pair.checks_every = 16;
            pair.restart_often(100);
            let flow = if seed % 4 > 1 { Flow::draw_with_trading } else { Flow::draw };
            let pair = play(kind, flow(kind, &mut source), pair, &mut source);
            seen.extend(pair.seen().keys().cloned());
            let carried = pair.naive.lasting();
            if carried.is_empty() {
                break;
            }
            genesis = rules::next_day(&genesis, carried, &mut source);
        }
    }
    let said =
        ["Rejected 00a1", "Rejected 00a4", "no place 00a1", "no place 00a4", "Rejected 00a2"];
    let missing = Vec::from_iter(said.into_iter().filter(|what| !seen.contains(*what)));
    assert!(missing.len() as u64 <= length(2, 0), "never said: {missing:?}");
}

/// Sessions 0 and 1 are of one firm. The orders at the places of the mass cancels leave in between, and each command goes through
/// a snapshot.
#[test]
fn mass_cancels_of_all_kinds_take_turns() {
    for seed in 0..length(2, 40) {
        let mut source = Xorshift::new(seed);
        let mut genesis = rialto_exchange::fixture::genesis();
        (genesis.capacities.orders_max, genesis.admin.room.acts) = (4_000, 100);
        (genesis.trading.lasting.orders_max, genesis.trading.lasting.days) = (2_000, 5);
        let (spec, firms) = (genesis.symbols[0], genesis.firms.clone());
        let mut pair = Pair::with_rules(&genesis, true, format!("seed {seed}"));
        pair.checks_every = 200;
        pair.apply(&Command::Phase(Phase::Open));
        let sessions = [0, 1, 2].map(SessionSlot);
        for (session, orders) in sessions.into_iter().zip([300, 300, 560]) {
            pair.apply(&login(session, 1, 1));
            for _ in 0..orders {
                let tif = source.pick(&[b'0', b'0', GOOD_TILL_CANCELED]);
                let order = Enter { tif, ..trading::day_order(&spec, b'B', 1, 20_000) };
                trading::enter(&mut pair, session, order, Conditions::NONE);
            }
        }
        pair.apply(&Command::Mode(Mode::Halt));
        pair.restart_often(1);
        let mut steps = 0;
        while steps < 8 || pair.naive.continue_wanted() {
            match source.below(if steps < 8 { 8 } else { 2 }) {
                0 | 1 if steps >= 8 => pair.apply(&Command::Continue),
                0..=2 => {
                    let (firm, symbol, zero) = Default::default();
                    let side = source.pick(&[0, 0, b'S']);
                    send(&mut pair, source.pick(&sessions), |urn| {
                        MessageBody::MassCancel(MassCancel { urn, firm, symbol, side, zero })
                    });
                }
                3..=5 => {
                    let session = source.pick(&sessions);
                    pair.apply(&Command::SessionDown(SessionDown {
                        session,
                        zero: [0; 2],
                        generation: 1,
                    }));
                }
                _ => {
                    let firm = source.pick(&firms);
                    cancel_by_act(&mut pair, firm, firm);
                }
            }
            steps += 1;
            if steps == 8 {
                pair.apply(&Command::Mode(Mode::Normal));
            }
            if steps == 11 && seed % 2 == 1 {
                cancel_by_act(&mut pair, Alpha::BLANK, source.pick(&firms));
            }
            // The order that a sweep has come to is the oldest one of its session.
            let session = source.pick(&sessions);
            let oldest = pair.naive.open_views().into_iter().find(|order| order.session == session);
            if let Some(order) = oldest.filter(|_| steps > 8) {
                send(&mut pair, session, |_| {
                    MessageBody::Cancel(Cancel { urn: order.urn, quantity: Quantity(0) })
                });
            }
        }
        pair.compare_views();
        assert!(steps > 12, "seed {seed}: {steps} commands");
    }
}

/// The next message of a session, with its next reference.
fn send(pair: &mut Pair, session: SessionSlot, body: impl FnOnce(Urn) -> MessageBody) {
    let view = pair.naive.session(session).unwrap();
    let (client_seq, received) = (view.next_client_seq, Nanos(0));
    let head = MessageHead { session, verdict: 0, body: 0, generation: 1, client_seq, received };
    pair.apply(&Command::Message(head, body(Urn(view.last_urn.0 + 1))));
}

fn cancel_by_act(pair: &mut Pair, member: Alpha<4>, firm: Alpha<4>) {
    let (id, by, why) = (pair.seq, Alpha::new("ANNA").unwrap(), Why::NONE);
    let deed = Deed::Cancel { target: Target::Firm(firm) }.pack();
    pair.apply(&Command::Act(&Act { id, by, member, lapse_seconds: 0, deed, why }.bytes()));
}
