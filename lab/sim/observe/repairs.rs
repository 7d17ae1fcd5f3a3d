//! Repairs: what the repair service answers (feed.md, Rules for a subscriber 4 to 7): one packet for a
//! request, with as many messages as were asked for, exist and fit, within the bytes per second of each
//! client and of all, and only to those of `feed.allow`. A request that finds room to wait is answered, however low its host's
//! budget is: the host gets answers without a pause until it is that request's turn. The service must have a message
//! once it has been idle after that message left.
//!
//! Consumes requests as they were taken from the port and answers as they left, in order of time;
//! produces what contradicts.

use super::bytes::Head;
use super::rate::RateBound;
use super::{Faults, Sent};
use crate::{OUTSIDER, REPAIR};
use rialto_base::limits::{Limit, Limits};
use rialto_base::types::Nanos;
use std::collections::{BTreeMap, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};

/// Who answers.
pub const AGENT: &str = "retransmitter";
/// Longest packet.
const PACKET_BYTES: u64 = 1_400;
/// All clients together, bytes per second and at once.
const ALL: (u64, u64) = (40_000_000, 400_000);
/// A host whose request waits gets an answer within so long.
const SLACK_NS: u64 = 60_000_000;
/// A request may be dropped when it has waited for so long, and surely is after the second time.
const WAITS_NS: (u64, u64) = (1_000_000_000, 10_000_000_000);
/// Requests for one number whose counts are remembered.
const COUNTS_MAX: usize = 256;

/// A request that must be answered.
struct Owed {
    /// Last message that could be repaired.
    exists: u64,
    since: Nanos,
}

/// One address.
struct Host {
    bytes: RateBound,
    answered: Nanos,
    /// The requests that may be waiting, by port and first message, and when each came last.
    open: BTreeMap<(u16, u64), Nanos>,
    /// When old ones were removed from them.
    pruned: Nanos,
}

/// The repair service of a day.
pub struct Repairs {
    /// Bytes per second of a client.
    per_second: u64,
    /// Requests of one host for which the service surely has room.
    requests_max: usize,
    clients: BTreeMap<Ipv4Addr, Host>,
    all: RateBound,
    /// How many messages anybody asked for from a number on, the last few times and at most.
    asked: BTreeMap<(SocketAddrV4, u64), (VecDeque<u16>, u16)>,
    /// By sender and first message.
    owed: BTreeMap<(SocketAddrV4, u64), Owed>,
    /// The last message that the service must have.
    exists: u64,
}

impl Repairs {
    /// Nobody asked yet.
    pub fn new(per_second: u64, limits: &Limits) -> Repairs {
        Repairs {
            per_second,
            requests_max: limits.get(Limit::RepairRequests).min(limits.get(Limit::RepairPorts)),
            clients: BTreeMap::new(),
            all: RateBound::new(ALL.0, ALL.1),
            asked: BTreeMap::new(),
            owed: BTreeMap::new(),
            exists: 0,
        }
    }

    /// The exchange comes up again, and has counted nothing.
    pub fn up(&mut self) {
        self.exists = 0;
        self.clients.clear();
        self.owed.clear();
        self.all = RateBound::new(ALL.0, ALL.1);
    }

    fn client(&mut self, ip: Ipv4Addr, at: Nanos) -> &mut Host {
        let bytes = RateBound::new(self.per_second, self.per_second / 8);
        self.clients.entry(ip).or_insert_with(|| Host {
            bytes,
            answered: Nanos(0),
            open: BTreeMap::new(),
            pruned: at,
        })
    }

    /// The service has nothing to do, and the messages up to `left` have left.
    pub fn caught_up(&mut self, left: u64) {
        self.exists = left;
    }

    /// A request of this feed was taken from the port.
    pub fn asked(&mut self, from: SocketAddrV4, head: &Head, at: Nanos) {
        let (first, count, exists) = (head.sequence, head.count, self.exists);
        let (counts, most) = self.asked.entry((from, first)).or_default();
        if counts.len() == COUNTS_MAX {
            counts.pop_front();
        }
        counts.push_back(count);
        *most = count.max(*most);
        // To itself, a group or nobody it says nothing, whoever wrote that into the sender's place.
        let ip = from.ip();
        let nobody = ip.is_multicast() || ip.is_broadcast() || ip.is_unspecified();
        if nobody || from.port() == 0 || from == REPAIR || *ip == OUTSIDER {
            self.asked.remove(&(from, first));
            return;
        }
        let host = self.client(*ip, at);
        if at.since(host.pruned) > WAITS_NS.0 {
            host.open.retain(|_, came| at.since(*came) <= WAITS_NS.1);
            host.pruned = at;
        }
        host.open.insert((from.port(), first), at);
        let has_room = host.open.len() <= self.requests_max;
        if count > 0 && (1..=exists).contains(&first) && has_room {
            self.owed.entry((from, first)).or_insert(Owed { exists, since: at });
        }
    }

