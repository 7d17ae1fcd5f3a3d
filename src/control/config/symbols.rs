//! `[[symbol]]` tables -> symbols with their ticks and price bands.
//!
//! Consumes tables; produces what Genesis needs of each symbol, and the rule by which a day's band is made from the last
//! price of the day before. Must not know days.

use super::auction_times::{AuctionTimes, read_times};
use super::auctions::read_pause;
use super::table::{Fault, Section, at_most};
use super::value::Table;
use rialto_base::types::*;
use rialto_exchange::act::WHOLE;
use rialto_exchange::genesis::{
    COMPANY_BYTES_MAX, Genesis, Reference, SYMBOLS_MAX, SymbolSpec, ladders,
};
use rialto_exchange::pages_needed;
use rialto_exchange::ticks::{LEVELS_MAX, Ladder, RANGES_MAX, TickRange};
use std::collections::{BTreeMap, BTreeSet};

/// The price pages of a symbol without `price_max` and `band_percent` are counted for the prices up to this one, 2,000.00, or up
/// to [`EXPECTED_RISE`] times its reference price.
const EXPECTED_PRICE: u32 = 20_000_000;
const EXPECTED_RISE: u32 = 10;
/// `price_pages_max` always counts up to here.
const PAGES_GRANTED: u32 = 512;
/// Tick where nothing else is said: 0.01.
const TICK: u32 = 100;
/// Signs of share classes, preferred shares, warrants, units and rights, as tickers of markets have them.
const SIGNS: &[u8] = b"./-+=^#*$@%!~";

/// Price band of a symbol around a reference price.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BandConfig {
    /// Symbol.
    pub locate: Locate,
    /// Distance on either side, in 1/10,000 %; 0 = the symbol has a reference price, but no band.
    pub percent: u32,
    /// Reference price of the symbol's first day.
    pub reference: Price,
}

/// All symbols, by locate.
#[derive(Default)]
pub(super) struct Symbols {
    pub(super) specs: Vec<SymbolSpec>,
    pub(super) ranges: Vec<TickRange>,
    pub(super) bands: Vec<BandConfig>,
    /// Their own `pause_percent`.
    pub(super) pauses: Vec<(Locate, u32)>,
    /// Each with the index of its table.
    pub(super) timetables: Vec<(usize, AuctionTimes)>,
    pub(super) companies: BTreeMap<Symbol, String>,
    /// The most price pages that one of them is expected to use.
    pages_expected: u32,
}

impl Symbols {
    /// What counts of `capacity.price_pages_max`. A book can take memory only for the pages that its prices have. The default
    /// `price_max` has tens of thousands, so a generous value could take hundreds of MB for each symbol.
    pub(super) fn price_pages(&self, written: u32) -> u32 {
        written.min(self.pages_expected.max(PAGES_GRANTED))
    }
}

/// A symbol as markets write it: `BRK.B`, `BF/B`, `BAC-L`. 1 to 8 characters: A-Z, 0-9, and signs behind the first.
pub fn symbol_name(text: &str) -> Option<Symbol> {
    let letter = |b: &u8| b.is_ascii_uppercase() || b.is_ascii_digit();
    let bytes = text.as_bytes();
    let good =
        bytes.first().is_some_and(letter) && bytes.iter().all(|b| letter(b) || SIGNS.contains(b));
    Symbol::new(text).filter(|_| good)
}

