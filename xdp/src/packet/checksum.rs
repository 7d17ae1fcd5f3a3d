//! The Internet checksum: one's complement sum of 16-bit words. Source: RFC 1071.

/// The sum of `start` and the words of `bytes`, as 16 bits; an odd last byte counts as the high half of a word.
#[inline(always)]
pub(super) fn sum(bytes: &[u8], start: u32) -> u16 {
    // Eight bytes at a time, in little-endian order: that swaps the two bytes of the result (RFC 1071, 2 B and 2 C).
    // A shift by one byte does the same to `start`.
    let mut wide = u128::from(u64::from(start) << 8);
    let (blocks, mut rest) = bytes.as_chunks::<64>();
    for block in blocks {
        wide = add(wide, block);
    }
    // No loop for the rest: most datagrams are so short that a loop would cost more than their words.
    for size in [32, 16, 8] {
        if let Some((part, behind)) = rest.split_at_checked(size) {
            (wide, rest) = (add(wide, part), behind);
        }
    }
    let last = match bytes.last_chunk::<8>() {
        Some(last) => u64::from_le_bytes(*last) >> 8 >> (56 - 8 * (bytes.len() % 8)),
        None => rest.iter().rev().fold(0, |word, &byte| word << 8 | u64::from(byte)),
    };
    let wide = wide.wrapping_add(last.into());
    let (long, carry) = (wide as u64).overflowing_add((wide >> 64) as u64);
    let long = long.wrapping_add(carry.into());
    fold((long.wrapping_add(long.rotate_left(32)) >> 32) as u32).swap_bytes()
}

/// Adds the whole 64-bit words of `bytes`.
#[inline(always)]
fn add(mut wide: u128, bytes: &[u8]) -> u128 {
    for word in bytes.as_chunks().0 {
        wide = wide.wrapping_add(u64::from_le_bytes(*word).into());
    }
    wide
}

/// A sum as 16 bits.
#[inline(always)]
pub(super) fn fold(sum: u32) -> u16 {
    // The high half gets both halves and their carry.
    (sum.wrapping_add(sum.rotate_left(16)) >> 16) as u16
}

/// Sum of the pseudo header of UDP: source and destination address, protocol, UDP length.
#[inline(always)]
pub(super) fn pseudo_header(addresses: &[u8], udp_bytes: u16) -> u32 {
    // Not `sum()`: whether that is inlined depends on the calling crate.
    let mut long = 17 + u64::from(udp_bytes);
    for word in addresses.as_chunks().0 {
        long += u64::from(u32::from_be_bytes(*word));
    }
    (long.wrapping_add(long.rotate_left(32)) >> 32) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_those_of_rfc_1071() {
        // The example of section 3.
        let bytes = [0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7];
        assert_eq!(sum(&bytes, 0), 0xddf2);
        assert_eq!(sum(&bytes[..7], 0), 0xddf2 - 0xf7);
        assert_eq!(sum(&[], 0), 0);
        assert_eq!(sum(&vec![0xff; 65534], 0xffff), 0xffff);
    }

    #[test]
    fn every_length_gives_the_sum_of_its_16_bit_words() {
        let mixed: Vec<u8> = (0..200u32).map(|i| (i * i * 37 + 11) as u8).collect();
        for bytes in [mixed, vec![0xff; 200], vec![0; 200]] {
            for len in 0..bytes.len() {
                let word =
                    |two: &[u8]| u32::from(two[0]) << 8 | u32::from(*two.get(1).unwrap_or(&0));
                for start in [0, 1, 0xffff, 0x1_2345, u32::MAX] {
                    let words = bytes[..len].chunks(2).map(word).chain([start]);
                    let mut plain: u64 = words.map(u64::from).sum();
                    while plain > 0xffff {
                        plain = (plain & 0xffff) + (plain >> 16);
                    }
                    assert_eq!(u64::from(sum(&bytes[..len], start)), plain, "{len} after {start}");
                }
            }
        }
    }
}
