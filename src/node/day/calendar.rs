//! Which day a venue opens now, or when it opens the next one.
//!
//! Consumes the configured hours, the time and the data directory; produces a [`DayPlan`] or a time
//! to wait for. A trading day is a date in the venue's zone: each one, or those of `venue.calendar`. Must not
//! know zones, or logs beyond "begun" and "closed".

use super::loss::Loss;
use super::plan::DayPlan;
use super::{closing, last_day};
use crate::StartError;
use crate::cluster::{Group, Place};
use rialto_base::types::text::date_text;
use rialto_base::types::units::DAY;
use rialto_base::types::*;
use rialto_control::config::{Config, DayEnd};
use rialto_exchange::genesis::Genesis;
use rialto_store::{FoundDay, Storage, StoreError, data_dir, day_names, newest_days};
use std::path::{Path, PathBuf};

/// The end of a day is in the log so long after its hour at the latest, whatever stands still.
const END_LATE_NS: u64 = 60_000_000_000;

/// A day without a configured end ends at the third midnight behind its date: times on the feed are ns since
/// midnight in 48 bits, which last for 78 hours.
const UNENDED_DAYS: u64 = 3;

/// What a venue does now.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Next {
    /// Opens this day: begins it, or goes on with it.
    Open(DayPlan),
    /// Waits for the next day to begin.
    Wait {
        /// When.
        until: Nanos,
        /// It.
        plan: DayPlan,
    },
}

impl DayPlan {
    /// The same once more under the configured names, with what `given_up` left: the day cannot be opened
    /// because memory was lost, and the operator agreed.
    pub(crate) fn anew(self, config: &Config, now: Nanos, given_up: FoundDay) -> DayPlan {
        let days = self.days.max(config.trading_day(now).0);
        DayPlan {
            from: Some(given_up),
            days,
            incarnation: config.incarnation,
            // The operator may come on a holiday: the next trading day takes over from this one.
            overdue: config.day_times(days).is_none(),
        }
    }

    /// Moves on to an incarnation that was neither lost nor taken back: clients may have seen those.
    pub(crate) fn skip_used_names(&mut self, config: &Config, storage: &dyn Storage) {
        let lost = last_day::lost(storage, &config.data).map(|name| DayPlan::of_name(&name));
        if let Some(lost) = lost.filter(|lost| lost.days == self.days) {
            self.incarnation = self.incarnation.max(lost.incarnation + 1).min(b'Z');
        }
        while self.incarnation < b'Z' && storage.exists(&taken_back(&config.data, &self.name())) {
            self.incarnation += 1;
        }
    }

    /// Once the day's Genesis is known: the venue's zone may have changed since it was made. A date that has passed in
    /// the new zone only does not end the day.
    pub(crate) fn keep_date(&mut self, config: &Config, genesis: &Genesis, now: Nanos) {
        let (_, midnight) = config.trading_day(config.open_day_times(self.days).begins);
        // Whole days are those of other hours: a day may begin on the evening before.
        let later = genesis.midnight.since(midnight) % DAY;
        let (today, _) = config.trading_day(Nanos(now.0.saturating_sub(later)));
        self.overdue &= is_overdue(config, self.days, self.incarnation, today);
    }

    /// When the day, which began at `begun`, ends; `None` = not by itself.
    pub(crate) fn ends(&self, config: &Config, begun: Nanos) -> Option<Nanos> {
        match config.day.end {
            _ if self.overdue => Some(begun),
            DayEnd::Never => Some(config.midnight(self.days + UNENDED_DAYS)),
            DayEnd::At(_) => config.open_day_times(self.days).ends,
            DayEnd::After(seconds) => Some(begun.plus(seconds * 1_000_000_000)),
        }
    }

    /// Minutes by which the last command (at `last`) of a day that is not over comes after its `end`; `None`
    /// = it does not, or hardly. Somebody has changed the hours since: all resting orders would be taken off
    /// the books for it. A day with no command behind its Genesis, which has the time `begun`, has no orders: it may
    /// have begun after its end, to take balances over ([`DayPlan::anew`]).
    pub(crate) fn passed_minutes(
        &self,
        end: Option<Nanos>,
        begun: Nanos,
        last: Nanos,
    ) -> Option<u64> {
        let end =
            end.filter(|end| !self.overdue && last > begun && last > end.plus(END_LATE_NS))?;
        Some(last.since(end) / 60_000_000_000)
    }
}

/// The next step at `now`. A day that is not over comes first, whatever its date; then the day after
/// the last one.
pub fn next_day(config: &Config, storage: &dyn Storage, now: Nanos) -> Result<Next, StartError> {
    let (today, _) = config.trading_day(now);
    let (newest, ended) = newest_days(storage, &config.data)?;
    let from = match &newest {
        Some(last) if last.ended.is_none() => closed_before(config, storage, last, ended)?,
        _ => ended,
    };
    let open = |days, incarnation, overdue| DayPlan { days, incarnation, from, overdue };
    let Some(last) = newest else {
        return new_day(config, storage, now, open(today, config.incarnation, false));
    };
    let DayPlan { days, incarnation, .. } = DayPlan::of_name(&last.date);
    if last.ended.is_none() {
        let overdue = is_overdue(config, days, incarnation, today);
        return Ok(Next::Open(open(days, incarnation, overdue)));
    }
    // One node of a cluster cannot know whether anything is lost.
    let loss = Loss::after(config, storage, &last)?.filter(|_| config.cluster.is_none());
    let incarnation = loss.map_or(b'A', |loss| loss.incarnation);
    new_day(config, storage, now, open(today.max(days + 1), incarnation, false))
}

