//! A day in numbers, for operators: how much was ordered and traded, and for how long the exchange did not serve.
//!
//! Made from the event log alone, so that a restart of the services loses nothing. Knows sums and no account.

use rialto_base::types::*;
use rialto_exchange::act::Deed;
use rialto_exchange::event::{Event, EventBody};
use rialto_exchange::genesis::Genesis;
use rialto_exchange::roster::Roster;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Longest time between two events of an exchange that serves. It writes the time into its log once a second, and looks
/// at the clock ten times a second.
const QUIET_MAX_NS: u64 = 1_250_000_000;
/// ITCH reason of a halt that the exchange makes by itself, because its logs are full.
const OPERATIONS: Alpha<4> = Alpha(*b"O1  ");

/// What happened since the day's first event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Totals {
    /// Orders accepted, without those that replaced others.
    pub accepted: u64,
    /// Orders replaced.
    pub replaced: u64,
    /// Orders, replaces and cancels that were refused.
    pub rejected: u64,
    /// Times that an order lost shares without trading them.
    pub canceled: u64,
    /// Matches of two orders.
    pub trades: u64,
}

impl Totals {
    fn count(&mut self, event: &EventBody) {
        match event {
            EventBody::Accepted(_) => self.accepted += 1,
            EventBody::Replaced(_) => self.replaced += 1,
            EventBody::Rejected(_) | EventBody::CancelRefused(_) => self.rejected += 1,
            EventBody::Canceled(_) => self.canceled += 1,
            EventBody::Executed(e) if !e.is_first() => self.trades += 1,
            _ => {}
        }
    }
}

/// Sums of the events that this run has read. They are not saved: their use is to show rates.
#[derive(Clone, Debug, Default)]
pub struct Details {
    /// By slot, up to the last session that had an event. A trade counts for the order that came second.
    pub sessions: Vec<Totals>,
    /// Rejections by their reason.
    pub rejections: BTreeMap<u16, u64>,
    /// The same by reason and `Rejected::barred`: some reasons have several causes.
    pub causes: BTreeMap<(u16, u8), u64>,
}

/// See the module's head.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Tally {
    totals: Totals,
    /// By slot.
    logged_in: Vec<bool>,
    /// False for days whose log does not say the time: silence means nothing there.
    says_time: bool,
    last: Option<Nanos>,
    halted: bool,
    over: bool,
    unserved_ns: u64,
    /// Fees less rebates, without those of busted matches; 1/10,000 of the currency.
    pub fees: i64,
    /// Cash of each account by slot, with what its orders hold; 1/10,000. That of the venue's account lacks `fees`.
    pub cash: Vec<i64>,
    /// The last event that has announced a split, a dividend, a new name or a delisting.
    pub announced: Seq,
    /// By session and by reason.
    #[serde(skip)]
    pub details: Details,
}

impl Tally {
    /// Before the day's first event.
    pub fn new(genesis: &Genesis) -> Tally {
        Tally {
            totals: Totals::default(),
            logged_in: vec![false; genesis.sessions.len()],
            says_time: genesis.rules().is_ok_and(|rules| rules.clock_events()),
            last: None,
            halted: false,
            over: false,
            unserved_ns: 0,
            fees: 0,
            cash: genesis.accounts.iter().map(|account| account.cash.0.cast_signed()).collect(),
            announced: Seq(0),
            details: Details::default(),
        }
    }

    /// Counts the next event. O(1).
    pub fn apply(&mut self, time: Nanos, event: &Event) {
        self.pass(time);
        self.totals.count(&event.body);
        let (slot, sessions) = (usize::from(event.head.session.0), &mut self.details.sessions);
        if slot < self.logged_in.len() {
            sessions.resize(sessions.len().max(slot + 1), Totals::default());
            sessions[slot].count(&event.body);
        }
        match &event.body {
            EventBody::Rejected(e) => {
                *self.details.rejections.entry(e.reason).or_default() += 1;
                *self.details.causes.entry((e.reason, e.barred)).or_default() += 1;
            }
            EventBody::Enacted(e) if matches!(e.deed.open(), Some(Deed::AddSession { .. })) => {
                self.logged_in.push(false)
            }
            EventBody::Executed(e) => {
                self.settle(e.account, (e.side, e.price.times(e.quantity)), e.fee)
            }
            EventBody::Broken(e) => self.settle(
                e.account,
                (e.side.opposite(), e.price.times(e.quantity)),
                e.fee.saturating_neg(),
            ),
            EventBody::LoggedIn(_) => self.log_in(event, true),
            EventBody::SessionEnded(_) => self.log_in(event, false),
            EventBody::TradingAction(e) if e.state != b'H' => self.halted = false,
            EventBody::TradingAction(e) if e.reason == OPERATIONS => self.halted = true,
            EventBody::System(e) if e.code == b'C' => self.over = true,
            _ => {}
        }
    }

    fn settle(&mut self, account: AccountSlot, (side, amount): (Side, Notional), fee: i64) {
        let amount = amount.0.cast_signed();
        self.fees = self.fees.saturating_add(fee);
        self.credit(
            Some(account),
            if side == Side::Buy { -amount } else { amount }.saturating_sub(fee),
        );
    }

    fn credit(&mut self, account: Option<AccountSlot>, amount: i64) {
        if let Some(cash) = account.and_then(|slot| self.cash.get_mut(usize::from(slot.0))) {
            *cash = cash.saturating_add(amount);
        }
    }

