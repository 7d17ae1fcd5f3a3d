//! The kernel's time stamps: when a datagram left for the wire, and when one came from it.
//!
//! The kernel takes both where no thread of the client has to run, so the client's own pauses are not in them. Source:
//! Documentation/networking/timestamping.rst.

use std::net::{SocketAddr, SocketAddrV4, UdpSocket};
use std::os::fd::{AsRawFd, RawFd};

use hdrhistogram::Histogram;
use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Nanos, SessionName};
use rialto_base::wire::mold::{self, Packet};
use rialto_base::wire::ouch::Report;
use rialto_base::wire::session::PACKET_TAG_BYTES;
use rialto_net::{BURST, DATAGRAM_BYTES_MAX, Port};

use super::seat::{answer, session_of};
use crate::host::set_option;
use crate::runner::histogram;

/// Room for the reports and the stamps of a second's pause.
const BUFFER_BYTES: libc::c_int = 64 << 20;

/// What one `recvmsg` gave.
struct Taken {
    length: usize,
    time: Option<Nanos>,
    /// From the queue of errors: the datagram that left then, counted from 0.
    sent: Option<u32>,
}

fn take(socket: RawFd, buffer: &mut [u8], flags: libc::c_int) -> Option<Taken> {
    // Of u64, as the kernel aligns what it writes there.
    let mut control = [0u64; 32];
    let mut vector = libc::iovec { iov_base: buffer.as_mut_ptr().cast(), iov_len: buffer.len() };
    // SAFETY: a C structure for which zero is a valid value.
    let mut header: libc::msghdr = unsafe { std::mem::zeroed() };
    (header.msg_iov, header.msg_iovlen) = (&raw mut vector, 1);
    (header.msg_control, header.msg_controllen) =
        (control.as_mut_ptr().cast(), size_of_val(&control) as _);
    // SAFETY: the header names one buffer and one control buffer with their lengths; all outlive the call.
    let length = unsafe { libc::recvmsg(socket, &raw mut header, libc::MSG_DONTWAIT | flags) };
    let mut taken =
        Taken { length: usize::try_from(length).ok()?.min(buffer.len()), time: None, sent: None };
    // SAFETY: the kernel has set the control buffer's used length, and the macros stay within it. Each message has the
    // structure that its type names.
    unsafe {
        let mut message = libc::CMSG_FIRSTHDR(&raw const header);
        while !message.is_null() {
            let data = libc::CMSG_DATA(message);
            match ((*message).cmsg_level, (*message).cmsg_type) {
                (libc::SOL_SOCKET, libc::SCM_TIMESTAMPNS) => {
                    let time = data.cast::<libc::timespec>().read_unaligned();
                    taken.time =
                        Some(Nanos(time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64));
                }
                (libc::SOL_IP, libc::IP_RECVERR) => {
                    let error = data.cast::<libc::sock_extended_err>().read_unaligned();
                    taken.sent = (error.ee_origin == libc::SO_EE_ORIGIN_TIMESTAMPING)
                        .then_some(error.ee_data);
                }
                _ => {}
            }
            message = libc::CMSG_NXTHDR(&raw const header, message);
        }
    }
    Some(taken)
}

/// Names an order and its answer: the session, the reference, and 1 for a cancel.
type Order = (u8, u32, u8);

/// The first report about an order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Answer {
    /// When it arrived, by the wall clock.
    pub came: Nanos,
    /// False if the client's clock stands in for the kernel's stamp.
    pub is_stamped: bool,
    /// The venue's time of the order, ns since midnight. An echo has none.
    pub sequenced: u64,
    /// The venue's number of a new order. 0 for a cancel.
    pub order_ref: u64,
}

/// The times of all orders at the wire.
pub struct AtTheWire {
    /// From the driver's taking an order until the arrival of its first report, ns. An order without one has the highest value.
    pub latency: Histogram<u64>,
    /// Stamps that the kernel did not give. The client's clock stands in for each, which makes that order's time longer.
    pub unstamped: u64,
}

