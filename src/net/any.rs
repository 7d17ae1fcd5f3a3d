//! [`AnyPort`]: every kind of port in one type.

use super::{Arrival, Backlog, CapturedPort, LossyPort, MemoryPort, Port, UdpPort, XdpPort};
use std::net::SocketAddrV4;
use std::os::fd::RawFd;

/// A port chosen at run time.
pub enum AnyPort {
    /// Socket.
    Udp(UdpPort),
    /// Socket that loses a share of what it receives.
    Lossy(LossyPort<UdpPort>),
    /// Socket that is captured.
    Captured(Box<CapturedPort<UdpPort>>),
    /// Socket that is captured, and loses a share of what it receives behind that.
    LossyCaptured(Box<LossyPort<CapturedPort<UdpPort>>>),
    /// AF_XDP.
    Xdp(Box<XdpPort>),
    /// AF_XDP that loses a share of what it receives.
    LossyXdp(Box<LossyPort<XdpPort>>),
    /// Port of a [`MemoryNetwork`](super::MemoryNetwork).
    Memory(MemoryPort),
}

macro_rules! each {
    ($any:expr, $port:ident => $do:expr) => {
        match $any {
            AnyPort::Udp($port) => $do,
            AnyPort::Lossy($port) => $do,
            AnyPort::Captured($port) => $do,
            AnyPort::LossyCaptured($port) => $do,
            AnyPort::Xdp($port) => $do,
            AnyPort::LossyXdp($port) => $do,
            AnyPort::Memory($port) => $do,
        }
    };
}

/// As `each!`, but AF_XDP is tested first, and the code of the other ports stays out of the caller's.
macro_rules! xdp_first {
    ($any:expr, $port:ident => $do:expr) => {
        match $any {
            AnyPort::Xdp($port) => $do,
            other => apart(move || each!(other, $port => $do)),
        }
    };
}

#[inline(never)]
fn apart<R>(work: impl FnOnce() -> R) -> R {
    work()
}

impl AnyPort {
    /// A second handle on the same endpoint with buffers of its own.
    pub fn try_clone(&self) -> std::io::Result<AnyPort> {
        Ok(match self {
            AnyPort::Udp(port) => AnyPort::Udp(port.try_clone()?),
            AnyPort::Lossy(port) => AnyPort::Lossy(port.try_clone()?),
            AnyPort::Captured(port) => AnyPort::Captured(Box::new(port.try_clone()?)),
            AnyPort::LossyCaptured(port) => AnyPort::LossyCaptured(Box::new(port.try_clone()?)),
            AnyPort::Xdp(port) => AnyPort::Xdp(Box::new(port.try_clone()?)),
            AnyPort::LossyXdp(port) => AnyPort::LossyXdp(Box::new(port.try_clone()?)),
            AnyPort::Memory(port) => AnyPort::Memory(port.try_clone()?),
        })
    }

    /// If this port and all of `first` are on one card, nothing that this port sends from now on overtakes what they have
    /// queued, and the result is true. See [`XdpPort::keep_behind`] for what the caller must ensure.
    #[doc(hidden)]
    pub fn keep_behind(&mut self, first: &[&AnyPort]) -> bool {
        let own = match self {
            AnyPort::Xdp(port) => &mut **port,
            AnyPort::LossyXdp(port) => port.inner_mut(),
            _ => return false,
        };
        let shares_card = first
            .iter()
            .all(|port| matches!(port, AnyPort::Xdp(port) if own.shares_card_with(port)));
        if shares_card {
            own.keep_behind();
        }
        shares_card
    }

    /// Receives with an indirect call for each datagram. So lossy, captured and simulated ports are compiled once, and
    /// not for each receiver.
    #[inline(never)]
    fn receive_dyn(&mut self, on_datagram: &mut dyn FnMut(&[u8], SocketAddrV4, Arrival)) -> usize {
        each!(self, port => port.receive_timed(on_datagram))
    }
}

impl Port for AnyPort {
    #[inline(always)]
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        self.receive_timed(move |payload, from, _| on_datagram(payload, from))
    }
    #[inline(always)]
    fn receive_timed(
        &mut self,
        mut on_datagram: impl FnMut(&[u8], SocketAddrV4, Arrival),
    ) -> usize {
        match self {
            AnyPort::Xdp(port) => port.receive_timed(on_datagram),
            other => apart(move || match other {
                AnyPort::Udp(port) => port.receive_timed(on_datagram),
                other => other.receive_dyn(&mut on_datagram),
            }),
        }
    }
    #[inline(always)]
    fn send(&mut self, to: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        xdp_first!(self, port => port.send(to, fill))
    }
    #[inline(always)]
    fn flush(&mut self) {
        xdp_first!(self, port => port.flush())
    }
    #[inline]
    fn local(&self) -> SocketAddrV4 {
        each!(self, port => port.local())
    }
    fn poll_fd(&self) -> Option<RawFd> {
        each!(self, port => port.poll_fd())
    }
    fn dropped(&self) -> u64 {
        each!(self, port => port.dropped())
    }
    #[inline(always)]
    fn backlog(&self) -> Backlog {
        match self {
            AnyPort::Xdp(port) => port.backlog(),
            other => apart(move || each!(other, port => port.backlog())),
        }
    }
    #[inline(always)]
    fn room(&self) -> usize {
        xdp_first!(self, port => port.room())
    }
    fn unsent(&mut self) -> usize {
        each!(self, port => port.unsent())
    }
    fn window_min(&self) -> usize {
        each!(self, port => port.window_min())
    }
    fn await_departures(&mut self) {
        each!(self, port => port.await_departures())
    }
    fn is_refused(&self) -> bool {
        each!(self, port => port.is_refused())
    }
    fn renew(&mut self) {
        each!(self, port => port.renew())
    }
}
