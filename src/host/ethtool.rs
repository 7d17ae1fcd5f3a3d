//! A network card's settings by ioctl SIOCETHTOOL. Structures are arrays of 32-bit words here: every
//! field of those used is one word, as linux/ethtool.h lays them out.

use super::queues::SPREAD_OVER_ALL;
use super::value::{NicItem, Unread};
use super::{cpus, netdev};
use std::io;
use std::mem::size_of;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;

// Source: linux/sockios.h and linux/ethtool.h.
const SIOCETHTOOL: libc::c_ulong = 0x8946;
const GDRVINFO: u32 = 0x03;
const GCOALESCE: u32 = 0x0e;
const GRINGPARAM: u32 = 0x10;
const GPAUSEPARAM: u32 = 0x12;
const GSTRINGS: u32 = 0x1b;
const GRXRINGS: u32 = 0x2d;
const GRXCLSRLCNT: u32 = 0x2e;
const GRXCLSRULE: u32 = 0x2f;
const GRXCLSRLALL: u32 = 0x30;
const GSSET_INFO: u32 = 0x37;
const GRXFHINDIR: u32 = 0x38;
const GFEATURES: u32 = 0x3a;
const SFEATURES: u32 = 0x3b;
const GCHANNELS: u32 = 0x3c;
const GTSINFO: u32 = 0x41;
const GEEE: u32 = 0x44;

// Words of struct ethtool_channels.
const CHANNELS_RX_MAX: usize = 1;
const COMBINED_MAX: usize = 4;
const CHANNELS_RX: usize = 5;
const COMBINED: usize = 8;

/// Words of a structure, its command's number, and which word a setting is. The command that sets is
/// the next number.
struct Place {
    command: u32,
    words: usize,
    word: usize,
}

fn place(item: NicItem) -> Option<Place> {
    let at = |command, words, word| Some(Place { command, words, word });
    match item {
        NicItem::RingRxMax => at(GRINGPARAM, 9, 1),
        NicItem::RingTxMax => at(GRINGPARAM, 9, 4),
        NicItem::RingRx => at(GRINGPARAM, 9, 5),
        NicItem::RingTx => at(GRINGPARAM, 9, 8),
        NicItem::RxUsecs => at(GCOALESCE, 23, 1),
        NicItem::TxUsecs => at(GCOALESCE, 23, 5),
        NicItem::AdaptiveRx => at(GCOALESCE, 23, 10),
        NicItem::AdaptiveTx => at(GCOALESCE, 23, 11),
        NicItem::PauseAuto => at(GPAUSEPARAM, 4, 1),
        NicItem::PauseRx => at(GPAUSEPARAM, 4, 2),
        NicItem::PauseTx => at(GPAUSEPARAM, 4, 3),
        NicItem::Eee => at(GEEE, 10, 5),
        _ => None,
    }
}

/// The features of an item. Each is one bit of its value, the lowest first.
fn features(item: NicItem) -> Option<&'static [&'static str]> {
    match item {
        NicItem::Gro => Some(&["rx-gro"]),
        NicItem::Lro => Some(&["rx-lro"]),
        NicItem::UdpGroForwarding => Some(&["rx-udp-gro-forwarding"]),
        NicItem::RxChecksum => Some(&["rx-checksum"]),
        NicItem::RxVlanOffload => Some(&["rx-vlan-hw-parse", "rx-vlan-stag-hw-parse"]),
        _ => None,
    }
}

