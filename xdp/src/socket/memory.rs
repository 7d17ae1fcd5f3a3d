//! A socket without a kernel: the caller plays the card on the other end of the four rings.
//!
//! For benchmarks and tests of programs that use [`Rx`] and [`Tx`]. It needs no privilege, and the halves make no
//! system call. Must not know what a frame says.

use std::fmt;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixDatagram;
use std::sync::Arc;

use super::{Copying, Rx, Shared, Socket, SocketConfig, Tx};
use crate::abi::XDP_PACKET_HEADROOM;
use crate::arrival::NOTE_BYTES;
use crate::device::Interface;
use crate::error::{Error, Result};
use crate::ring::{Consumer, Producer, pair};
use crate::umem::Umem;

/// The card's end of a socket that [`Socket::in_memory`] made.
pub struct MemoryCard {
    umem: Umem,
    fill: Consumer<u64>,
    rx: Producer<libc::xdp_desc>,
    tx: Consumer<libc::xdp_desc>,
    completion: Producer<u64>,
}

impl Socket {
    /// A socket whose frames come from and go to the returned card. Of `interface` it takes name and MTU, of `config`
    /// the numbers of frames. Err: `umem` has too few frames, or the host gives no memory or descriptor.
    pub fn in_memory(
        interface: &Interface,
        umem: &Umem,
        config: &SocketConfig,
    ) -> Result<(Socket, MemoryCard)> {
        let failed = |error| Error::os("making a socket in memory for", &interface.name, error);
        let receive = config.receive_frames.next_power_of_two();
        let transmit = config.transmit_frames.next_power_of_two();
        let (mut fill, card_fill) = pair(receive).map_err(failed)?;
        let (card_rx, rx) = pair(receive).map_err(failed)?;
        let (tx, card_tx) = pair(transmit).map_err(failed)?;
        let (card_completion, completion) = pair(transmit).map_err(failed)?;
        let shared = Arc::new(Shared {
            // Never readable.
            fd: Arc::new(OwnedFd::from(UnixDatagram::unbound().map_err(failed)?)),
            umem: umem.clone(),
            queue: 0,
            interface: interface.name.clone(),
            copying: Copying::ZeroCopy,
            need_wakeup: true,
            busy_poll: false,
            index_lags: false,
            frames_expected: config.frames_expected(umem),
        });
        let mut frames = umem.take(config.receive_frames + config.transmit_frames)?;
        let to_send = frames.split_off(config.receive_frames as usize);
        for frame in &frames {
            fill.push(umem.address(frame));
        }
        fill.publish();
        let socket = Socket {
            rx: Rx::new(Arc::clone(&shared), rx, fill),
            tx: Tx::new(shared, tx, completion, to_send, interface.frame_max()),
        };
        let (fill, rx, tx, completion) = (card_fill, card_rx, card_tx, card_completion);
        Ok((socket, MemoryCard { umem: umem.clone(), fill, rx, tx, completion }))
    }
}

impl MemoryCard {
    /// A frame arrives: `write` gets its place, and returns the frame's length in bytes. False: the socket has no
    /// empty frame, and `write` was not called.
    pub fn deliver(&mut self, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        let Some(addr) = self.fill.pop() else { return false };
        self.fill.publish();
        let Some(mut frame) = self.umem.frame(addr) else { return false };
        let len = write(&mut self.umem.buffer(&mut frame)[XDP_PACKET_HEADROOM as usize..]);
        let (addr, len) =
            (addr + u64::from(XDP_PACKET_HEADROOM), u32::try_from(len).unwrap_or(u32::MAX));
        let is_pushed = self.rx.push(libc::xdp_desc { addr, len, options: 0 });
        self.rx.publish();
        is_pushed
    }

    /// The same under a [timed](crate::Filter::timed) filter, with the time that [`Rx::take_arrival`] gives.
    pub fn deliver_at(&mut self, arrival: u64, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        self.deliver(|place| {
            let (note, frame) = place.split_at_mut(NOTE_BYTES);
            note.copy_from_slice([arrival, 0].map(u64::to_ne_bytes).as_flattened());
            NOTE_BYTES + write(frame)
        })
    }

    /// Calls `on_frame` with each frame that the socket has sent, and gives the frames back. Returns their number.
    pub fn collect(&mut self, mut on_frame: impl FnMut(&[u8])) -> usize {
        let mut count = 0;
        while let Some(sent) = self.tx.pop() {
            if let Some(frame) = self.umem.received(sent.addr, sent.len) {
                on_frame(self.umem.data(&frame));
                count += 1;
            }
            // The socket has no more frames on their way than this ring holds.
            self.completion.push(sent.addr);
        }
        self.tx.publish();
        self.completion.publish();
        count
    }
}

impl fmt::Debug for MemoryCard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemoryCard").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::umem::{HugePages, UmemConfig};

    #[test]
    fn frames_go_round_and_a_card_without_empty_ones_refuses() {
        let huge_pages = HugePages::Never;
        let umem = Umem::new(&UmemConfig { frame_size: 2048, frame_count: 8, huge_pages }).unwrap();
        let config = SocketConfig { receive_frames: 4, transmit_frames: 4, ..Default::default() };
        let interface = Interface::named("lo").unwrap();
        let (mut socket, mut card) = Socket::in_memory(&interface, &umem, &config).unwrap();
        let write = |number: u8| {
            move |chunk: &mut [u8]| {
                chunk[..60].fill(number);
                60
            }
        };
        for round in 0..10 {
            let numbers: Vec<u8> = (4 * round..4 * round + 4).collect();
            assert!(numbers.iter().all(|&number| card.deliver(write(number))));
            assert!(!card.deliver(write(0)));
            let Socket { rx, tx } = &mut socket;
            assert_eq!(rx.receive(64, |frame| assert!(tx.send(write(frame[59])))), 4);
            tx.kick();
            let mut back = Vec::new();
            card.collect(|frame| back.push(frame[59]));
            assert_eq!(back, numbers);
        }
        assert_eq!((socket.tx.counters().kicks, socket.rx.counters().wakeups), (0, 0));
    }
}
