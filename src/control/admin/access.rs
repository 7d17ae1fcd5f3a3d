//! Who sent a request, and whether it is taken: key, rights, address, time and rate.
//!
//! Consumes datagrams; produces requests of known operators, or denials. Only a datagram that the port has not seen before
//! counts against its operator's rate. So nobody can use up that rate with captured datagrams, or have a long answer sent
//! to another address. Must not know what a request asks for.

use super::channel::{Channel, VenueKey};
use super::wire::{Datagram, Denial, Head, WINDOW_NS};
use crate::config::{OperatorConfig, Staff};
use ipnet::Ipv4Net;
use rialto_base::bucket::Bucket;
use rialto_base::counters::counters;
use rialto_base::types::Nanos;
use rialto_exchange::act::Operator;
use rialto_replay::guard::signature::{PublicKey, SIGNATURE_BYTES};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddrV4;

counters! {
    /// What arrived at the admin port.
    pub struct AdminCounters("admin") {
        received: "datagrams received",
        malformed: "datagrams dropped because of their form",
        unknown_operator: "datagrams that name no operator of the configuration",
        wrong_key: "datagrams that are not signed with the key of their operator",
        not_permitted: "signed datagrams of an operator who is revoked, or lacks the role",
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
/// Acts: each one is a command that orders wait behind, for some microseconds. A file of acts waits for each answer, so the disk
/// sets its pace.
const ACTS: (u64, u64) = (1_000, 200);
/// Answers that a stranger can cause: to repeated datagrams, and denials.
const UNPROVEN: (u64, u64) = (200, 200);

/// A rate that is full at first.
struct Rate(Bucket);

impl Rate {
    fn new((per_second, burst): (u64, u64)) -> Rate {
        Rate(Bucket::new(per_second, burst))
    }

    fn take(&mut self, now: Nanos) -> bool {
        self.0.pass(now).take(1)
    }
}

struct Account {
    config: OperatorConfig,
    public_key: Option<PublicKey>,
    /// If the configuration has the operator's secret key: the port's key for a key file that names none.
    venue_key: Option<VenueKey>,
    /// Of the last signed request. A client keeps its channel, so most requests need no X25519.
    channel: Option<Channel>,
    datagrams: Rate,
    acts: Rate,
    unproven: Rate,
    /// Time and signature of each datagram that was taken and is still inside the window, and where it came from.
    seen: BTreeMap<(Nanos, [u8; SIGNATURE_BYTES]), SocketAddrV4>,
}

/// A request that an operator has signed.
pub(super) struct Request {
    pub head: Head,
    pub body: Vec<u8>,
    pub operator: OperatorConfig,
    /// For the answer.
    pub channel: Channel,
    signature: [u8; SIGNATURE_BYTES],
    /// The same datagram came before.
    is_repeat: bool,
}

/// A request that is not taken.
pub(super) enum Stopped {
    /// It gets no answer.
    Dropped,
    /// It gets this answer, in the channel if there is one.
    Denied(Denial, Option<Box<Channel>>),
}

/// See the module's head.
pub(super) struct Access {
    accounts: BTreeMap<Operator, Account>,
    /// Of `admin.key`.
    venue_key: Option<VenueKey>,
    /// Takes the place of a key that does not exist.
    decoy: VenueKey,
    revoked: BTreeSet<Operator>,
    /// Answers to datagrams without a good signature.
    strangers: Rate,
}

impl Account {
    fn new(config: &OperatorConfig) -> Account {
        Account {
            config: config.clone(),
            public_key: config.public_key(),
            venue_key: (!config.is_public).then(|| VenueKey::new(&config.key)),
            channel: None,
            datagrams: Rate::new(DATAGRAMS),
            acts: Rate::new(ACTS),
            unproven: Rate::new(UNPROVEN),
            seen: BTreeMap::new(),
        }
    }
}

impl Access {
    pub fn new(staff: &Staff, revoked: impl IntoIterator<Item = Operator>) -> Access {
        let mut access = Access {
            accounts: BTreeMap::new(),
            venue_key: None,
            decoy: VenueKey::new(&[0; 32]),
            revoked: revoked.into_iter().collect(),
            strangers: Rate::new(UNPROVEN),
        };
        access.set_staff(staff);
        access
    }

    /// From now on these are the operators. Those who stay keep the memory of their datagrams.
    pub fn set_staff(&mut self, staff: &Staff) {
        let mut before = std::mem::take(&mut self.accounts);
        for config in &staff.operators {
            let seen = before.remove(&config.name).map(|account| account.seen).unwrap_or_default();
            self.accounts.insert(config.name, Account { seen, ..Account::new(config) });
        }
        self.venue_key = staff.key.as_ref().map(VenueKey::new);
    }

    /// From now on this person gets nothing, whatever the configuration says.
    pub fn revoke(&mut self, name: Operator) {
        self.revoked.insert(name);
    }

    /// The operator with this name, revoked or not.
    pub fn operator(&self, name: Operator) -> Option<&OperatorConfig> {
        self.accounts.get(&name).map(|account| &account.config)
    }

    /// Each operator who is not revoked, with the public key to which the requests of that person can be encrypted.
    pub fn in_office(&self) -> impl Iterator<Item = (&OperatorConfig, [u8; 32])> {
        let accounts = self.accounts.values().filter(|it| !self.revoked.contains(&it.config.name));
        accounts.filter_map(|it| {
            Some((&it.config, self.venue_key.as_ref().or(it.venue_key.as_ref())?.public()))
        })
    }

    /// Decrypts a request, and checks its signature. A stranger's datagram costs two X25519, whichever name it has: the time of
    /// the answer must not show which names exist.
    fn open(&self, datagram: &Datagram) -> Option<Request> {
        let (head, account) = (datagram.head, self.accounts.get(&datagram.head.operator));
        let known = account
            .and_then(|it| it.channel.clone())
            .filter(|it| it.ephemeral() == datagram.ephemeral);
        let keys = [self.venue_key.as_ref(), account.and_then(|it| it.venue_key.as_ref())];
        let agreed = keys.into_iter().filter_map(|key| {
            let channel = key.unwrap_or(&self.decoy).channel(datagram.ephemeral);
            key.and(channel)
        });
        let (content, channel) =
            known.into_iter().chain(agreed).find_map(|it| Some((it.open(datagram)?, it)))?;
        let ((body, signature), account) = (content.split_last_chunk()?, account?);
        account.public_key?.verifies(&channel.message(&head, body), signature).then(|| Request {
            head,
            body: body.to_vec(),
            operator: account.config.clone(),
            channel,
            signature: *signature,
            is_repeat: false,
        })
    }

    /// Checks a request, and counts one that fails. `other`: why this node would not take it from anybody.
    pub fn check(
        &mut self,
        (datagram, from): (&Datagram, SocketAddrV4),
        other: Option<Denial>,
        (now, wall): (Nanos, Nanos),
        counters: &AdminCounters,
    ) -> Result<Request, Stopped> {
        let (head, request) = (&datagram.head, self.open(datagram));
        let (request, account) = match (request, self.accounts.get_mut(&head.operator)) {
            (Some(request), Some(account)) => (request, account),
            (_, account) => {
                if account.is_some() { &counters.wrong_key } else { &counters.unknown_operator }
                    .add(1);
                let is_answered = self.strangers.take(now);
                return Err(if is_answered {
                    Stopped::Denied(Denial::Key, None)
                } else {
                    Stopped::Dropped
                });
            }
        };
        account.channel = Some(request.channel.clone());
        let allows = |network: &Ipv4Net| network.contains(from.ip());
        let (allow, seen) = (&account.config.allow, (head.time, request.signature));
        let (denial, counter) = match (other, account.seen.get(&seen)) {
            _ if self.revoked.contains(&head.operator) => {
                (Denial::Revoked, &counters.not_permitted)
            }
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
                return Ok(Request { is_repeat: true, ..request });
            }
            (None, None) if account.datagrams.take(now) => {
                account.seen.insert(seen, from);
                return Ok(request);
            }
            (None, _) => (Denial::TooFast, &counters.too_fast),
        };
        counter.add(1);
        match account.unproven.take(now) {
            true => Err(Stopped::Denied(denial, Some(Box::new(request.channel)))),
            false => Err(Stopped::Dropped),
        }
    }

    /// False when the signer may not have another act now. A repeated datagram has a rate of its own.
    pub fn take_act(&mut self, request: &Request, now: Nanos) -> bool {
        let account = self.accounts.get_mut(&request.operator.name);
        request.is_repeat || account.is_some_and(|account| account.acts.take(now))
    }

    /// Forgets the datagrams that are too old to be taken again.
    pub fn forget(&mut self, wall: Nanos) {
        for Account { seen, .. } in self.accounts.values_mut() {
            while seen.first_key_value().is_some_and(|((time, _), _)| wall.since(*time) > WINDOW_NS)
            {
                seen.pop_first();
            }
        }
    }
}
