//! A symbol's call and the prices of its auctions, as the feed tells them.

use rialto_base::types::*;
use rialto_exchange::event::{Collars, EventBody, Imbalance};
use serde::{Deserialize, Serialize};

/// Which auction.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Cross {
    /// The day's first.
    Opening,
    /// After a halt, a pause, or an operator's call.
    Reopening,
    /// The day's last.
    Closing,
}

impl Cross {
    /// From the letter of a cross, or of an execution's liquidity. `None` = it is none of an auction.
    pub fn of_letter(letter: u8) -> Option<Cross> {
        match letter {
            b'O' => Some(Cross::Opening),
            b'H' | b'K' => Some(Cross::Reopening),
            b'C' => Some(Cross::Closing),
            _ => None,
        }
    }

    /// As answers and files say it.
    pub fn text(self) -> &'static str {
        ["opening", "reopening", "closing"][self as usize]
    }

    /// Reads [`Cross::text`].
    pub fn of_text(text: &[u8]) -> Option<Cross> {
        let all = [Cross::Opening, Cross::Reopening, Cross::Closing];
        all.into_iter().find(|cross| cross.text().as_bytes() == text)
    }
}

/// A call, with what its auction would be now. The exchange says that once a second.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Call {
    /// `None` until the exchange has said it.
    pub cross: Option<Cross>,
    /// The indicative price; `None` = nothing would trade.
    pub price: Option<Price>,
    /// Shares that would trade.
    pub paired: u64,
    /// Shares of one side that accept the price and would not trade.
    pub surplus: u64,
    /// That side.
    pub surplus_side: Option<Side>,
    /// After a pause or an extension: the call is extended if the price is below the first or above the second.
    pub collars: Option<(Price, Price)>,
    /// How often it was extended.
    pub extensions: u8,
}

/// See the module's head.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Auctions {
    /// The call that runs, also while the symbol is halted.
    pub call: Option<Call>,
    /// Price of the opening auction; `None` = there was none, or it had no match.
    pub opening: Option<Price>,
    /// The official closing price, once the symbol has closed: [`Auctions::last_match`].
    pub closing: Option<Price>,
    /// The exchange's price of record. In a day of 0.3.0 a bust does not change it.
    pub last_match: Option<Price>,
    /// It has a timetable, and never trades continuously.
    pub has_timetable: bool,
    /// The next time of that timetable; `None` = no auction is planned.
    pub next: Option<Nanos>,
    /// Its timetable has no further auction today. The feed still has the state of a call for it.
    is_over: bool,
    /// The symbol has closed, with or without a price.
    is_closed: bool,
    /// Event of the newest change of call, opening or closing price.
    pub changed: Seq,
}

impl Auctions {
    /// Takes the next event of its symbol, or of the whole market. O(1).
    pub(super) fn apply(&mut self, seq: Seq, event: &EventBody) {
        let before = (self.call, self.opening, self.closing);
        match *event {
            _ if self.is_over => {}
            EventBody::System(e) if e.code == b'Q' => self.is_closed = false,
            EventBody::System(e) if e.code == b'C' || e.code == b'M' && self.call.is_none() => {
                (self.call, self.next, self.is_closed) = (None, None, true)
            }
            EventBody::TradingAction(e) if e.state == b'Q' => _ = self.call(),
            EventBody::TradingAction(e) if e.state == b'T' => self.call = None,
            EventBody::Imbalance(Imbalance {
                paired, surplus, price, direction, cross, ..
            }) => {
                let call = self.call();
                // A call that becomes the closing call gets new collars.
                call.collars =
                    call.collars.filter(|_| cross != b'C' || call.cross == Some(Cross::Closing));
                (call.cross, call.price) = (Cross::of_letter(cross), known(price));
                (call.paired, call.surplus) = (paired, surplus);
                call.surplus_side = Side::from_letter(direction);
            }
            EventBody::Collars(Collars { lower, upper, extension, .. }) => {
                let call = self.call();
                call.cross = call.cross.or((extension == 0).then_some(Cross::Reopening));
                call.collars = known(upper).map(|upper| (lower, upper));
                call.extensions = extension;
            }
            EventBody::Crossed(e) => {
                self.call = None;
                match Cross::of_letter(e.cross) {
                    Some(Cross::Opening) => self.opening = self.opening.or(known(e.price)),
                    Some(Cross::Closing) => self.is_closed = true,
                    _ => {}
                }
            }
            _ => {}
        }
        self.closing = self.last_match.filter(|_| self.is_closed);
        if (self.call, self.opening, self.closing) != before {
            self.changed = seq;
        }
    }

    /// The feed has said the next time of the symbol's timetable. With `is_over` the symbol has closed.
    pub(super) fn plan(&mut self, seq: Seq, next: Option<Nanos>, is_over: bool) {
        (self.has_timetable, self.next, self.changed) = (true, next, seq);
        self.is_over = is_over;
        if self.is_over {
            (self.call, self.is_closed, self.closing) = (None, true, self.last_match);
        } else {
            self.call();
        }
    }

    /// A bust or an operator has given the symbol this price of record.
    pub(super) fn set_price(&mut self, seq: Seq, price: Option<Price>) {
        (self.last_match, self.closing, self.changed) =
            (price, price.filter(|_| self.is_closed), seq);
    }

    /// A symbol in a call has not closed.
    fn call(&mut self) -> &mut Call {
        self.is_closed = false;
        self.call.get_or_insert_default()
    }
}

fn known(price: Price) -> Option<Price> {
    (price.0 > 0).then_some(price)
}
