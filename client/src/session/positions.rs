//! A session's orders and positions, day after day, and whether they can be trusted.

use super::{Event, Intent, Session, Update};
use crate::broker::{Effect, OwnOrders, Protocol};
use crate::{Error, Report};
use rialto_base::types::*;
use rialto_net::Port;
use std::collections::{BTreeMap, BTreeSet};

/// Open orders for which memory is reserved: 3 MB of addresses, which cost nothing until they are used.
const ORDERS: usize = 10_000;
/// The same for the executions of a day: 40 MB.
const EXECUTIONS: usize = 1_000_000;
/// A gap in the reports is told when it has not moved for this long: as long as a feed may have one.
const GAP_NS: u64 = 3_000_000_000;
const REPORTS_MISSING: &str = "reports are missing, and have not come again yet";
const EARLIER_REPORTS_MISSING: &str = "the last reports of an earlier day are missing: call set_opening with the shares of your statement";

/// What a position counts from.
#[derive(Clone, Copy, Debug, Default)]
struct Opening {
    /// Shares before today's first execution.
    shares: i64,
    /// They go back to [`Session::set_opening`].
    is_set: bool,
}

#[derive(Debug)]
pub(super) struct Positions {
    pub own: OwnOrders,
    /// False for a relay.
    is_kept: bool,
    openings: BTreeMap<Symbol, Opening>,
    seen: Seen,
    gap: Gap,
    lost_end: Option<LostEnd>,
}

/// How much the session has seen of its present day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Seen {
    /// It was never logged in.
    Nothing,
    Part,
    /// Another program has the login, or had it last. That one may trade for days.
    PartBeforeDisplacement,
    LastReport,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Gap {
    None,
    /// The first missing report, and since when it is that one.
    Open {
        first: u64,
        since: Nanos,
    },
    /// Between [`Event::ReportsMissing`] and [`Event::ReportsComplete`].
    Told,
}

/// A day has ended without its last reports.
#[derive(Debug)]
struct LostEnd {
    /// The symbols whose opening shares were set since.
    corrected: BTreeSet<Symbol>,
    /// Reports were known to be missing then. Otherwise the position may be right.
    had_gap: bool,
}

impl Positions {
    pub fn new(is_kept: bool) -> Positions {
        Positions {
            own: if is_kept {
                OwnOrders::with_capacity(ORDERS, EXECUTIONS)
            } else {
                OwnOrders::default()
            },
            is_kept,
            openings: BTreeMap::new(),
            seen: Seen::Nothing,
            gap: Gap::None,
            lost_end: None,
        }
    }

    #[inline]
    pub fn on_report(&mut self, number: u64, report: Report) -> Update {
        let is_last = matches!(report, Report::System(m) if m.code == b'E');
        self.seen = if is_last { Seen::LastReport } else { Seen::Part };
        let Effect { order, execution } =
            if self.is_kept { self.own.apply(&report) } else { Effect::default() };
        Update { number, report, order, execution }
    }

    pub fn on_login(&mut self) {
        if self.seen != Seen::LastReport {
            self.seen = Seen::Part;
        }
    }

    pub fn on_displaced(&mut self) {
        self.seen = Seen::PartBeforeDisplacement;
    }

    /// Carries the positions over. Returns true if the last reports of the old session were seen.
    pub fn on_new_session(&mut self) -> bool {
        for (symbol, today) in self.own.positions() {
            let opening = self.openings.entry(symbol).or_default();
            opening.shares = opening.shares.saturating_add(today.net());
        }
        self.own.clear();
        let seen = std::mem::replace(&mut self.seen, Seen::Part);
        if matches!(seen, Seen::Part | Seen::PartBeforeDisplacement) {
            let had_gap =
                self.gap == Gap::Told || self.lost_end.as_ref().is_some_and(|end| end.had_gap);
            self.lost_end = Some(LostEnd { corrected: BTreeSet::new(), had_gap });
        }
        seen == Seen::LastReport
    }

