//! The state hash: one number that two exchanges share exactly when they did the same.
//!
//! Consumes events as they are emitted and the values of orders, accounts, positions and sessions;
//! produces `u64`s. Pure functions: the exchange adds differences as it goes, the naive model and
//! `check()` compute the same from nothing. Must not know how either stores its state.
//!
//! Two parts. The *chain* runs over every event in order, so it sees history. The *entity sum* is a
//! wrapping sum over what exists now, so it sees a state that drifted from its history. Orders,
//! accounts and positions are linear in their values (value x key of the entity): a change costs one
//! multiplication of the difference, and what is empty counts nothing. Sessions are few and are
//! hashed when asked for.
//!
//! Not a cryptographic hash: it finds faults, not forgers.

use crate::command::Mode;
use crate::event::Event;
use crate::rules::Rules;
use rialto_base::types::*;

/// Where the chain starts.
pub const CHAIN_START: u64 = 0x5249_414C_544F_0001;

/// Odd numbers without pattern: outputs of splitmix64, lowest bit set.
const KEYS: [u64; 16] = keys();

const fn keys() -> [u64; 16] {
    let mut out = [0; 16];
    let mut state = CHAIN_START;
    let mut i = 0;
    while i < out.len() {
        state = state.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = state;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        out[i] = (z ^ (z >> 31)) | 1;
        i += 1;
    }
    out
}

/// 64 x 64 -> 128 bit product, halves xored: one multiplication mixes both words.
#[inline(always)]
pub fn mix(a: u64, b: u64) -> u64 {
    let product = a as u128 * b as u128;
    product as u64 ^ (product >> 64) as u64
}

/// A sum over bytes that sees each of them and its place.
pub(crate) fn fold(bytes: &[u8]) -> u64 {
    let step = |sum: u64, word: &[u8; 8]| {
        let mixed = sum.rotate_left(23) ^ u64::from_le_bytes(*word) ^ 0x9E37_79B9_7F4A_7C15;
        mix(mixed, 0xD6E8_FEB8_6659_FD93)
    };
    let (words, rest) = bytes.as_chunks::<8>();
    let sum = words.iter().fold(bytes.len() as u64, step);
    let mut last = [0; 8];
    last[..rest.len()].copy_from_slice(rest);
    if rest.is_empty() { sum } else { step(sum, &last) }
}

/// The chain after `event`. Covers kind, every field of the head but `previous` (which the exchange
/// leaves 0) and `echo` (which repeats a part of the event before), and every byte that the body has in a record of a day with these rules.
#[inline(always)]
pub fn chain_event(rules: Rules, chain: u64, event: &Event) -> u64 {
    if rules.serial_chain() {
        serial_chain(chain, event)
    } else {
        rarely();
        keyed_chain(rules, chain, event)
    }
}

/// Makes the compiler put the caller's branch out of the way of the usual code.
#[cold]
#[inline(always)]
fn rarely() {}

/// One multiplication for two words. Each product is a factor of the next one, so the place of a word counts, and a
/// change of one word is mixed before another word could make up for it.
#[inline(always)]
fn serial_chain(chain: u64, event: &Event) -> u64 {
    // A client can choose a word that equals the key, which makes the product 0. The sum keeps what came before.
    let step = |mixed: u64, a: u64, b: u64| mixed.wrapping_add(mix(mixed ^ a, b ^ KEYS[6]));
    let head = &event.head;
    let mixed = step(step(chain, head.command.0, address(event)), head.report, head.feed);
    event.body.with_words(
        true,
        #[inline(always)]
        |body| {
            let mut mixed = step(mixed, head.applied, word(body, 0));
            for pair in 0..body.len() / 2 {
                mixed = step(mixed, word(body, 2 * pair + 1), word(body, 2 * pair + 2));
            }
            mixed
        },
    )
}