/// A client's socket that notes the kernel's stamps of its orders and their answers. It sends each datagram at once.
pub struct Stamped {
    socket: UdpSocket,
    local: SocketAddrV4,
    server: SocketAddrV4,
    clock: SystemClock,
    /// By token: the session's index, in the order in which the sessions first send an order.
    tokens: Vec<SessionName>,
    /// Each order, and the index of its datagram.
    orders: Vec<(Order, u32)>,
    /// By datagram: when it left, and whether the kernel says so.
    left: Vec<(Nanos, bool)>,
    /// Datagrams whose stamps are read, or will not come.
    stamped: usize,
    answers: Vec<(Order, Answer)>,
    dropped: u64,
}

impl Stamped {
    /// A socket at `local` that talks to `server`. Its memory for so many `orders` is touched: 76 bytes for each.
    pub fn connect(
        local: SocketAddrV4,
        server: SocketAddrV4,
        orders: usize,
    ) -> Result<Stamped, String> {
        let socket = UdpSocket::bind(local).map_err(|e| format!("bind {local}: {e}"))?;
        socket.connect(server).map_err(|e| format!("connect to {server}: {e}"))?;
        let Ok(SocketAddr::V4(local)) = socket.local_addr() else {
            return Err("the socket has no address".into());
        };
        let departures = libc::SOF_TIMESTAMPING_TX_SOFTWARE
            | libc::SOF_TIMESTAMPING_OPT_ID
            | libc::SOF_TIMESTAMPING_OPT_TSONLY;
        // An arrival is stamped before the datagram is queued for any CPU. Source: socket(7).
        set_option(&socket, libc::SOL_SOCKET, libc::SO_TIMESTAMPNS, &1)
            .and_then(|()| {
                set_option(&socket, libc::SOL_SOCKET, libc::SO_TIMESTAMPING, &departures)
            })
            .and_then(|()| {
                let set = |name| set_option(&socket, libc::SOL_SOCKET, name, &BUFFER_BYTES);
                set(libc::SO_RCVBUFFORCE).or_else(|_| set(libc::SO_RCVBUF))
            })
            .map_err(|e| format!("ask for time stamps: {e}"))?;
        fn touched<T: Clone>(item: T, count: usize) -> Vec<T> {
            let mut items = vec![item; count];
            items.clear();
            items
        }
        let answer = Answer { came: Nanos(1), is_stamped: true, sequenced: 1, order_ref: 1 };
        Ok(Stamped {
            socket,
            local,
            server,
            clock: SystemClock::new(),
            tokens: Vec::new(),
            orders: touched(((1, 1, 1), 1), orders),
            left: touched((Nanos(1), true), orders),
            stamped: 0,
            answers: touched(((1, 1, 1), answer), orders),
            dropped: 0,
        })
    }

    /// Reads the stamps of departures that are there.
    fn read_departures(&mut self) {
        while self.stamped < self.left.len()
            && let Some(taken) = take(self.socket.as_raw_fd(), &mut [], libc::MSG_ERRQUEUE)
        {
            if let Some((index, time)) = taken.sent.map(|index| index as usize).zip(taken.time)
                && let Some(left) = self.left.get_mut(index)
            {
                (*left, self.stamped) = ((time, true), index + 1);
            }
        }
    }

    /// The answer to each of the last `count` orders, in the order in which these were sent. O(orders x log orders).
    pub fn answers(&mut self, count: usize) -> impl Iterator<Item = Option<Answer>> {
        self.answers.sort_unstable();
        let (orders, answers) = (&self.orders, &self.answers);
        orders[orders.len().saturating_sub(count)..].iter().map(|(order, _)| {
            let first = answers.get(answers.partition_point(|(other, _)| other < order));
            first.filter(|(other, _)| other == order).map(|(_, answer)| *answer)
        })
    }

    /// The times of the last `count` orders that were sent. O(orders x log orders).
    pub fn last(&mut self, count: usize) -> AtTheWire {
        self.read_departures();
        let answers = Vec::from_iter(self.answers(count));
        let mut all = AtTheWire { latency: histogram(), unstamped: 0 };
        for (&(_, datagram), answer) in self.orders.iter().rev().zip(answers.into_iter().rev()) {
            let (left, is_stamped) = self.left[datagram as usize];
            let latency_ns = answer.map_or(u64::MAX, |answer| answer.came.since(left).max(1));
            all.latency.saturating_record(latency_ns);
            all.unstamped +=
                u64::from(!is_stamped) + u64::from(answer.is_some_and(|answer| !answer.is_stamped));
        }
        all
    }
}

