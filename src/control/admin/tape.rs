//! What a bust needs of a day's event log beside one match: the price that stands without it, and the matches of a range.
//!
//! Consumes the logs on this host and the day's acts; produces deeds. Must not know whether a bust is possible.

use super::bust::{Match, NoMatch, check_day, near, next};
use super::standing::{StandingPrice, is_busted};
use rialto_base::types::units::SECOND;
use rialto_base::types::*;
use rialto_exchange::act::{Deed, MatchRange, Record, Standing};
use rialto_exchange::event::{Event, EventBody, Executed};
use rialto_exchange::genesis::GenesisReader;
use rialto_store::{DayView, LogIndex, Reader};
use std::ops::RangeInclusive;

/// The instants that `text` stands for: `10:31`, `10:31:05` or `10:31:05.250` after `midnight`, or RFC 3339. A time without
/// seconds is a whole minute, and one without a fraction a whole second. Hours go on behind 23, as in the reports.
pub(super) fn time_of(text: &str, midnight: Nanos) -> Option<RangeInclusive<Nanos>> {
    let first = match text.parse::<jiff::Timestamp>() {
        Ok(stamp) => Nanos(stamp.as_nanosecond().try_into().ok()?),
        Err(_) => {
            let (hours, rest) = text.split_once(':')?;
            let time = format!("00:{rest}").parse::<jiff::civil::Time>().ok()?;
            let hours = parse_decimal(hours, 0).filter(|&hours| hours < 1_000)?;
            let in_hour = time.duration_since(jiff::civil::Time::MIN).as_nanos() as u64;
            midnight.plus(hours * 3_600 * SECOND + in_hour)
        }
    };
    let length = match text.matches(':').count() {
        _ if text.contains('.') => 1,
        1 => 60 * SECOND,
        _ => SECOND,
    };
    Some(first..=first.plus(length - 1))
}

/// The matches that an operator wants to take back.
#[derive(Clone, Debug)]
pub struct Selection {
    /// Their symbol, and its number in this day.
    pub symbol: (Symbol, Locate),
    /// Their times.
    pub times: RangeInclusive<Nanos>,
    /// As [`MatchRange::below`].
    pub below: Price,
    /// As [`MatchRange::above`].
    pub above: Price,
}

/// The matches of one day.
pub struct Tape {
    view: DayView,
    day: u64,
    /// The day's busts.
    busts: Vec<Record>,
}

impl Tape {
    /// Of the day of `view`, which must have the id `day`. `acts`: all its records so far.
    pub fn new(view: DayView, day: u64, mut acts: Vec<Record>) -> Result<Tape, NoMatch> {
        check_day(&view, day)?;
        acts.retain(|act| matches!(act.deed, Deed::Bust { .. } | Deed::BustRange { .. }));
        Ok(Tape { view, day, busts: acts })
    }

    /// As [`Match::find`].
    pub fn find(&self, number: MatchNumber) -> Result<Match, NoMatch> {
        Match::find(&self.view, self.day, number)
    }

    fn near(&self, is_before: impl Fn(Nanos, MatchNumber) -> bool) -> Result<Reader, NoMatch> {
        let last = self.view.last(LogIndex::Event).map_err(NoMatch::Open)?;
        near(self.view.log(LogIndex::Event), last, is_before)
    }

    /// The bust of the selected matches that stand, without a standing price, and the time and first report of each. Reads
    /// the log between these times.
    pub fn range(&self, wanted: &Selection) -> Result<(Deed, Vec<(Nanos, Executed)>), NoMatch> {
        let Selection { symbol: (symbol, locate), below, above, .. } = *wanted;
        let none = MatchNumber(0);
        let mut range = MatchRange {
            symbol,
            first: none,
            last: none,
            below,
            above,
            count: 0,
            done: 0,
            through: none,
            refusal: 0,
        };
        let (mut events, mut found) =
            (self.near(|time, _| time < *wanted.times.start())?, Vec::new());
        while let Some((time, number, event)) =
            next(&mut events, u64::MAX).map_err(NoMatch::Read)?
            && time <= *wanted.times.end()
        {
            if let EventBody::Executed(m) = event.body
                && m.locate == locate
                && m.is_first()
                && wanted.times.contains(&time)
                && range.has_price(m.price)
                && !is_busted(&self.busts, symbol, (number, m.price))
            {
                found.push((time, m));
            }
        }
        let ((_, first), (_, last)) =
            found.first().zip(found.last()).ok_or(NoMatch::None(symbol))?;
        (range.first, range.last, range.count) =
            (first.match_number, last.match_number, found.len() as u32);
        Ok((Deed::BustRange { range, standing: Standing::NONE }, found))
    }