/// The chain of days before [`Rules::serial_chain`].
#[inline(always)]
fn keyed_chain(rules: Rules, chain: u64, event: &Event) -> u64 {
    let body = event.body.with_words(
        rules.long_records(),
        #[inline(always)]
        |body| {
            let mut sum = 0u64;
            for pair in 0..body.len().div_ceil(2) {
                let (low, high) = (word(body, 2 * pair), word(body, 2 * pair + 1));
                let product = mix(low ^ KEYS[6 + 2 * pair], high ^ KEYS[7 + 2 * pair]);
                sum = sum.rotate_left(9).wrapping_add(product);
            }
            sum
        },
    );
    let head = &event.head;
    let a = mix(head.command.0 ^ KEYS[0], address(event) ^ KEYS[1]);
    let b = mix(head.report ^ KEYS[2], head.feed ^ KEYS[3]);
    let c = mix(head.applied ^ KEYS[4], body ^ KEYS[5]);
    mix(chain.rotate_left(23) ^ a ^ b.rotate_left(21) ^ c.rotate_left(42), KEYS[6])
}

/// Session, kind and index of an event as one word.
#[inline(always)]
fn address(event: &Event) -> u64 {
    let head = &event.head;
    head.session.0 as u64 | (event.body.kind() as u64) << 16 | (head.index as u64) << 32
}

/// A little-endian word of a body; 0 behind its end.
#[inline(always)]
fn word(body: &[[u8; 8]], at: usize) -> u64 {
    body.get(at).map_or(0, |word| u64::from_le_bytes(*word))
}

/// Key of an order: a resting order counts `open x order_key(ref)`.
#[inline(always)]
pub fn order_key(order_ref: OrderRef) -> u64 {
    mix(order_ref.0 ^ KEYS[0], KEYS[8]) | 1
}

/// Keys of an account's free and held cash.
#[inline(always)]
pub fn account_keys(account: AccountSlot) -> [u64; 2] {
    let id = account.0 as u64;
    [mix(id ^ KEYS[1], KEYS[9]) | 1, mix(id ^ KEYS[2], KEYS[10]) | 1]
}

/// Keys of a position's free and held shares.
#[inline(always)]
pub fn position_keys(account: AccountSlot, locate: Locate) -> [u64; 2] {
    let id = (account.0 as u64) << 16 | locate.0 as u64;
    [mix(id ^ KEYS[3], KEYS[11]) | 1, mix(id ^ KEYS[4], KEYS[12]) | 1]
}

/// What a resting order counts in the entity sum.
#[inline(always)]
pub fn order(order_ref: OrderRef, open: Quantity) -> u64 {
    order_key(order_ref).wrapping_mul(open.0 as u64)
}

/// What an account's cash counts in the entity sum.
#[inline(always)]
pub fn account(account: AccountSlot, cash_free: Notional, cash_held: Notional) -> u64 {
    let [free, held] = account_keys(account);
    free.wrapping_mul(cash_free.0).wrapping_add(held.wrapping_mul(cash_held.0))
}

/// What a position counts in the entity sum; nothing when it is empty.
#[inline(always)]
pub fn position(account: AccountSlot, locate: Locate, shares_free: u64, shares_held: u64) -> u64 {
    let [free, held] = position_keys(account, locate);
    free.wrapping_mul(shares_free).wrapping_add(held.wrapping_mul(shares_held))
}

/// What the exchange remembers of a session, as far as it is hashed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionState {
    /// Bound by a login.
    pub bound: bool,
    /// Login generation, 0 before the first.
    pub generation: u32,
    /// Next client sequence, from 1.
    pub next_client_seq: u64,
    /// Next report number, from 1 (2 after Genesis).
    pub next_report: u64,
    /// Highest reference consumed, 0 = none.
    pub last_urn: Urn,
}

/// What a session counts in the entity sum.
pub fn session(slot: SessionSlot, state: &SessionState) -> u64 {
    let id = slot.0 as u64 | (state.bound as u64) << 16 | (state.generation as u64) << 32;
    let a = mix(id ^ KEYS[5], state.next_client_seq ^ KEYS[13]);
    let b = mix(state.next_report ^ KEYS[6], state.last_urn.0 as u64 ^ KEYS[14]);
    mix(a ^ b.rotate_left(31), KEYS[15])
}

