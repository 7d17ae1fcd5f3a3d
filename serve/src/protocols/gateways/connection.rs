//! A client's TCP connection, with or without TLS. No call waits. Must not know what the bytes mean.

use super::arrivals::Arrivals;
use super::exits::{Exits, Framing};
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::os::fd::{AsRawFd, RawFd};
use tokio_rustls::rustls::ServerConnection;

/// No more is read while so much input waits. It is more than the longest message.
const INPUT_BYTES: usize = 16 << 10;
/// So much more is read while a message waits for a limit, to find a cancel behind it: some 6,000 orders of FIX.
const AHEAD_BYTES: usize = 1 << 20;
/// How long a client may read nothing while output waits.
const STALLED_NS: u64 = 30 * SECOND;
/// How long the last bytes may take.
const CLOSING_NS: u64 = 2 * SECOND;

/// See the module's head.
pub struct Connection {
    socket: TcpStream,
    tls: Option<Box<ServerConnection>>,
    /// The client.
    pub peer: SocketAddr,
    /// Received, and not taken yet.
    pub input: Vec<u8>,
    /// When the input has come.
    pub arrivals: Arrivals,
    /// To be sent.
    pub output: Vec<u8>,
    /// The client sends no more, or the connection is broken.
    pub is_closed: bool,
    /// A message has waited for a limit, and what has come behind it is not taken yet.
    looks_ahead: bool,
    exits: Exits,
    may_read: bool,
    has_hung_up: bool,
    /// Since when the socket has taken nothing.
    full_since: Option<Nanos>,
    closing_since: Option<Nanos>,
}

impl Connection {
    /// `socket` does not block. `input`: what was read of it already.
    pub fn new(
        socket: TcpStream,
        tls: Option<ServerConnection>,
        peer: SocketAddr,
        input: Vec<u8>,
    ) -> Connection {
        Connection {
            socket,
            tls: tls.map(Box::new),
            peer,
            input,
            arrivals: Arrivals::default(),
            output: Vec::new(),
            is_closed: false,
            looks_ahead: false,
            exits: Exits::default(),
            may_read: true,
            has_hung_up: false,
            full_since: None,
            closing_since: None,
        }
    }

    /// The socket to wait on.
    pub fn fd(&self) -> RawFd {
        self.socket.as_raw_fd()
    }

    /// The kernel has news of the socket. It says that only once.
    pub fn wake(&mut self, has_hung_up: bool) {
        self.may_read = true;
        self.has_hung_up |= has_hung_up;
    }

    /// True if [`Connection::receive`] would look for more.
    pub fn may_receive(&self) -> bool {
        let most = INPUT_BYTES + if self.looks_ahead { AHEAD_BYTES } else { 0 };
        self.may_read && !self.is_closed && self.input.len() < most
    }

    /// How many bytes of the input come after the client's last way out; `None` if none is known. There may be one behind an input
    /// that is full.
    pub fn bytes_after_exit(&mut self, framing: Framing) -> Option<usize> {
        if self.is_closed || self.has_hung_up || self.input.len() >= AHEAD_BYTES {
            return Some(0);
        }
        self.looks_ahead.then(|| self.exits.search(&self.input, framing))?
    }

    /// A turn has taken all but the last `left` bytes of the input. `is_limited`: the next message waits for a limit. True if the search
    /// for a way out begins with that.
    pub fn keep_input(&mut self, left: usize, is_limited: bool) -> bool {
        let taken = self.input.len() - left;
        self.input.drain(..taken);
        self.exits.advance(taken);
        let has_backlog = self.looks_ahead && (left >= INPUT_BYTES || self.exits.is_ahead());
        !std::mem::replace(&mut self.looks_ahead, is_limited || has_backlog) && is_limited
    }

    /// Reads once, and notes the arrival of what it leaves in the socket.
    pub fn receive(&mut self, now: Nanos) {
        // A poll that a pause has interrupted reports no socket, and in the next turn the bytes would pass for new ones.
        self.may_read |= self.arrivals.begin_turn(now, self.input.len());
        self.receive_once();
        if self.may_read && !self.is_closed {
            self.arrivals.note_unread(rustix::io::ioctl_fionread(&self.socket).unwrap_or(0));
        }
    }

    fn receive_once(&mut self) {
        if !self.may_receive() {
            return;
        }
        let mut bytes = [0; 4_096];
        let most = bytes.len().min(self.arrivals.of_one_time());
        let bytes = &mut bytes[..most];
        match self.read(bytes) {
            Ok(count @ 1..) => {
                self.input.extend(&bytes[..count]);
                self.arrivals.note_input(count);
                // A short read has emptied a plain socket, which saves asking again.
                self.may_read = count == bytes.len() || self.has_hung_up || self.tls.is_some();
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => self.may_read = false,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Ok(0) | Err(_) => self.is_closed = true,
        }
    }

    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &mut self.tls else {
            return self.socket.read(bytes).inspect(|count| self.arrivals.note_read(*count));
        };
        match tls.reader().read(bytes) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            done => return done,
        }
        self.arrivals.note_read(tls.read_tls(&mut self.socket)?);
        tls.process_new_packets().map_err(io::Error::other)?;
        // Without a whole record, the socket has to be asked again.
        tls.reader().read(bytes).map_err(|error| match error.kind() {
            ErrorKind::WouldBlock => ErrorKind::Interrupted.into(),
            _ => error,
        })
    }

    /// Sends as much of the output as the socket takes. That of a broken connection is dropped.
    pub fn send(&mut self, now: Nanos) {
        while self.has_output() {
            match self.write() {
                Ok(()) => self.full_since = None,
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    self.full_since.get_or_insert(now);
                    return;
                }
                Err(_) => {
                    self.output.clear();
                    return self.wake(true);
                }
            }
        }
    }

    fn has_output(&self) -> bool {
        !self.output.is_empty() || self.tls.as_ref().is_some_and(|tls| tls.wants_write())
    }

    fn write(&mut self) -> io::Result<()> {
        let count = match &mut self.tls {
            None => self.socket.write(&self.output)?,
            Some(tls) if tls.wants_write() => return tls.write_tls(&mut self.socket).map(drop),
            Some(tls) => tls.writer().write(&self.output)?,
        };
        self.output.drain(..count);
        if count == 0 { Err(ErrorKind::WriteZero.into()) } else { Ok(()) }
    }

    /// True when the client has not read for too long.
    pub fn is_stalled(&self, now: Nanos) -> bool {
        self.full_since.is_some_and(|since| now.since(since) > STALLED_NS)
    }

    /// One step of closing; true when it may be dropped. A socket that is closed with unread input is reset, and the client
    /// may then miss why. So the input is read until the client closes too.
    pub fn close(&mut self, now: Nanos) -> bool {
        self.send(now);
        if let Some(tls) = self.tls.as_mut().filter(|_| self.output.is_empty()) {
            tls.send_close_notify();
            self.send(now);
        }
        if !self.has_output() {
            // It fails if the client is gone.
            let _ = self.socket.shutdown(Shutdown::Write);
        }
        self.input.clear();
        self.wake(true);
        self.receive(now);
        let since = *self.closing_since.get_or_insert(now);
        self.is_closed && !self.has_output() || now.since(since) > CLOSING_NS
    }
}
