//! `rialto log --trades`: each match of a day as one line, with the names of symbol and accounts. A bust is a line
//! with the shares and fees below 0, so that sums are right.
//!
//! Consumes records of the event log in order; produces lines for people, or a CSV file. Must not know
//! how records are read.

use rialto_base::types::text::{grouped, money, signed_money, time_of_day, utc_text};
use rialto_base::types::*;
use rialto_exchange::event::{Broken, Event, EventBody, Executed};
use rialto_exchange::genesis::StoredGenesis;
use rialto_exchange::roster::Roster;
use rialto_store::Record;
use std::io::{self, Write};

const HEAD: &str = "time,match,symbol,price,shares,aggressor,buyer,buy_order,seller,sell_order,\
                    buy_fee,sell_fee,kind";

/// Prints trades.
pub struct Trades {
    midnight: Nanos,
    roster: Roster,
    csv: bool,
    /// The side whose event came first: the resting order, in an auction and a bust the buy.
    first: Option<Half>,
}

/// In place of a liquidity letter.
const BUST: u8 = 0;

/// One side of a match or of a bust.
struct Half {
    number: MatchNumber,
    locate: Locate,
    price: Price,
    shares: i64,
    side: Side,
    account: AccountSlot,
    /// A bust does not name it.
    order_ref: Option<OrderRef>,
    fee: i64,
    liquidity: u8,
}

impl Half {
    fn of_match(e: &Executed) -> Half {
        let Executed { match_number: number, locate, price, side, account, fee, liquidity, .. } =
            *e;
        let (shares, order_ref) = (e.quantity.0.into(), Some(e.order_ref));
        Half { number, locate, price, shares, side, account, order_ref, fee, liquidity }
    }

    fn of_bust(e: &Broken) -> Half {
        let Broken { match_number: number, locate, price, side, account, .. } = *e;
        let (shares, fee) = (-i64::from(e.quantity.0), e.fee.saturating_neg());
        Half { number, locate, price, shares, side, account, order_ref: None, fee, liquidity: BUST }
    }

    fn is_bust(&self) -> bool {
        self.liquidity == BUST
    }
}

impl Trades {
    /// Of `day`. Writes the head of a CSV file.
    pub fn new(day: &StoredGenesis, csv: bool, out: &mut impl Write) -> io::Result<Trades> {
        if csv {
            writeln!(out, "{HEAD}")?;
        }
        Ok(Trades {
            midnight: day.genesis().midnight,
            roster: Roster::of(day.genesis()),
            csv,
            first: None,
        })
    }

    /// The same for another day.
    pub fn next_day(self, day: &StoredGenesis) -> Trades {
        Trades {
            midnight: day.genesis().midnight,
            roster: Roster::of(day.genesis()),
            first: None,
            ..self
        }
    }

    /// Takes a record before the first one that is printed: an act may add a name.
    pub fn pass(&mut self, record: &Record<'_>) {
        Event::decode_with(record.kind, record.payload, |event| self.follow(event));
    }

    fn follow(&mut self, event: &Event) {
        if let EventBody::Enacted(enacted) = &event.body
            && let Some(deed) = enacted.deed.open()
        {
            self.roster.apply(&deed);
        }
    }

    /// Takes the next record of the event log; true when it completed a trade, which is printed. An event
    /// that cannot be read is an error: it may be a trade, and a list without it would look whole.
    pub fn take(&mut self, record: &Record<'_>, out: &mut impl Write) -> io::Result<bool> {
        let Some(event) = Event::decode(record.kind, record.payload) else {
            let (seq, kind) = (record.seq.0, record.kind);
            return Err(io::Error::other(format!("event {seq} of kind {kind} cannot be read")));
        };
        self.follow(&event);
        let half = match event.body {
            EventBody::Executed(e) => Half::of_match(&e),
            EventBody::Broken(e) => Half::of_bust(&e),
            _ => return Ok(false),
        };
        match self.first.take() {
            Some(first) if (first.number, first.is_bust()) == (half.number, half.is_bust()) => {
                self.print(record.time, &first, &half, out)?;
                Ok(true)
            }
            _ => {
                self.first = Some(half);
                Ok(false)
            }
        }
    }

    fn print(
        &self,
        time: Nanos,
        first: &Half,
        second: &Half,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let (buy, sell) = match second.side {
            Side::Buy => (second, first),
            Side::Sell => (first, second),
        };
        let symbol = self.roster.symbols.get((first.locate.0 as usize).wrapping_sub(1));
        let symbol = symbol.map_or("?".into(), |listing| listing.spec.symbol.text());
        let name = |side: &Half| {
            self.roster.shown_account(side.account).map_or("?".into(), |account| account.text())
        };
        let price = money(first.price.0.into());
        let number = first.number.0;
        let aggressor = (second.liquidity == b'R').then_some(second.side);
        let kind = match first.liquidity {
            b'J' => "hidden",
            b'O' => "opening auction",
            b'K' => "re-opening auction",
            b'C' => "closing auction",
            BUST => "bust",
            _ => "",
        };
        let fees = [buy.fee, sell.fee].map(signed_money);
        if self.csv {
            let time = utc_text(time);
            let aggressor = match aggressor {
                Some(Side::Buy) => "buyer",
                Some(Side::Sell) => "seller",
                None => "none",
            };
            let trade = (time, number, symbol, price, first.shares, aggressor);
            let parties = [buy, sell].map(|side| (name(side), side.order_ref.map(|r| r.0)));
            return out.write_all(&csv_line((trade, parties, fees, kind))?);
        }
        write!(
            out,
            "{}  match {number}  {symbol:8} {:>9} at {price:>10}  {} buys{} from {}{}",
            time_of_day(time.since(self.midnight)),
            if first.is_bust() { "-" } else { "" }.to_string()
                + &grouped(first.shares.unsigned_abs()),
            name(buy),
            if aggressor == Some(Side::Buy) { " (aggressor)" } else { "" },
            name(sell),
            if aggressor == Some(Side::Sell) { " (aggressor)" } else { "" },
        )?;
        if !kind.is_empty() {
            write!(out, ", {kind}")?;
        }
        if (buy.fee, sell.fee) != (0, 0) {
            write!(out, ", fees {} and {}", fees[0], fees[1])?;
        }
        writeln!(out)
    }
}

/// One line of a CSV file. It is made in memory: csv would hide the kind of a write error, such as a closed pipe.
fn csv_line(fields: impl serde::Serialize) -> io::Result<Vec<u8>> {
    let mut line = csv::WriterBuilder::new().has_headers(false).from_writer(Vec::new());
    line.serialize(fields)?;
    line.into_inner().map_err(|error| error.into_error())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_a_comma_stays_one_field() {
        let line = csv_line((("A001", 7), [("A,\"1", 8)])).unwrap();
        assert_eq!(line, b"A001,7,\"A,\"\"1\",8\n");
    }
}