pub(crate) fn read(interface: &str, item: NicItem) -> Result<String, Unread> {
    let card = Card::open(interface)?;
    if let Some(place) = place(item) {
        return Ok(card.get(&place)?[place.word].to_string());
    }
    if let Some(names) = features(item) {
        let mut value = 0;
        for (bit, name) in names.iter().enumerate() {
            let feature = card.feature(name)?;
            // Tag removal that is requested can come back with the next change of any feature.
            let is_on = match item {
                NicItem::RxVlanOffload if feature.can_change => feature.active || feature.requested,
                _ => feature.active && bit == 0,
            };
            value |= u32::from(is_on) << bit;
        }
        return Ok(value.to_string());
    }
    match item {
        NicItem::Channels => card.receive_queues().map(|count| count.to_string()),
        NicItem::Spread => card.spread(),
        NicItem::ChannelsMax => {
            card.channels().map(|c| c[CHANNELS_RX_MAX].max(c[COMBINED_MAX]).to_string())
        }
        NicItem::Driver => {
            // 196 bytes: command, driver[32], version[32], ...
            let mut words = [0; 49];
            words[0] = GDRVINFO;
            card.call(&mut words)?;
            let bytes: Vec<u8> = words[1..9].iter().flat_map(|w| w.to_ne_bytes()).collect();
            Ok(c_text(&bytes))
        }
        NicItem::HardwareTimestamps => {
            const RX_HARDWARE: u32 = 1 << 2; // SOF_TIMESTAMPING_RX_HARDWARE, linux/net_tstamp.h
            Ok(u32::from(card.timestamps()?[1] & RX_HARDWARE != 0).to_string())
        }
        NicItem::PtpClock => Ok((card.timestamps()?[2] as i32).to_string()),
        NicItem::SteeringRules => card.steering(),
        NicItem::XdpFeatures => Ok(format!("{:#x}", netdev::xdp(interface)?.features)),
        NicItem::XdpZeroCopySegments => Ok(netdev::xdp(interface)?.zero_copy_segments.to_string()),
        _ => Err(Unread::Absent(format!("{} has no such value", item.text()))),
    }
}

pub(crate) fn write(interface: &str, item: NicItem, value: &str) -> Result<(), Unread> {
    if item == NicItem::Spread {
        return Card::open(interface)?.set_spread(value);
    }
    let value: u32 = value
        .parse()
        .map_err(|_| Unread::Refused(io::Error::other(format!("{value} is not a number"))))?;
    let card = Card::open(interface)?;
    if let Some(place) = place(item) {
        let mut words = card.get(&place)?;
        words[place.word] = value;
        words[0] = place.command + 1;
        return card.call(&mut words);
    }
    if item == NicItem::Channels {
        let mut words = card.channels()?;
        let which = if words[COMBINED_MAX] > 0 { COMBINED } else { CHANNELS_RX };
        words[which] = value;
        words[0] = GCHANNELS + 1;
        return card.call(&mut words);
    }
    match features(item) {
        Some(names) => card.set_features(names, value),
        None => Err(Unread::Absent(format!("{} cannot be set", item.text()))),
    }
}

struct Feature {
    index: usize,
    can_change: bool,
    requested: bool,
    active: bool,
}

/// A card and the socket that its ioctls go through.
struct Card {
    name: [libc::c_char; libc::IFNAMSIZ],
    socket: std::net::UdpSocket,
}

impl Card {
    fn open(interface: &str) -> Result<Card, Unread> {
        let mut name = [0; libc::IFNAMSIZ];
        if interface.is_empty() || interface.len() >= libc::IFNAMSIZ {
            return Err(Unread::Absent(format!("{interface:?} is not an interface name")));
        }
        for (to, from) in name.iter_mut().zip(interface.bytes()) {
            *to = from as libc::c_char;
        }
        let socket = std::net::UdpSocket::bind("0.0.0.0:0").map_err(Unread::Refused)?;
        Ok(Card { name, socket })
    }

    /// One ethtool command; `words` is its structure, the command first, and takes the answer.
    fn call(&self, words: &mut [u32]) -> Result<(), Unread> {
        // SAFETY: zeroes are a valid value of this plain C structure.
        let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
        request.ifr_name = self.name;
        request.ifr_ifru.ifru_data = words.as_mut_ptr().cast();
        // SAFETY: the request and the words behind it live through the call; callers give each
        // command as many words as its structure has, with the counts in it that bound what the
        // kernel writes.
        let result = unsafe { libc::ioctl(self.socket.as_raw_fd(), SIOCETHTOOL, &raw mut request) };
        if result >= 0 {
            return Ok(());
        }
        let error = io::Error::last_os_error();
        Err(match error.raw_os_error() {
            Some(libc::EOPNOTSUPP) => Unread::Absent("the driver does not support it".into()),
            Some(libc::ENODEV) => Unread::Absent("there is no such interface".into()),
            _ => Unread::Refused(error),
        })
    }

