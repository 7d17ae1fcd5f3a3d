//! The operator: what a person does while the venue runs.

use super::{Machine, OPERATOR};
use crate::plan::{Incident, Plan, What, config_text};
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_control::config::Config;
use rialto_exchange::command::Mode;
use std::path::Path;

/// A day is closed so long after its end was told to all, and everybody tells it within as long.
const CLOSING_NS: u64 = 1_500 * MS;

/// Clocks further apart than this refuse logins (5 s), less what a round may take.
const CLOCK_OFF: u64 = 4_000 * MS;

/// The configuration as the operator last wrote it.
///
/// Panics when the text has faults: the plan's tests hold every seed's against the reader.
pub(super) fn config(plan: &Plan, incarnation: u8) -> Config {
    let text = config_text(plan, incarnation);
    let mut config = Config::parse(Path::new("/sim/rialto.toml"), &text)
        .unwrap_or_else(|error| panic!("the world's configuration: {error}"));
    config.segment_bytes = plan.segment_bytes;
    config.reports_kept = Some(plan.reports_kept);
    config.audit.seals = true;
    config
}

impl Machine<'_> {
    /// Looks at the alarms.
    pub(super) fn operate(&mut self) {
        self.freeze_over_end();
        self.fail_when_over();
        self.check_closing();
        if self.shadow.is_some() && self.chance.percent(1) {
            self.note(|_| "the shadow dies".into());
            self.kill_shadow();
        }
        self.start_shadow();
        self.check_tiers();
        self.check_room();
        self.check_waits();
        self.check_snapshots();
        self.void_what_halts();
        self.try_backup();
        let Some(exchange) = &self.exchange else { return };
        match exchange.status().mode() {
            Mode::Normal => {}
            Mode::CancelOnly => self.modes[0] = true,
            Mode::Halt => self.modes[1] = true,
        }
        // The archive stopped for good, as fdatasync failed: only a restart reads what is there.
        let failed = exchange.control().archive_failed().is_some() && !self.host.is_troubled();
        // It lives in another time than its brokers, and the machine's clock is right again.
        let off = exchange.offset_ns.abs_diff(self.wall_ns) > CLOCK_OFF && self.wall_ns == 0;
        if failed || off {
            self.note(|_| {
                format!("the operator restarts it: archive failed {failed}, clock off {off}")
            });
            self.stop_exchange(20 * MS, false);
        }
    }

    /// Before the next look the day ends: a thread stands still from here on.
    fn freeze_over_end(&mut self) {
        let Some(incident) = self.freeze_over_end else { return };
        let What::FreezeOverEnd { thread, ns } = incident.what else { return };
        let Some(exchange) = &self.exchange else { return };
        let own_now = Nanos(self.now.wrapping_add_signed(exchange.offset_ns));
        let near = |ends| own_now < ends && ends <= own_now.plus(OPERATOR);
        if exchange.facts.ends.is_some_and(near) {
            self.freeze_over_end = None;
            self.strike(Incident { what: What::FreezeThread { thread, ns }, ..incident });
        }
    }

    /// What was to happen when a day is over.
    fn fail_when_over(&mut self) {
        let Some(incident) = self.fail_when_over else { return };
        let What::FailWhenOver { disk, wait_ns, down_ns } = incident.what else { return };
        let Some(exchange) = &self.exchange else { return };
        let own_now = Nanos(self.now.wrapping_add_signed(exchange.offset_ns));
        let ended = exchange.status().day_over();
        if ended.is_none_or(|ended| own_now.since(ended) < wait_ns) {
            return;
        }
        self.fail_when_over = None;
        match disk {
            true => self.strike(Incident {
                what: What::DiskError { per_million: 1_000_000, ns: down_ns },
                ..incident
            }),
            false => self.strike(Incident { what: What::Crash { down_ns }, ..incident }),
        }
    }

    /// A day that is over is closed when everybody had time to tell so. Nobody has while any thread stands
    /// still, the preparer too: the events that say the end may wait in memory for a segment. Nor has anybody
    /// while the link is behind.
    fn check_closing(&mut self) {
        // A node also needs a leader for that.
        let Some(exchange) = self.exchange.as_ref().filter(|_| self.node.is_none()) else { return };
        if exchange.status().day_over().is_none() {
            self.over_looks = 0;
        } else if !exchange.is_frozen_anywhere(self.now)
            && !self.host.is_troubled()
            && self.network.uplink_wait_ns(self.config.feed.interface) < OPERATOR
        {
            self.over_looks += 1;
        }
        let served_ns = self.over_looks * OPERATOR;
        if served_ns > self.config.day.linger_ns + CLOSING_NS {
            self.over_looks = 0;
            let what = format!("it was served for {} ms", served_ns / MS);
            self.violate("a day that is over is not closed", what);
        }
    }
}