    /// An answer left: `blocks` messages from `head.sequence` on. `next`: bytes of the message behind
    /// them.
    pub fn answered(
        &mut self,
        sent: &Sent,
        head: &Head,
        blocks: usize,
        next: Option<usize>,
        faults: &mut Faults,
    ) {
        let (to, first, bytes) = (sent.peer, head.sequence, sent.bytes.len());
        let asked = self.asked.get(&(to, first));
        if asked.is_none_or(|asked| blocks > asked.1 as usize) {
            let what = format!("{to} got {blocks} from {first}");
            faults.at("more was repaired than was asked for", what, sent.at);
        }
        let few = asked.is_some_and(|asked| asked.0.iter().all(|&count| blocks < count as usize));
        if let Some(owed) = self.owed.remove(&(to, first))
            && few
            && faults.calm.during(sent.at, sent.at)
            && first + blocks as u64 <= owed.exists
            && next.is_some_and(|next| bytes + 2 + next <= PACKET_BYTES as usize)
        {
            let what = format!("{to} got {blocks} from {first}, {bytes} bytes");
            faults.at("less was repaired than fits", what, sent.at);
        }
        let is_within_all = self.all.count(sent.at, bytes as u64);
        let host = self.client(*to.ip(), sent.at);
        if !host.bytes.count(sent.at, bytes as u64) || !is_within_all {
            faults.at("repaired beyond the rate", format!("{to}, or all together"), sent.at);
        }
        host.open.remove(&(to.port(), first));
        host.answered = sent.at;
    }

    /// Judges up to `now` what was never answered.
    pub fn until(&mut self, now: Nanos, faults: &mut Faults) {
        self.owed.retain(|(from, first), owed| {
            let answered = self.clients.get(from.ip()).map_or(Nanos(0), |host| host.answered);
            let since = owed.since.max(answered);
            let due = since.plus(SLACK_NS);
            let may_be_dropped = due.since(owed.since) > WAITS_NS.0;
            if now > due && !may_be_dropped && faults.calm.during(since, due) {
                faults.at(
                    "a request for repair was not answered",
                    format!("{from}: from {first}"),
                    now,
                );
            }
            now <= due
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_has_an_eighth_at_once_and_the_rate_then() {
        let (mut repairs, mut faults) =
            (Repairs::new(112_000, &Limits::PRODUCT), Faults::default());
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 2, 0, 1), 7);
        let local = peer;
        let mut answer = |first: u64, at: u64, faults: &mut Faults| {
            let head = Head { session: [b' '; 10], sequence: first, count: 1 };
            repairs.asked(peer, &head, Nanos(at));
            let sent = Sent { at: Nanos(at), local, peer, bytes: vec![0; 1_400], archived: 0 };
            repairs.answered(&sent, &head, 1, None, faults);
            faults.found.len()
        };
        for first in 1..=10 {
            assert_eq!(answer(first, 5, &mut faults), 0);
        }
        assert_eq!(answer(11, 5, &mut faults), 1, "14,000 bytes are gone");
        assert_eq!(answer(12, 5 + 12_500_000, &mut faults), 1, "1,400 bytes came back");
        assert_eq!(answer(13, 5 + 12_500_001, &mut faults), 2);
    }

    #[test]
    fn a_request_may_wait_while_its_host_gets_answers_and_an_outsider_gets_none() {
        let (mut repairs, mut faults) =
            (Repairs::new(1_000_000, &Limits::PRODUCT), Faults::default());
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 2, 0, 1), 7);
        let head = |sequence| Head { session: [b' '; 10], sequence, count: 1 };
        let ms = |ms: u64| Nanos(ms * 1_000_000);
        let sent = |peer, at| Sent { at, local: peer, peer, bytes: vec![0; 56], archived: 0 };
        repairs.caught_up(9);
        (1..=3).for_each(|first| repairs.asked(peer, &head(first), ms(0)));
        for first in 1..=2 {
            repairs.answered(&sent(peer, ms(50 * first)), &head(first), 1, None, &mut faults);
            repairs.until(ms(50 * first + 49), &mut faults);
        }
        assert!(faults.found.is_empty());
        repairs.until(ms(161), &mut faults);
        let outsider = SocketAddrV4::new(OUTSIDER, 7);
        repairs.asked(outsider, &head(1), ms(200));
        repairs.answered(&sent(outsider, ms(200)), &head(1), 1, None, &mut faults);
        let rules = Vec::from_iter(faults.found.iter().map(|fault| fault.rule));
        assert_eq!(
            rules,
            ["a request for repair was not answered", "more was repaired than was asked for"]
        );
    }

    #[test]
    fn silence_and_half_an_answer_show() {
        let (mut repairs, mut faults) =
            (Repairs::new(1_000_000, &Limits::PRODUCT), Faults::default());
        let peer = SocketAddrV4::new(Ipv4Addr::new(10, 2, 0, 1), 7);
        let head = |sequence, count| Head { session: [b' '; 10], sequence, count };
        let ms = |ms: u64| Nanos(ms * 1_000_000);
        // While it reads the log after a start, nothing is owed yet.
        repairs.asked(peer, &head(5, 2), ms(19));
        repairs.caught_up(9);
        repairs.asked(peer, &head(3, 2), ms(20));
        repairs.asked(peer, &head(10, 2), ms(20));
        let sent = |len| Sent {
            at: Nanos(20_000_001),
            local: peer,
            peer,
            bytes: vec![0; len],
            archived: 0,
        };
        repairs.answered(&sent(1_380), &head(3, 1), 1, Some(36), &mut faults);
        assert!(faults.found.is_empty(), "the second would not fit");
        repairs.asked(peer, &head(3, 2), ms(21));
        repairs.answered(&sent(56), &head(3, 1), 1, Some(36), &mut faults);
        assert_eq!(faults.found[0].rule, "less was repaired than fits");
        repairs.asked(peer, &head(4, 1), ms(22));
        repairs.until(ms(23).plus(SLACK_NS), &mut faults);
        assert_eq!(faults.found[1].rule, "a request for repair was not answered");
        assert_eq!(faults.found.len(), 2, "10 does not exist");
    }
}
