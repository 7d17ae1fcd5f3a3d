//! The stages: which values, and what they should be on this host.

use super::record::Kind;
use crate::doctor::{Host, IDLE_EXIT_US_MAX};
use crate::queues::SPREAD_OVER_ALL;
use crate::settings::{self, SYSCTLS, Wanted};
use crate::surface::{Key, NicItem};
use crate::{cpus, qdisc};
use af_xdp::Qdisc;

/// A group of values that are applied together.
#[derive(Clone, Copy)]
pub struct Stage {
    /// Name on the command line.
    pub name: &'static str,
    /// What it does, for the help.
    pub what: &'static str,
    plan: fn(&mut Plan, &Host),
    /// `plan` runs once for each card of the venue.
    is_of_cards: bool,
}

const fn of_host(name: &'static str, what: &'static str, plan: fn(&mut Plan, &Host)) -> Stage {
    Stage { name, what, plan, is_of_cards: false }
}

const fn of_cards(name: &'static str, what: &'static str, plan: fn(&mut Plan, &Host)) -> Stage {
    Stage { name, what, plan, is_of_cards: true }
}

impl std::fmt::Debug for Stage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// All, in the order in which they are applied. The card comes first: its queues bring interrupts,
/// which `irq-affinity` then moves. Flow control is the very first: a link that comes back after the change of queues or
/// rings negotiates what was set before it went down.
pub const STAGES: [Stage; 16] = [
    of_cards("pause", "no flow control, no sleeping link", |plan, host| plan.card(host, "pause")),
    of_cards("channels", "no more queues than the venue needs", channels),
    of_cards("spread", "datagrams only on the queues that the venue reads", spread),
    of_cards("rings", "rings long enough for a burst", |plan, host| plan.card(host, "rings")),
    of_cards("coalescing", "the card tells of each frame at once", |plan, host| {
        plan.card(host, "coalescing")
    }),
    of_cards(
        "offloads",
        "frames are not merged and keep their tags; the card checks sums",
        |plan, host| plan.card(host, "offloads"),
    ),
    of_cards("napi", "deferred interrupts with busy polling, else none", |plan, host| {
        plan.card(host, "napi")
    }),
    of_cards("qdisc", "a transmit queue that keeps the order of feed and reports", fifo),
    of_host(
        "irq-affinity",
        "the cards' interrupts on their CPUs, all others on housekeeping CPUs",
        interrupts,
    ),
    of_host("work-queues", "the kernel's work on housekeeping CPUs", work_queues),
    of_host("governor", "application CPUs at full clock", governor),
    of_host("idle-states", "application CPUs do not sleep deep", idle_states),
    of_host("huge-pages", "pages of 2 MiB kept ready", huge_pages),
    of_host("huge-pages-transparent", "huge pages only for who asks", transparent),
    of_host("page-merging", "no search for equal pages", merging),
    of_host("sysctl", "timers, watchdogs, statistics, socket buffers", sysctl),
];

/// A value to change.
#[derive(Clone, Debug)]
pub(super) struct Setting {
    pub(super) key: Key,
    pub(super) kind: Kind,
    pub(super) current: String,
    pub(super) wanted: String,
}

/// What a stage has to do.
#[derive(Default, Debug)]
pub(super) struct Plan {
    pub(super) settings: Vec<Setting>,
    pub(super) kept: usize,
    pub(super) unavailable: Vec<(String, String)>,
}

impl Stage {
    pub(super) fn is_of_cards(&self) -> bool {
        self.is_of_cards
    }

    pub(super) fn plan(&self, host: &Host) -> Plan {
        let mut plan = Plan::default();
        let hosts = if self.is_of_cards { host.all_cards() } else { vec![host.clone()] };
        hosts.iter().for_each(|host| (self.plan)(&mut plan, host));
        plan
    }
}

impl Plan {
    fn unavailable(&mut self, what: impl Into<String>, why: impl Into<String>) {
        self.unavailable.push((what.into(), why.into()));
    }

