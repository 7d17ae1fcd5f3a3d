//! Cross traffic: whether a socket's datagrams wait behind those of others, and not for a slow link.
//!
//! A first-in-first-out queue gives each sender the share of the link that it has of the queue. So a window that shrinks with the wait
//! starves beside a download. The two causes of a wait differ in how the datagrams leave: a slow link sends them evenly, and behind other
//! traffic none leaves for a long time, and then many do. Consumes how many wait at each look; produces the smallest window. Must not
//! know sockets.

use crate::pacing::{WINDOW_MIN, WINDOW_NS};

/// The smallest window behind other traffic. A socket with Linux' default buffer keeps 92 long datagrams in the host. This is more
/// also after it was halved once.
const SHARED_WINDOW: usize = 192;
/// Shorter datagrams leave quickly on any link, so they say nothing about it.
pub(super) const LONG_BYTES: u16 = 400;
/// Datagrams that must leave together after a wait, or half of those that wait if that is less.
const TRAIN_DATAGRAMS: usize = 16;
/// At their speed the link must have carried so many datagrams in the wait, or 2.5 times those that wait if that is less. The venue's
/// own senders keep fewer in the queue of a slow link.
const OTHERS_MIN: u64 = 40;
/// The time between two looks of a thread that sleeps for 1 ms. It cannot time a shorter train.
const LOOK_NS: u64 = 1_500_000;
/// Longer than the window of another sender of the venue.
const LONG_WAIT_NS: u64 = WINDOW_NS * 3 / 2;
/// The window is halved when there was no train for so long, or for four waits if that is longer.
const HOLD_NS_MIN: u64 = 100_000_000;

/// Datagrams that have begun to leave after a wait.
#[derive(Clone, Copy)]
struct Train {
    missing: usize,
    until: u64,
    wait_ns: u64,
}

/// See the module's head.
pub(super) struct CrossTraffic {
    window_min: usize,
    /// When `window_min` changed last or was confirmed, and for how long it holds.
    set_at: u64,
    hold_ns: u64,
    looked_at: u64,
    /// For so long datagrams were seen to wait, and none has left. `None`: none waits.
    wait_ns: Option<u64>,
    train: Option<Train>,
}

impl CrossTraffic {
    pub(super) fn new() -> CrossTraffic {
        CrossTraffic {
            window_min: WINDOW_MIN,
            set_at: 0,
            hold_ns: HOLD_NS_MIN,
            looked_at: 0,
            wait_ns: None,
            train: None,
        }
    }

    /// As of the last look. It doubles with each train, so a single pause of the link changes little.
    pub(super) fn window_min(&self) -> usize {
        self.window_min
    }