/// Gives `each` the session's name, the reference, the kind and the bytes of every order or answer in a datagram.
fn orders_in(datagram: &[u8], mut each: impl FnMut(SessionName, u32, u8, &[u8])) {
    // The client checks the packet MAC.
    let without_tag = |_| mold::parse(&datagram[..datagram.len().saturating_sub(PACKET_TAG_BYTES)]);
    if let Ok((header, Packet::Messages(blocks))) = mold::parse(datagram).or_else(without_tag)
        && header.sequence != 0
    {
        for block in blocks {
            if let Some((urn, cancels)) = answer(block) {
                each(header.session, urn, cancels as u8, block);
            }
        }
    }
}

impl Port for Stamped {
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        let (mut buffer, mut received) = ([0; DATAGRAM_BYTES_MAX], 0);
        while received < BURST
            && let Some(Taken { length, time: came, .. }) =
                take(self.socket.as_raw_fd(), &mut buffer, 0)
        {
            let (came, is_stamped) = (came.unwrap_or_else(|| self.clock.wall()), came.is_some());
            orders_in(&buffer[..length], |name, urn, cancels, block| {
                let (sequenced, order_ref) = match Report::decode(block) {
                    Report::Accepted(report) => (report.timestamp, report.order_ref.0),
                    Report::Canceled(report) => (report.timestamp, 0),
                    _ => (0, 0),
                };
                let answer = Answer { came, is_stamped, sequenced, order_ref };
                self.answers.push(((session_of(&name) as u8, urn, cancels), answer));
            });
            on_datagram(&buffer[..length], self.server);
            received += 1;
        }
        self.read_departures();
        received
    }

    fn send(&mut self, _: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        let mut buffer = [0; DATAGRAM_BYTES_MAX];
        let length = fill(&mut buffer);
        let Stamped { tokens, orders, left, .. } = self;
        orders_in(&buffer[..length], |token, urn, cancels, _| {
            let session = tokens.iter().position(|known| *known == token).unwrap_or_else(|| {
                tokens.push(token);
                tokens.len() - 1
            });
            orders.push(((session as u8, urn, cancels), left.len() as u32));
        });
        self.left.push((self.clock.wall(), false));
        // An error that an earlier datagram has caused is told once, and takes no number.
        let send = || self.socket.send(&buffer[..length]);
        self.dropped += u64::from(send().or_else(|_| send()).is_err());
    }

    fn flush(&mut self) {}

    fn local(&self) -> SocketAddrV4 {
        self.local
    }

    fn poll_fd(&self) -> Option<RawFd> {
        Some(self.socket.as_raw_fd())
    }

    fn dropped(&self) -> u64 {
        self.dropped
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::seat::name;
    use rialto_base::wire::mold::PacketBuilder;
    use std::time::Duration;

    #[test]
    fn a_pause_of_the_client_is_left_out_and_no_order_is() {
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let SocketAddr::V4(address) = server.local_addr().unwrap() else { unreachable!() };
        let mut port = Stamped::connect("127.0.0.1:0".parse().unwrap(), address, 8).unwrap();
        let (clock, mut urn) = (SystemClock::new(), 0u32);
        // The longest that the order can have taken, if the server sends it back.
        let mut order = |port: &mut Stamped, is_answered: bool| {
            urn += 1;
            let before = clock.wall();
            port.send(address, |out| {
                let mut packet = PacketBuilder::new(out, name(0), 1);
                packet.push(5, |block| {
                    block.copy_from_slice(&[&b"O"[..], &urn.to_be_bytes()].concat())
                });
                packet.finish()
            });
            let mut buffer = [0; 64];
            let (length, client) = server.recv_from(&mut buffer).unwrap();
            if is_answered {
                server.send_to(&buffer[..length], client).unwrap();
            }
            let longest = clock.wall().since(before);
            std::thread::sleep(Duration::from_millis(50));
            assert_eq!(port.receive(|_, _| {}), usize::from(is_answered));
            longest
        };
        // The kernel begins to stamp some time after the first socket has asked for it.
        (0..3).for_each(|_| _ = order(&mut port, true));
        let longest = order(&mut port, true);
        let wire = port.last(1);
        assert_eq!((wire.latency.len(), wire.unstamped), (1, 0));
        assert!(wire.latency.min() <= longest);
        order(&mut port, false);
        let latency = port.last(2).latency;
        assert!(latency.len() == 2 && latency.max() >= latency.high());
    }
}
