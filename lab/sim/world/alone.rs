//! A venue of one machine: its clients, and the end of its run.
//!
//! Its observer sees each datagram, and lies with the machine. When the faults have had their time, everybody must get what
//! they want, and a restart must not change the state.

use super::chronicle::Chronicle;
use super::{Machine, Venue, World, operator};
use crate::plan::{Incident, Plan, What};
use crate::{Actor, CRASHES_MIN, Cast, ORDERS_MIN, Outcome, Reduction, Stage, Tally};
use crate::{broker_host, subscriber_host};
use rialto_base::types::Nanos;
use rialto_base::types::units::MS;
use rialto_control::config::DayEnd;
use rialto_net::MemoryNetwork;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// Healing must be over after so long: longer than any back-off and any dead time together.
const HEALING_MAX: u64 = 60_000 * MS;
/// And takes so long at least: whoever lost the last message hears a heartbeat.
const HEALING_MIN: u64 = 1_200 * MS;
/// A run that never enters the orders of its plan is healed after so many times its planned length.
const RUN_MAX: u64 = 12;
/// And one that has not even had what every run has, after so many: ended days that are served for
/// long may take most of the time.
const RUN_MAX_POOR: u64 = 48;
/// A day that begins while everybody heals lasts longer than the healing may, seconds.
const HEALING_DAY_S: u64 = 3_600;
/// Number of a crash that no plan has.
const ADDED_INCIDENT: usize = 1_000;

/// An actor and whether it lives.
struct Life {
    actor: Box<dyn Actor>,
    up: bool,
    /// When it comes up again, while it is down.
    restart_at: u64,
}

/// The cast of a machine alone.
pub(super) struct Alone {
    actors: Vec<Life>,
    /// Until when the hosts of actors are cut off.
    cuts: BTreeMap<Ipv4Addr, u64>,
}

impl Alone {
    /// The machine of `plan` and its actors.
    pub(super) fn set_up<'p>(
        plan: &'p Plan,
        network: &MemoryNetwork,
        chronicle: &Chronicle,
    ) -> (Vec<Machine<'p>>, Alone) {
        network.set_links(plan.network.links());
        let settings = (operator::config(plan, b'A'), plan.threads.clone());
        let mut machine = Machine::new(plan, settings, network, chronicle);
        let Cast { actors, observer } =
            crate::actors::cast(&Stage { plan, config: &machine.config, network });
        machine.observer = Some(observer);
        let life = |actor| Life { actor, up: false, restart_at: plan.start };
        (
            vec![machine],
            Alone { actors: actors.into_iter().map(life).collect(), cuts: BTreeMap::new() },
        )
    }
}

