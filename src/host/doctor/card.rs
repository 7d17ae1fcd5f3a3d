//! The cards of a [`Host`]: an interface is one card, or a bond of several. What each reports, for the decisions of `driver`
//! and `queues`.

use super::{Host, Row};
use crate::cpus;
use crate::driver::Driver;
use crate::queues::Queues;
use crate::surface::NicItem;
use rialto_net::xdp::{PathWish, RECEIVE_FRAMES, packet_memory_bytes};

impl<'a> Host<'a> {
    /// The host as seen for each member of its interface. None unless that is a bond, a team or a bridge.
    pub(crate) fn members(&self) -> Vec<Host<'a>> {
        let Ok(name) = &self.interface else { return Vec::new() };
        let entries = self.surface.names(format!("/sys/class/net/{name}").as_ref());
        let lower = entries.iter().filter_map(|entry| entry.strip_prefix("lower_"));
        lower
            .filter(|member| self.surface.exists(&format!("/sys/class/net/{member}/master")))
            .map(|member| Host { interface: Ok(member.into()), is_member: true, ..self.clone() })
            .collect()
    }

    /// The host as seen for each card of its interface: the members, or else the interface itself.
    pub(crate) fn cards(&self) -> Vec<Host<'a>> {
        let members = self.members();
        if members.is_empty() { vec![self.clone()] } else { members }
    }

    /// The cards of the orders, of Raft and of the lines, each once.
    pub(crate) fn all_cards(&self) -> Vec<Host<'a>> {
        let others = self.others().into_iter().filter(|(_, is_new)| *is_new);
        self.cards().into_iter().chain(others.flat_map(|(other, _)| other.cards())).collect()
    }

    /// The `rows` of each of its cards. Those of a member have its name.
    pub(super) fn of_each_card(&self, rows: impl Fn(&Host) -> Vec<Row>) -> Vec<Row> {
        let named = |card: &Host, row: Row| match &card.interface {
            Ok(name) if card.is_member => Row { name: format!("{name}: {}", row.name), ..row },
            _ => row,
        };
        let cards = self.cards();
        cards
            .iter()
            .flat_map(|card| rows(card).into_iter().map(move |row| named(card, row)))
            .collect()
    }

    /// A number of the card, or why there is none.
    pub(crate) fn card_number(&self, item: NicItem) -> Result<u64, String> {
        let text = self.card(item)?;
        text.parse().map_err(|_| format!("{text:?} is not a number"))
    }

    pub(crate) fn driver(&self) -> Driver {
        let name = self.card(NicItem::Driver).unwrap_or_default();
        Driver { name, kernel: self.machine.kernel_version() }
    }

    /// False for a virtual interface, such as one of a veth pair.
    pub(crate) fn is_device(&self) -> bool {
        let has_device = |name| self.surface.exists(&format!("/sys/class/net/{name}/device"));
        self.interface.as_ref().is_ok_and(has_device)
    }

    /// Whether the venue asks to poll this card, and that works. On a bond it has the generic mode, where it does not.
    pub(crate) fn is_polled(&self) -> bool {
        self.needs.polls_card
            && self.is_device()
            && !self.is_member
            && self.driver().can_be_polled(self.needs.path)
    }

    /// The card's transmit queues, as [`NicItem::Qdisc`]. Err: why they do not matter, or cannot be read.
    pub(crate) fn qdisc(&self) -> Result<String, String> {
        match self.needs.path.allows_udp() {
            true => self.card(NicItem::Qdisc),
            false => Err("AF_XDP sends past the kernel's queue".into()),
        }
    }

    /// The card's receive queues. Err: why they do not matter, or cannot be read.
    pub(crate) fn queues(&self) -> Result<Queues, String> {
        if self.needs.path == PathWish::Udp {
            return Err("the configured path is UDP sockets: the kernel reads all queues".into());
        }
        if self.needs.ports.is_empty() {
            return Err("this card only sends".into());
        }
        let rules = self.card(NicItem::SteeringRules).unwrap_or_default();
        let own = self.needs.listen.to_string();
        // The queues of the rules for `port` that take all of the venue's datagrams, or of those that take some.
        let steered = |port: &u16, is_whole: bool| -> Vec<usize> {
            let rules = rules.split_whitespace().map(|rule| Vec::from_iter(rule.split(':')));
            let rules = rules.filter(|rule| rule[0].parse() == Ok(*port));
            let rules = rules.filter(|rule| match rule.get(2) {
                Some(&"some") => !is_whole,
                address => is_whole && address.is_none_or(|address| **address == own),
            });
            rules.filter_map(|rule| rule.get(1)?.parse().ok()).collect()
        };
        let ports = self.needs.ports.iter();
        Ok(Queues {
            count: self.card_number(NicItem::Channels)? as usize,
            spread: self.card(NicItem::Spread).ok().and_then(|list| cpus::parse_list(&list)),
            steered: ports.clone().map(|port| steered(port, true)).collect(),
            partly_steered: ports.flat_map(|port| steered(port, false)).collect(),
            read: self.needs.queues.clone(),
        })
    }

    /// How many queues `configure` gives the card. Err: why it leaves them as they are.
    pub(crate) fn channels_wanted(&self) -> Result<u64, String> {
        let wanted = self.queues()?.count_wanted() as u64;
        let device = format!("/sys/class/net/{}/device", self.interface.clone()?);
        let is_wanted = self.card_number(NicItem::Channels) == Ok(wanted);
        if !is_wanted
            && self.driver().name == "ice"
            && self.surface.exists(&format!("{device}/infiniband"))
        {
            return Err("ice keeps its queues while the module irdma is loaded".into());
        }
        match self.card_number(NicItem::ChannelsMax)? {
            most if most < wanted => {
                Err(format!("network.queues needs {wanted} queues, and the card can have {most}"))
            }
            _ => Ok(wanted),
        }
    }

    /// Entries that the ring with this maximum should have: 20 ms at peak, or all that the card can.
    pub(crate) fn ring_wanted(&self, most: NicItem) -> u64 {
        u64::from(RECEIVE_FRAMES).min(self.card_number(most).unwrap_or(u64::MAX))
    }

    /// Bytes of the frames of each interface that may use AF_XDP, with the rings that `configure` sets. At most: interfaces on
    /// one card share its frames. `is_configured`: also with the queues that it sets.
    pub(crate) fn packet_memory(&self, is_configured: bool) -> impl Iterator<Item = u64> {
        let count = move |card: &Host| {
            let wanted = card.channels_wanted().ok().filter(|_| is_configured);
            wanted.or(card.card_number(NicItem::Channels).ok())
        };
        let hosts = [self.clone()].into_iter().chain(self.others().into_iter().map(|(it, _)| it));
        hosts.filter(|host| host.needs.path != PathWish::Udp).map(move |host| {
            let cards = host.cards();
            let all = || cards.iter().filter_map(count).max();
            let queues = host.needs.queues.as_ref().map(|read| read.len() as u64).or_else(all);
            let ring = host.card_number(NicItem::RingRx).ok();
            let ring = ring.map(|ring| ring.max(host.ring_wanted(NicItem::RingRxMax)) as u32);
            packet_memory_bytes(queues.unwrap_or(1), ring)
        })
    }

    /// The numbers of the card's interrupts, ascending; none for a virtual interface.
    pub(crate) fn card_interrupts(&self) -> Vec<u32> {
        let Ok(name) = &self.interface else { return Vec::new() };
        // virtio: the interrupts belong to the PCI function above it.
        let names = ["msi_irqs", "../msi_irqs"]
            .map(|dir| self.surface.names(format!("/sys/class/net/{name}/device/{dir}").as_ref()));
        let names = names.into_iter().find(|names| !names.is_empty()).unwrap_or_default();
        let mut numbers: Vec<u32> = names.iter().filter_map(|name| name.parse().ok()).collect();
        numbers.sort_unstable();
        numbers
    }

    /// The interrupts that belong on `host.card_cpus`; none without that key.
    pub(crate) fn interrupts_for_card_cpus(&self) -> Vec<u32> {
        if self.needs.card_cpus.is_empty() {
            return Vec::new();
        }
        self.all_cards().iter().flat_map(Host::card_interrupts).collect()
    }
}