/// What the exchange's mode counts in the entity sum: nothing when it is Normal.
pub fn mode(mode: Mode) -> u64 {
    KEYS[15].wrapping_mul(mode as u64)
}

/// The state hash of a chain and an entity sum (orders, accounts, positions and every session).
pub fn finish(chain: u64, entities: u64) -> u64 {
    mix(chain ^ KEYS[7], entities ^ KEYS[8])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::*;
    use std::collections::{BTreeMap, BTreeSet};

    /// Where `previous` lies in a payload.
    const PREVIOUS: std::ops::Range<usize> = 40..48;
    /// Where the head's `echo` lies. It repeats what the Conditioned before it says, which the chain covers.
    const ECHO: std::ops::Range<usize> = 10..12;

    /// Kind and payload of each kind of event, twice: with bytes that all differ, and with zeros in all but the side.
    fn records() -> Vec<(u16, Vec<u8>)> {
        let mut records = Vec::new();
        for kind in 1.. {
            let varied = |first| (0..EVENT_BYTES_MAX).map(|at| (at * 37 + first) as u8).collect();
            let sized =
                |bytes: Vec<u8>| Some(bytes[..Event::decode(kind, &bytes)?.size()].to_vec());
            let Some(varied) = (0..256).map(varied).find_map(sized) else { break };
            let zeros = varied.iter().map(|&byte| Side::from_letter(byte).map_or(0, Side::letter));
            records.push((kind, zeros.collect()));
            records.push((kind, varied));
        }
        assert!(records.len() >= 2 * 19);
        records
    }

    /// Offsets of the bytes that the chain covers.
    fn covered(payload: &[u8]) -> impl Iterator<Item = usize> + Clone + use<> {
        (0..payload.len()).filter(|at| !PREVIOUS.contains(at) && !ECHO.contains(at))
    }

    /// The chains of records, none of which may equal that of another record.
    #[derive(Default)]
    struct Seen(BTreeMap<u64, (u16, Vec<u8>)>);

    impl Seen {
        fn add(&mut self, kind: u16, payload: &[u8], change: impl FnOnce(&mut [u8])) {
            let mut payload = payload.to_vec();
            change(&mut payload);
            // A changed side may be none.
            let Some(event) = Event::decode(kind, &payload) else { return };
            payload[PREVIOUS].fill(0);
            payload[ECHO].fill(0);
            let chain = chain_event(Rules::NEWEST, CHAIN_START, &event);
            let record = (kind, payload);
            assert_eq!(*self.0.entry(chain).or_insert_with(|| record.clone()), record);
        }
    }

    #[test]
    fn the_chain_sees_the_kind_and_every_bit_but_previous() {
        let mut seen = Seen::default();
        for (kind, payload) in records() {
            seen.add(kind, &payload, |_| {});
            for at in covered(&payload) {
                (0..8).for_each(|bit| seen.add(kind, &payload, |bytes| bytes[at] ^= 1 << bit));
            }
            let event = Event::decode(kind, &payload).unwrap();
            let linked = Event { head: EventHead { previous: 5, ..event.head }, ..event };
            assert_eq!(
                chain_event(Rules::NEWEST, 1, &linked),
                chain_event(Rules::NEWEST, 1, &event)
            );
        }
    }

    #[test]
    fn the_chain_sees_swapped_fields() {
        for (kind, payload) in records() {
            let mut seen = Seen::default();
            seen.add(kind, &payload, |_| {});
            for size in [1, 2, 4, 8] {
                let fields =
                    covered(&payload).filter(|at| at % size == 0 && at + size <= payload.len());
                for (a, b) in pairs(fields) {
                    seen.add(kind, &payload, |bytes| {
                        (0..size).for_each(|i| bytes.swap(a + i, b + i))
                    });
                }
            }
        }
    }

    /// A sum of words misses what one field gains and another loses, an xor the same bit in two words, and a sum of
    /// products the highest bit of two words.
    #[test]
    fn the_chain_sees_changes_that_make_up_for_each_other() {
        for (kind, payload) in records() {
            let mut seen = Seen::default();
            seen.add(kind, &payload, |_| {});
            // The lowest and the highest byte of each half of a word.
            for (a, b) in pairs(covered(&payload).filter(|at| matches!(at % 4, 0 | 3))) {
                for (to_a, to_b) in [(1, 1), (1, u8::MAX), (u8::MAX, 1), (0x80, 0x80)] {
                    seen.add(kind, &payload, |bytes| {
                        bytes[a] = bytes[a].wrapping_add(to_a);
                        bytes[b] = bytes[b].wrapping_add(to_b);
                    });
                }
            }
        }
    }

    fn pairs(of: impl Iterator<Item = usize> + Clone) -> impl Iterator<Item = (usize, usize)> {
        of.clone().flat_map(move |a| of.clone().filter(move |&b| a < b).map(move |b| (a, b)))
    }

    #[test]
    fn the_chain_sees_order_and_number_of_events() {
        let decode = |(kind, payload): &(u16, Vec<u8>)| Event::decode(*kind, payload).unwrap();
        let events: Vec<Event> = records().iter().map(decode).collect();
        let mut longest = vec![CHAIN_START];
        let mut all = BTreeSet::from([CHAIN_START]);
        // Every sequence of up to three events.
        for _ in 0..3 {
            let next =
                |chain| events.iter().map(move |event| chain_event(Rules::NEWEST, chain, event));
            longest = longest.into_iter().flat_map(next).collect();
            assert!(longest.iter().all(|&chain| all.insert(chain)));
        }
    }

    /// Clients choose some of the words, such as their order ids.
    #[test]
    fn no_word_of_an_event_erases_the_events_before() {
        for (kind, payload) in records() {
            for at in (0..payload.len() - 7).step_by(8) {
                for word in [KEYS[6], !KEYS[6], 0, u64::MAX] {
                    let mut payload = payload.clone();
                    payload[at..at + 8].copy_from_slice(&word.to_le_bytes());
                    let Some(event) = Event::decode(kind, &payload) else { continue };
                    let after = |chain| chain_event(Rules::NEWEST, chain, &event);
                    assert_ne!(after(CHAIN_START), after(CHAIN_START + 1), "{event:?}");
                }
            }
        }
    }

    #[test]
    fn a_client_order_id_cannot_hide_the_fields_before_it() {
        let (kind, payload) = records().swap_remove(2 * 7 + 1);
        for chosen in [KEYS[6], !KEYS[6]] {
            let mut chains = BTreeSet::new();
            for quantity in 1..=3 {
                let Event { head, body: EventBody::Accepted(mut accepted) } =
                    Event::decode(kind, &payload).unwrap()
                else {
                    panic!("kind {kind} is not Accepted")
                };
                accepted.cl_ord_id.0[..8].copy_from_slice(&chosen.to_le_bytes());
                accepted.quantity = Quantity(quantity);
                chains.insert(chain_event(
                    Rules::NEWEST,
                    1,
                    &Event { head, body: accepted.into() },
                ));
            }
            assert_eq!(chains.len(), 3);
        }
    }

    #[test]
    fn entities_are_linear_and_empty_ones_count_nothing() {
        let (account_slot, locate) = (AccountSlot(3), Locate(9));
        assert_eq!(position(account_slot, locate, 0, 0), 0);
        let [free, held] = position_keys(account_slot, locate);
        assert_eq!(
            position(account_slot, locate, 10, 2).wrapping_add(held).wrapping_sub(free),
            position(account_slot, locate, 9, 3)
        );
        assert_eq!(
            order(OrderRef(5), Quantity(8)).wrapping_sub(order_key(OrderRef(5))),
            order(OrderRef(5), Quantity(7))
        );
        assert_ne!(
            account(account_slot, Notional(1), Notional(0)),
            account(account_slot, Notional(0), Notional(1))
        );
    }
}
