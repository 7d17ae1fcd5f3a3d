//! Operator: gives instructions through the real console, and promotes a node when the cluster has no leader.
//!
//! It knows only what `rialto cluster status` shows.

use crate::Dice;
use crate::plan::cluster::{CONSOLE, ClusterPlan};
use rialto_base::types::units::MS;
use rialto_control::config::{ClusterConfig, Config, Failover};
use rialto_net::{AnyPort, MemoryNetwork};
use rialto_node::cluster::view::View;
use rialto_node::cluster::{Console, Instruction, Report, Verb};
use std::net::SocketAddrV4;

/// Time between two looks at the nodes.
const LOOK_NS: u64 = 20 * MS;
/// An instruction is repeated for so long.
pub(super) const INSTRUCTION_NS: u64 = 150 * MS;

/// See the module's head.
pub(super) struct Operator {
    config: ClusterConfig,
    own: Report,
    console: Console,
    /// How long the cluster may be without a leader before the operator acts.
    patience_ns: u64,
    look_at: u64,
    led_at: u64,
    /// The instruction that is being given, and until when.
    pub instruction: Option<(Instruction, u64)>,
    /// The answers at the last look.
    reports: Vec<Report>,
}

impl Operator {
    pub(super) fn new(
        plan: &ClusterPlan,
        venue: &Config,
        network: &MemoryNetwork,
        now: u64,
    ) -> Operator {
        let mut dice = Dice::new(plan.seed, "operator");
        let config = venue.cluster.clone().expect("the plan has one");
        let port = network.bind(SocketAddrV4::new(CONSOLE, 7_000)).expect("a free port");
        Operator {
            own: Report::of_config(venue, &config),
            console: Console::new(&config, AnyPort::Memory(port), dice.draw().into()),
            config,
            patience_ns: dice.magnitude(20 * MS, 600 * MS),
            look_at: now,
            led_at: now,
            instruction: None,
            reports: Vec::new(),
        }
    }

    /// The cluster at the last look.
    pub(super) fn view(&self) -> View<'_> {
        View::new(&self.config, &self.own, &self.reports)
    }

    /// For how long it has seen no leader.
    pub(super) fn leaderless_ns(&self, now: u64) -> u64 {
        now - self.led_at
    }

    /// Returns a promotion that it has decided on.
    pub(super) fn step(&mut self, now: u64) -> Option<Instruction> {
        if now < self.look_at {
            return None;
        }
        self.look_at = now + LOOK_NS;
        self.console.poll();
        self.reports = self.console.reports();
        self.instruction.take_if(|(_, until)| now >= *until);
        let view = self.view();
        let (origin, has_leader) = (view.group.origin, view.leader.is_some());
        let is_needed =
            !has_leader && self.config.failover == Failover::Manual && self.instruction.is_none();
        let best = (is_needed && self.leaderless_ns(now) >= self.patience_ns).then(|| view.best());
        if has_leader {
            self.led_at = now;
        }
        if let Some((instruction, _)) = self.instruction {
            self.console.instruct(instruction, origin);
        }
        self.console.forget();
        self.console.ask();
        best.flatten().map(|id| Instruction { verb: Verb::Promote, id })
    }
}
