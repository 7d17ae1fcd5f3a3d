//! The messages of a raw client: orders as a library sends them, nearly such, and what no library sends.
//!
//! Consumes his flow and his dice; produces datagrams under his token, his old one or a wrong number. Must not know
//! how he got the token.

use super::{ALONE_NS, CHAT_REPORTS, RawClient};
use crate::actors::flow::Wish;
use rialto_base::types::*;
use rialto_base::wire::ouch::{Appendage, Cancel, Enter, REQUEST_BYTES_MAX, Replace, Request};
use rialto_client::broker::{NewOrder, TimeInForce};

/// The messages in each datagram of a flood. They are more than may be under way, so the last ones must be dropped.
pub(super) fn flood() -> impl Iterator<Item = usize> {
    std::iter::repeat_n(100, 10).chain(std::iter::repeat_n(1, 40))
}

impl RawClient {
    /// A block that a library would send, or nearly.
    pub(super) fn block(&mut self) -> Vec<u8> {
        let mut out = vec![0; REQUEST_BYTES_MAX];
        let urn = Urn(self.urn);
        let message = match self.flow.wish(&mut self.dice, &[]) {
            Wish::Enter(order) => {
                self.urn = self.urn.saturating_add(1 + self.dice.below(3) as u32);
                self.tally.orders += 1;
                Request::Enter(self.enter(&order, urn))
            }
            _ if self.dice.percent(30) => Request::Replace(Replace {
                old_urn: Urn(self.dice.between(1, self.urn as u64) as u32),
                urn,
                quantity: Quantity(self.dice.below(100) as u32),
                price: 100_000,
                tif: self.dice.pick(b"0003X"),
                display: self.dice.pick(b"YYYNQ"),
                iso: self.dice.pick(b"NNNY"),
                cl_ord_id: ClOrdId::BLANK,
                keeps_old: false,
                origin: None,
                is_late: false,
            }),
            _ => Request::Cancel(Cancel {
                urn: Urn(self.dice.between(1, self.urn as u64) as u32),
                quantity: Quantity(self.dice.below(20) as u32),
                origin: None,
            }),
        };
        let len = message.encode(&mut out);
        out.truncate(len);
        match self.dice.below(12) {
            0 => out.truncate(self.dice.below(len as u64) as usize),
            1 => out[0] = self.dice.pick(b"ZAKNq\0"),
            2 => out.extend([3, 9, 9]),
            3 => {
                let at = self.dice.below(len as u64) as usize;
                out[at] = self.dice.draw() as u8;
            }
            _ => {}
        }
        out
    }

    fn enter(&mut self, order: &NewOrder, urn: Urn) -> Enter {
        let mut odd = |usual: u8, others: &[u8]| {
            if self.dice.percent(6) { self.dice.pick(others) } else { usual }
        };
        let side = odd(order.side.letter(), b"TE?");
        let (display, iso, cross) = (odd(b'Y', b"NA"), odd(b'N', b"Y"), odd(b'N', b"O"));
        let tif = if order.tif == TimeInForce::Day { b'0' } else { b'3' };
        let tif = odd(tif, b"56");
        Enter {
            urn,
            side,
            quantity: order.quantity,
            symbol: order.symbol,
            price: u64::from(order.price.0) + (self.dice.percent(2) as u64) * (1 << 33),
            tif,
            display,
            capacity: order.capacity,
            iso,
            cross,
            cl_ord_id: order.cl_ord_id,
            appendage: Appendage {
                account: order.account,
                min_quantity: order.min_quantity.map(|q| q.0),
                ..Default::default()
            },
            origin: None,
            is_late: false,
        }
    }

    pub(super) fn mischief(&mut self) {
        let Some(token) = self.token else { return };
        let block = self.block();
        let mut sequence = self.next;
        let mut session = token;
        match self.dice.below(24) {
            // The same number again: same bytes, or others.
            0 => sequence = self.next.saturating_sub(1).max(1),
            1 => {
                let again = std::mem::take(&mut self.last_block);
                sequence = self.next.saturating_sub(1).max(1);
                self.put(session, sequence, &[&again]);
            }
            2 => sequence = self.next + self.dice.between(1, 6),
            3 => sequence = self.next + 65_536 + self.dice.below(3),
            4 => sequence = u64::MAX - self.dice.below(3),
            5 => session = self.old_token,
            // After those few orders he is refused for the rest of the day.
            6 if self.dice.percent(4) => self.urn = self.urn.max(u32::MAX - 40),
            roll @ (7 | 8) => {
                let count = if roll == 7 { 0 } else { 0xFFFF };
                let next = self.next + self.dice.below(3);
                return self.head(token, next, count);
            }
            9 => {
                let few = self.dice.magnitude(1, 600) as u16;
                let count = self.dice.pick(&[few, few, 0xFFFE]);
                let any = self.dice.between(0, self.reports + 2);
                let first = self.dice.pick(&[any, any, self.reports.min(1)]);
                // Some ask for the same again and again.
                for _ in 0..self.dice.pick(&[1, 1, 1, 8]) {
                    self.head(self.downstream, first, count);
                }
                return;
            }
            12 if self.dice.percent(8) => {
                return flood().for_each(|blocks| self.send_queries(blocks));
            }
            10 => sequence = 0,
            11 => {
                let all: Vec<Vec<u8>> =
                    (0..self.dice.between(2, 12)).map(|_| self.block()).collect();
                let all: Vec<&[u8]> = all.iter().map(|b| &b[..]).collect();
                self.put(session, sequence, &all);
                self.next += all.len() as u64;
                return;
            }
            _ => {}
        }
        self.put(session, sequence, &[&block]);
        if session == token && sequence >= self.next && sequence - self.next <= 6 {
            self.next = sequence + 1;
        }
        self.last_block = block;
    }

    /// One datagram of a flood.
    pub(super) fn send_queries(&mut self, blocks: usize) {
        let Some(token) = self.token else { return };
        self.put(token, self.next, &vec![&b"Q"[..]; blocks]);
        self.next += blocks as u64;
    }

    /// One more message: an immediate order that finds nobody, which is two reports; or one that rests, and
    /// then its cancel.
    pub(super) fn say_one(&mut self, now: Nanos) {
        let Some(token) = self.token else { return };
        let message = match self.chat_rests && self.chat.is_multiple_of(2) {
            true => {
                let (urn, quantity) = (Urn(self.urn.saturating_sub(1)), Quantity(0));
                Request::Cancel(Cancel { urn, quantity, origin: None })
            }
            false => {
                let mut order = self.flow.far(&mut self.dice);
                if !self.chat_rests {
                    order.tif = TimeInForce::Immediate;
                }
                self.tally.orders += 1;
                self.urn = self.urn.saturating_add(1);
                Request::Enter(self.enter(&order, Urn(self.urn - 1)))
            }
        };
        let mut block = vec![0; REQUEST_BYTES_MAX];
        let len = message.encode(&mut block);
        self.put(token, self.next, &[&block[..len]]);
        self.next += 1;
        self.chat -= 1;
        self.chat_at = now.plus(self.chat_gap_ns);
        if self.always_chats {
            self.next_send = now.plus(ALONE_NS);
        }
        if self.reports > self.kept && self.dice.percent(1) {
            self.ask_for_the_oldest();
        }
        if self.reports >= CHAT_REPORTS {
            self.chat = 0;
        }
        if self.chat == 0 {
            self.draw_questions();
            self.asks_at = now.plus(ALONE_NS);
        }
    }
}
