//! `rialto log --trades`: each match of a day as one line, with the names of symbol and accounts.
//!
//! Consumes records of the event log in order; produces lines for people, or a CSV file. Must not know
//! how records are read.

use crate::cli::text::{grouped, money, time_of_day};
use rialto::config::date_text;
use rialto::exchange::event::{Event, EventBody, Executed};
use rialto::exchange::genesis::Genesis;
use rialto::exchange::roster::Roster;
use rialto::store::Record;
use rialto::types::{Nanos, Side};
use std::io::{self, Write};

const HEAD: &str = "time,match,symbol,price,shares,aggressor,buyer,buy_order,seller,sell_order";
const NANOS_PER_DAY: u64 = 86_400_000_000_000;

/// Prints trades.
pub struct Trades {
    midnight: Nanos,
    roster: Roster,
    csv: bool,
    /// Of a match the side that was resting: its event comes first.
    resting: Option<Executed>,
}

impl Trades {
    /// Of `day`. Writes the head of a CSV file.
    pub fn new(day: &Genesis, csv: bool, out: &mut impl Write) -> io::Result<Trades> {
        if csv {
            writeln!(out, "{HEAD}")?;
        }
        Ok(Trades { midnight: day.midnight, roster: Roster::of(day), csv, resting: None })
    }

    /// The same for another day.
    pub fn next_day(self, day: &Genesis) -> Trades {
        Trades { midnight: day.midnight, roster: Roster::of(day), resting: None, ..self }
    }

    /// Takes a record before the first one that is printed: an act may add a name.
    pub fn pass(&mut self, record: &Record<'_>) {
        Event::decode_with(record.kind, record.payload, |event| self.follow(event));
    }

    fn follow(&mut self, event: &Event) {
        if let EventBody::Enacted(enacted) = &event.body
            && let Some(deed) = enacted.deed.deed()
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
        let EventBody::Executed(side) = event.body else { return Ok(false) };
        match self.resting.take() {
            Some(resting) if resting.match_number == side.match_number => {
                self.print(record.time, &resting, &side, out)?;
                Ok(true)
            }
            _ => {
                self.resting = Some(side);
                Ok(false)
            }
        }
    }

    fn print(
        &self,
        time: Nanos,
        resting: &Executed,
        incoming: &Executed,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let (buy, sell) = match incoming.side {
            Side::Buy => (incoming, resting),
            Side::Sell => (resting, incoming),
        };
        let symbol = self.roster.symbols.get((incoming.locate.0 as usize).wrapping_sub(1));
        let symbol = symbol.map_or("?".into(), |listing| listing.spec.symbol.text());
        let name = |side: &Executed| {
            let account = self.roster.accounts.get(side.account.0 as usize);
            account.map_or("?".into(), |account| account.name.text())
        };
        let price = money(incoming.price.0.into());
        let number = incoming.match_number.0;
        if self.csv {
            let (date, clock) = (time.0 / NANOS_PER_DAY, time.0 % NANOS_PER_DAY);
            let time = format!("{}T{}Z", date_text(date), time_of_day(clock));
            let aggressor = if incoming.side == Side::Buy { "buyer" } else { "seller" };
            let trade = (time, number, symbol, price, incoming.quantity.0, aggressor);
            let parties = [buy, sell].map(|side| (name(side), side.order_ref.0));
            return out.write_all(&csv_line((trade, parties))?);
        }
        writeln!(
            out,
            "{}  match {number}  {symbol:8} {:>9} at {price:>10}  {} buys{} from {}{}",
            time_of_day(time.since(self.midnight)),
            grouped(incoming.quantity.0.into()),
            name(buy),
            if incoming.side == Side::Buy { " (aggressor)" } else { "" },
            name(sell),
            if incoming.side == Side::Sell { " (aggressor)" } else { "" },
        )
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
