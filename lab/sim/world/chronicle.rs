//! What a run has come to so far: its trace, its violations and, if asked for, its history. The world and its machines share it.

use crate::{Outcome, Violation};
use rialto_base::types::Nanos;
use std::cell::RefCell;
use std::rc::Rc;

/// Clones are the same chronicle.
#[derive(Clone)]
pub(super) struct Chronicle {
    /// When the run began, ns since 1970.
    start: u64,
    has_history: bool,
    so_far: Rc<RefCell<Outcome>>,
}

impl Chronicle {
    pub(super) fn new(start: u64, has_history: bool) -> Chronicle {
        Chronicle { start, has_history, so_far: Rc::default() }
    }

    /// True while no rule is broken.
    pub(super) fn holds(&self) -> bool {
        self.so_far.borrow().violations.is_empty()
    }

    pub(super) fn violate(&self, now: u64, rule: &'static str, what: String) {
        self.so_far.borrow_mut().violations.push(Violation { rule, what, at: Nanos(now) });
    }

    /// Adds a word to the trace.
    pub(super) fn mix(&self, word: u64) {
        let trace = &mut self.so_far.borrow_mut().trace;
        *trace = (trace.rotate_left(5) ^ word).wrapping_mul(0x517C_C1B7_2722_0A95);
    }

    /// Adds a line to the history, with the seconds since the start. `line` is not called without a history.
    pub(super) fn note(&self, now: u64, line: impl FnOnce() -> String) {
        if self.has_history {
            let ns = now.saturating_sub(self.start);
            let line = format!("{:>4}.{:09} {}", ns / 1_000_000_000, ns % 1_000_000_000, line());
            self.so_far.borrow_mut().history.push(line);
        }
    }

    /// Ends the chronicle. The history ends with the violations.
    pub(super) fn outcome(&self) -> Outcome {
        let violations = self.so_far.borrow().violations.clone();
        for Violation { rule, what, at } in violations {
            self.note(at.0, || format!("VIOLATION {rule}: {what}"));
        }
        self.so_far.take()
    }
}