    /// Of `before` datagrams, `unsent` are still in the host `now`. Of the others, `long_left` had [`LONG_BYTES`] or more.
    pub(super) fn look(&mut self, (before, unsent): (usize, usize), long_left: usize, now: u64) {
        let looked_at = std::mem::replace(&mut self.looked_at, now);
        while self.window_min > WINDOW_MIN && now - self.set_at >= self.hold_ns {
            self.window_min = (self.window_min / 2).max(WINDOW_MIN);
            self.set_at += self.hold_ns;
        }
        if unsent == before {
            // When the whole host has paused, its link has paused too.
            let step = (now - looked_at).min(WINDOW_NS);
            self.wait_ns = Some(self.wait_ns.map_or(0, |ns| ns + step));
            return;
        }
        let wait_ns = std::mem::replace(&mut self.wait_ns, (unsent > 0).then_some(0)).unwrap_or(0);
        if wait_ns >= WINDOW_NS && before >= WINDOW_MIN {
            // The train began between the last two looks. After a short wait the earlier one counts: that may be a sender of ours.
            let began =
                if wait_ns >= LONG_WAIT_NS { now.min(looked_at + LOOK_NS) } else { looked_at };
            let missing = (before / 2).min(TRAIN_DATAGRAMS);
            let others = OTHERS_MIN.min(before as u64 * 5 / 2);
            let until = began + (wait_ns * missing as u64 / others).max(LOOK_NS);
            self.train = Some(Train { missing, until, wait_ns });
        }
        let Some(train) = self.train.take().filter(|train| now <= train.until) else { return };
        match train.missing.saturating_sub(long_left) {
            0 => {
                self.window_min = (2 * self.window_min).min(SHARED_WINDOW);
                (self.set_at, self.hold_ns) = (now, HOLD_NS_MIN.max(4 * train.wait_ns));
            }
            missing => self.train = Some(Train { missing, ..train }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pacing::Window;
    use rialto_base::types::Nanos;
    use std::collections::VecDeque;

    /// A sender with endless work, as the publisher is in a burst.
    struct Sender {
        window: Window,
        cross_traffic: CrossTraffic,
        /// As of its last look, with what it has sent since.
        unsent: usize,
        in_queue: usize,
    }

    /// A link that needs `packet_us` for a datagram, and its queue. An entry is the number of a sender, or `None` for one of a
    /// download, which puts a new one into the queue for each that has left.
    struct Link {
        packet_us: u64,
        queue: VecDeque<Option<usize>>,
        senders: Vec<Sender>,
        now_us: u64,
    }

    impl Link {
        fn new(packet_us: u64, senders: usize, downloads: usize) -> Link {
            let sender = |_| Sender {
                window: Window::new(32, 256),
                cross_traffic: CrossTraffic::new(),
                unsent: 0,
                in_queue: 0,
            };
            let (queue, senders) = (vec![None; downloads].into(), (0..senders).map(sender));
            Link { packet_us, queue, senders: senders.collect(), now_us: 0 }
        }

        /// Three seconds in which the senders look every `look_us`. Returns of the last two the first sender's percent of all
        /// datagrams, and the longest queue.
        fn run(&mut self, look_us: u64) -> (u64, usize) {
            let (mut own, mut all, mut longest, packet_us) = (0, 0, 0, self.packet_us);
            let next = |us: &u64| {
                Some((us + 1).next_multiple_of(packet_us).min((us + 1).next_multiple_of(look_us)))
            };
            for us in std::iter::successors(Some(0), next).take_while(|us| *us < 3_000_000) {
                let now_us = self.now_us + us;
                if us < 1_000_000 {
                    (own, all, longest) = (0, 0, 0);
                }
                if us % packet_us == 0
                    && let Some(left) = self.queue.pop_front()
                {
                    (own, all) = (own + u64::from(left == Some(0)), all + 1);
                    match left {
                        Some(number) => self.senders[number].in_queue -= 1,
                        None => self.queue.push_back(None),
                    }
                }
                if us % look_us == 0 {
                    // Each looks again at once after it has sent.
                    (0..2 * self.senders.len()).for_each(|at| self.look(at / 2, now_us * 1_000));
                    longest = longest.max(self.queue.len());
                }
            }
            self.now_us += 3_000_000;
            (100 * own / all, longest)
        }

        fn look(&mut self, number: usize, now: u64) {
            let Sender { window, cross_traffic, unsent: before, in_queue } =
                &mut self.senders[number];
            let unsent = *in_queue;
            if *before > 0 {
                cross_traffic.look((*before, unsent), *before - unsent, now);
            }
            window.set_min(cross_traffic.window_min());
            let room = window.room(unsent, usize::MAX, Nanos(now));
            self.queue.extend(std::iter::repeat_n(Some(number), room));
            (*before, *in_queue) = (unsent + room, unsent + room);
        }
    }

    #[test]
    fn behind_downloads_a_sender_gets_the_share_of_a_plain_socket() {
        // From 10 Mbit/s to 1 Gbit/s, with 6 to 120 ms in the queue.
        let links =
            [(1_200, 50), (400, 125), (120, 100), (120, 170), (120, 1_000), (40, 150), (12, 500)];
        for (packet_us, downloads) in links {
            for look_us in [200, 1_060] {
                let (share, _) = Link::new(packet_us, 1, downloads).run(look_us);
                let plain = 100 * 92 / (92 + downloads as u64);
                assert!(share >= plain, "{packet_us} us, {downloads}, {look_us} us: {share}%");
            }
        }
    }

    #[test]
    fn the_queue_is_short_again_after_the_downloads() {
        let mut link = Link::new(400, 1, 170);
        assert!(link.run(1_060).1 > 300);
        link.queue.retain(Option::is_some);
        assert!(link.run(1_060).1 <= 12);
    }

    #[test]
    fn the_senders_of_a_venue_keep_the_queue_of_a_slow_link_short() {
        for (packet_us, senders) in
            [(10_000, 2), (1_200, 1), (1_200, 2), (400, 2), (120, 1), (120, 2)]
        {
            for look_us in [200, 1_060] {
                let (_, longest) = Link::new(packet_us, senders, 0).run(look_us);
                assert!(
                    longest <= 32 * senders,
                    "{packet_us} us, {senders}, {look_us} us: {longest}"
                );
            }
        }
    }
}
