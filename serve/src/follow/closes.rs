//! The previous close of each symbol: the one part of the records that the day's log does not have.
//!
//! A symbol that did not trade yesterday keeps an older close. Only yesterday's records and today's saved state know it.

use super::Live;
use crate::saved::Saver;
use rialto::exchange::closing::Closing;
use rialto::store::Bookmark;
use rialto::types::*;
use std::collections::BTreeMap;
use std::path::Path;

pub(super) type Closes = BTreeMap<Symbol, Price>;

/// Version of the saved records of release 0.2.0, with the checksum of their layout.
const VERSION_1: &str = "1 a4657020";

/// From the records that are shown, if they are of a day before `day`.
pub(super) fn shown(live: &Live, day: &str) -> Option<Closes> {
    let closes = live.read(|records| {
        let closes = records.market.symbols().iter().filter_map(|symbol| {
            let statistics = &symbol.statistics;
            Some((symbol.spec.symbol, statistics.last.or(statistics.previous_close)?))
        });
        (**records.day() < *day).then(|| closes.collect())
    });
    closes.flatten()
}

/// From files, for the day of `place`. `data`: the exchange's directory; `own`: that of the services.
pub(super) fn stored(data: &Path, own: &Path, service: &'static str, place: &Bookmark) -> Closes {
    let found = Saver::new(own, service).find_version(VERSION_1);
    found
        .filter(|found| (&found.mark.day, found.mark.log_id) == (&place.day, place.log_id))
        .and_then(|found| of_version_1(&found.state))
        .unwrap_or_else(|| of_closing(data, &place.day))
}

/// Last prices that the newest ended day before `day` left; empty where its closing balances are not there.
fn of_closing(data: &Path, day: &str) -> Closes {
    let Ok(entries) = std::fs::read_dir(data) else { return BTreeMap::new() };
    let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let before =
        names.filter(|name| name.as_str() < day && data.join(name).join("closing").exists());
    let closing = before.max().and_then(|name| std::fs::read(data.join(name).join("closing")).ok());
    let closing = closing.and_then(|bytes| Closing::decode(&bytes).ok());
    let symbols = closing.map(|closing| closing.symbols).unwrap_or_default();
    symbols.into_iter().filter_map(|(symbol, price)| Some((symbol, price?))).collect()
}

/// From saved records of version 1, of which all else is skipped. Numbers are little endian, a list begins with a count of
/// 8 bytes, a ring is 8 bytes and a list, and an optional value begins with a byte that is 0 when it is absent.
fn of_version_1(state: &[u8]) -> Option<Closes> {
    let mut rest = state;
    let mut take = |bytes: u64| rest.split_off(..usize::try_from(bytes).ok()?);
    let count = |bytes: &[u8]| bytes.last_chunk().map(|count| u64::from_le_bytes(*count));
    // Event, time, three flags, and the optional time of the market's state.
    if take(20)?[19] != 0 {
        take(8)?;
    }
    let mut closes = Closes::new();
    for _ in 0..count(take(8)?)? {
        let symbol = Alpha(*take(37)?.first_chunk()?);
        // Bytes up to the end of each count, and of each item: bids, offers, touched prices, trades, six lengths of candles.
        let lists = [(8, 16), (8, 16), (16, 13), (40, 33), (24, 52)];
        for (head, item) in lists.into_iter().chain([(16, 52); 5]) {
            let items = count(take(head)?)?;
            take(items.checked_mul(item)?)?;
        }
        // Optional prices: previous close, open, high, low, last. Then four sums.
        for index in 0..5 {
            if take(1)?[0] != 0 {
                let price = Price(u32::from_le_bytes(*take(4)?.first_chunk()?));
                closes.extend((index == 0).then_some((symbol, price)));
            }
        }
        take(32)?;
    }
    Some(closes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closes_in_a_state_of_release_0_2_0_survive_the_upgrade() {
        let file = include_bytes!("tests/records-0.2.0.state");
        let own = tempfile::tempdir().unwrap();
        std::fs::create_dir(own.path().join("private")).unwrap();
        std::fs::write(own.path().join("private/records.state"), file).unwrap();
        assert!(
            Saver::new(own.path(), "records").find().is_none(),
            "the day is read from its start"
        );
        let closes =
            |place: &str| stored(own.path(), own.path(), "records", &place.parse().unwrap());
        let expected =
            [(Alpha(*b"ALPH    "), Price(100_300)), (Alpha(*b"BETA    "), Price(100_100))];
        assert_eq!(closes("2026-12-22 07fb9b06da366689 0"), expected.into());
        assert_eq!(closes("2026-12-22 0000000000000001 0"), Closes::new(), "another log");
        assert_eq!(closes("2026-12-23 07fb9b06da366689 0"), Closes::new(), "another day");
        for start in 0..file.len() {
            of_version_1(&file[start..]);
        }
    }
}
