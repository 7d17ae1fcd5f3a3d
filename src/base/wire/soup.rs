//! SoupBinTCP 3.00: packets with a length in front over TCP, login, heartbeats.
//!
//! Consumes and produces the bytes of a stream; whoever reads it keeps what is not a whole packet yet. Source:
//! SoupBinTCP 3.00 (Nasdaq); the tables stand in `soup.md`. Must not know sockets, time, or what the messages say.

use super::layout::Wire;
use crate::types::{Alpha, SessionName, User};

/// Bytes in front of a packet's payload: length and letter.
pub const HEADER_BYTES: usize = HeaderBytes::SIZE;
/// Longest payload that the length field allows.
pub const PAYLOAD_BYTES_MAX: usize = u16::MAX as usize - 1;
/// Reason of [`Packet::LoginRejected`]: user or password are wrong, or may not use this service.
pub const NOT_AUTHORIZED: u8 = b'A';
/// Reason of [`Packet::LoginRejected`]: the session that was asked for is not available.
pub const SESSION_NOT_AVAILABLE: u8 = b'S';

message! {
    struct HeaderBytes: 3 {
        0 length: u16,
        2 letter: u8,
    }
}

message! {
    struct LoginAcceptedBytes: 30 {
        0 session: SessionName,
        10 sequence: Alpha<20>,
    }
}

message! {
    struct LoginRequestBytes: 46 {
        0 user: User,
        6 password: Alpha<10>,
        16 session: SessionName,
        26 sequence: Alpha<20>,
    }
}

/// Login request (L). Its `Debug` does not show the password.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct LoginRequest {
    /// User; letters count in either case.
    pub user: User,
    /// Password, in clear; letters count in either case.
    pub password: Alpha<10>,
    /// Session wanted; blank = the current one.
    pub session: SessionName,
    /// First message wanted; 0 = new ones only.
    pub sequence: u64,
}

impl std::fmt::Debug for LoginRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let LoginRequest { user, session, sequence, .. } = self;
        write!(f, "LoginRequest {{ {user:?}, {session:?}, {sequence} }}")
    }
}

/// A packet of either direction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Packet<'a> {
    /// `+`, both ways: text for people; a program passes over it.
    Debug(&'a [u8]),
    /// A, from the server.
    LoginAccepted {
        /// Session that was joined.
        session: SessionName,
        /// Number of the next sequenced message.
        sequence: u64,
    },
    /// J, from the server, which then closes the connection. [`NOT_AUTHORIZED`] or [`SESSION_NOT_AVAILABLE`].
    LoginRejected(u8),
    /// S, from the server: the next message. Numbers are not sent.
    Sequenced(&'a [u8]),
    /// H, from a server that sent nothing else for a second.
    ServerHeartbeat,
    /// Z, from the server: the session has ended.
    EndOfSession,
    /// L, from the client: its first packet.
    LoginRequest(LoginRequest),
    /// U, from the client: a message without a number.
    Unsequenced(&'a [u8]),
    /// R, from a client that sent nothing else for a second.
    ClientHeartbeat,
    /// O, from the client: the server may close the connection.
    Logout,
}

/// Why a stream cannot be read on: the connection has to be closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BadPacket {
    /// A packet without a letter.
    Empty,
    /// None of the letters above.
    UnknownType(u8),
    /// The packet has one length, and this is another.
    Length,
    /// A sequence number that is none.
    Value,
}

/// A number as the standard writes it: ASCII digits, blanks on the left.
pub(crate) fn put_number(number: u64) -> Alpha<20> {
    let mut text = Alpha::BLANK;
    let mut rest = number;
    // 20 digits hold every u64.
    for digit in text.0.iter_mut().rev() {
        *digit = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            break;
        }
    }
    text
}

/// The same read; some clients put the blanks on the right. Only blanks: 0.
pub(crate) fn get_number(text: &Alpha<20>) -> Option<u64> {
    let digits = text.0.trim_ascii();
    digits.iter().try_fold(0u64, |number, digit| {
        let digit = digit.is_ascii_digit().then(|| u64::from(digit - b'0'))?;
        number.checked_mul(10)?.checked_add(digit)
    })
}

/// Session names stand on the left or on the right.
fn get_session(text: SessionName) -> SessionName {
    let mut session = SessionName::BLANK;
    let name = text.0.trim_ascii();
    session.0[..name.len()].copy_from_slice(name);
    session
}

impl<'a> Packet<'a> {
    fn letter(&self) -> u8 {
        match self {
            Packet::Debug(_) => b'+',
            Packet::LoginAccepted { .. } => b'A',
            Packet::LoginRejected(_) => b'J',
            Packet::Sequenced(_) => b'S',
            Packet::ServerHeartbeat => b'H',
            Packet::EndOfSession => b'Z',
            Packet::LoginRequest(_) => b'L',
            Packet::Unsequenced(_) => b'U',
            Packet::ClientHeartbeat => b'R',
            Packet::Logout => b'O',
        }
    }