    fn get(&self, place: &Place) -> Result<Vec<u32>, Unread> {
        let mut words = vec![0; place.words];
        words[0] = place.command;
        self.call(&mut words)?;
        Ok(words)
    }

    fn channels(&self) -> Result<[u32; 9], Unread> {
        let mut words = [0; 9];
        words[0] = GCHANNELS;
        self.call(&mut words)?;
        Ok(words)
    }

    fn receive_queues(&self) -> Result<u32, Unread> {
        // Some drivers pair their queues (combined), others count receive queues apart.
        self.channels().map(|c| c[CHANNELS_RX] + c[COMBINED]).or_else(|_| {
            // sfc has no channels. struct ethtool_rxnfc: cmd, flow_type, data (64 bits), ...
            let mut words = [0; 48];
            words[0] = GRXRINGS;
            self.call(&mut words)?;
            Ok(words[2] + words[3])
        })
    }

    /// struct ethtool_rxfh_indir: cmd, size, then the queue for each value of the hash.
    fn indirection(&self) -> Result<Vec<u32>, Unread> {
        let mut words = vec![GRXFHINDIR, 0];
        self.call(&mut words)?;
        words.resize(2 + words[1] as usize, 0);
        self.call(&mut words)?;
        Ok(words)
    }

    fn spread(&self) -> Result<String, Unread> {
        let mut queues: Vec<usize> = self.indirection()?[2..].iter().map(|q| *q as usize).collect();
        queues.sort_unstable();
        queues.dedup();
        let is_all = queues.len() >= self.receive_queues()? as usize;
        Ok(if is_all { SPREAD_OVER_ALL.into() } else { cpus::list(&queues) })
    }

    fn set_spread(&self, value: &str) -> Result<(), Unread> {
        // A size of 0 gives the table back to the driver.
        let mut words = vec![0, 0];
        if value != SPREAD_OVER_ALL {
            let not_a_list = || Unread::Refused(io::Error::other(format!("{value} is not a list")));
            let queues = cpus::parse_list(value).ok_or_else(not_a_list)?;
            words = self.indirection()?;
            for (entry, queue) in words[2..].iter_mut().zip(queues.iter().cycle()) {
                *entry = *queue as u32;
            }
        }
        words[0] = GRXFHINDIR + 1;
        self.call(&mut words)
    }

    fn timestamps(&self) -> Result<[u32; 11], Unread> {
        let mut words = [0; 11];
        words[0] = GTSINFO;
        self.call(&mut words)?;
        Ok(words)
    }

    /// Where a feature stands in the kernel's list, and whether it is on.
    fn feature(&self, name: &str) -> Result<Feature, Unread> {
        const FEATURES: u32 = 4; // ETH_SS_FEATURES
        // cmd, reserved, mask (64 bits), then one count.
        let mut sizes = [GSSET_INFO, 0, 1 << FEATURES, 0, 0];
        self.call(&mut sizes)?;
        let count = sizes[4] as usize;
        let mut names = vec![0u32; 3 + count * 8];
        names[..3].copy_from_slice(&[GSTRINGS, FEATURES, sizes[4]]);
        self.call(&mut names)?;
        let found = names[3..].chunks(8).position(|words| {
            let bytes: Vec<u8> = words.iter().flat_map(|w| w.to_ne_bytes()).collect();
            c_text(&bytes) == name
        });
        let Some(index) = found else {
            return Err(Unread::Absent(format!("this kernel has no feature {name}")));
        };
        let blocks = count.div_ceil(32);
        let mut words = vec![0u32; 2 + blocks * 4];
        words[..2].copy_from_slice(&[GFEATURES, blocks as u32]);
        self.call(&mut words)?;
        // Each block: available, requested, active, never_changed.
        let [can_change, requested, active] =
            [0, 1, 2].map(|word| words[2 + index / 32 * 4 + word] >> (index % 32) & 1 == 1);
        Ok(Feature { index, can_change, requested, active })
    }

