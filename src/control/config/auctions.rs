//! `[auctions]` -> the calls of a day, their times, and the moving bands.

use super::auction_times::check_times;
use super::hours::{DAY_S, Hours};
use super::symbols::Symbols;
use super::table::{Fault, Section, decimal};
use super::value::Table;
use super::{Config, DayEnd, DayTimes, Schedule, TradingConfig};
use rialto_base::types::Nanos;
use rialto_base::types::units::SECOND;
use rialto_exchange::act::WHOLE;
use rialto_exchange::command::Phase;
use rialto_exchange::genesis::{Auctions, Pauses};

/// As at KRX.
const RANDOM_MS_MAX: u32 = 30_000;

/// `pause_percent` in 1/10,000 %; `None` when it is absent or has a fault.
pub(super) fn read_pause(s: &mut Section) -> Option<u32> {
    let value = s.take("pause_percent")?;
    let percent = decimal(&value, 4).filter(|&percent| percent < WHOLE.into());
    if percent.is_none() {
        let allowed = "must be a percentage such as 5 or 7.5, below 100; 0 = no moving band";
        s.fault("pause_percent", Some(value.to_string()), allowed);
    }
    percent.map(|percent| percent as u32)
}

/// `table`: `None` if the file lacks it; the moving bands need none. `hours`: `None` if they have faults.
pub(super) fn read_auctions(
    table: Option<Table>,
    (hours, symbols): (Option<&Hours>, &Symbols),
    trading: &mut TradingConfig,
    faults: &mut Vec<Fault>,
    doubts: &mut Vec<String>,
) {
    let (has_auctions, default) = (table.is_some(), Auctions::DEFAULT);
    let mut s = Section::new("auctions", table.unwrap_or_default());
    let [opening, closing] = ["opening_seconds", "closing_seconds"]
        .map(|key| s.number_or(key, 0, 0..=DAY_S - 1, "seconds"));
    let reopening_seconds =
        s.number_or("reopening_seconds", default.reopening_seconds, 0..=DAY_S, "seconds");
    let spread_ms = s.number_or("random_ms", default.spread_ms, 0..=RANDOM_MS_MAX, "ms");
    let extensions_max =
        s.number_or("extensions_max", default.extensions_max.into(), 0..=100, "extensions") as u8;
    let percent = read_pause(&mut s).unwrap_or(Pauses::BY_DEFAULT);
    let window_seconds = s.number_or("window_seconds", 300, 1..=DAY_S, "seconds");
    let pauses = Pauses { percent, symbols: symbols.pauses.clone(), window_seconds };
    if pauses.any() {
        trading.rules.pauses = pauses;
    }
    let auctions = Auctions { reopening_seconds, spread_ms, extensions_max };
    if let Some(hours) = hours.filter(|_| has_auctions) {
        check_calls(&mut s, hours, opening, closing);
        let mut moved = Vec::new();
        for (index, times) in &symbols.timetables {
            moved.extend(check_times((*index, &times.seconds), hours, &auctions, faults));
        }
        doubts.extend(moved.first().map(|first| match moved.len() - 1 {
            0 => first.to_string(),
            more => format!("{first}. So do times of {more} more symbols"),
        }));
    }
    trading.rules.auctions = has_auctions.then_some(auctions);
    (trading.opening_seconds, trading.closing_seconds) = (opening, closing);
    s.finish(faults);
}

/// The calls of a usual day must leave time for continuous trading.
fn check_calls(s: &mut Section, hours: &Hours, opening: u32, closing: u32) {
    let between = |from: u32, to: u32| (to + DAY_S - from - 1) % DAY_S + 1;
    let (seconds, opening_inside) = match (hours.schedule, hours.day.end) {
        (Schedule::Daily { open, close }, _) => (between(open, close), 0),
        (Schedule::Immediate, DayEnd::At(end)) => (between(hours.day.begin, end), opening),
        (Schedule::Immediate, DayEnd::After(seconds)) => (seconds as u32, opening),
        (Schedule::Immediate, DayEnd::Never) => {
            if closing > 0 {
                let allowed = "needs venue.close, venue.end or venue.trial_day_seconds";
                s.fault("closing_seconds", Some(closing.to_string()), allowed);
            }
            return;
        }
    };
    if opening_inside >= seconds {
        let allowed = format!("must be less than the {seconds} s that a day lasts");
        s.fault("opening_seconds", Some(opening.to_string()), allowed);
    } else if closing >= seconds - opening_inside {
        let open = seconds - opening_inside;
        let allowed = format!("must be less than the {open} s from the opening to the close");
        s.fault("closing_seconds", Some(closing.to_string()), allowed);
    }
}

impl Config {
    /// The phases of a day with auctions whose Genesis has the time `begun`, by rising time. A market that opens at once has
    /// its calls at the begin and at the end of the day.
    #[cfg_attr(not(feature = "cli"), allow(dead_code))]
    pub fn phases(&self, times: &DayTimes, begun: Nanos) -> Vec<(Nanos, Phase)> {
        let TradingConfig { opening_seconds, closing_seconds, .. } = self.trading;
        let [opening, closing] = [opening_seconds, closing_seconds].map(|s| u64::from(s) * SECOND);
        let (call, opens, closes) = match times.market {
            Some((opens, closes)) => (Nanos(opens.0.saturating_sub(opening)), opens, Some(closes)),
            // From time 0: a clock that is set back does not close such a market.
            None if opening == 0 => (Nanos(0), Nanos(0), times.ends),
            None => (Nanos(0), begun.plus(opening), times.ends),
        };
        // The timer takes the length of the call from its last entry.
        let mut phases = Vec::from(
            [call, Nanos(opens.0.saturating_sub(opening))].map(|at| (at, Phase::OpeningCall)),
        );
        phases.dedup();
        phases.push((opens, Phase::Open));
        if let Some(closes) = closes.filter(|_| closing > 0 || times.market.is_some()) {
            let call = Nanos(closes.0.saturating_sub(closing)).max(opens);
            phases.extend([(call, Phase::ClosingCall), (closes.max(call), Phase::Closed)]);
        }
        // Of two phases with the same time the timer sends the later one.
        phases
    }
}
