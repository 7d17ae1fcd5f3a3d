//! The end of a run: when the faults have had their time, how everybody heals, and what must be equal then.
//!
//! Consumes what the run has had so far; produces a world without faults, and a violation when somebody does
//! not get what he wants, or a restart changes the state. Must not know which faults there were.

use super::exchange::Exchange;
use super::{MS, World};
use crate::{CRASHES_MIN, Happening, ORDERS_MIN, Reduction, When};
use rialto_control::config::DayEnd;
use rialto_store::LogIndex;

/// Healing must be over after so long: longer than any back-off and any dead time together.
const HEALING_MAX: u64 = 60_000 * MS;
/// And takes so long at least: whoever lost the last message hears a heartbeat.
const HEALING_MIN: u64 = 1_200 * MS;
/// A run that never enters the orders of its plan is healed after so many times its planned length.
const RUN_MAX: u64 = 12;
/// And one that has not even had what every run has, after so many: ended days that are served for
/// long may take most of the time.
const RUN_MAX_POOR: u64 = 48;
/// Rounds of a millisecond in which egress and publisher say what was left to say.
const SETTLED_ROUNDS: u32 = 20;
/// A day that begins while everybody heals lasts longer than the healing may, seconds.
const HEALING_DAY_S: u64 = 3_600;

impl World<'_> {
    pub(super) fn is_time_to_heal(&self) -> bool {
        let ran = self.now - self.plan.start;
        let had_all = self.put_off.is_empty() && self.doom.is_none();
        ran >= self.plan.run_ns
            && (had_all && self.tally().orders >= self.plan.orders || self.has_run_for_long())
    }

    pub(super) fn has_run_for_long(&self) -> bool {
        let ran = self.now - self.plan.start;
        let is_poor =
            || self.tally().orders < self.plan.orders.min(ORDERS_MIN) || self.owes_crashes();
        let poor = ran >= self.plan.run_ns * RUN_MAX && is_poor();
        ran >= self.plan.run_ns * if poor { RUN_MAX_POOR } else { RUN_MAX }
    }

    /// A whole plan has two crashes of the exchange at least, also where its own fell into each other.
    pub(super) fn owes_crashes(&self) -> bool {
        self.plan.reduction == Reduction::default() && self.counts.all_crashes() < CRASHES_MIN
    }

    /// No more faults; whoever is down comes up.
    pub(super) fn heal(&mut self) {
        self.healing_since = Some(self.now);
        // Days of a few seconds would not let everybody in at once.
        if let DayEnd::After(seconds) = &mut self.config.day.end {
            *seconds = HEALING_DAY_S;
        }
        self.network.set_links(self.plan.network.healed());
        for (_, ending) in std::mem::take(&mut self.endings) {
            self.end(ending);
        }
        self.doom = None;
        self.crash_start = None;
        (self.poison, self.crash_stop, self.crash_closing) = (None, None, None);
        (self.fail_when_over, self.freeze_over_end) = (None, None);
        self.power_fails = false;
        self.put_off.clear();
        self.fail_halfway.clear();
        self.host.crash_at(None);
        self.host.crash_at_sync(None);
        self.exchange.iter_mut().for_each(|e| e.thaw());
        if self.exchange.is_none() {
            self.start_at = self.start_at.min(self.now + 50 * MS);
        }
        for life in &mut self.actors {
            life.restart_at = life.restart_at.min(self.now + 50 * MS);
            life.actor.quiesce();
        }
        self.tell(Happening::Healing);
    }

    pub(super) fn is_over(&mut self) -> bool {
        let Some(since) = self.healing_since else { return false };
        // Everybody has what he wants, and a while later still.
        let waiting = match &self.exchange {
            None => Some("the exchange is down".to_string()),
            Some(_) => self.actors.iter().find_map(|life| {
                let what = if life.up { life.actor.unfinished() } else { Some("down".into()) };
                what.map(|what| format!("{}: {what}", life.actor.name()))
            }),
        };
        match waiting {
            None => self.now >= since + HEALING_MIN,
            Some(what) if self.now >= since + HEALING_MAX => {
                self.violate("no progress after healing", what);
                true
            }
            Some(_) => false,
        }
    }

    /// Healing is over: everything is compared, then the exchange is stopped and started once more.
    pub(super) fn finish(&mut self) {
        // An actor may have sent something in the last round.
        if !self.quiet() {
            return self
                .violate("no progress after healing", "the engine is behind its log".into());
        }
        self.check_waits_no_more();
        self.check(When::End);
        if !self.violations.is_empty() {
            return;
        }
        let before = self.exchange.as_ref().and_then(Exchange::state_hash);
        self.stop_exchange(0, false);
        self.check_followers();
        self.start_exchange();
        let after = self.exchange.as_ref().and_then(Exchange::state_hash);
        if self.violations.is_empty() && before != after {
            self.violate("a restart changed the state", format!("{before:?}, then {after:?}"));
        }
    }

    /// Runs the exchange alone until the engine has told the hash of the last command in its log, and
    /// those who read its events have had time to say them; false when it does not get there.
    fn quiet(&mut self) -> bool {
        let (mut settled, mut last) = (0, None);
        for _ in 0..500 {
            self.now += MS;
            self.network.advance(self.now);
            for thread in 0..self.exchange.as_ref().map_or(0, |e| e.threads()) {
                self.step_thread(thread);
            }
            let Some(exchange) = &self.exchange else { return false };
            let written = exchange.control().written(LogIndex::Command).seq;
            let told = exchange.state_hash().is_some_and(|(seq, _)| seq == written);
            // A timer's command can be written and applied in one round. Its events need their time too.
            let is_same = last.replace(written).is_none_or(|last| last == written);
            settled = if told && is_same { settled + 1 } else { 0 };
            if settled == SETTLED_ROUNDS {
                return true;
            }
        }
        false
    }
}
