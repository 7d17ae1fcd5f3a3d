//! The one list of the numbers that the venue wants of a card and of the kernel.
//!
//! `configure` sets them, `doctor` judges by them, and a start looks at the cards' again after it has attached its XDP program.
//! Queues and CPUs are no single numbers: `queues` and `doctor::card` decide those, also for all three.

use crate::doctor::Host;
use crate::surface::{Key, NicItem};

/// The numbers that will do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wanted {
    Exactly(u64),
    AtLeast(u64),
}

use Wanted::{AtLeast, Exactly};

impl Wanted {
    /// What `configure` sets.
    pub(crate) fn value(self) -> u64 {
        let (Exactly(value) | AtLeast(value)) = self;
        value
    }

    pub(crate) fn allows(self, text: &str) -> bool {
        text.parse().is_ok_and(|found: u64| match self {
            Exactly(value) => found == value,
            AtLeast(value) => found >= value,
        })
    }
}

impl std::fmt::Display for Wanted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Exactly(value) => write!(f, "{value}"),
            AtLeast(value) => write!(f, "{value} or more"),
        }
    }
}

/// Under /proc/sys. The same values stand in sysconfig/sysctl.d.
pub(crate) const SYSCTLS: &[(&str, Wanted)] = &[
    ("kernel/timer_migration", Exactly(1)),
    ("kernel/numa_balancing", Exactly(0)),
    ("kernel/nmi_watchdog", Exactly(0)),
    ("kernel/soft_watchdog", Exactly(0)),
    ("vm/stat_interval", Exactly(120)),
    ("vm/compaction_proactiveness", Exactly(0)),
    ("net/core/bpf_jit_enable", Exactly(1)),
    ("net/core/rmem_max", AtLeast(16 << 20)),
    ("net/core/wmem_max", AtLeast(16 << 20)),
    ("net/core/netdev_max_backlog", AtLeast(10_000)),
    ("net/core/netdev_budget", AtLeast(600)),
    ("net/core/busy_poll", AtLeast(50)),
    ("net/core/busy_read", AtLeast(50)),
];

/// Settings of a card that `doctor` shows in one row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Subject {
    FlowControl,
    Energy,
    Rings,
    Coalescing,
    Merging,
    Checksums,
    Tags,
    Deferring,
}

impl Subject {
    /// The stage of `configure` that sets it.
    pub(crate) fn stage(self) -> &'static str {
        match self {
            Subject::FlowControl | Subject::Energy => "pause",
            Subject::Rings => "rings",
            Subject::Coalescing => "coalescing",
            Subject::Merging | Subject::Checksums | Subject::Tags => "offloads",
            Subject::Deferring => "napi",
        }
    }
}

/// One number of a card.
#[derive(Clone, Debug)]
pub(crate) struct CardSetting {
    pub(crate) subject: Subject,
    pub(crate) key: Key,
    pub(crate) wanted: Wanted,
}

impl CardSetting {
    /// Its present value, if that will not do. `None` also if the card does not have it.
    pub(crate) fn fault(&self, host: &Host) -> Option<String> {
        host.surface.read(&self.key).ok().filter(|text| !self.wanted.allows(text))
    }
}

/// All of the card of `host`, in the order in which they must be set. Err: why there is no card.
pub(crate) fn of_card(host: &Host) -> Result<Vec<CardSetting>, String> {
    use {NicItem::*, Subject::*};
    let (name, driver) = (host.interface.clone()?, host.driver());
    let item = |subject, item, wanted| {
        Some(CardSetting { subject, key: Key::Nic(name.clone(), item), wanted })
    };
    let off = |subject, which| item(subject, which, Exactly(0));
    // Both go together, and only with somebody who polls: on a virtual pair, deferring without that made 5 us into 230. The values
    // are those of the kernel's Documentation/networking/napi.rst.
    let deferring = |file: &str, value| {
        let wanted = Exactly(if host.is_polled() { value } else { 0 });
        let key = Key::file(format!("/sys/class/net/{name}/{file}"));
        Some(CardSetting { subject: Deferring, key, wanted })
    };
    let all = [
        // While it is on, igb, igc and ixgbe ignore the two directions.
        off(FlowControl, PauseAuto).filter(|_| !driver.always_negotiates_pause()),
        // sfc refuses to turn receive off while transmit is on.
        off(FlowControl, PauseTx),
        off(FlowControl, PauseRx),
        off(Energy, Eee),
        item(Rings, RingRx, AtLeast(host.ring_wanted(RingRxMax))),
        item(Rings, RingTx, AtLeast(host.ring_wanted(RingTxMax))),
        off(Coalescing, AdaptiveRx),
        off(Coalescing, AdaptiveTx),
        off(Coalescing, RxUsecs),
        off(Coalescing, TxUsecs).filter(|_| driver.sends_on_completion()),
        off(Merging, Gro),
        off(Merging, Lro),
        off(Merging, UdpGroForwarding),
        item(Checksums, RxChecksum, Exactly(1)),
        off(Tags, RxVlanOffload).filter(|_| host.needs.bypasses),
        deferring("napi_defer_hard_irqs", 2),
        deferring("gro_flush_timeout", 200_000),
    ];
    Ok(all.into_iter().flatten().collect())
}
