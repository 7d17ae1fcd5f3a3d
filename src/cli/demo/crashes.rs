//! `rialto demo --crash N`: the exchange ends while orders flow, and starts again.
//!
//! Consumes the time; ends and restarts the exchange when it is due, and notices when it has ended by itself. Must
//! not know orders.

use super::Arguments;
use crate::cli::interrupt::Interrupt;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_load::LoadError;
use rialto_load::launch::Process;

/// Pause between two looks at the exchange's process while orders flow.
const LOOK_NS: u64 = 100_000_000;

/// How the exchange is ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub(super) enum Signal {
    /// SIGTERM: the exchange stops in good order.
    Term,
    /// SIGKILL: the exchange is killed.
    Kill,
}

impl Signal {
    /// Returns when `exchange` answers nothing any more. After a kill it needs a while to release its memory.
    pub(super) fn end(self, exchange: &mut Process) -> Result<(), LoadError> {
        match self {
            Signal::Term => exchange.stop(),
            Signal::Kill => exchange.kill(),
        }
    }
}

/// When the exchange is ended and started again.
pub(super) struct Crashes {
    left: u32,
    signal: Signal,
    next: Nanos,
    gap_ns: u64,
    /// When to look whether the exchange still runs.
    next_look: Nanos,
    interrupt: Interrupt,
}

impl Crashes {
    pub(super) fn new(a: &Arguments, clock: &SystemClock, interrupt: Interrupt) -> Crashes {
        // Spread over the flow, away from its ends; odd steps, so that they fall anywhere.
        let length = if a.data.is_some() { 4_000_000_000 } else { a.seconds * 1_000_000_000 };
        let gap_ns = length * 10 / (a.crash as u64 * 10 + 13);
        let next = clock.now().plus(gap_ns + a.seed % 1_000 * 1_000_003);
        let (left, signal) = (a.crash, a.signal);
        Crashes { left, signal, next, gap_ns, next_look: Nanos(0), interrupt }
    }

    /// Ends the exchange when it is time to; error when the demo itself is to stop, or when the exchange has
    /// ended by itself: its brokers would wait for it for ever.
    pub(super) fn step(
        &mut self,
        clock: &SystemClock,
        exchange: &mut Process,
    ) -> anyhow::Result<()> {
        self.interrupt.check()?;
        let now = clock.now();
        if now >= self.next_look {
            self.next_look = now.plus(LOOK_NS);
            exchange.check()?;
        }
        if self.left == 0 || now < self.next {
            return Ok(());
        }
        self.signal.end(exchange)?;
        exchange.restart()?;
        self.left -= 1;
        self.next = clock.now().plus(self.gap_ns);
        Ok(())
    }

    /// A flow that ended early still gets its crashes.
    pub(super) fn finish(&mut self, exchange: &mut Process) -> anyhow::Result<()> {
        while self.left > 0 {
            self.signal.end(exchange)?;
            exchange.restart()?;
            self.left -= 1;
        }
        Ok(())
    }
}
