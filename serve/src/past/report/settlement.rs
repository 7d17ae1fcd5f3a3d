//! What the firms owe each other for a day's matches, and when.
//!
//! Consumes all batches of a day; produces the rows of `obligations`, and two files. Memory grows with the pairs of firms
//! that traded each symbol, not with the matches.

use super::form::export;
use super::reading::Reading;
use super::rows::{Batch, Bust};
use super::settings;
use crate::common::columns::{Name, columns};
use crate::config::Config;
use rialto_base::types::text::{date_days, date_text};
use rialto_base::types::{Price, Quantity, Side};
use rialto_control::config::HOURS_FILE;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

/// The files, each with its header line. The second one has the sums of the first by firm, and names no other firm.
pub const FILES: [(&str, &str); 2] = [
    (
        "obligations.csv",
        "day,trade_date,settlement_date,currency,firm,other_firm,symbol,isin,bought,sold,shares,cash",
    ),
    (
        "settlement.csv",
        "day,trade_date,settlement_date,currency,firm,symbol,isin,bought,sold,shares,cash",
    ),
];

/// Shares bought and sold, and cash received less cash paid, in 1/10,000.
type Net = [i128; 3];

/// The matches between different firms so far, without busted ones.
#[derive(Default)]
pub struct Netting {
    /// Shares and amount, by buyer, seller and symbol.
    trades: BTreeMap<[Name; 3], [i128; 2]>,
    /// The first side of a bust, until the second one comes.
    bust: Option<Bust>,
}

/// What all obligations of a day have in common.
pub struct Terms<'a> {
    config: &'a Config,
    /// By the day's tickers.
    isins: BTreeMap<String, String>,
    trade_date: &'a str,
    /// `None` = not known.
    settlement_date: Option<String>,
}

/// A row of `obligations`: what `firm` gets from `other_firm`; below 0, what it gives.
pub struct Obligation<'a> {
    terms: &'a Terms<'a>,
    /// Firm, other firm, and symbol.
    names: [Name; 3],
    net: Net,
}

// A sum beyond 63 bits stays empty, so that nobody settles a wrong one.
columns!(Obligation<'_>, "obligations" by "firm, other_firm, symbol", |it|
    since 5 {
        trade_date: Word required = it.terms.trade_date,
        settlement_date: Word = it.terms.settlement_date.as_ref(),
        currency: Word required = it.terms.config.back_office.currency.as_str(),
        firm: Word required = &it.names[0],
        other_firm: Word required = &it.names[1],
        symbol: Word required = &it.names[2],
        isin: Word = it.isin(),
        bought: Number = i64::try_from(it.net[0]).ok(),
        sold: Number = i64::try_from(it.net[1]).ok(),
        shares: Number = i64::try_from(it.net[0] - it.net[1]).ok(),
        cash: Money = i64::try_from(it.net[2]).ok(),
    }
);

impl Obligation<'_> {
    fn isin(&self) -> Option<&str> {
        self.terms.isins.get(self.names[2].as_str()).map(String::as_str)
    }
}

impl<'a> Terms<'a> {
    /// Of the day of this name. The calendar is the one that the exchange has left in `data`, or else that of `config`.
    pub fn of(config: &'a Config, data: &Path, day: &'a str, reading: &Reading) -> Terms<'a> {
        let trade_date = day.get(..10).unwrap_or(day);
        let path = data.join(HOURS_FILE);
        let calendar = match std::fs::read(&path) {
            Ok(file) => config.exchange.with_hours(&file).map(|venue| venue.calendar),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Ok(config.exchange.calendar.clone())
            }
            Err(error) => Err(error.to_string()),
        };
        let date =
            calendar.map_err(|why| format!("{}: {why}", path.display())).and_then(|calendar| {
                let settles =
                    |trade| config.back_office.settlement_date(trade, calendar.as_deref());
                date_days(trade_date)
                    .and_then(settles)
                    .ok_or("venue.calendar lacks the dates up to it".into())
            });
        let date = date.inspect_err(|why| {
            tracing::error!(
                "day {day} has no settlement date: {why}. Correct that, and make the report again"
            );
        });
        let isins =
            settings::isins(&config.back_office.isins, reading.register(), reading.roster());
        Terms { config, isins, trade_date, settlement_date: date.ok().map(date_text) }
    }
}

impl Netting {
    /// Takes each batch of the day. O(log pairs) for each match.
    pub fn take(&mut self, batch: &Batch) {
        for buy in batch.executions.iter().filter(|side| side.event.side == Side::Buy) {
            self.add(
                [buy.order.firm, buy.other_firm, buy.order.symbol],
                buy.event.quantity,
                buy.event.price,
                1,
            );
        }
        for bust in &batch.busts {
            let Some(other) = self.bust.take() else {
                self.bust = Some(bust.clone());
                continue;
            };
            let [buy, sell] =
                if bust.event.side == Side::Buy { [bust, &other] } else { [&other, bust] };
            self.add([buy.firm, sell.firm, buy.symbol], buy.event.quantity, buy.event.price, -1);
        }
    }

    fn add(&mut self, names: [Name; 3], quantity: Quantity, price: Price, sign: i128) {
        if names[0] != names[1] {
            let (sums, shares) =
                (self.trades.entry(names).or_default(), sign * i128::from(quantity.0));
            *sums = [sums[0] + shares, sums[1] + shares * i128::from(price.0)];
        }
    }

    /// Writes the files into `dir`, and returns the rows of the first: two for each pair of firms and symbol.
    pub fn write<'a>(
        &self,
        dir: &Path,
        day: &str,
        terms: &'a Terms<'a>,
    ) -> io::Result<Vec<Obligation<'a>>> {
        let [pairs, totals] = [true, false].map(|has_other| {
            let mut nets = BTreeMap::<_, Net>::new();
            for (&[buyer, seller, symbol], &[shares, amount]) in
                self.trades.iter().filter(|(_, sums)| sums[0] > 0)
            {
                for (firm, other, more) in
                    [(buyer, seller, [shares, 0, -amount]), (seller, buyer, [0, shares, amount])]
                {
                    let net = nets
                        .entry([firm, if has_other { other } else { Name::default() }, symbol])
                        .or_default();
                    net.iter_mut().zip(more).for_each(|(sum, more)| *sum += more);
                }
            }
            Vec::from_iter(nets.into_iter().map(|(names, net)| Obligation { terms, names, net }))
        });
        let lacks = totals.iter().find(|row| row.isin().is_none());
        if let Some(row) = lacks.filter(|_| !terms.config.back_office.isins.is_empty()) {
            let symbol = row.names[2].as_str();
            tracing::warn!(
                "day {day}: serve.settlement.isin lacks symbols that traded, such as {symbol}"
            );
        }
        export(dir, day, FILES[0], &pairs)?;
        export(dir, day, FILES[1], &totals)?;
        Ok(pairs)
    }
}
