//! One connection that carries SoupBinTCP's packets, with or without TLS. No call waits. Must not know what a packet means.

use super::{Disconnect, DropCopyConfig, Encryption};
use crate::Error;
use rialto_base::types::Nanos;
use rialto_base::wire::soup::{self, Packet};
use socket2::{Domain, Socket, Type};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::{AsRawFd, RawFd};

/// Bytes that one poll takes at most: about 900 records, and more than the longest packet.
const INPUT_BYTES: usize = 128 << 10;
const _: () = assert!(INPUT_BYTES > soup::HEADER_BYTES + soup::PAYLOAD_BYTES_MAX);

trait Stream: Read + Write + Send + Sync {}

impl<S: Read + Write + Send + Sync> Stream for S {}

/// Opens connections with the encryption of a configuration.
pub(super) enum Connector {
    ClearText,
    #[cfg(feature = "tls")]
    Tls(super::tls::Tls),
}

impl Connector {
    pub(super) fn new(config: &DropCopyConfig) -> Result<Connector, Error> {
        let remote = config.gateways.iter().find(|gateway| !gateway.ip().is_loopback());
        match (&config.encryption, remote) {
            (Encryption::LoopbackOnly, Some(gateway)) => Err(Error::Invalid(format!(
                "encryption: {gateway} is not on loopback. Give the certificate of your sheet, or choose clear text for a \
                 private line"
            ))),
            (Encryption::LoopbackOnly | Encryption::ClearText, _) => Ok(Connector::ClearText),
            #[cfg(feature = "tls")]
            (Encryption::Tls { certificate, server_name }, _) => {
                super::tls::Tls::new(certificate, server_name.as_deref()).map(Connector::Tls)
            }
            #[cfg(not(feature = "tls"))]
            (Encryption::Tls { .. }, _) => Err(Error::Invalid(
                "encryption: TLS needs the feature `tls` of rialto-client".into(),
            )),
        }
    }

    /// Begins to connect.
    pub(super) fn connect(
        &self,
        gateway: SocketAddr,
        now: Nanos,
    ) -> Result<Connection, Disconnect> {
        let socket = Socket::new(Domain::for_address(gateway), Type::STREAM, None)?;
        socket.set_nonblocking(true)?;
        if let Err(error) = socket.connect(&gateway.into())
            && error.raw_os_error() != Some(libc::EINPROGRESS)
        {
            return Err(error.into());
        }
        let socket = TcpStream::from(socket);
        let fd = socket.as_raw_fd();
        let stream: Box<dyn Stream> = match self {
            Connector::ClearText => Box::new(socket),
            #[cfg(feature = "tls")]
            Connector::Tls(tls) => Box::new(tls.wrap(socket, gateway.ip())?),
        };
        Ok(Connection {
            stream,
            fd,
            input: vec![0; INPUT_BYTES],
            taken: 0,
            filled: 0,
            output: Vec::new(),
            heard_at: now,
            sent_at: now,
        })
    }
}

pub(super) struct Connection {
    stream: Box<dyn Stream>,
    fd: RawFd,
    /// Its bytes from `taken` to `filled` are unread.
    input: Vec<u8>,
    taken: usize,
    filled: usize,
    output: Vec<u8>,
    heard_at: Nanos,
    sent_at: Nanos,
}

impl Connection {
    pub(super) fn fd(&self) -> RawFd {
        self.fd
    }

    /// When the last bytes came, or the connection began.
    pub(super) fn heard_at(&self) -> Nanos {
        self.heard_at
    }

    /// When the last packet was pushed.
    pub(super) fn sent_at(&self) -> Nanos {
        self.sent_at
    }

    /// Reads what has arrived. After an error, [`Connection::next_packet`] still has what came before.
    pub(super) fn receive(&mut self, now: Nanos) -> Result<(), Disconnect> {
        self.input.copy_within(self.taken..self.filled, 0);
        self.filled -= std::mem::take(&mut self.taken);
        while self.filled < self.input.len() {
            match self.stream.read(&mut self.input[self.filled..]) {
                Ok(0) => {
                    return Err(Disconnect::Connection(
                        "the gateway has closed the connection".into(),
                    ));
                }
                Ok(count) => {
                    self.filled += count;
                    self.heard_at = now;
                }
                Err(error) => return unless_pending(error),
            }
        }
        Ok(())
    }

    /// The next packet, if it is whole.
    pub(super) fn next_packet(&mut self) -> Result<Option<Packet<'_>>, Disconnect> {
        let read = Packet::read(&self.input[self.taken..self.filled]);
        let Some((packet, size)) = read.map_err(|_| Disconnect::Malformed)? else {
            return Ok(None);
        };
        self.taken += size;
        Ok(Some(packet))
    }

    /// The packet leaves with the next sends.
    pub(super) fn push(&mut self, now: Nanos, packet: Packet<'_>) {
        let start = self.output.len();
        self.output.resize(start + packet.size(), 0);
        packet.encode(&mut self.output[start..]);
        self.sent_at = now;
    }

    /// Sends as much as the socket takes.
    pub(super) fn send(&mut self) -> Result<(), Disconnect> {
        if !self.output.is_empty() {
            match self.stream.write(&self.output) {
                Ok(count) => _ = self.output.drain(..count),
                Err(error) => return unless_pending(error),
            }
        }
        self.stream.flush().or_else(unless_pending)
    }
}

/// `Ok` if the call only has to be repeated later.
fn unless_pending(error: io::Error) -> Result<(), Disconnect> {
    match error.kind() {
        ErrorKind::WouldBlock | ErrorKind::Interrupted => Ok(()),
        _ => Err(error.into()),
    }
}
