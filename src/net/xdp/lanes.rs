//! The lanes between a NIC's ports and its duties, and how many frames each port gets.
//!
//! Consumes empty frames and the ports' addresses, until the duties start; produces both ends of each lane. Must not
//! know what is in a frame.

use super::XdpError;
use super::beside::Beside;
use crate::port::{Arrival, CYCLE_DATAGRAMS};
use af_xdp::Frame;
use rialto_base::agent::Bell;
use rialto_base::lane::{Receiver, Sender, lane};
use std::net::SocketAddrV4;

/// Bytes of the memory of one frame. With 2,048, igb, igc and ixgbe split frames above 1,024 bytes in zero-copy mode.
#[doc(hidden)]
pub const CHUNK_BYTES: u32 = 4_096;
/// Frames that one queue receives with: 20 ms at peak.
pub const RECEIVE_FRAMES: u32 = 4_096;
/// Frames beyond the entries of the card's ring: those that wait for the ports.
const BEYOND_RING_FRAMES: u32 = RECEIVE_FRAMES / 2;
/// Frames that may wait for a port whose thread is not the receiving duty's.
pub(super) const SHARE_FRAMES: u32 = RECEIVE_FRAMES / 8;
/// Frames that all lanes together transmit with.
pub const TRANSMIT_FRAMES: u32 = 4_096;
/// Frames that one port may have written and not yet sent. A port writes at most this much in one
/// duty cycle; beyond it counts what it drops.
#[doc(hidden)]
pub const PORT_FRAMES: usize = 512;

/// Frames that each queue of a card receives with, if its ring has `ring` entries. In zero-copy mode the ring is filled with
/// these frames. A driver that cannot fill it asks for a system call in every poll.
pub(super) fn receive_frames(ring: Option<u32>) -> u32 {
    RECEIVE_FRAMES.max(ring.unwrap_or(0).saturating_add(BEYOND_RING_FRAMES))
}

/// Bytes of all frames of a card of which so many `queues` are read, each with a ring of `ring` entries.
#[doc(hidden)]
pub fn packet_memory_bytes(queues: u64, ring: Option<u32>) -> u64 {
    let idle = queues.saturating_sub(1) * u64::from(af_xdp::IDLE_TRANSMIT_FRAMES);
    let frames = queues * u64::from(receive_frames(ring)) + u64::from(TRANSMIT_FRAMES) + idle;
    frames * u64::from(CHUNK_BYTES)
}

/// A frame on its way to a port.
pub(super) struct Received {
    pub(super) frame: Frame,
    pub(super) from: SocketAddrV4,
    pub(super) arrival: Arrival,
    pub(super) payload_at: u16,
    pub(super) payload_bytes: u16,
    pub(super) queue: u8,
}

/// One port as the receiving duty sees it.
pub(super) struct Endpoint {
    pub(super) local: SocketAddrV4,
    pub(super) frames: Sender<Received>,
    pub(super) emptied: Receiver<(Frame, u8)>,
    /// Of a port whose thread is another one.
    pub(super) bell: Option<Bell>,
    /// Frames of this cycle are in the lane.
    pub(super) has_new: bool,
    /// Frames that the port has not given back, and how many it may have.
    pub(super) held: u32,
    pub(super) held_max: u32,
}

/// One port as the transmitting duty sees it.
pub(super) struct TransmitLane {
    pub(super) urgency: u8,
    pub(super) written: Receiver<(Frame, u16)>,
    pub(super) empty: Sender<Frame>,
    /// Empty frames that it has still to get.
    pub(super) owed: usize,
}

/// What ports are made from until the duties start.
pub(super) struct Plan {
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) lanes: Vec<TransmitLane>,
    /// Kernel's sockets beside the ports that receive.
    pub(super) kernel: Vec<Beside>,
    pub(super) spare: Vec<Frame>,
    /// Frames that the receiving duty takes from a queue in one cycle.
    pub(super) burst: usize,
    pub(super) started: bool,
}

/// Lanes of one port.
pub(super) struct Lanes {
    pub(super) received: Option<Receiver<Received>>,
    pub(super) emptied: Option<Sender<(Frame, u8)>>,
    pub(super) bell: Option<Bell>,
    pub(super) empty: Receiver<Frame>,
    pub(super) written: Sender<(Frame, u16)>,
}

impl Plan {
    /// Lanes for one more port; `urgency`: 0 leaves first.
    pub(super) fn lanes(
        &mut self,
        local: Option<SocketAddrV4>,
        urgency: u8,
    ) -> Result<(Lanes, usize), XdpError> {
        if self.started || self.spare.len() < PORT_FRAMES {
            return Err(XdpError::TooManyPorts);
        }
        let (written_by_port, written) = lane(PORT_FRAMES);
        let (mut empty, empty_to_port) = lane(PORT_FRAMES);
        for frame in self.spare.drain(..PORT_FRAMES) {
            // As many places as frames.
            let _ = empty.push(frame);
        }
        self.lanes.push(TransmitLane { urgency, written, empty, owed: 0 });
        let (mut received, mut emptied, mut bell) = (None, None, None);
        if let Some(local) = local {
            // The first port's thread has the receiving duty: it needs no bell for its frames, but for
            // what comes through the kernel.
            let own = Bell::new()?;
            let for_frames = (!self.endpoints.is_empty()).then(|| own.clone());
            bell = Some(own);
            // Who does not read may keep some frames of a queue, and never all: the others receive with
            // them.
            let share = if for_frames.is_none() { RECEIVE_FRAMES } else { SHARE_FRAMES };
            let (frames, to_port) = lane(share as usize);
            let (from_port, emptied_here) = lane(2 * RECEIVE_FRAMES as usize);
            self.endpoints.push(Endpoint {
                local,
                frames,
                emptied: emptied_here,
                bell: for_frames,
                has_new: false,
                held: 0,
                held_max: share,
            });
            (received, emptied) = (Some(to_port), Some(from_port));
        }
        let lanes =
            Lanes { received, emptied, bell, empty: empty_to_port, written: written_by_port };
        Ok((lanes, self.lanes.len() - 1))
    }

    /// The port that was made last must receive also while the first one is flooded or does not read.
    pub(super) fn protect_last(&mut self, is_woken: bool) {
        let [first, others @ ..] = &mut self.endpoints[..] else { return };
        first.held_max = RECEIVE_FRAMES.saturating_sub(others.len() as u32 * SHARE_FRAMES);
        if let Some(last) = others.last_mut().filter(|_| !is_woken) {
            last.bell = None;
        }
        // More than the first port reads: its backlog then waits in its lane, and not in the queue before other frames.
        self.burst = 2 * CYCLE_DATAGRAMS;
    }

    pub(super) fn set_urgency(&mut self, index: usize, urgency: u8) {
        self.lanes[index].urgency = urgency;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_has_more_frames_than_the_ring_of_its_card() {
        let frames = [None, Some(512), Some(2_048), Some(4_096), Some(8_160), Some(8_192)]
            .map(receive_frames);
        assert_eq!(frames, [4_096, 4_096, 4_096, 6_144, 10_208, 10_240]);
    }
}