    /// A value that should be `wanted`, unless `fine` says that what is there will do.
    fn value(
        &mut self,
        host: &Host,
        key: Key,
        kind: Kind,
        wanted: impl Into<String>,
        fine: impl Fn(&str) -> bool,
    ) {
        let wanted = wanted.into();
        match host.surface.read(&key) {
            Err(reason) => self.unavailable(key.to_string(), reason.to_string()),
            Ok(text) => {
                let current = kind.plain(&text);
                if kind.same(&current, &wanted) || fine(&current) {
                    self.kept += 1;
                } else {
                    self.settings.push(Setting { key, kind, current, wanted });
                }
            }
        }
    }

    fn number(&mut self, host: &Host, key: Key, wanted: Wanted) {
        self.value(host, key, Kind::Number, wanted.value().to_string(), |now| wanted.allows(now));
    }

    /// The card's settings of this stage.
    fn card(&mut self, host: &Host, stage: &str) {
        match settings::of_card(host) {
            Ok(all) => {
                let own = all.into_iter().filter(|setting| setting.subject.stage() == stage);
                own.for_each(|setting| self.number(host, setting.key, setting.wanted));
            }
            Err(reason) => self.unavailable(stage, reason),
        }
    }

    /// Application and housekeeping CPUs, where there are both.
    fn cpus<'a>(&mut self, host: &'a Host) -> Option<(&'a [usize], Vec<usize>)> {
        let application = match host.application() {
            Ok(cpus) => cpus,
            Err(reason) => {
                self.unavailable("CPUs", reason);
                return None;
            }
        };
        let rest = host.needs.housekeeping_of(&host.online);
        if rest.is_empty() {
            self.unavailable(
                "CPUs",
                "the threads and host.card_cpus use all CPUs: leave at least one for the rest of the system",
            );
            return None;
        }
        Some((application, rest))
    }
}

fn channels(plan: &mut Plan, host: &Host) {
    let (wanted, name) = match (host.channels_wanted(), host.interface.clone()) {
        (Ok(wanted), Ok(name)) => (wanted, name),
        (Err(reason), _) | (_, Err(reason)) => return plan.unavailable("channels", reason),
    };
    // The kernel removes no queue over which the card was told to spread.
    let spread = host.queues().ok().and_then(|queues| queues.spread).unwrap_or_default();
    if spread.iter().any(|queue| *queue as u64 >= wanted) {
        let key = Key::Nic(name.clone(), NicItem::Spread);
        plan.value(host, key, Kind::Choice, SPREAD_OVER_ALL, |_| false);
    }
    plan.number(host, Key::Nic(name, NicItem::Channels), Wanted::Exactly(wanted));
}

/// For a card that keeps queues which the venue does not read: it cannot have fewer, or they lie below those that are read.
fn spread(plan: &mut Plan, host: &Host) {
    match host.queues().and_then(|queues| Ok((host.interface.clone()?, queues.spread_wanted()))) {
        Ok((name, Some(wanted))) => {
            plan.value(host, Key::Nic(name, NicItem::Spread), Kind::Choice, wanted, |_| false);
        }
        Ok((_, None)) => plan.kept += 1,
        Err(reason) => plan.unavailable("spread", reason),
    }
}

/// Queues that somebody has set stay: they may limit a rate, and `fini` could not give them back.
fn fifo(plan: &mut Plan, host: &Host) {
    match host.qdisc().and_then(|value| Ok((host.interface.clone()?, value))) {
        Ok((name, value)) if qdisc::is_default(&value) || qdisc::keeps_order(&value) => {
            let key = Key::Nic(name, NicItem::Qdisc);
            plan.value(host, key, Kind::Choice, Qdisc::FIFO, qdisc::keeps_order);
        }
        Ok((name, value)) => {
            plan.unavailable("qdisc", format!("{name} keeps {value}, which was set with tc"));
        }
        Err(reason) => plan.unavailable("qdisc", reason),
    }
}

