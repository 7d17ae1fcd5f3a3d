//! The script's orders and their answers in SoupBinTCP and in FIX 4.4. Must not know sockets.

use rialto_base::types::text::seconds_text;
use std::io::{self, Write};

use rialto_base::clock::{Clock, SystemClock};
use rialto_base::types::{Alpha, gregorian};
use rialto_base::wire::ouch::{Enter, Request};
use rialto_base::wire::soup::{LoginRequest, Packet};

/// What a connection speaks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// SoupBinTCP without a login; each order comes back as it is.
    Echo,
    Soup,
    Fix,
}

/// One client's side of the protocol.
pub struct Session {
    pub user: String,
    password: String,
    pub is_logged_in: bool,
    protocol: Protocol,
    clock: SystemClock,
    /// FIX: the last MsgSeqNum.
    number: u64,
}

impl Session {
    /// Before its first login of the day. `password` is empty if it has none.
    pub fn new(protocol: Protocol, user: &str, password: &str) -> Session {
        let (user, password) = (user.into(), password.into());
        let is_logged_in = protocol == Protocol::Echo;
        Session { user, password, is_logged_in, protocol, clock: SystemClock::new(), number: 0 }
    }

    /// What it sends first.
    pub fn login(&mut self) -> Vec<u8> {
        let mut out = Vec::new();
        match self.protocol {
            Protocol::Echo => {}
            Protocol::Soup => {
                let user = Alpha::new(&self.user).unwrap_or_default();
                let password = Alpha::new(&self.password).unwrap_or_default();
                let login = LoginRequest { user, password, session: Alpha::BLANK, sequence: 0 };
                soup(Packet::LoginRequest(login), &mut out);
            }
            Protocol::Fix => {
                let password = match self.password.as_str() {
                    "" => String::new(),
                    password => format!("\x01554={password}"),
                };
                self.fix('A', format_args!("98=0\x01108=300\x01141=Y{password}"), &mut out);
            }
        }
        out
    }

    /// Appends the message for an OUCH order or cancel to `out`. In FIX an order's ClOrdID is its UserRefNum.
    pub fn write(&mut self, block: &[u8], out: &mut Vec<u8>) {
        match (self.protocol == Protocol::Fix).then(|| Request::decode(block)) {
            Some(Ok(Request::Enter(Enter { urn, side, quantity, symbol, price, tif, .. }))) => {
                let (id, side, shares) = (urn.0, 1 + u8::from(side == b'S'), quantity.0);
                let (symbol, price, tif) = (symbol.text(), price as f64 / 1e4, tif as char);
                let fields = format_args!(
                    "11={id}\x0155={symbol}\x0154={side}\x0138={shares}\x0140=2\x0144={price}\x0159={tif}"
                );
                self.fix('D', fields, out);
            }
            Some(Ok(Request::Cancel(cancel))) => {
                self.fix('F', format_args!("11=X{0}\x0141={0}", cancel.urn.0), out);
            }
            _ => soup(Packet::Unsequenced(block), out),
        }
    }

    fn fix(&mut self, kind: char, fields: std::fmt::Arguments, out: &mut Vec<u8>) {
        self.number += 1;
        let (user, number, now) = (&self.user, self.number, self.clock.now().0 / 1_000_000_000);
        let (date, time) = (gregorian::number_of(now / 86_400), seconds_text(now % 86_400));
        let start = out.len();
        let body = format!(
            "35={kind}\x0149={user}\x0156=RIALTO\x0134={number}\x01\
             52={date}-{time}\x01{fields}\x01"
        );
        // Writing to a vector cannot fail.
        let _ = write!(out, "8=FIX.4.4\x019={}\x01{body}", body.len());
        let sum = out[start..].iter().fold(0u8, |sum, byte| sum.wrapping_add(*byte));
        let _ = write!(out, "10={sum:03}\x01");
    }

    /// Reads the first message of `bytes`, and returns its length; `None` if it is not whole yet. A report of FIX is
    /// passed on as one of OUCH that has only its letter and its UserRefNum. Err: the server refuses something.
    pub fn read(&mut self, bytes: &[u8], mut pass: impl FnMut(&[u8])) -> io::Result<Option<usize>> {
        let refusal = |message: &[u8]| io::Error::other(message.escape_ascii().to_string());
        if self.protocol != Protocol::Fix {
            let read = Packet::read(bytes).map_err(|_| refusal(bytes))?;
            match read {
                Some((Packet::Sequenced(report) | Packet::Unsequenced(report), _)) => pass(report),
                Some((Packet::LoginAccepted { .. }, _)) => self.is_logged_in = true,
                Some((Packet::ServerHeartbeat, _)) | None => {}
                Some((_, length)) => return Err(refusal(&bytes[2..length])),
            }
            return Ok(read.map(|(_, length)| length));
        }
        let (mut length, mut report) = (0, [0; 13]);
        for field in bytes.split_inclusive(|byte| *byte == 1) {
            length += field.len();
            match field {
                b"35=A\x01" => self.is_logged_in = true,
                b"35=3\x01" | b"35=5\x01" | b"35=9\x01" | b"35=j\x01" => {
                    return Err(refusal(bytes));
                }
                b"150=0\x01" => report[0] = b'A',
                b"150=4\x01" => report[0] = b'C',
                b"150=8\x01" => report[0] = b'J',
                [b'1', b'1', b'=', b'X', id @ .., 1] | [b'1', b'1', b'=', id @ .., 1] => {
                    let urn: Option<u32> = str::from_utf8(id).ok().and_then(|id| id.parse().ok());
                    report[9..].copy_from_slice(&urn.unwrap_or(0).to_be_bytes());
                }
                [b'1', b'0', b'=', .., 1] => {
                    pass(&report);
                    return Ok(Some(length));
                }
                _ => {}
            }
        }
        Ok(None)
    }
}

fn soup(packet: Packet, out: &mut Vec<u8>) {
    let start = out.len();
    out.resize(start + packet.size(), 0);
    packet.encode(&mut out[start..]);
}
