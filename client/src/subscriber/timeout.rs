//! How long a subscriber waits for an answer before it asks again: as long as answers take, and some more.
//!
//! Consumes the times of answers, and silences; produces the wait. Computed as TCP does (RFC 6298). Must not know what
//! was asked for.

/// Longest wait for an answer, unless the server is slow. Below the time in which a server's default burst refills.
const MAX_NS: u64 = 64_000_000;
/// Longest wait for a slow server. It drops requests that have waited longer.
const SLOW_MAX_NS: u64 = 1_000_000_000;
/// A server is slow if so many answers in a row were. Under random loss some of them are quick.
const SLOW_ANSWERS: usize = 6;

/// The wait for an answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timeout {
    /// Shortest wait, and the first one.
    min_ns: u64,
    /// What answers take, and by how much that varies; 0 = nothing measured yet.
    smoothed_ns: u64,
    deviation_ns: u64,
    ns: u64,
    /// What the last requests took, with their repeats.
    delays_ns: [u64; SLOW_ANSWERS],
}

impl Timeout {
    /// Never shorter than `min_ns`.
    pub(super) fn new(min_ns: u64) -> Timeout {
        Timeout {
            min_ns,
            smoothed_ns: 0,
            deviation_ns: 0,
            ns: min_ns,
            delays_ns: [0; SLOW_ANSWERS],
        }
    }

    /// The wait for a request that leaves now.
    pub(super) fn ns(&self) -> u64 {
        self.ns
    }

    /// An answer took so long. Only for what was asked for once: nobody can tell which of two requests was answered.
    pub(super) fn on_answer(&mut self, took_ns: u64) {
        let took_ns = took_ns.min(self.max_ns());
        if self.smoothed_ns == 0 {
            (self.smoothed_ns, self.deviation_ns) = (took_ns, took_ns / 2);
        } else {
            let difference = self.smoothed_ns.abs_diff(took_ns);
            self.deviation_ns = (3 * self.deviation_ns + difference) / 4;
            self.smoothed_ns = (7 * self.smoothed_ns + took_ns) / 8;
        }
        self.ns = (self.smoothed_ns + 4 * self.deviation_ns).min(self.max_ns()).max(self.min_ns);
    }

    /// No answer came in time: twice the wait, until one is measured.
    pub(super) fn on_silence(&mut self) {
        self.ns = (self.ns * 2).min(self.max_ns()).max(self.min_ns);
    }

    /// An answer came so long after its request first left, repeated or not.
    pub(super) fn on_delay(&mut self, delay_ns: u64) {
        self.delays_ns.rotate_right(1);
        self.delays_ns[0] = delay_ns;
        self.ns = self.ns.min(self.max_ns()).max(self.min_ns);
    }

    fn max_ns(&self) -> u64 {
        let quickest_ns = self.delays_ns.into_iter().fold(u64::MAX, u64::min);
        quickest_ns.saturating_mul(2).clamp(MAX_NS, SLOW_MAX_NS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_what_answers_take_and_keeps_to_its_limits() {
        let mut timeout = Timeout::new(2_000_000);
        timeout.on_answer(100_000);
        assert_eq!(timeout.ns(), 2_000_000, "never shorter than the first");
        (0..50).for_each(|_| timeout.on_answer(20_000_000));
        assert!((20_000_000..22_000_000).contains(&timeout.ns()), "{}", timeout.ns());
        timeout.on_answer(30_000_000);
        assert!(timeout.ns() > 30_000_000, "a slower answer is expected again");
        (0..50).for_each(|_| timeout.on_answer(u64::MAX));
        assert_eq!(timeout.ns(), MAX_NS);
        (0..100).for_each(|_| timeout.on_answer(100_000));
        assert_eq!(timeout.ns(), 2_000_000);
    }

    #[test]
    fn silence_doubles_the_wait_until_an_answer_is_measured() {
        let mut timeout = Timeout::new(2_000_000);
        let waits = [4, 8, 16, 32, 64, 64].map(|ms| ms * 1_000_000);
        assert_eq!(waits.map(|_| (timeout.on_silence(), timeout.ns()).1), waits);
        timeout.on_answer(100_000);
        assert_eq!(timeout.ns(), 2_000_000);
    }
}
