//! An agent that rests between its steps, for threads that share a CPU with the order path.
//!
//! Every cycle behind one with work does nothing, so that the runner sends the thread to sleep. Must not know what the
//! agent does.

use rialto_base::agent::Agent;
use rialto_base::types::Nanos;

/// See the module's head.
pub(super) struct Resting {
    agent: Box<dyn Agent + Send>,
    rest_is_due: bool,
}

impl Resting {
    /// `agent`, with a rest behind each cycle in which it had work.
    pub(super) fn new(agent: Box<dyn Agent + Send>) -> Resting {
        Resting { agent, rest_is_due: false }
    }
}

impl Agent for Resting {
    fn name(&self) -> &'static str {
        self.agent.name()
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        if std::mem::take(&mut self.rest_is_due) {
            return 0;
        }
        let done = self.agent.duty_cycle(now);
        self.rest_is_due = done > 0;
        done
    }

    fn housekeeping(&mut self, now: Nanos) {
        self.agent.housekeeping(now);
    }

    fn deadline(&self) -> Option<Nanos> {
        self.agent.deadline()
    }
}