    /// Sets them in one call, each to its bit of `value`.
    fn set_features(&self, names: &[&str], value: u32) -> Result<(), Unread> {
        let mut all = [GSSET_INFO, 0, 1 << 4, 0, 0];
        self.call(&mut all)?;
        let blocks = (all[4] as usize).div_ceil(32);
        let mut words = vec![0u32; 2 + blocks * 2];
        words[..2].copy_from_slice(&[SFEATURES, blocks as u32]);
        for (bit, name) in names.iter().enumerate() {
            let Feature { index, .. } = self.feature(name)?;
            // Each block: valid, requested.
            words[2 + index / 32 * 2] |= 1 << (index % 32);
            words[3 + index / 32 * 2] |= (value >> bit & 1) << (index % 32);
        }
        self.call(&mut words)
    }

    /// Steering rules for UDP over IPv4: destination port and queue of each.
    fn steering(&self) -> Result<String, Unread> {
        // struct ethtool_rxnfc: cmd, flow_type, data (64 bits), rule (168 bytes), count, places.
        // The rule: flow type, header (52 bytes: addresses, source and destination port, ...),
        // extension, two masks, the queue (64 bits), its place.
        const WORDS: usize = size_of::<[u32; 48]>() / 4;
        const FLOW: usize = 4;
        const PORTS: usize = FLOW + 1 + 2;
        // Of the source address, the destination address, and both ports.
        const MASKS: usize = FLOW + 1 + (52 + 20) / 4;
        const FLOW_RSS: u32 = 0x2000_0000;
        const QUEUE: usize = (16 + 152) / 4;
        const PLACE: usize = QUEUE + 2;
        const COUNT: usize = (16 + 168) / 4;
        const UDP_V4: u32 = 2;
        let mut words = [0u32; WORDS];
        words[0] = GRXCLSRLCNT;
        self.call(&mut words)?;
        let count = words[COUNT].min(4_096) as usize;
        let mut all = vec![0u32; WORDS + count];
        all[0] = GRXCLSRLALL;
        all[COUNT] = count as u32;
        self.call(&mut all)?;
        let mut rules = Vec::new();
        for place in all.iter().skip(COUNT + 1).take(count) {
            let mut rule = [0u32; WORDS];
            rule[0] = GRXCLSRULE;
            rule[PLACE] = *place;
            self.call(&mut rule)?;
            let bytes = rule[PORTS].to_ne_bytes();
            let port = u16::from_be_bytes([bytes[2], bytes[3]]);
            let drops = rule[QUEUE..QUEUE + 2] == [u32::MAX; 2];
            if rule[FLOW] & 0xff != UDP_V4 || drops {
                continue;
            }
            let source_port = rule[MASKS + 2].to_ne_bytes()[..2] != [0; 2];
            let only = match (
                rule[MASKS] != 0 || source_port || rule[FLOW] & FLOW_RSS != 0,
                rule[MASKS + 1],
            ) {
                (false, 0) => String::new(),
                (false, u32::MAX) => format!(":{}", Ipv4Addr::from(rule[FLOW + 2].to_ne_bytes())),
                _ => ":some".into(),
            };
            rules.push(format!("{port}:{}{only}", rule[QUEUE]));
        }
        Ok(rules.join(" "))
    }
}

fn c_text(bytes: &[u8]) -> String {
    let end = bytes.iter().position(|&b| b == 0).unwrap_or(bytes.len());
    String::from_utf8_lossy(&bytes[..end]).into_owned()
}