    /// Bytes that [`Packet::encode`] writes.
    pub fn size(&self) -> usize {
        HEADER_BYTES
            + match self {
                Packet::Debug(bytes) | Packet::Sequenced(bytes) | Packet::Unsequenced(bytes) => {
                    bytes.len()
                }
                Packet::LoginAccepted { .. } => LoginAcceptedBytes::SIZE,
                Packet::LoginRejected(_) => 1,
                Packet::LoginRequest(_) => LoginRequestBytes::SIZE,
                Packet::ServerHeartbeat
                | Packet::EndOfSession
                | Packet::ClientHeartbeat
                | Packet::Logout => 0,
            }
    }

    /// Writes the packet at the start of `out` (at least [`Packet::size`] bytes, else panics); returns its length.
    /// Panics when a payload is longer than [`PAYLOAD_BYTES_MAX`].
    pub fn encode(&self, out: &mut [u8]) -> usize {
        let size = self.size();
        assert!(size - HEADER_BYTES <= PAYLOAD_BYTES_MAX, "the payload has a length of 16 bits");
        // The letter counts, the length field does not.
        let length = (size - HEADER_BYTES + 1) as u16;
        HeaderBytes { length, letter: self.letter() }.put(out);
        let out = &mut out[HEADER_BYTES..size];
        match self {
            Packet::Debug(bytes) | Packet::Sequenced(bytes) | Packet::Unsequenced(bytes) => {
                out.copy_from_slice(bytes);
            }
            Packet::LoginAccepted { session, sequence } => {
                LoginAcceptedBytes { session: *session, sequence: put_number(*sequence) }.put(out);
            }
            Packet::LoginRejected(reason) => out[0] = *reason,
            Packet::LoginRequest(login) => {
                LoginRequestBytes {
                    user: login.user,
                    password: login.password,
                    session: login.session,
                    sequence: put_number(login.sequence),
                }
                .put(out);
            }
            _ => {}
        }
        size
    }

    /// Reads the first packet of `stream` and how many bytes it has; `None` when it is not whole yet.
    #[inline]
    pub fn read(stream: &'a [u8]) -> Result<Option<(Packet<'a>, usize)>, BadPacket> {
        let Ok((header, rest)) = HeaderBytes::get(stream) else {
            // A packet without a letter has two bytes, and no third one may follow.
            return if stream == [0, 0] { Err(BadPacket::Empty) } else { Ok(None) };
        };
        let Some(length) = usize::from(header.length).checked_sub(1) else {
            return Err(BadPacket::Empty);
        };
        let Some(payload) = rest.get(..length) else { return Ok(None) };
        Ok(Some((Packet::decode(header.letter, payload)?, HEADER_BYTES + length)))
    }

    fn decode(letter: u8, payload: &'a [u8]) -> Result<Packet<'a>, BadPacket> {
        use BadPacket::{Length, Value};
        let bare = |packet| if payload.is_empty() { Ok(packet) } else { Err(Length) };
        Ok(match letter {
            b'S' => Packet::Sequenced(payload),
            b'+' => Packet::Debug(payload),
            b'U' => Packet::Unsequenced(payload),
            b'H' => return bare(Packet::ServerHeartbeat),
            b'Z' => return bare(Packet::EndOfSession),
            b'R' => return bare(Packet::ClientHeartbeat),
            b'O' => return bare(Packet::Logout),
            b'A' => {
                let m = LoginAcceptedBytes::get_exact(payload).or(Err(Length))?;
                let sequence = get_number(&m.sequence).ok_or(Value)?;
                Packet::LoginAccepted { session: get_session(m.session), sequence }
            }
            b'J' => match payload {
                [reason] => Packet::LoginRejected(*reason),
                _ => return Err(Length),
            },
            b'L' => {
                let m = LoginRequestBytes::get_exact(payload).or(Err(Length))?;
                Packet::LoginRequest(LoginRequest {
                    user: m.user,
                    password: m.password,
                    session: get_session(m.session),
                    sequence: get_number(&m.sequence).ok_or(Value)?,
                })
            }
            letter => return Err(BadPacket::UnknownType(letter)),
        })
    }
}

/// The text of the Debug packet with which the feed over TCP says how far the lines are: `next 1234`.
const NEXT: &str = "next ";

/// That text, for the number of the lines' next message.
pub fn next_text(number: u64) -> String {
    format!("{NEXT}{number}")
}

/// The number in a [`next_text`]; `None` for any other text.
pub fn next_in(text: &[u8]) -> Option<u64> {
    str::from_utf8(text).ok()?.strip_prefix(NEXT)?.parse().ok()
}