    /// Follows a deed that took effect with the event `seq`, and that `roster` has.
    pub fn enact(&mut self, seq: Seq, deed: &Deed, roster: &Roster) {
        use Deed::*;
        match *deed {
            AddAccount { .. } => self.cash.push(0),
            Deposit { account, symbol: Symbol::BLANK, amount, .. } => {
                self.credit(roster.account(account), amount.cast_signed())
            }
            Withdraw { account, symbol: Symbol::BLANK, amount, .. } => {
                self.credit(roster.account(account), -amount.cast_signed())
            }
            Split { .. } | Dividend { .. } | Rename { .. } | Delist { .. } => self.announced = seq,
            _ => {}
        }
    }

    /// In place of [`Tally::apply`] for the event that announces an operator's halt. `all`: of the whole market; from then
    /// on the feed does not say whether the exchange has halted itself.
    pub fn halted_on_purpose(&mut self, time: Nanos, all: bool) {
        self.pass(time);
        self.halted &= !all;
    }

    /// Notes the time of an event and nothing else.
    pub fn pass(&mut self, time: Nanos) {
        self.unserved_ns = self.unserved_ns(time);
        self.last = Some(time);
    }

    fn log_in(&mut self, event: &Event, is: bool) {
        if let Some(session) = self.logged_in.get_mut(usize::from(event.head.session.0)) {
            *session = is;
        }
    }

    /// Sums.
    pub fn totals(&self) -> Totals {
        self.totals
    }

    /// Sessions that are logged in. O(sessions).
    pub fn sessions(&self) -> usize {
        self.logged_in.iter().filter(|is| **is).count()
    }

    /// For each session, by slot, whether it is logged in.
    pub fn logged_in(&self) -> &[bool] {
        &self.logged_in
    }

    /// False when the log of such a day cannot say when the exchange did not serve.
    pub fn knows_outages(&self) -> bool {
        self.says_time
    }

    /// How long the exchange did not serve from the day's first event until `now`, ns: it was silent, or had halted
    /// itself. Counts from the last event before, so up to a second too much for each outage; none of less than 1.25 s
    /// is seen unless the market was busy enough to show it.
    pub fn unserved_ns(&self, now: Nanos) -> u64 {
        let silent = self.last.map_or(0, |last| now.since(last));
        let counts = !self.over && (self.halted || self.says_time && silent > QUIET_MAX_NS);
        self.unserved_ns + if counts { silent } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_control::config::Config;
    use rialto_exchange::Exchange;
    use rialto_exchange::command::{Command, Mode, Phase};
    use std::path::Path;

    use rialto_base::types::units::SECOND;
    const BEGIN: u64 = 1_772_809_200 * SECOND;

    struct Day {
        exchange: Exchange,
        tally: Tally,
        commands: u64,
    }

    impl Day {
        fn new() -> Day {
            let text = include_str!("../../../../rialto.toml");
            let config = Config::parse(Path::new("rialto.toml"), text).unwrap();
            let genesis = config.genesis(Nanos(BEGIN), b'A', 1);
            let exchange = Exchange::new(&genesis).unwrap();
            let mut day = Day { exchange, tally: Tally::new(&genesis), commands: 0 };
            let stored = day.exchange.stored_genesis().clone();
            day.apply(0, &Command::Genesis(stored.bytes()));
            day.apply(0, &Command::Phase(Phase::Open));
            day
        }

        /// `ms` after the day's first event.
        fn apply(&mut self, ms: u64, command: &Command<'_>) {
            self.commands += 1;
            let time = Nanos(BEGIN + ms * SECOND / 1_000);
            let mut events: Vec<Event> = Vec::new();
            self.exchange.apply(Seq(self.commands), time, command, &mut events);
            events.iter().for_each(|event| self.tally.apply(time, event));
        }

        fn tick(&mut self, from_ms: u64, to_ms: u64) {
            (from_ms..to_ms).step_by(100).for_each(|ms| self.apply(ms, &Command::Tick));
        }

        fn unserved_ms(&self, ms: u64) -> u64 {
            self.tally.unserved_ns(Nanos(BEGIN + ms * SECOND / 1_000)) / 1_000_000
        }
    }

    #[test]
    fn silence_counts_and_a_quiet_market_does_not() {
        let mut day = Day::new();
        day.tick(100, 10_000);
        assert_eq!(day.unserved_ms(10_050), 0);
        // It is dead from 10 s on; its last event said 9 s.
        assert_eq!(day.unserved_ms(13_000), 4_000);
        day.tick(14_000, 20_000);
        assert_eq!(day.unserved_ms(20_000), 5_000);
    }

    #[test]
    fn a_halt_of_its_own_counts_until_orders_are_taken_again() {
        let mut day = Day::new();
        day.tick(100, 2_000);
        day.apply(2_000, &Command::Mode(Mode::CancelOnly));
        day.tick(2_100, 4_000);
        day.apply(4_000, &Command::Mode(Mode::Halt));
        day.tick(4_100, 7_000);
        assert_eq!(day.unserved_ms(7_000), 3_000);
        day.apply(7_000, &Command::Mode(Mode::Normal));
        day.tick(7_100, 9_000);
        assert_eq!(day.unserved_ms(9_000), 3_000);
    }

    #[test]
    fn nothing_counts_once_the_day_is_over() {
        let mut day = Day::new();
        day.tick(100, 1_100);
        day.apply(1_100, &Command::Phase(Phase::Closed));
        day.apply(1_200, &Command::EndOfDay);
        while day.exchange.continue_wanted() {
            day.apply(1_200, &Command::Continue);
        }
        assert_eq!(day.unserved_ms(86_400_000), 0);
    }
}