fn interrupts(plan: &mut Plan, host: &Host) {
    let Some((application, rest)) = plan.cpus(host) else { return };
    let key = Key::file("/proc/irq/default_smp_affinity");
    plan.value(host, key, Kind::Mask, cpus::mask(&rest), |mask| {
        cpus::parse_mask(mask).is_some_and(|set| cpus::common(&set, application).is_empty())
    });
    let of_cards = host.interrupts_for_card_cpus();
    for number in host.interrupts() {
        let key = Key::file(format!("/proc/irq/{number}/smp_affinity_list"));
        if of_cards.contains(&number) {
            let own = &host.needs.card_cpus;
            plan.value(host, key, Kind::List, cpus::list(own), |list| {
                cpus::parse_list(list).is_some_and(|set| cpus::without(&set, own).is_empty())
            });
            continue;
        }
        let allowed = host.surface.read(&key).ok().and_then(|list| cpus::parse_list(&list));
        let near = cpus::common(&rest, &allowed.unwrap_or_default());
        let wanted = if near.is_empty() { &rest } else { &near };
        plan.value(host, key, Kind::List, cpus::list(wanted), |list| {
            cpus::parse_list(list).is_some_and(|set| cpus::common(&set, application).is_empty())
        });
    }
}

fn work_queues(plan: &mut Plan, host: &Host) {
    let Some((application, rest)) = plan.cpus(host) else { return };
    let key = Key::file("/sys/devices/virtual/workqueue/cpumask");
    plan.value(host, key, Kind::Mask, cpus::mask(&rest), |mask| {
        cpus::parse_mask(mask).is_some_and(|set| cpus::common(&set, application).is_empty())
    });
}

fn governor(plan: &mut Plan, host: &Host) {
    let Some((application, _)) = plan.cpus(host) else { return };
    for cpu in application {
        let path = format!("/sys/devices/system/cpu/cpu{cpu}/cpufreq/scaling_governor");
        plan.value(host, Key::file(path), Kind::Choice, "performance", |_| false);
    }
}

fn idle_states(plan: &mut Plan, host: &Host) {
    let Some((application, _)) = plan.cpus(host) else { return };
    for cpu in application {
        let dir = format!("/sys/devices/system/cpu/cpu{cpu}/cpuidle");
        let states = host.surface.names(dir.as_ref());
        if states.is_empty() {
            plan.unavailable(dir, "this CPU reports no idle states");
            continue;
        }
        for state in states {
            let latency = host.surface.text(&format!("{dir}/{state}/latency"));
            let us = latency.ok().and_then(|us| us.parse::<u64>().ok());
            if us.is_some_and(|us| us > IDLE_EXIT_US_MAX) {
                plan.number(host, Key::file(format!("{dir}/{state}/disable")), Wanted::Exactly(1));
            }
        }
    }
}

fn huge_pages(plan: &mut Plan, host: &Host) {
    let key = Key::file(format!("{}/nr_hugepages", host.huge_pages_dir()));
    match host.huge_pages() {
        0 => plan.unavailable(key.to_string(), "the configuration asks for none"),
        pages => plan.number(host, key, Wanted::AtLeast(pages)),
    }
}

fn transparent(plan: &mut Plan, host: &Host) {
    for name in ["enabled", "defrag"] {
        let key = Key::file(format!("/sys/kernel/mm/transparent_hugepage/{name}"));
        plan.value(host, key, Kind::Choice, "madvise", |word| word != "always");
    }
}

fn merging(plan: &mut Plan, host: &Host) {
    let key = Key::file("/sys/kernel/mm/ksm/run");
    plan.value(host, key, Kind::Number, "0", |run| run != "1");
}

fn sysctl(plan: &mut Plan, host: &Host) {
    for (name, wanted) in SYSCTLS {
        plan.number(host, Key::file(format!("/proc/sys/{name}")), *wanted);
    }
}
