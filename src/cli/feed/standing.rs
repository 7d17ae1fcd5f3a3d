//! How current a followed feed is, in the words that a user reads.
//!
//! Consumes the time, when the feed was heard last, and how many messages are outstanding; produces a [`Standing`].
//! The venue sends a packet every second at least, so silence is known within seconds. Must not know sockets or
//! books.

use rialto_base::types::Nanos;
use rialto_base::types::text::{grouped, time_of_day};
use rialto_base::types::units::SECOND;
use std::collections::VecDeque;
use std::fmt::{self, Display};

/// Three heartbeats.
const SILENCE_NS: u64 = 3 * SECOND;

/// The time that is left is estimated from what the last so many seconds brought.
const SAMPLES: usize = 5;

/// How current the messages are that were delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Standing {
    /// No packet yet, for so many seconds.
    #[default]
    NeverHeard,
    NeverHeardFor(u64),
    /// No packet since then, which was so many seconds ago.
    Silent {
        since: Nanos,
        seconds: u64,
    },
    /// So many messages are outstanding; seconds that they take, where that can be told.
    CatchingUp {
        left: u64,
        seconds: Option<u64>,
    },
    Current,
    Ended,
}

impl Standing {
    /// Whether a user has to know of it.
    pub(super) fn is_current(self) -> bool {
        matches!(self, Standing::Current | Standing::Ended)
    }

    /// The same but for its figures.
    pub(super) fn is_like(self, other: Standing) -> bool {
        std::mem::discriminant(&self) == std::mem::discriminant(&other)
    }
}

impl Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Standing::NeverHeard => f.write_str("waiting for the first packet"),
            Standing::NeverHeardFor(seconds) => write!(
                f,
                "NOTHING RECEIVED for {seconds} s: no packet of this feed has arrived. Check that \
                 the venue is running, that --interface and any --source are right, and that its \
                 multicast groups reach this host (docs/feed.md, Silence)"
            ),
            Standing::Silent { since, seconds } => write!(
                f,
                "NOT CURRENT: no packet for {seconds} s, since {} UTC. The venue has stopped, or \
                 its packets no longer reach this host (docs/feed.md, Silence)",
                &time_of_day(since.0 % (86_400 * SECOND))[..8]
            ),
            Standing::CatchingUp { left, seconds } => {
                write!(f, "NOT CURRENT: catching up, {} messages left", grouped(*left))?;
                match seconds {
                    Some(seconds) => write!(f, ", about {seconds} s"),
                    None => Ok(()),
                }
            }
            Standing::Current => f.write_str("current"),
            Standing::Ended => f.write_str("the session has ended"),
        }
    }
}

/// Watches a feed.
#[derive(Default)]
pub(super) struct Watch {
    started: Option<Nanos>,
    /// Outstanding messages, once a second, the oldest first. Empty when there are none.
    samples: VecDeque<(Nanos, u64)>,
}

impl Watch {
    /// How current the feed is at `now`. `behind`: messages that exist and were not delivered.
    pub(super) fn look(&mut self, now: Nanos, heard: Option<Nanos>, behind: u64) -> Standing {
        let started = *self.started.get_or_insert(now);
        let Some(heard) = heard else {
            return match now.since(started) {
                silent if silent < SILENCE_NS => Standing::NeverHeard,
                silent => Standing::NeverHeardFor(silent / SECOND),
            };
        };
        let silent = now.since(heard);
        if silent >= SILENCE_NS {
            self.samples.clear();
            return Standing::Silent { since: heard, seconds: silent / SECOND };
        }
        if behind == 0 {
            self.samples.clear();
            return Standing::Current;
        }
        if self.samples.back().is_none_or(|(at, _)| now.since(*at) >= SECOND) {
            self.samples.push_back((now, behind));
            if self.samples.len() > SAMPLES {
                self.samples.pop_front();
            }
        }
        Standing::CatchingUp { left: behind, seconds: self.estimate(now, behind) }
    }

    /// Seconds until nothing is outstanding, if it goes on as in the last seconds; `None` when it gets no less.
    fn estimate(&self, now: Nanos, behind: u64) -> Option<u64> {
        let (at, before) = *self.samples.front()?;
        let (took, done) = (now.since(at), before.checked_sub(behind)?);
        if took < SECOND || done == 0 {
            return None;
        }
        let seconds = u128::from(behind) * u128::from(took) / u128::from(done) / u128::from(SECOND);
        u64::try_from(seconds).ok().map(|seconds| seconds + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Nanos {
        Nanos((1_700_000_000_000 + ms) * 1_000_000)
    }

    #[test]
    fn silence_is_known_after_three_heartbeats() {
        let mut watch = Watch::default();
        assert_eq!(watch.look(at(0), None, 0), Standing::NeverHeard);
        assert_eq!(watch.look(at(2_999), None, 0), Standing::NeverHeard);
        assert_eq!(watch.look(at(4_100), None, 0), Standing::NeverHeardFor(4));
        assert_eq!(watch.look(at(5_000), Some(at(4_900)), 0), Standing::Current);
        assert_eq!(watch.look(at(7_899), Some(at(4_900)), 0), Standing::Current);
        let silent = watch.look(at(12_000), Some(at(4_900)), 0);
        assert_eq!(silent, Standing::Silent { since: at(4_900), seconds: 7 });
        assert!(silent.to_string().contains("for 7 s, since 22:13:24 UTC"), "{silent}");
    }

    #[test]
    fn what_is_left_and_how_long_it_takes() {
        let mut watch = Watch::default();
        let mut look = |ms, behind| watch.look(at(ms), Some(at(ms)), behind);
        let left = |left, seconds| Standing::CatchingUp { left, seconds };
        assert_eq!(look(0, 1_000_000), left(1_000_000, None));
        assert_eq!(look(1_000, 900_000), left(900_000, Some(10)));
        // The rate of the last seconds counts, not that of the beginning.
        for second in 2..=8 {
            look(second * 1_000, 900_000 - (second - 1) * 10_000);
        }
        assert_eq!(look(9_000, 820_000), left(820_000, Some(83)));
        // More comes than is repaired.
        assert_eq!(look(10_000, 2_000_000), left(2_000_000, None));
        assert_eq!(look(11_000, 0), Standing::Current);
        assert!(
            left(1_234_567, Some(25)).to_string().ends_with("1,234,567 messages left, about 25 s")
        );
    }
}
