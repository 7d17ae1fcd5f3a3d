//! Damage: whatever is done to the bytes of a snapshot, it is an error and never another exchange.

use super::*;
use crate::case::Case;
use crate::fixture;
use crate::genesis::StoredGenesis;

/// Orders of three sessions, some traded, slots freed out of order.
fn exchange() -> Exchange {
    let mut case = Case::open(&fixture::genesis());
    for urn in 1..=6 {
        case.run(&format!("0 O {urn} B 100 AAPL {}", 1_000_000 - urn * 100));
        case.run(&format!("2 O {urn} S 100 AAPL {}", 1_010_000 + urn * 100));
    }
    case.run("1 O 1 S 150 AAPL 999800");
    case.run("1 O 2 B 50 AAPL 1010100");
    case.exchange
}

fn saved(exchange: &Exchange) -> Vec<u8> {
    let mut out = Vec::new();
    exchange.save(&mut out);
    out
}

/// Corrects the sum at the end: what a forger, or a wrong program, would write.
fn seal(bytes: &mut [u8]) {
    let at = bytes.len() - 8;
    let sum = fold(&bytes[..at]);
    bytes[at..].copy_from_slice(&sum.to_le_bytes());
}

#[test]
fn what_is_restored_is_saved_as_the_same_bytes() {
    let exchange = exchange();
    let bytes = saved(&exchange);
    let again = Exchange::restore(exchange.stored_genesis(), &bytes).unwrap();
    again.check();
    assert_eq!(again.state_hash(), exchange.state_hash());
    assert_eq!(saved(&again), bytes);
    let counts = (
        SECOND_BYTES + 2 * (PRICE_BYTES + SOURCE_BYTES + 1),
        3 * SESSION_BYTES,
        3 * CASH_BYTES,
        6 * POSITION_BYTES,
    );
    let orders = exchange.open_orders() as usize * ORDER_BYTES;
    let repairs = 2 + 2 * 34 + 3 * 9 + 5;
    let listed = bytes.len()
        - repairs
        - (HEAD_BYTES + counts.0 + counts.1 + counts.2 + counts.3 + orders + TAIL_BYTES);
    assert!(listed.is_multiple_of(4) && listed > 0, "{listed} bytes of freed slots");
}

#[test]
fn every_flipped_byte_and_every_cut_is_an_error() {
    let exchange = exchange();
    let bytes = saved(&exchange);
    for at in 0..bytes.len() {
        for mask in [0x01, 0x80, 0xFF] {
            let mut damaged = bytes.clone();
            damaged[at] ^= mask;
            assert!(Exchange::restore(exchange.stored_genesis(), &damaged).is_err(), "byte {at}");
        }
        assert!(Exchange::restore(exchange.stored_genesis(), &bytes[..at]).is_err(), "cut at {at}");
    }
    let mut longer = bytes.clone();
    longer.push(0);
    assert!(Exchange::restore(exchange.stored_genesis(), &longer).is_err());
}

/// With the sum made right again: no panic, and what is accepted after all is a sound exchange.
#[test]
fn forged_bytes_give_an_error_or_a_sound_exchange() {
    let exchange = exchange();
    let bytes = saved(&exchange);
    let mut accepted = 0;
    for at in 0..bytes.len() - 8 {
        for mask in [0x01, 0x02, 0x40, 0x80, 0xFF] {
            let mut forged = bytes.clone();
            forged[at] ^= mask;
            seal(&mut forged);
            if let Ok(built) = Exchange::restore(exchange.stored_genesis(), &forged) {
                built.check();
                assert_eq!(saved(&built), forged, "byte {at}");
                accepted += 1;
            }
        }
    }
    // Times of login, flags, capacity letters and the like contradict nothing.
    assert!(accepted > 0 && accepted < bytes.len(), "{accepted} of {}", bytes.len());
}

#[test]
fn another_day_is_refused() {
    let exchange = exchange();
    let mut other = exchange.genesis().clone();
    other.day_of_year += 1;
    let other = StoredGenesis::new(other).unwrap();
    let result = Exchange::restore(&other, &saved(&exchange));
    assert_eq!(result.err(), Some(RestoreError::OtherDay));
}

#[test]
fn the_free_list_is_cut_where_order_begins() {
    assert_eq!(split_free(&[2, 0, 3, 4], 5), (&[2, 0][..], 3));
    assert_eq!(split_free(&[0, 1, 2], 3), (&[][..], 0));
    assert_eq!(split_free(&[1, 0], 2), (&[1, 0][..], 2));
    assert_eq!(split_free(&[], 4), (&[][..], 4));
}
