//! TCP connections as a [`Port`], so that the client of the other benchmarks measures them too.
//!
//! A datagram for seat n becomes messages on connection n, and each report comes back as a datagram. Nothing blocks
//! after the login. A connection that fails is named on standard error, and its orders stay without an answer.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpStream};
use std::ops::Range;
use std::os::fd::{AsRawFd, RawFd};
use std::time::Duration;

use rialto_base::types::SessionName;
use rialto_base::wire::mold::{self, PacketBuilder};
use rialto_net::{DATAGRAM_BYTES_MAX, Port};

use super::protocol::{Protocol, Session};
use crate::launch::user;
use crate::wire::seat::{name, session_of};

const NOWHERE: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

/// One session's.
pub struct Connection {
    stream: TcpStream,
    session: Session,
    /// The beginning of a message.
    received: Vec<u8>,
    unsent: Vec<u8>,
}

impl Connection {
    /// Tries for 10 s, each time with a new `session`: logins are refused until the gateways have read the day's log.
    pub fn log_in(session: impl Fn() -> Session, to: SocketAddr) -> io::Result<Connection> {
        (0..200).fold(Connection::try_login(session(), to), |tried, _| {
            tried.or_else(|_| {
                std::thread::sleep(Duration::from_millis(50));
                Connection::try_login(session(), to)
            })
        })
    }

    fn try_login(mut session: Session, to: SocketAddr) -> io::Result<Connection> {
        let mut stream = TcpStream::connect(to)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(Duration::from_secs(20)))?;
        stream.write_all(&session.login())?;
        let mut new = Connection { stream, session, received: Vec::new(), unsent: Vec::new() };
        while !new.session.is_logged_in {
            new.read(&mut [0; 256], |_| {})?;
        }
        Ok(new)
    }

    /// Sends the OUCH message `block`, and waits for a report with the letter `answer`.
    pub fn round_trip(&mut self, block: &[u8], answer: u8) -> io::Result<()> {
        self.session.write(block, &mut self.unsent);
        self.stream.write_all(&std::mem::take(&mut self.unsent))?;
        let mut is_answered = false;
        while !is_answered {
            self.read(&mut [0; 1_024], |report| is_answered |= report.first() == Some(&answer))?;
        }
        Ok(())
    }

    /// One `read` into `buffer`, and the reports that are whole with it.
    fn read(&mut self, buffer: &mut [u8], mut on_report: impl FnMut(&[u8])) -> io::Result<()> {
        match self.stream.read(buffer)? {
            0 => return Err(io::Error::other("the connection was closed")),
            length => self.received.extend_from_slice(&buffer[..length]),
        }
        let mut at = 0;
        while let Some(length) = self.session.read(&self.received[at..], &mut on_report)? {
            at += length;
        }
        self.received.drain(..at);
        Ok(())
    }
}

/// See the module's head.
pub struct Connections {
    all: Vec<(SessionName, Connection)>,
    polled: Vec<libc::pollfd>,
    buffer: Vec<u8>,
}

impl Connections {
    /// Logs these sessions in. They are the seats from 0.
    pub fn log_in(protocol: Protocol, to: SocketAddr, sessions: Range<u32>) -> io::Result<Self> {
        let (mut all, mut polled) = (Vec::new(), Vec::new());
        for (seat, number) in (0..).zip(sessions) {
            let connection = Connection::log_in(|| Session::new(protocol, &user(number), ""), to)?;
            connection.stream.set_nonblocking(true)?;
            let fd = connection.stream.as_raw_fd();
            polled.push(libc::pollfd { fd, events: libc::POLLIN, revents: 0 });
            all.push((name(seat), connection));
        }
        Ok(Connections { all, polled, buffer: vec![0; 1 << 16] })
    }
}

impl Port for Connections {
    fn receive(&mut self, mut on_datagram: impl FnMut(&[u8], SocketAddrV4)) -> usize {
        // SAFETY: pointer and length are those of one vector.
        let ready = unsafe { libc::poll(self.polled.as_mut_ptr(), self.polled.len() as _, 0) };
        let all = self.all.iter_mut().zip(&mut self.polled);
        for ((seat, connection), polled) in all.filter(|(_, own)| ready > 0 && own.revents != 0) {
            let read = connection.read(&mut self.buffer, |report| {
                let mut packet = PacketBuilder::new([0; 256], *seat, 1);
                packet.push_bytes(report);
                on_datagram(packet.packet(), NOWHERE);
            });
            if let Err(error) = read {
                eprintln!("{}: {error}", connection.session.user);
                polled.fd = -1;
            }
        }
        ready.max(0) as usize
    }

    fn send(&mut self, _: SocketAddrV4, fill: impl FnOnce(&mut [u8]) -> usize) {
        let length = fill(&mut self.buffer[..DATAGRAM_BYTES_MAX]);
        if let Ok((header, mold::Packet::Messages(blocks))) = mold::parse(&self.buffer[..length]) {
            let (_, connection) = &mut self.all[session_of(&header.session)];
            blocks.for_each(|block| connection.session.write(block, &mut connection.unsent));
        }
    }

    fn flush(&mut self) {
        for (_, connection) in self.all.iter_mut().filter(|(_, one)| !one.unsent.is_empty()) {
            match connection.stream.write(&connection.unsent) {
                Ok(length) => drop(connection.unsent.drain(..length)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                // `receive` names the failure.
                Err(_) => connection.unsent.clear(),
            }
        }
    }

    fn local(&self) -> SocketAddrV4 {
        NOWHERE
    }

    fn poll_fd(&self) -> Option<RawFd> {
        None
    }

    fn dropped(&self) -> u64 {
        0
    }
}
