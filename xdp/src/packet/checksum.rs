//! The Internet checksum: one's complement sum of 16-bit words. Source: RFC 1071.

/// Adds the words of `bytes` to a running sum; an odd last byte counts as the high half of a word.
/// The sum grows by less than 2^16.
#[inline]
pub(super) fn sum(bytes: &[u8], start: u32) -> u32 {
    // Eight bytes at a time, in little-endian order: that swaps the two bytes of the result (RFC 1071, 2 B and 2 C).
    let (words, rest) = bytes.as_chunks::<8>();
    let last = match bytes.last_chunk::<8>() {
        Some(last) => u64::from_le_bytes(*last) >> 8 >> (56 - 8 * rest.len()),
        None => rest.iter().rev().fold(0, |word, &byte| word << 8 | u64::from(byte)),
    };
    let add = |sum: u128, word: &[u8; 8]| sum.wrapping_add(u64::from_le_bytes(*word).into());
    let wide = words.iter().fold(last.into(), add);
    let (long, carry) = (wide as u64).overflowing_add((wide >> 64) as u64);
    let long = long.wrapping_add(carry.into());
    let (short, carry) = (long as u32).overflowing_add((long >> 32) as u32);
    start.wrapping_add(fold(short.wrapping_add(carry.into())).swap_bytes().into())
}

/// The running sum as 16 bits.
#[inline]
pub(super) fn fold(sum: u32) -> u16 {
    let once = (sum & 0xffff) + (sum >> 16);
    ((once & 0xffff) + (once >> 16)) as u16 // below 2^16 after the second time
}

/// Sum of the pseudo header of UDP: source and destination address, protocol, UDP length.
#[inline]
pub(super) fn pseudo_header(addresses: &[u8], udp_bytes: u16) -> u32 {
    sum(addresses, 17 + u32::from(udp_bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_those_of_rfc_1071() {
        // The example of section 3.
        let bytes = [0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7];
        assert_eq!(fold(sum(&bytes, 0)), 0xddf2);
        assert_eq!(fold(sum(&bytes[..7], 0)), fold(sum(&bytes, 0) - 0xf7));
        assert_eq!(fold(sum(&[], 0)), 0);
        assert_eq!(fold(sum(&vec![0xff; 65534], 0xffff)), 0xffff);
    }

    #[test]
    fn every_length_gives_the_sum_of_its_16_bit_words() {
        let mixed: Vec<u8> = (0..200u32).map(|i| (i * i * 37 + 11) as u8).collect();
        for bytes in [mixed, vec![0xff; 200], vec![0; 200]] {
            for len in 0..bytes.len() {
                let word =
                    |two: &[u8]| u32::from(two[0]) << 8 | u32::from(*two.get(1).unwrap_or(&0));
                let plain: u32 = bytes[..len].chunks(2).map(word).sum();
                assert_eq!(fold(sum(&bytes[..len], 0)), fold(plain), "length {len}");
            }
        }
    }
}
