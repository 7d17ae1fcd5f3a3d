//! Which orders met a pause that the server did not cause, and the latencies of the others.
//!
//! Consumes the client's timeline and what the kernel recorded on the server's CPU; produces a cause for each order. An order
//! is judged by its due time alone, never by its latency: a slow order would meet more pauses, and so excuse itself.
//! A long cycle of the server is no pause, and neither is a time in which its thread slept, or in which another thread
//! of its process had its CPU. Must not know which server it is.

use hdrhistogram::Histogram;

use super::switches::Recorded;
use super::timeline::Timeline;
use crate::runner::histogram;

/// Orders that are due so long before a pause may still be on their way when it begins, and those due so long after it
/// meet cold caches, ns: some times a round trip on veth.
const MARGIN_NS: u64 = 100_000;

/// Why an order was disturbed. If several apply, the first one counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// A thread of another process, or of the kernel, took the server's CPU.
    ForeignThread,
    /// The hypervisor took the server's CPU.
    Hypervisor,
    /// The client stood still, or overslept.
    ClientPaused,
    /// The client sent late, without a pause that explains it.
    ClientLate,
}

impl Cause {
    /// In their order.
    pub const ALL: [Cause; 4] =
        [Cause::ForeignThread, Cause::Hypervisor, Cause::ClientPaused, Cause::ClientLate];

    /// Its key in JSON.
    pub fn name(self) -> &'static str {
        ["foreign_thread", "hypervisor", "client_paused", "client_late"][self as usize]
    }
}

/// What is known of one round, apart from the client's timeline.
pub struct Evidence<'a> {
    /// Of the server's CPU.
    pub server_cpu: &'a Recorded,
    /// The thread that serves.
    pub serving: u32,
    /// All threads of the server's process.
    pub own: &'a [u32],
}

/// `lost_ns` of the time from `from` until `until`, in which no order was handled.
#[derive(Clone, Copy, Debug)]
struct Pause {
    from: u64,
    until: u64,
    lost_ns: u64,
}

impl Pause {
    fn whole([from, until]: [u64; 2]) -> Pause {
        Pause { from, until, lost_ns: until - from }
    }
}

/// The orders of one server in one round.
pub struct Classified {
    /// Latencies of the orders without a cause, ns.
    pub undisturbed: Histogram<u64>,
    /// Orders by [`Cause`].
    pub disturbed: [u64; Cause::ALL.len()],
}

impl Classified {
    /// O(orders x log(pauses)).
    pub fn of(timeline: &Timeline, evidence: &Evidence<'_>) -> Classified {
        let begun = timeline.orders.iter().map(|order| order.due).min().unwrap_or(0);
        let spans = pauses(timeline, evidence).map(|pauses| spans(pauses, begun));
        let mut all = Classified { undisturbed: histogram(), disturbed: Default::default() };
        for order in &timeline.orders {
            let cause = Cause::ALL.into_iter().find(|c| covers(&spans[*c as usize], order.due));
            match cause {
                Some(cause) => all.disturbed[cause as usize] += 1,
                None => all.undisturbed.saturating_record(order.latency_ns),
            }
        }
        all
    }

    /// What `orders` are of all, 0 to 1.
    pub fn share(&self, orders: u64) -> f64 {
        let all = self.undisturbed.len() + self.disturbed.iter().sum::<u64>();
        orders as f64 / all.max(1) as f64
    }
}

