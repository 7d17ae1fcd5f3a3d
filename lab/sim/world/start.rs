//! A start of the exchange, and everything that may come of it.
//!
//! Consumes the configuration, the host and the network; produces a life of the process that serves, a death on
//! the way, or a refusal, to which an operator does what he should. Must not know how threads are stepped.

use super::Machine;
use super::clock::ProcessClock;
use super::exchange::{Death, Exchange};
use crate::{Happening, When};
use rialto_base::clock::Clock;
use rialto_base::types::units::MS;
use rialto_base::types::*;
use rialto_control::config::Durability;
use rialto_net::AnyPort;
use rialto_node::StartError;
use rialto_node::topology::{Joining, Ports, Surroundings, assemble, gateway_buffer_bytes};
use rialto_path::engine::EngineError;
use rialto_path::gateway::Entropy;
use rialto_replay::replay::ReplayError;
use rialto_store::{LogIndex, Packer, ReadError, StoreError};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

impl Machine<'_> {
    /// Starts the process. A node first joins its cluster.
    pub(super) fn start(&mut self) {
        if self.node.is_some() { self.join() } else { self.start_exchange() }
    }

    /// The start of a machine alone.
    pub(super) fn start_exchange(&mut self) {
        let begun = self.now.wrapping_add_signed(self.wall_ns);
        self.open_day(ProcessClock::new(self.now, self.wall_ns), Nanos(begun), None);
    }

    /// Opens the day by `clock`, with everything that may come of it. The start takes the time since `begun`, so that the process's
    /// clock is not ahead of the world's afterwards. A node has `joined` its cluster.
    pub(super) fn open_day(&mut self, clock: ProcessClock, begun: Nanos, joined: Option<Joining>) {
        self.lives_begun += 1;
        let doomed = self.crash_start.take();
        self.aim_crash(doomed.map(|(operation, ..)| operation));
        let (network, config) = (&self.network, &self.config);
        let bind = || -> std::io::Result<Ports> {
            let gateway = network.bind(config.gateway.listen)?.timed();
            Ok(Ports {
                gateway: AnyPort::Memory(gateway.with_receive_buffer(gateway_buffer_bytes(config))),
                feed: AnyPort::Memory(network.multicast_sender(config.feed.interface)?),
                repair: AnyPort::Memory(network.bind(config.feed.repair)?),
            })
        };
        let ports = match bind() {
            Ok(ports) => ports,
            Err(error) => return self.violate("the simulated network", error.to_string()),
        };
        let surroundings = Surroundings {
            clock: clock.clone(),
            storage: self.host.storage(),
            hot: self.host.hot(),
            ports,
            entropy: Entropy::seeded(self.chance.draw()),
        };
        let result = catch_unwind(AssertUnwindSafe(|| match joined {
            Some(node) => node.assemble(config, surroundings),
            None => assemble(config, surroundings),
        }));
        let stall = self.host.take_stall_ns();
        // Who died while he started cannot say any more how far he had archived.
        let archived = match &result {
            Ok(Ok(assembly)) => assembly.day.control().archived(LogIndex::Command).seq,
            _ => Seq(u64::MAX),
        };
        self.show_datagrams(archived);
        let took = clock.now().since(begun) + stall;
        match result {
            Ok(Ok(mut assembly)) => {
                self.aim_crash(None);
                let port = |at| self.network.bind(at).expect("the process before has gone");
                let admin = assembly.admin.take().zip(self.config.admin.as_ref());
                let admin = admin.map(|(service, admin)| service.at(port(admin.listen)));
                let mut exchange = Exchange::new(assembly, &self.placement, clock, self.wall_ns);
                admin.into_iter().for_each(|admin| exchange.add_thread(Box::new(admin)));
                if self.config.pack {
                    exchange.add_thread(Box::new(Packer::new(&exchange.day, || {})));
                }
                self.serve(exchange, took);
            }
            Ok(Err(error)) => {
                self.host.kill();
                self.aim_crash(None);
                self.refused(error);
            }
            Err(payload) => match Death::of(payload) {
                Death::Simulated => {
                    let (_, down_ns, power) = doomed.unwrap_or((0, MS, false));
                    self.power_fails = power;
                    self.counts.crashes_in_recovery += u64::from(!power);
                    self.note(|_| "dies while it starts".into());
                    self.die(down_ns, Happening::Crashed);
                }
                Death::Panic(text) => {
                    self.violate("an agent panicked", format!("while starting: {text}"));
                    self.die(MS, Happening::Crashed);
                }
            },
        }
    }

    fn serve(&mut self, mut exchange: Exchange, took: u64) {
        match &mut self.node {
            Some(node) => node.begin_day(&mut exchange, self.now + took),
            None => {
                self.now += took;
                exchange.facts.ready = Nanos(self.now.wrapping_add_signed(exchange.offset_ns));
            }
        }
        let facts = &exchange.facts;
        self.counts.starts += 1;
        self.counts.tails_cut += u64::from(facts.cut.is_some());
        let from_snapshot = facts.snapshot.0 > 0;
        self.counts.snapshots_used += u64::from(from_snapshot);
        let (day, commands) = (facts.day.clone(), facts.commands);
        if self.days.last() != Some(&day) {
            self.counts.days_rolled += u64::from(facts.carried_from.is_some());
            if incarnation_of(&day) > b'A' && !self.given_up && self.node.is_none() {
                self.violate("a day began anew without an operator's word", format!("{day:?}"));
            }
            self.days.push(day.clone());
        }
        self.given_up = false;
        self.power_was_away = false;
        // What must happen within some time is asked of one process. No look may have fallen between the two.
        (self.over_looks, self.cramped_since) = (0, None);
        self.waits.since = self.now;
        self.exchange = Some(exchange);
        self.check_drill();
        self.mix(0x5EA7 ^ commands << 16);
        if let Some(damage) = self.damage.take() {
            self.host.mend(&damage);
            // Behind a snapshot nobody reads it; the observers must not trip over it.
            if !from_snapshot {
                self.violate("a start with damaged confirmed bytes", format!("{damage:?}"));
            }
        }
        let begun = Nanos(self.now - took);
        self.tell(Happening::Up { day, commands, begun });
        self.check_tails();
        self.check_given_back();
        self.check_snapshots_taken();
        self.check_confirmed();
        self.check(When::AfterStart);
    }

    /// A day may lack what level `memory` had acknowledged: the power was away, and its archive is not
    /// known to have everything (store.md, Recovery 8).
    fn may_lack_records(&self, day: &Path) -> bool {
        self.power_was_away
            && self.plan.durability == Durability::Memory
            && self.host.look(&day.join("sealed")).is_none()
    }

    /// A refused start: what an operator would do.
    pub(super) fn refused(&mut self, error: StartError) {
        self.note(|_| format!("start refused: {error}"));
        self.mix(0x0EF5);
        self.start_at = self.now + 100 * MS;
        match &error {
            StartError::MemoryLost { day, wanted } if self.may_lack_records(day) => {
                self.counts.incarnations += 1;
                self.given_up = true;
                // Nobody takes it out again: it stands there on later days.
                let next = *wanted as u8;
                if next > b'Z' {
                    return self.violate("the world", "out of incarnations".into());
                }
                self.config = super::operator::config(self.plan, next);
                // Nobody serves from that day any more.
                if let Some(damage) = self.damage.take() {
                    self.host.mend(&damage);
                }
                let stands_before = self.stands_before(day);
                self.tell(Happening::MemoryLost { day: day.clone(), stands_before });
            }
            StartError::BetweenDays { .. } => {}
            _ if self.host.is_troubled() && is_of_storage(&error) => {
                self.counts.starts_put_off += 1;
            }
            // By recovery or, behind a snapshot, by whoever reads the record.
            _ if self.damage.as_ref().is_some_and(|damage| damage.is_named(&error)) => {
                self.counts.damages_refused += 1;
                if let Some(damage) = self.damage.take() {
                    self.host.mend(&damage);
                }
            }
            _ => self.violate("a start was refused", error.to_string()),
        }
    }
}

/// True when a start gave up on what the storage refused it.
pub(super) fn is_of_storage(error: &StartError) -> bool {
    match error {
        StartError::Store(cause) => matches!(cause, StoreError::Io { .. }),
        StartError::Read(ReadError::Open(cause)) => matches!(**cause, StoreError::Io { .. }),
        StartError::EndedDay { cause, .. } => !matches!(
            cause,
            ReplayError::Store(StoreError::Damaged { .. })
                | ReplayError::Read(ReadError::Damaged { .. })
        ),
        StartError::Archive(_) | StartError::Guard(_) | StartError::FirstRecord(_) => true,
        // The archive, which would make room, takes nothing.
        StartError::Engine(EngineError::NoRoom { .. }) => true,
        _ => false,
    }
}

/// `2025-01-02` -> A, `2025-01-02-B` -> B.
fn incarnation_of(day: &Path) -> u8 {
    let name = day.file_name().unwrap_or_default().as_encoded_bytes();
    name.get(11).copied().unwrap_or(b'A')
}
