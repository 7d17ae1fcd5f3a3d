//! What the NIC's duties count: one set, which all three write.
//!
//! Each counter has one writer, except those of datagrams through the kernel. Also sorts refused frames by what is wrong with them. Must not know how a frame is
//! judged.

use af_xdp::packet::Refused;
use rialto_base::counters::counters;

counters! {
    /// What passes the NIC.
    pub struct NicCounters("nic") {
        frames_received: "frames taken from the RX rings",
        frames_refused: "frames that are not exactly one IPv4 datagram of UDP: the sum of the next five",
        refused_length: "lengths of IP, UDP and frame that do not agree",
        refused_ip_checksum: "wrong sum of the IPv4 header",
        refused_udp_checksum: "wrong sum of the UDP datagram",
        refused_source: "senders to whom no answer can go: groups, broadcast, 0.0.0.0/8, loopback",
        refused_shape: "frames that the program should have left to the kernel",
        frames_for_other_hosts: "unicast datagrams to another Ethernet address than ours",
        frames_for_nobody: "frames to an address without a port",
        frames_crowded_out: "frames lost because their port does not read",
        frames_sent: "frames handed to the TX ring",
        frames_too_long: "frames longer than the interface takes",
        kicks: "system calls to send",
        kick_refusals: "kicks that the kernel refused or the device's queue could not take",
        wakeups: "system calls to have the driver take empty frames (copy mode asks for none)",
        wakeup_refusals: "of these, refused",
        link_down: "1 while the interface is down or without a carrier, 2 when it was removed",
        kernel_lost: "frames that the kernel lost because a queue (XDP_STATISTICS) had no room, or its socket in an overflow",
    }
}

counters! {
    /// What the card has lost since it was opened, of all its traffic.
    pub struct CardCounters("card") {
        frames_missed: "frames for which the card had no buffer",
        frames_damaged: "frames with a wrong checksum or alignment on the wire",
    }
}

counters! {
    /// Whether datagrams take the way past the kernel. Those to and from this host's own address are not counted.
    #[non_exhaustive]
    pub struct BypassCounters("bypass") {
        frames_redirected: "frames that the XDP program has redirected",
        frames_vanished: "of these, frames that no socket got and no socket counted as lost",
        frames_on_other_queues: "frames on a queue that is not read, which the program left to the kernel",
        frames_overflowed: "frames that the program left to the kernel's sockets, because the queues were nearly full",
        received_by_kernel: "other datagrams that came through the kernel's network stack",
        sent_by_kernel: "datagrams sent through the kernel, because the queues cannot reach their receiver",
        sent_unresolved: "datagrams sent through the kernel while the receiver's Ethernet address was not known",
        ahead_of_feed: "datagrams sent through the kernel before the feed's frames, because the card took none for 100 ms",
        frames_not_sent: "frames that the driver took from the TX ring and dropped",
        queues_not_polled: "queues on which busy polling has no effect",
    }
}

/// Value of [`NicCounters::link_down`] when the interface was removed. It does not come back: one that is made again is
/// another one.
pub const LINK_GONE: u64 = 2;

impl NicCounters {
    #[cold]
    pub(super) fn refused(&self, why: Refused) {
        self.frames_refused.add(1);
        let counter = match why {
            Refused::Length => &self.refused_length,
            Refused::IpChecksum => &self.refused_ip_checksum,
            Refused::UdpChecksum => &self.refused_udp_checksum,
            Refused::Source => &self.refused_source,
            Refused::Short
            | Refused::NotIpv4
            | Refused::Vlan
            | Refused::IpHeader
            | Refused::Fragment
            | Refused::NotUdp => &self.refused_shape,
        };
        counter.add(1);
    }
}