/// `has_auctions`: the file has that table.
pub(super) fn read_symbols(
    tables: Vec<Table>,
    has_auctions: bool,
    faults: &mut Vec<Fault>,
) -> Symbols {
    let mut symbols = Symbols::default();
    if tables.is_empty() {
        let allowed = "is missing: at least one table [[symbol]]".into();
        faults.push(Fault { key: "symbol".into(), value: None, allowed });
    }
    if !at_most(&tables, "symbol", SYMBOLS_MAX, faults) {
        return symbols;
    }
    let mut taken = BTreeSet::new();
    for (i, table) in tables.into_iter().enumerate() {
        let mut s = Section::new(format!("symbol[{i}]"), table);
        // Faulty ones are not counted: then nothing comes of the file.
        let locate = Locate(symbols.specs.len() as u16 + 1);
        let read = read_symbol(&mut s, locate);
        let company = s.optional(
            "company",
            "must be the company's name: one line of at most 120 bytes",
            |text| {
                (text.len() <= COMPANY_BYTES_MAX && !text.contains(char::is_control))
                    .then(|| text.to_string())
            },
        );
        let pause = read_pause(&mut s);
        let seconds = read_times(&mut s, has_auctions);
        if let Some(SymbolTable { spec, ranges, band, pages_expected }) = read {
            if !taken.insert(spec.symbol) {
                s.fault(
                    "name",
                    Some(spec.symbol.text()),
                    "is already the name of an earlier symbol",
                );
            }
            symbols.specs.push(spec);
            symbols.pages_expected = symbols.pages_expected.max(pages_expected);
            symbols.companies.extend(company.map(|company| (spec.symbol, company)));
            symbols.ranges.extend(ranges);
            symbols.bands.extend(band);
            symbols
                .timetables
                .extend((!seconds.is_empty()).then_some((i, AuctionTimes { locate, seconds })));
            symbols.pauses.extend(pause.map(|percent| (locate, percent)));
        }
        s.finish(faults);
    }
    symbols
}

/// What the table of one symbol says of its prices.
pub(super) struct SymbolTable {
    pub(super) spec: SymbolSpec,
    ranges: Vec<TickRange>,
    pub(super) band: Option<BandConfig>,
    pages_expected: u32,
}

pub(super) fn read_symbol(s: &mut Section, locate: Locate) -> Option<SymbolTable> {
    let highest = u64::from(Price::MAX.0);
    let allowed = "must be the symbol, 1 to 8 characters such as \"BRK.B\": A-Z and 0-9, after \
                   the first character also . / - + = ^ # * $ @ % ! ~";
    let symbol = s.text_with("name", None, allowed, symbol_name);
    let given = s.has("tick");
    let tick = s.money("tick", Some(TICK.into()), 1..=highest);
    let ranges = read_ranges(s, locate);
    if given && ranges.as_ref().is_some_and(|ranges| !ranges.is_empty()) {
        s.fault("tick", None, "cannot be combined with ticks, which sets the tick of every price");
    }
    let lot = s.number("lot", Some(1), 1..=100_000, "shares");
    let percent = s.percent("band_percent", 10 * WHOLE);
    let reference = s.money("reference", Some(0), 1..=highest);
    // What can be read of the prices is held against each other, also with other faults.
    let ladder = tick.zip(ranges.as_ref()).map(|(tick, ranges)| {
        (Ladder::new(tick as u32, ranges), ranges.first().map_or(tick as u32, |range| range.tick))
    });
    let (lowest, top) = match &ladder {
        None => (TICK, Price::MAX.0),
        Some((ladder, first)) => {
            let from = ranges.as_ref().and_then(|ranges| ranges.first()).map_or(0, |r| r.from.0);
            (from.max(*first), ladder.top().0)
        }
    };
    let min = s.money("price_min", Some(lowest.into()), 1..=highest);
    let has_max = s.has("price_max");
    let max = s.money("price_max", Some(top.into()), 1..=highest);
    let protection =
        s.money("protection", Some(SymbolSpec::DEFAULT_PROTECTION.into()), 0..=highest);
    let ((ladder, _), ranges) = (ladder?, ranges?);
    let (min, max) = (Price(min? as u32), Price(max? as u32));
    check_band(s, &ladder, &ranges, (min, max));
    let (percent, reference) = (percent?, Price(reference? as u32));
    if percent > 0 && reference.0 == 0 {
        s.fault("reference", None, "is missing: band_percent needs it on the symbol's first day");
    }
    let expected = match has_max || percent > 0 {
        true => max,
        false => max.min(Price(reference.0.saturating_mul(EXPECTED_RISE).max(EXPECTED_PRICE))),
    };
    let pages_expected = pages_needed(&ladder, min.min(expected), expected) as u32;
    let spec = SymbolSpec {
        symbol: symbol?,
        tick: ranges.iter().map(|range| range.tick).min().unwrap_or(tick? as u32),
        lot: lot? as u32,
        price_min: min,
        price_max: max,
        protection: protection? as u32,
    };
    let band =
        (percent > 0 || reference.0 > 0).then_some(BandConfig { locate, percent, reference });
    Some(SymbolTable { spec, ranges, band, pages_expected })
}

