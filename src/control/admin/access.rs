//! Who sent a request, and whether it is taken: key, address, time and rate.
//!
//! Consumes datagrams; produces requests of known operators, or denials. Only a datagram that the port has not seen before
//! counts against its operator's rate. So nobody can use up that rate with captured datagrams, or have a long answer sent
//! to another address. Must not know what a request asks for.

use super::wire::{Datagram, Denial, MAC_BYTES, WINDOW_NS};
use crate::config::OperatorConfig;
use rialto_base::counters::counters;
use rialto_base::types::Nanos;
use rialto_path::gateway::Network;
use rialto_path::gateway::throttle::Bucket;
use std::collections::BTreeMap;
use std::net::SocketAddrV4;

counters! {
    /// What arrived at the admin port.
    pub struct AdminCounters("admin") {
        received: "datagrams received",
        malformed: "datagrams dropped because of their form",
        unknown_operator: "datagrams that name no operator of the configuration",
        wrong_key: "datagrams that are not signed with the key of their operator",
        wrong_address: "signed datagrams from outside the operator's allow list",
        wrong_time: "signed datagrams whose time is more than 30 s from the wall clock",
        other_day: "signed datagrams for another day or another venue",
        replayed: "copies of a signed datagram from another address, dropped",
        too_fast: "signed datagrams above the operator's rate",
        not_leader: "signed datagrams that came while this node did not lead",
        sequenced: "acts handed to the sequencer, repeats included",
        ring_full: "acts that found the ring to the sequencer full; the client repeats them",
        read_errors: "times the event log could not be read; no request is answered until it can",
        acts: "acts that the exchange has answered, except those that only show limits",
        refused: "acts that the exchange has refused",
        unknown_name: "refused acts that name an unknown symbol, firm, account or user",
    }
}

/// Tokens a second, and at once. Datagrams: a full journal is read in 6 s.
const DATAGRAMS: (u64, u64) = (2_000, 1_000);
/// Acts: each one is a command that orders wait behind.
const ACTS: (u64, u64) = (100, 200);
/// Answers that a stranger can cause: to repeated datagrams, and denials.
const UNPROVEN: (u64, u64) = (200, 200);

/// A rate that is full at first.
struct Rate(Bucket);

impl Rate {
    fn new((per_second, burst): (u64, u64)) -> Rate {
        Rate(Bucket::new(per_second, burst))
    }

    fn take(&mut self, now: Nanos) -> bool {
        self.0.pass(now);
        self.0.take(1)
    }
}

struct Account {
    config: OperatorConfig,
    datagrams: Rate,
    acts: Rate,
    unproven: Rate,
    /// Time and MAC of each datagram that was taken and is still inside the window, and where it came from.
    seen: BTreeMap<(Nanos, [u8; MAC_BYTES]), SocketAddrV4>,
}

/// The operator who has signed a request.
#[derive(Clone, Copy)]
pub(super) struct Signer {
    /// In the configuration's list.
    pub index: usize,
    /// The same datagram came before.
    is_repeat: bool,
}

/// A request that is not taken.
pub(super) enum Stopped {
    /// It gets no answer.
    Dropped,
    /// It gets this answer, signed with the key if there is one.
    Denied(Denial, Option<[u8; 32]>),
}

/// See the module's head.
pub(super) struct Access {
    accounts: Vec<Account>,
    /// Answers to datagrams without a good MAC.
    strangers: Rate,
}

impl Access {
    pub fn new(operators: &[OperatorConfig]) -> Access {
        let account = |config: &OperatorConfig| Account {
            config: config.clone(),
            datagrams: Rate::new(DATAGRAMS),
            acts: Rate::new(ACTS),
            unproven: Rate::new(UNPROVEN),
            seen: BTreeMap::new(),
        };
        Access { accounts: operators.iter().map(account).collect(), strangers: Rate::new(UNPROVEN) }
    }

    pub fn operator(&self, index: usize) -> &OperatorConfig {
        &self.accounts[index].config
    }

    /// Checks a request, and counts one that fails. `other`: why this node would not take it from anybody. One HMAC.
    pub fn check(
        &mut self,
        (request, from): (&Datagram, SocketAddrV4),
        other: Option<Denial>,
        (now, wall): (Nanos, Nanos),
        counters: &AdminCounters,
    ) -> Result<Signer, Stopped> {
        let head = &request.head;
        let index = self.accounts.iter().position(|account| account.config.name == head.operator);
        // Also for an unknown name: the time of the answer must not show which names exist.
        let is_signed = request.is_signed_with(index.map_or(&[0; 32], |at| &self.operator(at).key));
        let Some(index) = index.filter(|_| is_signed) else {
            if index.is_some() { &counters.wrong_key } else { &counters.unknown_operator }.add(1);
            let is_answered = self.strangers.take(now);
            return Err(if is_answered {
                Stopped::Denied(Denial::Key, None)
            } else {
                Stopped::Dropped
            });
        };
        let account = &mut self.accounts[index];
        let allows = |&(address, prefix): &_| Network { address, prefix }.contains(*from.ip());
        let (allow, seen) = (&account.config.allow, (head.time, *request.mac));
        let (denial, counter) = match (other, account.seen.get(&seen)) {
            _ if !allow.is_empty() && !allow.iter().any(allows) => {
                (Denial::Address, &counters.wrong_address)
            }
            _ if head.time.0.abs_diff(wall.0) > WINDOW_NS => (Denial::Time, &counters.wrong_time),
            (Some(Denial::NotLeader), _) => (Denial::NotLeader, &counters.not_leader),
            (Some(denial), _) => (denial, &counters.other_day),
            (None, Some(first)) if *first != from => {
                counters.replayed.add(1);
                return Err(Stopped::Dropped);
            }
            (None, Some(_)) if account.unproven.take(now) => {
                return Ok(Signer { index, is_repeat: true });
            }
            (None, None) if account.datagrams.take(now) => {
                account.seen.insert(seen, from);
                return Ok(Signer { index, is_repeat: false });
            }
            (None, _) => (Denial::TooFast, &counters.too_fast),
        };
        counter.add(1);
        match account.unproven.take(now) {
            true => Err(Stopped::Denied(denial, Some(account.config.key))),
            false => Err(Stopped::Dropped),
        }
    }

    /// False when the signer may not have another act now. A repeated datagram has a rate of its own.
    pub fn take_act(&mut self, signer: Signer, now: Nanos) -> bool {
        signer.is_repeat || self.accounts[signer.index].acts.take(now)
    }

    /// Forgets the datagrams that are too old to be taken again.
    pub fn forget(&mut self, wall: Nanos) {
        for Account { seen, .. } in &mut self.accounts {
            while seen.first_key_value().is_some_and(|((time, _), _)| wall.since(*time) > WINDOW_NS)
            {
                seen.pop_first();
            }
        }
    }
}
