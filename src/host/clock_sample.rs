//! A second's reading of the clock's error, as the services store it and a backup keeps it.
//!
//! The file of a date has a fixed place for each second:
//!
//! | bytes, little endian | field |
//! |---|---|
//! | 0..3 | `error_us` |
//! | 3..6 | `maximum_us` |
//! | 6 | bit 0 is set; bit 1 `unsynchronised`, bit 2 `stepped`, bit 3 `led`, bit 4 `unmeasured` |
//! | 7 | low byte of the CRC-32C of the bytes before |

use super::kernel_clock::{Evidence, GROWTH_US};
use rialto_base::clock::kernel::{KernelClock, UNKNOWN_US};

/// Size of a second's place.
pub const SAMPLE_BYTES: usize = 8;
const _: () = assert!(UNKNOWN_US < 1 << 24);
/// The kernel calls a clock synchronised for nine hours after its daemon has died, and the estimate stays as it was. But the
/// maximum error grows. This is its growth in 1,100 s: more than NTP's longest usual interval, 1,024 s.
const ABANDONED_US: u32 = 1_100 * GROWTH_US;

/// What is known of the clock in a second, or the worst of several seconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Sample {
    /// As [`Evidence::error_us`].
    pub error_us: u32,
    /// The kernel's upper bound, us.
    pub maximum_us: u32,
    /// No daemon keeps the clock right.
    pub unsynchronised: bool,
    /// The clock was set, and has jumped.
    pub stepped: bool,
    /// This host's node was the leader of a cluster, so the log has its times.
    pub led: bool,
    /// Nothing bounds the error, so it may be larger than `error_us`.
    pub unmeasured: bool,
}

impl Sample {
    /// A reading, with neither `stepped` nor `led`.
    pub fn of(clock: &KernelClock, known: Evidence) -> Sample {
        Sample {
            error_us: known.error_us,
            unmeasured: !known.is_measured,
            maximum_us: clock.maximum_us,
            unsynchronised: !clock.synchronised || clock.maximum_us > ABANDONED_US,
            ..Sample::default()
        }
    }

    /// The larger errors, and the flags of both.
    pub fn worst(self, other: Sample) -> Sample {
        Sample {
            error_us: self.error_us.max(other.error_us),
            maximum_us: self.maximum_us.max(other.maximum_us),
            unsynchronised: self.unsynchronised || other.unsynchronised,
            stepped: self.stepped || other.stepped,
            led: self.led || other.led,
            unmeasured: self.unmeasured || other.unmeasured,
        }
    }

    /// What to store in a place that has `stored`. If that is a sample too, the worst of both stays.
    pub fn put_over(self, stored: &[u8; SAMPLE_BYTES]) -> [u8; SAMPLE_BYTES] {
        Sample::decode(stored).map_or(self, |old| old.worst(self)).encode()
    }

    fn encode(self) -> [u8; SAMPLE_BYTES] {
        let flags = [true, self.unsynchronised, self.stepped, self.led, self.unmeasured];
        let flags: u64 = (0..).zip(flags).map(|(bit, is_set)| u64::from(is_set) << bit).sum();
        let [error, maximum] =
            [self.error_us, self.maximum_us].map(|us| u64::from(us.min(UNKNOWN_US)));
        let mut bytes = (error | maximum << 24 | flags << 48).to_le_bytes();
        bytes[7] = check(&bytes);
        bytes
    }

    /// `None` for a place that is empty or damaged.
    pub fn decode(bytes: &[u8; SAMPLE_BYTES]) -> Option<Sample> {
        let micros = |at: usize| u32::from_le_bytes([bytes[at], bytes[at + 1], bytes[at + 2], 0]);
        let flag = |bit: u8| bytes[6] >> bit & 1 == 1;
        (flag(0) && bytes[7] == check(bytes)).then(|| Sample {
            error_us: micros(0),
            maximum_us: micros(3),
            unsynchronised: flag(1),
            stepped: flag(2),
            led: flag(3),
            // Release 0.5.0 has no such bit, and an error of 0 for a daemon that tells none.
            unmeasured: flag(4) || micros(0) == 0,
        })
    }
}

/// Adds the samples of `other` to `file`. Both are the content of a file of the same date. O(their length).
pub fn merge(file: &mut Vec<u8>, other: &[u8]) {
    file.resize(file.len().max(other.len()), 0);
    for (place, other) in file.as_chunks_mut().0.iter_mut().zip(other.as_chunks().0) {
        if let Some(sample) = Sample::decode(other) {
            *place = sample.put_over(place);
        }
    }
}

fn check(bytes: &[u8; SAMPLE_BYTES]) -> u8 {
    crc32c::crc32c(&bytes[..7]).to_le_bytes()[0]
}

#[test]
fn merged_files_have_each_second_of_either_and_the_worst_of_both() {
    let sample = |error_us| Sample { error_us, ..Sample::default() }.encode();
    let empty = [0; SAMPLE_BYTES];
    let mut damaged = sample(9);
    damaged[7] ^= 1;
    let short = [sample(1), sample(5), damaged, empty, empty].concat();
    let long = [empty, sample(2), sample(3), empty, sample(4), sample(6)].concat();
    for (mut file, other) in [(short.clone(), &long), (long.clone(), &short)] {
        merge(&mut file, other);
        assert_eq!(file, [sample(1), sample(5), sample(3), empty, sample(4), sample(6)].concat());
    }
}
