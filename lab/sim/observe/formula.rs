//! The formula of the state hash: snapshots hold hashes, and the model of the exchange computes its own
//! by the same functions, so that neither would see another formula (snapshot.md, state_hash.rs).
//!
//! Consumes nothing; produces one number over every event and entity. Must not know a venue.

use super::Faults;
use rialto_base::types::*;
use rialto_exchange::command::Mode;
use rialto_exchange::event::{EVENT_BYTES_MAX, Event, EventBody};
use rialto_exchange::rules::{CORE_VERSION, Rules};
use rialto_exchange::state_hash::{self, CHAIN_START, SessionState};

/// What the formula makes of `sample`, by core version from 1 on. A released one never changes: snapshots
/// and event logs of its days would be none of this program's.
const SAMPLES: [u64; CORE_VERSION as usize] = [
    0xb18c_32d1_470e_5960,
    0xc5bd_1c6b_5a61_dbad,
    0x3268_6d6e_dbe6_32f8,
    0x3268_6d6e_dbe6_32f8,
    0x3268_6d6e_dbe6_32f8,
    0x3268_6d6e_dbe6_32f8,
    0xf976_1b45_4ae5_2bb1,
];

/// The first kind of event that only days with acts have.
const FIRST_OF_ACTS: u16 = 20;

/// The formula is the one that each core version has.
pub fn judge(faults: &mut Faults) {
    for (version, wanted) in (1..).zip(SAMPLES) {
        let found = Rules::of(version).map_or(0, sample);
        if found != wanted {
            let what = format!("core version {version}: {found:016x}, not {wanted:016x}");
            faults.add("the state hash has another formula", what);
        }
    }
}

/// One of every kind that days with these rules have, no two bytes of it alike; what a side may be decides
/// where they begin.
fn events(rules: Rules) -> impl Iterator<Item = Event> {
    let bytes =
        |first| -> Vec<u8> { (0..EVENT_BYTES_MAX).map(|at| (at * 37 + first) as u8).collect() };
    let decode = move |kind, first| {
        let size = Event::decode(kind, &bytes(first))?.size_in(rules);
        let event = Event::decode(kind, &bytes(first)[..size]);
        event.filter(|event| match event.body {
            EventBody::Clock(_) => rules.clock_events(),
            EventBody::ClientId(_) | EventBody::KeyName(_) => rules.long_ids(),
            EventBody::Balance(_) | EventBody::SymbolInfo(_) => rules.answers_queries(),
            ref body => body.kind() < FIRST_OF_ACTS || rules.acts(),
        })
    };
    (0..=u8::MAX as u16).filter_map(move |kind| (0..256).find_map(|first| decode(kind, first)))
}

/// A chain over an event of every kind, and one entity of each.
fn sample(rules: Rules) -> u64 {
    let chain = events(rules)
        .fold(CHAIN_START, |chain, event| state_hash::chain_event(rules, chain, &event));
    let account = AccountSlot(5);
    let session = SessionState {
        bound: true,
        generation: 7,
        next_client_seq: 1_001,
        next_report: 2_003,
        last_urn: Urn(3_007),
    };
    let entities = [
        state_hash::order(OrderRef(0x1_0000_0011), Quantity(400)),
        state_hash::account(account, Notional(90_001), Notional(70_003)),
        state_hash::position(account, Locate(3), 601, 607),
        state_hash::session(SessionSlot(2), &session),
        state_hash::mode(Mode::CancelOnly),
    ];
    state_hash::finish(chain, entities.into_iter().fold(0, u64::wrapping_add))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_event_is_in_the_sample() {
        let kinds = |version| -> Vec<u16> {
            events(Rules::of(version).unwrap()).map(|event| event.body.kind()).collect()
        };
        assert_eq!(kinds(1), (1..=16).collect::<Vec<u16>>());
        assert_eq!(kinds(2), (1..=17).collect::<Vec<u16>>());
        assert_eq!(kinds(3), (1..=39).collect::<Vec<u16>>());
        assert_eq!(kinds(7), (1..=41).collect::<Vec<u16>>());
    }

    #[test]
    fn each_version_has_its_formula() {
        assert_eq!(
            [1, 2, 3, 4, 5, 6, 7].map(|version| sample(Rules::of(version).unwrap())),
            SAMPLES
        );
    }
}