/// By [`Cause`].
fn pauses(timeline: &Timeline, evidence: &Evidence<'_>) -> [Vec<Pause>; Cause::ALL.len()] {
    let Evidence { server_cpu, serving, own } = *evidence;
    let mut foreign = Vec::new();
    // False while the server sleeps: whoever has its CPU then takes nothing from it.
    let mut is_waiting = false;
    for turn in &server_cpu.turns {
        if turn.thread == serving {
            is_waiting = turn.is_preempted;
        } else if is_waiting && !own.contains(&turn.thread) {
            foreign.push([turn.from, turn.until]);
        }
    }
    let stolen = server_cpu.stolen.iter().filter(|stolen| stolen.thread == serving);
    let stolen = stolen.map(|s| Pause { from: s.from, until: s.until, lost_ns: s.ns });

    let whole = |times| merged(times).into_iter().map(Pause::whole).collect();
    let late = timeline.late.iter().map(|&[from, until]| Pause { from, until, lost_ns: 0 });
    [whole(foreign), stolen.collect(), whole(timeline.gaps.clone()), late.collect()]
}

/// The due times that `pauses`, in the order of time, disturb. A pause leaves a backlog. It is taken to last as long as
/// the pause, which is enough for a server and a client that can do twice the rate; backlogs add up. There is none of
/// the time before the first order was due, which is `begun`.
fn spans(pauses: Vec<Pause>, begun: u64) -> Vec<[u64; 2]> {
    let (mut spans, mut caught_up) = (Vec::new(), 0u64);
    for Pause { from, until, lost_ns } in pauses {
        let (from, lost_ns) = (from.max(begun), lost_ns.min(until.saturating_sub(begun)));
        if until < begun {
            continue;
        }
        caught_up = (caught_up.max(from) + 2 * lost_ns).max(until + lost_ns);
        spans.push([from.saturating_sub(MARGIN_NS), caught_up + MARGIN_NS]);
    }
    merged(spans)
}

/// The same times, in order and without overlaps.
fn merged(mut spans: Vec<[u64; 2]>) -> Vec<[u64; 2]> {
    spans.sort_unstable();
    spans.dedup_by(|next, last| {
        let joins = next[0] <= last[1];
        if joins {
            last[1] = last[1].max(next[1]);
        }
        joins
    });
    spans
}

/// `spans` are in order and do not overlap.
fn covers(spans: &[[u64; 2]], time: u64) -> bool {
    spans.get(spans.partition_point(|span| span[1] < time)).is_some_and(|span| span[0] <= time)
}

#[cfg(test)]
mod tests {
    use super::super::switches::{Stolen, Turn};
    use super::super::timeline::Order;
    use super::*;

    const SERVING: u32 = 1;
    const ARCHIVER: u32 = 2;
    const STRANGER: u32 = 4;
    use rialto_base::types::units::US;

    /// A round of 10 ms with an order each 10 us. Times are us.
    #[derive(Default)]
    struct Round {
        /// Thread, from, until.
        server_cpu: &'static [(u32, u64, u64)],
        /// The server leaves its CPU by itself.
        sleeps: bool,
        /// Thread, from, until, how much.
        stolen: &'static [(u32, u64, u64, u64)],
        gaps: &'static [[u64; 2]],
        late: &'static [[u64; 2]],
    }

    impl Round {
        /// The orders that are due from 2 to 3 ms wait until then; all take 15 us more.
        fn classified(&self) -> Classified {
            let latency = |due| 15 + if (2_000..3_000).contains(&due) { 3_000 - due } else { 0 };
            self.of((0..10_000).step_by(10).map(|due| (due, latency(due))))
        }

        fn of(&self, orders: impl IntoIterator<Item = (u64, u64)>) -> Classified {
            let turn = |&(thread, from, until): &(u32, u64, u64)| Turn {
                thread,
                from: from * US,
                until: until * US,
                is_preempted: !self.sleeps,
            };
            let stolen = self.stolen.iter().map(|&(thread, from, until, us)| Stolen {
                thread,
                from: from * US,
                until: until * US,
                ns: us * US,
            });
            let turns = self.server_cpu.iter().map(turn).collect();
            let mut timeline = Timeline::default();
            let order = |(due, us)| Order { due: due * US, latency_ns: us * US };
            timeline.orders.extend(orders.into_iter().map(order));
            timeline.gaps.extend(self.gaps.iter().map(|gap| gap.map(|us| us * US)));
            timeline.late.extend(self.late.iter().map(|late| late.map(|us| us * US)));
            let evidence = Evidence {
                server_cpu: &Recorded { turns, stolen: stolen.collect() },
                serving: SERVING,
                own: &[SERVING, ARCHIVER],
            };
            Classified::of(&timeline, &evidence)
        }
    }