    /// After a poll: the event that is due if a gap has lasted, or has closed. Time without a login does not count, as another
    /// event tells of that.
    pub fn watch_gap(&mut self, protocol: &Protocol, now: Nanos) -> Option<Event> {
        let next = protocol.next_report();
        let (gap, event) = match self.gap {
            Gap::Told if protocol.is_caught_up() => (Gap::None, Some(Event::ReportsComplete)),
            Gap::Told => return None,
            _ if protocol.is_caught_up() => (Gap::None, None),
            Gap::Open { first, since } if first == next && protocol.has_binding() => {
                if now.since(since) < GAP_NS {
                    return None;
                }
                (Gap::Told, Some(Event::ReportsMissing))
            }
            _ => (Gap::Open { first: next, since: now }, None),
        };
        self.gap = gap;
        event
    }

    /// The lost end of a day that the position in `symbol` may still lack.
    fn lost_end_of(&self, symbol: Symbol) -> Option<&LostEnd> {
        self.lost_end.as_ref().filter(|end| !end.corrected.contains(&symbol))
    }
}

impl<P: Port> Session<P> {
    /// Open orders, and today's executions by symbol. Busts are taken out of the latter.
    pub fn orders(&self) -> &OwnOrders {
        &self.positions.own
    }

    /// The position in a symbol: its opening shares, plus what this user has bought today, minus what it has sold.
    pub fn shares(&self, symbol: Symbol) -> i64 {
        self.opening(symbol).shares.saturating_add(self.orders().position(symbol).net())
    }

    /// True if [`Session::shares`] counts from a [`Session::set_opening`]. Otherwise it counts from 0 on the day of this process's first
    /// login, whatever the account held then.
    pub fn is_opening_set(&self, symbol: Symbol) -> bool {
        self.opening(symbol).is_set
    }

    fn opening(&self, symbol: Symbol) -> Opening {
        self.positions.openings.get(&symbol).copied().unwrap_or_default()
    }

    /// Sets the shares before today's first execution. Each night carries [`Session::shares`] over. Set them again after a split or a
    /// deposit. Allocates.
    pub fn set_opening(&mut self, symbol: Symbol, shares: i64) {
        self.positions.openings.insert(symbol, Opening { shares, is_set: true });
        if let Some(end) = &mut self.positions.lost_end {
            end.corrected.insert(symbol);
        }
    }

    /// `Ok` if [`Session::shares`] is the exchange's figure, but for reports that are on their way. After
    /// [`Session::logoff`] it is the figure of that moment. After a day's end it is that day's, until the next login.
    /// O(log symbols).
    ///
    /// # Errors
    /// [`Error::NotReady`] with the reason why it may be wrong.
    pub fn check_position(&self, symbol: Symbol) -> Result<(), Error> {
        self.owned()?;
        let has_left_with_all = self.intent == Intent::Leave { had_all_reports: true };
        Err(Error::NotReady(match () {
            _ if self.positions.lost_end_of(symbol).is_some() => EARLIER_REPORTS_MISSING,
            _ if self.positions.seen == Seen::PartBeforeDisplacement => {
                "another program has logged in as this user"
            }
            _ if self.has_all_reports() || has_left_with_all => return Ok(()),
            _ if self.protocol.has_binding() => REPORTS_MISSING,
            _ => "the session is not logged in, so reports may be missing",
        }))
    }

    /// `Ok` unless the session knows of reports that the position in `symbol` lacks: between [`Event::ReportsMissing`] and
    /// [`Event::ReportsComplete`], and until [`Session::set_opening`] if a day has ended in between. Unlike
    /// [`Session::check_position`], it does not fail for a mere doubt. O(log symbols).
    ///
    /// # Errors
    /// [`Error::NotReady`].
    pub fn check_reports(&self, symbol: Symbol) -> Result<(), Error> {
        if self.positions.lost_end_of(symbol).is_some_and(|end| end.had_gap) {
            return Err(Error::NotReady(EARLIER_REPORTS_MISSING));
        }
        (self.positions.gap != Gap::Told).ok_or(Error::NotReady(REPORTS_MISSING))
    }

    /// True while it is logged in and has caught up, and at night.
    pub(super) fn has_all_reports(&self) -> bool {
        let is_night = self.positions.seen == Seen::LastReport && !self.protocol.has_binding();
        is_night || self.is_caught_up()
    }
}