impl Venue for World<'_, Alone> {
    fn clients(&self) -> usize {
        self.cast.actors.len()
    }

    fn client_name(&self, client: usize) -> String {
        self.cast.actors[client].actor.name()
    }

    fn step_client(&mut self, client: usize) -> u64 {
        let life = &mut self.cast.actors[client];
        if life.up { life.actor.step(Nanos(self.now)) as u64 } else { 0 }
    }

    fn strike(&mut self, incident: Incident) {
        let machine = &mut self.machines[0];
        match incident.what {
            What::CrashActor { actor, down_ns } => {
                if let Some(life) = self.cast.actors.get_mut(actor).filter(|life| life.up) {
                    machine.counts.actor_crashes += 1;
                    (life.up, life.restart_at) = (false, self.now + down_ns);
                    life.actor.crash();
                }
            }
            What::Cut { actor, from, to, ns } => {
                machine.counts.cuts += 1;
                let subscriber = actor.checked_sub(self.plan.brokers);
                let host = subscriber.map_or_else(|| broker_host(actor), subscriber_host);
                self.network.set_host_cut(host, from, to);
                let until = self.cast.cuts.entry(host).or_default();
                *until = (self.now + ns).max(*until);
            }
            _ => return machine.strike(incident),
        }
        self.note(format!("incident {}: {:?}", incident.number, incident.what));
    }

    fn observe(&mut self, _machine: usize, _has_worked: bool) {}

    fn before_round(&mut self) {
        for life in
            self.cast.actors.iter_mut().filter(|life| !life.up && life.restart_at <= self.now)
        {
            life.up = true;
            life.actor.restart(Nanos(self.now));
            self.chronicle.note(self.now, || format!("{} starts", life.actor.name()));
        }
        if self.healing_since.is_none() && self.is_time_to_heal() {
            if self.owes_crashes() && !self.has_run_for_long() {
                let (at_ns, what) = (self.now - self.plan.start, What::Crash { down_ns: 20 * MS });
                self.strike(Incident { number: ADDED_INCIDENT, at_ns, what });
            } else {
                self.heal();
            }
        }
        self.cast.cuts.retain(|&host, until| {
            let lasts = self.now < *until && self.healing_since.is_none();
            if !lasts {
                self.network.set_host_cut(host, false, false);
            }
            lasts
        });
    }

    fn wake(&self) -> u64 {
        let wake = |life: &Life| if life.up { life.actor.wake().0 } else { life.restart_at };
        // An actor that was due and did nothing waits for a datagram.
        let times = self.cast.actors.iter().map(wake).filter(|time| *time > self.now);
        times.min().unwrap_or(u64::MAX)
    }

    fn is_over(&mut self) -> bool {
        let Some(since) = self.healing_since else { return false };
        // Everybody has what he wants, and a while later still.
        let waiting = match &self.machines[0].exchange {
            None => Some("the exchange is down".to_string()),
            Some(_) => self.cast.actors.iter().find_map(|life| {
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

    fn finish(&mut self) {
        self.machines[0].finish();
        self.now = self.machines[0].now;
    }

    fn count(&self, outcome: &mut Outcome) {
        let traded = self.machines[0].observer.as_ref().map(|observer| observer.traded());
        outcome.tally = Tally { traded: traded.unwrap_or_default(), ..self.tally() };
        outcome.tally.traded.add("backups restored", self.machines[0].backups.restored);
    }
}

impl World<'_, Alone> {
    /// What all actors did so far.
    fn tally(&self) -> Tally {
        let mut tally = Tally::default();
        for life in &self.cast.actors {
            life.actor.tally(&mut tally);
        }
        tally
    }

    fn is_time_to_heal(&self) -> bool {
        let ran = self.now - self.plan.start;
        let had_all = self.machines[0].put_off.is_empty() && self.machines[0].doom.is_none();
        ran >= self.plan.run_ns
            && (had_all && self.tally().orders >= self.plan.orders || self.has_run_for_long())
    }

    fn has_run_for_long(&self) -> bool {
        let ran = self.now - self.plan.start;
        let is_poor =
            || self.tally().orders < self.plan.orders.min(ORDERS_MIN) || self.owes_crashes();
        let poor = ran >= self.plan.run_ns * RUN_MAX && is_poor();
        ran >= self.plan.run_ns * if poor { RUN_MAX_POOR } else { RUN_MAX }
    }

    /// A whole plan has two crashes of the exchange at least, also where its own fell into each other.
    fn owes_crashes(&self) -> bool {
        self.plan.reduction == Reduction::default()
            && self.machines[0].counts.all_crashes() < CRASHES_MIN
    }

    /// No more faults; whoever is down comes up.
    fn heal(&mut self) {
        self.healing_since = Some(self.now);
        // Days of a few seconds would not let everybody in at once.
        if let DayEnd::After(seconds) = &mut self.machines[0].config.day.end {
            *seconds = HEALING_DAY_S;
        }
        self.network.set_links(self.plan.network.healed());
        for life in &mut self.cast.actors {
            life.restart_at = life.restart_at.min(self.now + 50 * MS);
            life.actor.quiesce();
        }
        self.machines[0].heal();
    }
}