    /// `deed` with the price that stands before its match or its range now. Other deeds stay as they are, and so do those of
    /// a day of core version 3. Reads the log back to that price: all of it before a symbol's first match.
    pub fn with_standing(&self, mut deed: Deed) -> Result<Deed, NoMatch> {
        let (symbol, number, standing) = match &mut deed {
            Deed::Bust { symbol, number, standing, .. } => (*symbol, *number, standing),
            Deed::BustRange { range, standing } => (range.symbol, range.first, standing),
            _ => return Ok(deed),
        };
        let mut commands = self.view.log(LogIndex::Command).reader().map_err(NoMatch::Open)?;
        let mut parts = GenesisReader::default();
        let genesis = loop {
            let record = commands.next().map_err(NoMatch::Read)?.ok_or(NoMatch::OtherDay)?;
            if let Some(whole) = parts.push(record.payload).or(Err(NoMatch::OtherDay))? {
                break whole;
            }
        };
        if genesis.genesis().rules().is_ok_and(|rules| rules.price_of_record()) {
            let locate = self.find(number)?.sides[0].1.locate;
            *standing = Standing::before(number, self.before((symbol, locate), number)?);
        }
        Ok(deed)
    }

    /// The approval of `request`, with the price that stands now if that is a bust.
    pub fn approval(&self, request: &Record) -> Result<Deed, NoMatch> {
        let standing = match self.with_standing(request.deed)? {
            Deed::Bust { standing, .. } | Deed::BustRange { standing, .. } => standing,
            _ => Standing::NONE,
        };
        Ok(Deed::Approve { request: request.acted.number, standing })
    }

    /// The last price before the match `number` that stands; zeros if there is none.
    fn before(
        &self,
        symbol: (Symbol, Locate),
        number: MatchNumber,
    ) -> Result<(MatchNumber, Price), NoMatch> {
        let mut events = self.near(|_, found| found < number)?;
        let segment = self.view.log(LogIndex::Event).options().segment_bytes;
        let (mut index, mut end) = (events.position() / segment, u64::MAX);
        loop {
            let mut standing = StandingPrice::new(symbol, None);
            while events.position() < end
                && let Some(record) = events.next().map_err(NoMatch::Read)?
            {
                let Some(event) = Event::decode(record.kind, record.payload) else { continue };
                if matches!(event.body, EventBody::Executed(m) if m.match_number >= number) {
                    break;
                }
                standing.follow(&event, &self.busts);
            }
            if standing.last.is_some() || index == 0 {
                return Ok(standing.last.unwrap_or_default());
            }
            (end, index) = (index * segment, index - 1);
            events.seek(index * segment);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_includes_all_of_its_last_unit() {
        let read = |text| time_of(text, Nanos(7)).map(|time| (time.start().0, time.end().0));
        assert_eq!(read("00:01"), Some((60 * SECOND + 7, 120 * SECOND + 6)));
        assert_eq!(read("24:00:02"), Some((86_402 * SECOND + 7, 86_403 * SECOND + 6)));
        assert_eq!(read("00:00:02.5"), Some((2_500_000_007, 2_500_000_007)));
        assert_eq!(read("1970-01-01T01:00:03+01:00"), Some((3 * SECOND, 4 * SECOND - 1)));
        assert_eq!(["10", "10:60", "1031", "2025-01-02T10:00"].map(read), [const { None }; 4]);
    }
}
