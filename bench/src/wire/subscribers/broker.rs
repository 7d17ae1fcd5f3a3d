//! The broker: orders on a schedule, and when the report of each reached this host.
//!
//! Brokers have hosts of their own. Here a thousand subscribers share one with them, so the times are the kernel's: an
//! order's round trip ends when the kernel has its report, not when this thread gets the CPU to read it. It begins when
//! the order is handed to the kernel; how late that was is told beside. Repeats nothing.

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::Nanos;
use rialto_base::wire::mold::PacketBuilder;
use rialto_net::{Port, UdpPort};
use std::net::SocketAddrV4;
use std::os::fd::RawFd;

use crate::wire::client::{Outcome, PATIENCE_NS, Seat, answer, reports};
use crate::wire::login;
use crate::wire::place::check_interrupt;
use crate::wire::stamps::{receive, stamp_arrivals};

/// Where it sends from, on a host of its own.
pub const PORT: u16 = 7_100;
/// Orders of a session that may be without an answer before the oldest is given up.
const REFERENCES: usize = 8_192;
/// Longest datagram.
const DATAGRAM_BYTES: usize = 2_048;

/// See the module's head.
pub struct Broker {
    port: UdpPort,
    socket: RawFd,
    server: SocketAddrV4,
    clock: SystemClock,
    seats: Vec<Seat>,
    turn: usize,
    /// When an order was sent, by session, reference and kind of answer; 0 = none waits.
    sent: Vec<[Nanos; 2]>,
    waiting: u64,
    out: Outcome,
}

impl Broker {
    /// Logs so many sessions in.
    pub fn log_in(
        own: SocketAddrV4,
        server: SocketAddrV4,
        sessions: u32,
    ) -> Result<Broker, String> {
        let clock = SystemClock::new();
        let mut port = UdpPort::bind(own).map_err(|error| error.to_string())?;
        let seats = login::seats(&mut port, server, &clock, sessions, || {})?;
        let socket = port.poll_fd().ok_or("a socket without a descriptor")?;
        stamp_arrivals(socket)?;
        let sent = vec![[Nanos(0); 2]; REFERENCES * seats.len()];
        let out = Outcome::new();
        Ok(Broker { port, socket, server, clock, seats, turn: 0, sent, waiting: 0, out })
    }

    /// Sends `orders` on a schedule of `rate` a second, `packed` in each datagram, whatever the answers do.
    pub fn trade(&mut self, rate: u64, packed: usize, orders: u64) -> Result<Outcome, String> {
        let datagrams = orders.div_ceil(packed as u64);
        let step = u128::from(packed as u64) * 1_000_000_000;
        let start = self.clock.now().plus(1_000_000);
        let due = |i: u64| start.plus((u128::from(i) * step / u128::from(rate)) as u64);
        let (mut left, mut heard) = (0, start);
        loop {
            check_interrupt()?;
            let now = self.clock.now();
            if left < datagrams && due(left) <= now {
                self.out.lateness.saturating_record(now.since(due(left)).max(1));
                self.send(packed);
                left += 1;
            }
            if self.receive() {
                heard = now;
            }
            if left < datagrams {
                self.rest(due(left).since(self.clock.now()));
            } else if self.waiting == 0 || now.since(heard.max(due(left))) > PATIENCE_NS {
                break;
            } else {
                self.rest(1_000_000);
            }
        }
        for slot in self.sent.iter_mut().flatten().filter(|slot| slot.0 != 0) {
            self.out.unanswered += 1;
            *slot = Nanos(0);
        }
        self.waiting = 0;
        self.out.elapsed_ns = self.clock.now().since(start);
        Ok(std::mem::replace(&mut self.out, Outcome::new()))
    }

    /// One datagram of the session whose turn it is.
    fn send(&mut self, count: usize) {
        let Broker { port, server, clock, seats, turn, sent, waiting, out, .. } = self;
        let session = *turn;
        *turn = (session + 1) % seats.len();
        let seat = &mut seats[session];
        // The kernel's clock, as for the arrival.
        let now = clock.wall();
        port.send(*server, |buffer| {
            let mut packet = PacketBuilder::new(&mut *buffer, seat.token, seat.sequence);
            for _ in 0..count {
                let message = seat.flow.next();
                // As many as the caller asks for fit.
                message.push(&mut packet);
                let slot = slot(sent, session, message.urn, usize::from(message.cancels));
                if slot.0 != 0 {
                    out.unanswered += 1;
                    *waiting -= 1;
                }
                *slot = now;
            }
            seat.sequence += u64::from(packet.count());
            *waiting += u64::from(packet.count());
            out.sent += u64::from(packet.count());
            let len = packet.finish();
            seat.seal(buffer, len)
        });
        port.flush();
    }

    /// Takes all that has come; false when there was nothing.
    fn receive(&mut self) -> bool {
        let Broker { socket, clock, seats, sent, waiting, out, .. } = self;
        let (mut buffer, mut any) = ([0; DATAGRAM_BYTES], false);
        while let Some((length, arrived)) = receive(*socket, &mut buffer) {
            any = true;
            let Some((session, blocks)) = reports(seats, &buffer[..length]) else { continue };
            let arrived = arrived.unwrap_or_else(|| clock.wall());
            for block in blocks {
                let Some((urn, cancels)) = answer(block) else {
                    out.executed += u64::from(block.first() == Some(&b'E'));
                    out.not_applied += u64::from(block.first() == Some(&b'N'));
                    continue;
                };
                let slot = slot(sent, session, urn, cancels);
                if slot.0 != 0 {
                    out.latency.saturating_record(arrived.since(*slot).max(1));
                    out.rejected += u64::from(block.first() == Some(&b'J'));
                    *slot = Nanos(0);
                    *waiting -= 1;
                }
            }
        }
        any
    }

    /// Sleeps until something comes, at most `ns`.
    fn rest(&self, ns: u64) {
        let mut polled = libc::pollfd { fd: self.socket, events: libc::POLLIN, revents: 0 };
        let time = libc::timespec {
            tv_sec: (ns / 1_000_000_000) as libc::time_t,
            tv_nsec: (ns % 1_000_000_000) as libc::c_long,
        };
        // SAFETY: one pollfd and one timespec, which outlive the call; no signal mask.
        unsafe { libc::ppoll(&raw mut polled, 1, &raw const time, std::ptr::null()) };
    }
}

fn slot(sent: &mut [[Nanos; 2]], session: usize, urn: u32, cancels: usize) -> &mut Nanos {
    &mut sent[session * REFERENCES + urn as usize % REFERENCES][cancels]
}
