//! Names of the host's values, and why one cannot be read or written. [`super::Surface`] reads and writes
//! them. Must not know how.

use serde::{Deserialize, Serialize};
use std::io;
use std::path::PathBuf;

/// What a network card is asked. Source: linux/ethtool.h, the command named at each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NicItem {
    /// Name of the driver (GDRVINFO).
    Driver,
    /// Receive queues in use, paired with a transmit queue or not (GCHANNELS, else GRXRINGS).
    Channels,
    /// Receive queues at most.
    ChannelsMax,
    /// The queues over which the card spreads datagrams: a list such as `2-3`, or `all` (GRXFHINDIR).
    Spread,
    /// Receive ring, descriptors (GRINGPARAM).
    RingRx,
    /// Transmit ring, descriptors.
    RingTx,
    /// Receive ring at most.
    RingRxMax,
    /// Transmit ring at most.
    RingTxMax,
    /// 1 = the receive delay adapts (GCOALESCE).
    AdaptiveRx,
    /// 1 = the transmit delay adapts.
    AdaptiveTx,
    /// Receive interrupt delay, us.
    RxUsecs,
    /// Transmit interrupt delay, us.
    TxUsecs,
    /// 1 = generic receive offload (GFEATURES `rx-gro`).
    Gro,
    /// 1 = large receive offload (`rx-lro`).
    Lro,
    /// 1 = datagrams are merged on the way (`rx-udp-gro-forwarding`).
    UdpGroForwarding,
    /// 1 = the card checks received checksums (`rx-checksum`).
    RxChecksum,
    /// Which tags the card removes from received frames: 1 for 802.1Q (`rx-vlan-hw-parse`), plus 2 for 802.1ad
    /// (`rx-vlan-stag-hw-parse`). They are one value because bnxt flips both while only one is off.
    RxVlanOffload,
    /// 1 = it sends pause frames when its ring is full (GPAUSEPARAM, rx_pause and tx_pause).
    PauseRx,
    /// 1 = it obeys pause frames.
    PauseTx,
    /// 1 = pause is negotiated with the switch, which then decides.
    PauseAuto,
    /// 1 = energy-efficient Ethernet (GEEE).
    Eee,
    /// Numbers of UDP destination port and queue of each steering rule, `9001:0 9002:0` (GRXCLSRLALL). A rule that
    /// takes only a part of a port's datagrams has a third field: their destination address, or `some`.
    SteeringRules,
    /// 1 = it stamps received packets (GTSINFO, SOF_TIMESTAMPING_RX_HARDWARE).
    HardwareTimestamps,
    /// Number of its PTP clock, -1 = none (GTSINFO).
    PtpClock,
    /// XDP features, hexadecimal (generic netlink, family netdev, linux/netdev.h).
    XdpFeatures,
    /// Fragments of a zero-copy packet at most, 0 = no zero copy.
    XdpZeroCopySegments,
    /// The kernel's transmit queues, such as `default mq fq_codel` (rtnetlink).
    Qdisc,
}

impl NicItem {
    /// Name in records, messages and fixtures.
    pub fn text(self) -> String {
        match serde_json::to_value(self) {
            Ok(serde_json::Value::String(text)) => text,
            _ => format!("{self:?}"), // a unit variant is always a text
        }
    }
}

/// Name of a value of the host.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Key {
    /// A file, absolute: `/proc/sys/vm/stat_interval`.
    File(PathBuf),
    /// A network card's value.
    Nic(String, NicItem),
}

impl Key {
    /// A file.
    pub fn file(path: impl Into<PathBuf>) -> Key {
        Key::File(path.into())
    }

    /// Whether it is one that configure may ever write: below /proc/sys, /proc/irq or /sys, without
    /// a way out of there; or a card's.
    pub fn is_setting(&self) -> bool {
        let Key::File(path) = self else { return true };
        let up = path.components().any(|part| part == std::path::Component::ParentDir);
        !up && ["/proc/sys", "/proc/irq", "/sys"].iter().any(|dir| path.starts_with(dir))
    }
}

impl std::fmt::Display for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Key::File(path) => write!(f, "{}", path.display()),
            Key::Nic(interface, item) => write!(f, "{} of {interface}", item.text()),
        }
    }
}

/// Why a value cannot be read or written.
#[derive(Debug)]
pub enum Unread {
    /// There is no such thing here: a kernel without it, a card without it.
    Absent(String),
    /// It is there and the kernel refuses.
    Refused(io::Error),
}

impl std::fmt::Display for Unread {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Unread::Absent(why) => f.write_str(why),
            Unread::Refused(error) => write!(f, "the kernel refuses it: {error}"),
        }
    }
}
