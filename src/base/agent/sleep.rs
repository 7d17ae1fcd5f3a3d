//! How long a thread without work sleeps, and what wakes it.
//!
//! Consumes how long the thread has been idle, and what its agents wait for. Must not know what agents do.

use super::park::{HELD_UP_PARK_NS, PARK_NS_MAX, Parking, set_timer_slack};
use super::{Bell, RunnerOptions};

/// For a thread that the others wake when they have made work for it.
#[derive(Clone)]
pub struct Wakeup {
    /// It is among their [`RunnerOptions::wakes`].
    pub bell: Bell,
    /// Orders wait for the thread, so the bell ends each park. Otherwise it ends only those that are longer than
    /// [`RunnerOptions::park_ns_max`]: under load it then costs the ringer no system call.
    pub is_urgent: bool,
}

/// The parks of one thread.
pub(super) struct Sleep {
    usual_ns: u64,
    longest_ns: u64,
    wakeup: Option<Wakeup>,
    /// On the thread's own descriptors; and on those and the bell.
    deaf: Parking,
    listening: Parking,
    /// An agent was held up at the last park.
    was_held_up: bool,
}

/// What a thread knows when it is about to park.
pub(super) struct Lull {
    /// Time since it had work or was rung, ns.
    pub(super) idle_ns: u64,
    /// The park ends after this at the latest, ns.
    pub(super) limit_ns: u64,
    pub(super) is_held_up: bool,
}

impl Sleep {
    pub(super) fn new(options: &RunnerOptions) -> Sleep {
        let bell = options.wakeup.as_ref().map(|wakeup| wakeup.bell.fd());
        Sleep {
            usual_ns: options.park_ns_max,
            longest_ns: options.idle_park_ns_max,
            wakeup: options.wakeup.clone(),
            deaf: Parking::new(&options.park_fds),
            listening: Parking::new(&[&options.park_fds, bell.as_slice()].concat()),
            was_held_up: false,
        }
    }

    /// The length of the next park, ns, and the bell if it must end that park.
    fn plan(&self, lull: &Lull) -> (u64, Option<&Bell>) {
        let park_ns = match lull.is_held_up {
            true => self.usual_ns.min(HELD_UP_PARK_NS),
            false => lull.idle_ns.min(self.longest_ns).max(self.usual_ns),
        };
        let park_ns = park_ns.min(lull.limit_ns);
        let wakeup = self.wakeup.as_ref().filter(|it| it.is_urgent || park_ns > self.usual_ns);
        (park_ns, wakeup.map(|wakeup| &wakeup.bell))
    }

    /// Comes before each park. True: the bell has rung, and the agents must first look for that work.
    pub(super) fn answers(&self, lull: &Lull) -> bool {
        self.plan(lull).1.is_some_and(Bell::answer)
    }

    /// Waits in the kernel.
    pub(super) fn park(&mut self, lull: &Lull) {
        let (park_ns, bell) = self.plan(lull);
        let listens = bell.is_some();
        // The slack of a patient thread would make a short park long.
        if std::mem::replace(&mut self.was_held_up, lull.is_held_up) != lull.is_held_up
            && self.usual_ns > PARK_NS_MAX
        {
            set_timer_slack(if lull.is_held_up { HELD_UP_PARK_NS } else { self.usual_ns });
        }
        if listens { &mut self.listening } else { &mut self.deaf }.wait(park_ns);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::SystemClock;
    use crate::types::units::{MS, SECOND};
    use std::sync::Arc;

    fn sleep(is_urgent: bool) -> Sleep {
        let wakeup = Some(Wakeup { bell: Bell::new().unwrap(), is_urgent });
        let options = RunnerOptions::new(SystemClock::new(), Arc::default());
        Sleep::new(&RunnerOptions {
            park_ns_max: 5 * MS,
            idle_park_ns_max: 50 * MS,
            wakeup,
            ..options
        })
    }

    #[test]
    fn parks_grow_with_the_idle_time_and_the_bell_ends_each_long_one() {
        for (is_urgent, idle_ms, limit_ms, park_ms, listens) in [
            (false, 5, 99, 5, false),
            (false, 6, 99, 6, true),
            (false, 1_000, 99, 50, true),
            (false, 1_000, 4, 4, false),
            (true, 0, 99, 5, true),
        ] {
            let lull = Lull { idle_ns: idle_ms * MS, limit_ns: limit_ms * MS, is_held_up: false };
            let sleep = sleep(is_urgent);
            let (park_ns, bell) = sleep.plan(&lull);
            assert_eq!((park_ns, bell.is_some()), (park_ms * MS, listens), "{is_urgent} {idle_ms}");
        }
    }

    #[test]
    fn a_thread_that_is_held_up_parks_briefly_however_long_it_has_been_idle() {
        let lull = Lull { idle_ns: SECOND, limit_ns: SECOND, is_held_up: true };
        assert_eq!(sleep(true).plan(&lull).0, HELD_UP_PARK_NS);
    }

    #[test]
    fn a_ring_before_the_park_gives_the_agents_one_more_look() {
        let sleep = sleep(true);
        sleep.wakeup.as_ref().unwrap().bell.ring();
        let lull = Lull { idle_ns: 0, limit_ns: 0, is_held_up: false };
        assert_eq!([sleep.answers(&lull), sleep.answers(&lull)], [true, false]);
    }
}
