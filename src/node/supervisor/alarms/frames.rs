//! Alarms for frames that were refused or lost with AF_XDP, and for datagrams that did not take that path, each with its cause.
//!
//! Consumes the counters of NIC and card; produces log lines. Anybody on the network can send bad frames, so a cause gets
//! one line a minute at most.

use crate::topology::CARD_COUNTERS;
use rialto_base::types::Nanos;
use rialto_base::types::text::grouped;

/// The set of counters as it is called for the orders' card, the counter, and the words after its number.
#[rustfmt::skip]
const CAUSES: [(&str, &str, &str); 19] = [
    ("nic", "refused_length", "frames were refused: they are shorter than their headers say. Either the card splits long frames \
        (docs/host.md, Drivers), or a sender is broken"),
    ("nic", "refused_ip_checksum", "frames were refused: the checksum of the IP header is wrong. Check the sender and the switch"),
    ("nic", "refused_udp_checksum", "frames were refused: the UDP checksum is wrong. Check the sender and the switch"),
    ("nic", "refused_source", "frames were refused: the sender's address is one that cannot be answered"),
    ("nic", "refused_shape", "frames were refused: they are not whole UDP datagrams over IPv4"),
    ("nic", "frames_for_other_hosts", "frames were refused: they have another Ethernet address than this card. Check the sender's \
        neighbour table"),
    ("nic", "frames_for_nobody", "frames were refused: no port of the venue has their address"),
    ("nic", "frames_crowded_out", "frames were lost: the thread of their port did not read them in time"),
    ("nic", "frames_too_long", "frames were not sent: they are longer than the interface's MTU allows"),
    ("nic", "kernel_lost", "frames were lost in the kernel: the venue did not take them in time, or they are too long for its \
        memory. `rialto doctor` checks CPUs and MTU"),
    ("card", "frames_missed", "frames were lost in the card: it had no free buffer. `rialto doctor` checks its ring and the CPUs"),
    ("card", "frames_damaged", "frames were lost in the card: they were damaged on the wire. Check cable, transceiver and switch"),
    ("bypass", "frames_vanished", "frames were redirected by the XDP program and reached no socket, so brokers get no \
        answers. The likely cause is an interface that gets its frames from another one. Set network.path = \
        \"af_xdp:generic\", or put the address on the card"),
    ("bypass", "frames_on_other_queues", "frames came on a queue of the card that the venue does not read. Their senders \
        are slower than others, and lose races. Remove network.queues and restart, or steer the venue's ports to \
        its queues"),
    ("bypass", "received_by_kernel", "datagrams came through the kernel, and so later than others. Likely causes: a \
        queue that the venue does not read, a card that removes VLAN tags, another interface, or a sender whose datagrams \
        are fragmented. `rialto doctor` checks the card"),
    ("bypass", "sent_by_kernel", "datagrams left through the kernel, and so later than others. The route to their \
        receiver takes another interface or a tunnel, or has an MTU below 1,436. Or its next hop does not answer, or there are too \
        many receivers. Check `ip route get RECEIVER from VENUE` and `ip neighbour`"),
    ("bypass", "ahead_of_feed", "datagrams have left through the kernel before their public messages, because the card took \
        no frame for 100 ms. Check its flow control, and dmesg"),
    ("bypass", "frames_not_sent", "frames were not sent: the driver took them and dropped them. The interface has no link, or \
        its queue was full. Check `ip -s link` and dmesg"),
    ("bypass", "queues_not_polled", "queues cannot be polled, because their driver does not support it in this mode. With \
        deferred interrupts their frames wait for a timer. Remove network.busy_poll, and run `rialto configure init`"),
];

/// Between two lines about one cause.
const PAUSE_NS: u64 = 60_000_000_000;

/// For each card and cause: the count at its last line, and when that was.
#[derive(Default)]
pub(super) struct LostFrames([[(u64, Option<Nanos>); CAUSES.len()]; CARD_COUNTERS.len()]);

impl LostFrames {
    /// The lines that are due. `count` gives the value of an agent's counter.
    pub(super) fn look(&mut self, count: impl Fn(&str, &str) -> u64, now: Nanos) -> Vec<String> {
        let mut lines = Vec::new();
        let causes = CARD_COUNTERS.into_iter().flat_map(|names| {
            let at = |set| {
                CARD_COUNTERS[0]
                    .iter()
                    .position(|name| *name == set)
                    .expect("a set of the orders' card")
            };
            CAUSES.map(|(set, counter, what)| (names[at(set)], counter, what))
        });
        for ((agent, counter, what), (told, at)) in causes.zip(self.0.as_flattened_mut()) {
            let count = count(agent, counter);
            if count < *told {
                (*told, *at) = (0, None); // another day
            }
            if count > *told && at.is_none_or(|at| now < at || now.since(at) >= PAUSE_NS) {
                let more = grouped(count - *told);
                lines.push(format!("{more} {what} (agents.{agent}.{counter} in status.json)"));
                (*told, *at) = (count, Some(now));
            }
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rialto_base::counters::CounterSet;
    use rialto_net::xdp::{BypassCounters, CardCounters, NicCounters};

    #[test]
    fn each_cause_is_a_counter() {
        let sets: [&dyn CounterSet; 3] =
            [&NicCounters::default(), &CardCounters::default(), &BypassCounters::default()];
        for (agent, counter, _) in CAUSES {
            assert!(sets.iter().any(|set| set.agent() == agent && set.help(counter).is_some()));
        }
    }

    #[test]
    fn a_cause_is_told_at_once_and_then_once_a_minute_with_all_since() {
        let mut lost = LostFrames::default();
        let mut look = |refused, missed, second: u64| {
            let count = |agent: &str, counter: &str| match (agent, counter) {
                ("nic", "refused_length") => refused,
                ("card", "frames_missed") => missed,
                _ => 0,
            };
            let lines = lost.look(count, Nanos(second * 1_000_000_000));
            lines.iter().map(|line| line.split(':').next().unwrap().to_owned()).collect::<Vec<_>>()
        };
        assert!(look(0, 0, 1).is_empty());
        assert_eq!(look(56, 0, 2), ["56 frames were refused"]);
        assert_eq!(look(60, 3, 3), ["3 frames were lost in the card"]);
        assert_eq!(look(70, 3, 62), ["14 frames were refused"]);
        assert_eq!(look(2, 0, 63), ["2 frames were refused"], "the next day counts from 0");
    }
}