    /// Whether the slowest order is among these.
    fn has_stall(latencies: &Histogram<u64>) -> bool {
        latencies.max() > 1_000 * US
    }

    #[test]
    fn what_the_server_does_itself_stays_in_its_figures() {
        let none = Round::default;
        for (what, round) in [
            ("a long cycle", Round { server_cpu: &[(SERVING, 0, 10_000)], ..none() }),
            (
                "its background thread on its CPU",
                Round { server_cpu: &[(SERVING, 0, 2_000), (ARCHIVER, 2_000, 3_000)], ..none() },
            ),
            (
                "it sleeps, and another one runs meanwhile",
                Round {
                    server_cpu: &[(SERVING, 0, 2_000), (STRANGER, 2_000, 3_000)],
                    sleeps: true,
                    ..none()
                },
            ),
            ("stolen from another", Round { stolen: &[(ARCHIVER, 2_000, 3_000, 900)], ..none() }),
        ] {
            let all = round.classified();
            assert_eq!((all.undisturbed.len(), all.disturbed), (1_000, [0; 4]), "{what}");
            assert!(has_stall(&all.undisturbed), "{what}");
        }
    }

    #[test]
    fn a_pause_disturbs_the_orders_on_their_way_and_its_backlog() {
        let none = Round::default;
        // Due from 1.9 to 4.1 ms: 221 orders.
        for (round, disturbed) in [
            (
                Round { server_cpu: &[(SERVING, 0, 2_000), (STRANGER, 2_000, 3_000)], ..none() },
                [221, 0, 0, 0],
            ),
            // Where in the 4 ms it was is not known.
            (Round { stolen: &[(SERVING, 1_000, 5_000, 1_000)], ..none() }, [0, 521, 0, 0]),
            (Round { gaps: &[[2_000, 3_000]], ..none() }, [0, 0, 221, 0]),
            // One pause that is seen twice.
            (Round { gaps: &[[2_000, 3_000]], late: &[[2_010, 3_000]], ..none() }, [0, 0, 221, 0]),
            // Backlogs add up: the second one ends at 4 ms, not at 3.6.
            (Round { gaps: &[[2_000, 2_500], [2_600, 3_100]], ..none() }, [0, 0, 221, 0]),
            (Round { late: &[[2_000, 3_000]], ..none() }, [0, 0, 0, 121]),
        ] {
            let all = round.classified();
            assert_eq!(all.disturbed, disturbed);
            assert_eq!(all.undisturbed.len(), 1_000 - disturbed.iter().sum::<u64>());
            assert!(all.undisturbed.max() < 16 * US);
        }
    }

    #[test]
    fn a_pause_before_the_first_order_leaves_no_backlog() {
        let round = Round { gaps: &[[0, 5_000]], ..Round::default() };
        assert_eq!(round.of([(5_200, 15), (6_000, 15)]).undisturbed.len(), 2);
        assert_eq!(round.of([(4_900, 15), (5_200, 15), (5_300, 15)]).undisturbed.len(), 1);
    }

    #[test]
    fn the_latency_of_an_order_does_not_excuse_it() {
        let round = Round { gaps: &[[2_500, 2_600]], ..Round::default() };
        for latency in [15, 5_000] {
            // The slow one is still waiting when the pause comes.
            assert_eq!(round.of([(2_000, latency)]).undisturbed.len(), 1);
            assert_eq!(round.of([(2_550, latency)]).undisturbed.len(), 0);
        }
        assert!(has_stall(&round.classified().undisturbed));
    }
}