fn check_band(s: &mut Section, ladder: &Ladder, ranges: &[TickRange], (min, max): (Price, Price)) {
    if ladder.level(min).is_none() || ladder.level(max).is_none() {
        s.fault("price_min", None, "and price_max must be multiples of the tick");
    }
    if min > max {
        s.fault("price_max", None, "must not be below price_min");
    }
    if ranges.first().is_some_and(|range| min < range.from) {
        s.fault("price_min", None, "must not be below the first price of ticks");
    }
    if ladder.floor(max) > LEVELS_MAX {
        s.fault("price_max", None, "must be at most 2^25 ticks");
    }
}

/// `ticks = [{ from = "0.0001", tick = "0.0001" }, { from = "1.00", tick = "0.01" }]`; empty without the key.
fn read_ranges(s: &mut Section, locate: Locate) -> Option<Vec<TickRange>> {
    let tables = s.tables("ticks");
    if tables.len() > RANGES_MAX {
        s.fault("ticks", Some(format!("{} ranges", tables.len())), "must be at most 64 ranges");
        return None;
    }
    let mut ranges = Vec::<TickRange>::with_capacity(tables.len());
    for (i, table) in tables.into_iter().enumerate() {
        let mut own = s.inner("ticks", i, table);
        let from = own.money("from", if i == 0 { Some(0) } else { None }, 0..=Price::MAX.0.into());
        let tick = own.money("tick", None, 1..=Price::MAX.0.into());
        if let (Some(from), Some(tick)) = (from, tick) {
            let (from, tick) = (Price(from as u32), tick as u32);
            let below = ranges.last();
            if below.is_some_and(|below| below.from >= from) {
                own.fault("from", None, "must be above that of the previous range");
            }
            let ticks = [Some(tick), below.map(|below| below.tick)];
            if ticks.into_iter().flatten().any(|tick| !from.0.is_multiple_of(tick)) {
                own.fault(
                    "from",
                    None,
                    "must be a multiple of its own tick and of the previous one",
                );
            }
            ranges.push(TickRange { locate, from, tick });
        }
        if !s.end_inner(own) || ranges.len() != i + 1 {
            return None;
        }
    }
    Some(ranges)
}

/// Sets the price band of each symbol with `band_percent` in `genesis`, which has the symbols of the configuration and
/// their outermost prices, `limits`. The reference is the one that `last` knows, else the configured one.
pub(super) fn set_bands(
    genesis: &mut Genesis,
    limits: &[SymbolSpec],
    bands: &[BandConfig],
    last: impl Fn(Symbol, Price) -> Option<Price>,
) {
    genesis.references.clear();
    if bands.is_empty() {
        return;
    }
    let mut bands = bands.iter().peekable();
    let all = ladders(limits, &genesis.tick_ranges).zip(limits).zip(&mut genesis.symbols);
    for (locate, ((ladder, limits), spec)) in (1u16..).map(Locate).zip(all) {
        let Some(band) = bands.next_if(|band| band.locate == locate) else { continue };
        let price = last(spec.symbol, band.reference).unwrap_or(band.reference);
        if band.percent > 0 {
            let outermost = (limits.price_min, limits.price_max);
            (spec.price_min, spec.price_max) = ladder.band(outermost, price, band.percent);
        }
        genesis.references.push(Reference { locate, price, configured: band.reference });
    }
}
