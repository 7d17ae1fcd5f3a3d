//! The day's companies, with what days before core version 5 have stored about their tickers.

use crate::common::values::Day;
use crate::live::records::companies::{Companies, OlderDay};
use crate::past::history::{actions, costs, index};
use rialto_exchange::genesis::StoredGenesis;
use rialto_store::{day_names, files};
use std::collections::BTreeSet;
use std::path::Path;

/// For the day named `day`. `data`: the exchange's directory; `own`: that of the services. Reads two files of each day that is
/// older than the history of names.
pub(super) fn of_day(data: &Path, own: &Path, day: &str, stored: &StoredGenesis) -> Companies {
    let symbols = stored.genesis().symbols.iter().map(|spec| spec.symbol);
    let today = (Day::of(day).unwrap_or(Day::FIRST), symbols);
    Companies::new(&stored.genesis().register.history, today, |since| {
        let days = days_before(data, own, since).into_iter().rev();
        // The services' files stay when the exchange's day is removed.
        days.filter_map(|day| of_files(own, day).or_else(|| of_closing(data, day)))
    })
}

/// The days before `day` that the exchange or the services have.
pub(super) fn days_before(data: &Path, own: &Path, day: Day) -> BTreeSet<Day> {
    let names = [data, &own.join("public/days")].map(|dir| day_names(&*files(), dir));
    let days = names.into_iter().flatten().flatten().filter_map(|name| Day::of(&name));
    days.filter(|earlier| *earlier < day).collect()
}

fn of_files(own: &Path, day: Day) -> Option<OlderDay> {
    let candles = index::candles(&own.join("public/days").join(day.to_string())).ok()?;
    let symbols = candles.into_iter().map(|(symbol, _)| symbol).collect();
    Some(OlderDay { day, symbols, next_names: costs::next_names(own, day).ok()? })
}

fn of_closing(data: &Path, day: Day) -> Option<OlderDay> {
    let left = actions::closing(&data.join(day.to_string()))?;
    let symbols = left.symbols.iter().map(|(symbol, _)| *symbol).collect();
    Some(OlderDay { day, symbols, next_names: left.next_names })
}