/// Where the day `name` lies in the data directory `data` after it was taken back.
pub fn taken_back(data: &Path, name: &str) -> PathBuf {
    data.join(format!("{name}{}", data_dir::TAKEN_BACK))
}

/// As [`by_the_hours`]. No name is used again.
fn new_day(
    config: &Config,
    storage: &dyn Storage,
    now: Nanos,
    plan: DayPlan,
) -> Result<Next, StartError> {
    let mut next = by_the_hours(config, now, plan)?;
    let (Next::Open(plan) | Next::Wait { plan, .. }) = &mut next;
    plan.skip_used_names(config, storage);
    Ok(next)
}

/// The next step of the leader of `group`, whose newest day has ended or was given up at `previous`. The next day does not get the
/// name of an incarnation that may be lost.
pub(crate) fn next_of_cluster(
    config: &Config,
    storage: &dyn Storage,
    now: Nanos,
    (group, previous): (&Group, Place),
) -> Result<Next, StartError> {
    let mut next = next_day(config, storage, now)?;
    let (Next::Open(plan) | Next::Wait { plan, .. }) = &mut next;
    let newest = newest_days(storage, &config.data)?.0;
    let declared = newest
        .as_ref()
        .filter(|_| group.start == previous)
        .map(|day| Loss::after(config, storage, day));
    let least = declared
        .transpose()?
        .flatten()
        .map_or(b'A', |loss| loss.incarnation.max(config.incarnation));
    let incarnation = group.next_incarnation(previous).max(least);
    if let Some(given_up) = newest.filter(|day| day.ended.is_none()) {
        if incarnation > b'Z' {
            let why = "it is the last incarnation that a day can have".into();
            return Err(StoreError::NotALog { path: given_up.dir, why }.into());
        }
        let days = plan.days;
        *plan = DayPlan { incarnation, ..plan.clone().anew(config, now, given_up) };
        // A day that lacks nothing gets its proper end, also on a later date.
        if group.follows_quiet_day(previous) && days < plan.days {
            (plan.days, plan.overdue) = (days, true);
        }
    } else {
        plan.incarnation = plan.incarnation.max(incarnation);
    }
    plan.skip_used_names(config, storage);
    Ok(next)
}

/// Whether a day that has begun is opened only to be ended, on the date `today`.
fn is_overdue(config: &Config, days: u64, incarnation: u8, today: u64) -> bool {
    let trial = matches!(config.day.end, DayEnd::After(_));
    // A later incarnation on a closed date began only to take the balances over (`DayPlan::anew`): it opens no
    // market. A first one goes on: its row was removed after it began.
    let closed = incarnation > b'A' && config.day_times(days).is_none();
    closed || days < today && !trial
}

/// The day that `last`, which is not over, takes over from: `ended`, the newest one that is over, or a later one that was
/// given up. That one has closing balances, but never ended. A run may have died before all of the Genesis of `last` was
/// in the log: then it is made again.
fn closed_before(
    config: &Config,
    storage: &dyn Storage,
    last: &FoundDay,
    ended: Option<FoundDay>,
) -> Result<Option<FoundDay>, StartError> {
    let is_later = |date: &String| ended.as_ref().is_none_or(|ended| *date > ended.date);
    let between = day_names(storage, &config.data)?.into_iter().rev();
    let given_up = between
        .skip_while(|date| *date >= last.date)
        .take_while(is_later)
        .find(|date| closing::is_written(storage, &config.data.join(date)));
    Ok(match given_up {
        Some(date) => Some(FoundDay { dir: config.data.join(&date), date, ended: None }),
        None => ended,
    })
}

/// Opens a new day within its hours only: that of `plan`, or the first one behind it.
fn by_the_hours(config: &Config, now: Nanos, mut plan: DayPlan) -> Result<Next, StartError> {
    if let DayEnd::After(_) = config.day.end {
        return Ok(Next::Open(plan));
    }
    loop {
        if let Some(calendar) = &config.calendar {
            let over = || StartError::CalendarOver { last: date_text(calendar.last()) };
            plan.days = calendar.next(plan.days).ok_or_else(over)?;
        }
        let times = config.open_day_times(plan.days);
        if times.ends.is_none_or(|end| now < end) {
            let until = times.begins;
            return Ok(if now >= until { Next::Open(plan) } else { Next::Wait { until, plan } });
        }
        plan.days += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An operator may agree to a loss of memory in the evening, and the process may die again before the new day's end
    /// is in its log.
    #[test]
    fn a_day_of_a_genesis_alone_has_not_passed_its_end() {
        let plan = DayPlan { days: 20_000, incarnation: b'B', from: None, overdue: false };
        let minute = |minute: u64| Nanos(minute * 60_000_000_000);
        for (begun, last, passed) in [
            (50, 100, None),
            (50, 101, None),
            (50, 110, Some(10)),
            (105, 110, Some(10)),
            (110, 110, None),
        ] {
            let found = plan.passed_minutes(Some(minute(100)), minute(begun), minute(last));
            assert_eq!(found, passed, "from {begun} to {last}");
        }
        assert_eq!(plan.passed_minutes(None, minute(50), minute(110)), None);
    }
}
