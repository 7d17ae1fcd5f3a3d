//! Egress of a front that is switched on and off: how it takes over.
//!
//! A silent egress follows the event log, so it knows every session when a turn begins. Must not know who leads.

use super::Egress;
use crate::gateway::asks;
use rialto_base::clock::Clock;
use rialto_base::types::Nanos;
use rialto_net::Port;
use rialto_store::ReadError;

impl<P: Port, C: Clock> Egress<P, C> {
    /// Drops what ingress asked for before the front fell silent; returns how many asks that were.
    pub fn drop_asks(&mut self) -> usize {
        std::iter::from_fn(|| asks::pop(&mut self.asks)).count()
    }

    /// A turn begins in `epoch`. As after a restart, each bound client is due a heartbeat and K, and asks for the
    /// reports that it lacks. The end of a day that is over is told again. Cost: O(sessions), and the events that the
    /// silent cycles have not read yet. Err: the event log cannot be read.
    pub fn take_over(&mut self, epoch: u32, now: Nanos) -> Result<(), ReadError> {
        self.recover(now)?;
        let table = &mut self.table;
        table.epoch = epoch;
        table.ending = table.board.day_over();
        table.board.forget_end_told();
        Ok(())
    }
}
