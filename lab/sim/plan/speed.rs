//! How fast a seed's machines are: the time that a message takes, the rate of their links, and their pauses.

use super::{Feature, Features};
use crate::Dice;
use rialto_base::types::units::MS;
use rialto_net::memory::Line;

/// It holds for each machine until the faults end. The default has no limit.
#[derive(Clone, Copy, Debug, Default)]
pub struct Speed {
    /// What each agent of the order path needs for one message, ns.
    pub message_ns: u64,
    /// What the engine alone needs for one command, ns. It then has the first thread for itself.
    pub engine_ns: u64,
    /// The link that all of a machine's datagrams take.
    pub link: Option<Line>,
    /// The longest time for which the host stops all threads, ns. Pauses take about a tenth of the time.
    pub pause_ns_max: u64,
}

impl Speed {
    pub(super) fn draw(seed: u64, features: Features) -> Speed {
        let mut dice = Dice::new(seed, "speed");
        // From 500,000 down to 1,000 messages a second. Brokers send some 300, and bursts of up to 4,000.
        let message_ns = dice.magnitude(2_000, MS);
        // From 8 Mbit/s down to 500 kbit/s. Reports and both lines need some 400 kbit/s on average.
        let byte_ns = dice.magnitude(1_000, 16_000);
        let pause_ns_max = dice.magnitude(5 * MS, 150 * MS);
        Speed {
            message_ns: if features.has(Feature::SlowThreads) { message_ns } else { 0 },
            engine_ns: if features.has(Feature::Overload) { MS / 2 } else { 0 },
            link: features.has(Feature::SlowLink).then_some(Line { byte_ns, ..Line::GOOD }),
            pause_ns_max: if features.has(Feature::Pauses) { pause_ns_max } else { 0 },
        }
    }
}
