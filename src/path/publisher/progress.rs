//! How far the publisher is in the event log, for an egress that must not speak before the feed does.
//!
//! Consumes the events as they are read, and where packets begin; produces the number of the last event such that
//! all public messages up to it have left. Moves by whole commands. Must not know what waits for it.

use rialto_base::types::Seq;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// One publisher's place. Numbers are those of events, 0 = none.
#[derive(Default)]
pub(super) struct Progress {
    told: Arc<AtomicU64>,
    /// Last event read.
    last: u64,
    command: Seq,
    /// Last event before the command that is being read.
    before_command: u64,
    /// Last event before the first command of which the open packet has something.
    before_packet: u64,
}

impl Progress {
    /// What others read.
    pub(super) fn told(&self) -> Arc<AtomicU64> {
        self.told.clone()
    }

    /// Event `seq` of `command` was read.
    #[inline]
    pub(super) fn read(&mut self, seq: Seq, command: Seq) {
        if command != self.command {
            self.command = command;
            self.before_command = seq.0 - 1;
        }
        self.last = seq.0;
    }

    /// The open packet has nothing but messages of the command that is being read.
    #[inline]
    pub(super) fn packet_begins(&mut self) {
        self.before_packet = self.before_command;
    }

    /// Everything but the open packet was handed to the host. `drained`: so was that, and the commands are whole.
    #[inline]
    pub(super) fn tell(&mut self, drained: bool, packet_is_empty: bool) {
        let left = match (drained, packet_is_empty) {
            (true, _) => self.last,
            (false, true) => self.before_command,
            (false, false) => self.before_packet,
        };
        // Release: who sees the number also finds the messages with the host, or in the lane to it.
        if left > self.told.load(Ordering::Relaxed) {
            self.told.store(left, Ordering::Release);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_waits_in_the_open_packet_has_not_left() {
        let mut progress = Progress::default();
        let told = progress.told();
        let tell = |progress: &mut Progress, drained, empty| {
            progress.tell(drained, empty);
            told.load(Ordering::Relaxed)
        };
        progress.read(Seq(1), Seq(10));
        progress.packet_begins();
        progress.read(Seq(2), Seq(10));
        assert_eq!(tell(&mut progress, false, false), 0);
        progress.read(Seq(3), Seq(11));
        progress.read(Seq(4), Seq(12));
        assert_eq!(tell(&mut progress, false, false), 0, "the packet still has command 10");
        progress.packet_begins();
        assert_eq!(tell(&mut progress, false, false), 3);
        progress.read(Seq(5), Seq(12));
        assert_eq!(tell(&mut progress, true, true), 5);
        progress.read(Seq(6), Seq(13));
        progress.read(Seq(7), Seq(13));
        assert_eq!(tell(&mut progress, false, true), 5, "half of a command");
    }
}
