//! The transmitting duty: frames that ports have written into the TX ring, and empty ones back to the ports.
//!
//! Consumes whole frames, headers included; produces one system call for all that a cycle sends. Must not know what a
//! frame says.

use super::counters::NicCounters;
use super::lanes::TransmitLane;
use crate::agent::Agent;
use crate::net::capture::{Direction, Tap};
use crate::types::Nanos;
use af_xdp::Tx;
use std::sync::Arc;

/// Sends what ports have written: the feed and Raft's messages, then reports, then everything else.
pub struct Transmit {
    pub(super) lanes: Vec<TransmitLane>,
    pub(super) tx: Tx,
    pub(super) counters: Arc<NicCounters>,
    pub(super) tap: Option<Tap>,
}

impl Agent for Transmit {
    fn name(&self) -> &'static str {
        "nic_transmit"
    }

    fn duty_cycle(&mut self, now: Nanos) -> usize {
        let Transmit { lanes, tx, counters, tap } = self;
        let mut sent = 0;
        for lane in lanes.iter_mut() {
            while let Some((mut frame, length)) = lane.written.pop() {
                sent += 1;
                lane.owed += 1;
                if let Some(tap) = tap {
                    tap.frame(Direction::Sent, &tx.buffer(&mut frame)[..usize::from(length)], now);
                }
                if tx.commit(frame, usize::from(length)).is_err() {
                    counters.frames_too_long.add(1);
                }
            }
        }
        tx.kick();
        if sent > 0 {
            counters.frames_sent.add(sent as u64);
        }
        if lanes.iter().any(|lane| lane.owed > 0) {
            tx.complete();
            for lane in lanes.iter_mut() {
                while lane.owed > 0 {
                    let Some(frame) = tx.reserve() else { break };
                    if let Err(frame) = lane.empty.push(frame) {
                        tx.cancel(frame);
                        break;
                    }
                    lane.owed -= 1;
                }
            }
        }
        sent
    }

    fn housekeeping(&mut self, _now: Nanos) {
        let told = self.tx.counters();
        self.counters.kicks.set(told.kicks);
        self.counters.kick_refusals.set(told.refused());
    }
}
