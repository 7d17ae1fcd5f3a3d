//! `rialto doctor`: every demand of the venue on its host, held against what the host is.
//!
//! Consumes a [`Surface`], facts of the [`Machine`] and the [`Needs`] of a configuration; produces
//! rows. Changes nothing. What cannot be read is said to be unreadable, and why; nothing is guessed.
//!
//! *fail*: the exchange as configured will not start, or breaks a promise of its configuration.
//! *warn*: it works, slower or with more jitter.

mod card;
mod cpu;
mod interrupts;
mod kernel;
mod load;
mod memory;
mod network;
mod nic;
mod row;
mod time;

pub(super) use cpu::IDLE_EXIT_US_MAX;
pub use memory::size;
pub use row::{Report, Row, State};

use super::cpus;
use super::machine::Machine;
use super::memory_node::preferred_node;
use super::needs::{HostOptions, Needs};
use super::surface::{Key, Live, NicItem, Surface, has_transparent_pages};
use rialto_control::config::Config;
use std::net::Ipv4Addr;

/// A host as seen for one configuration: what doctor and configure look at.
#[derive(Clone)]
pub struct Host<'a> {
    pub(super) surface: &'a dyn Surface,
    pub(super) machine: &'a Machine,
    pub(super) needs: &'a Needs,
    /// CPUs online, ascending; empty when the host does not say.
    pub(super) online: Vec<usize>,
    /// The card of [`Needs::listen`], or why there is none to look at.
    pub(super) interface: Result<String, String>,
    /// The interface that has the address: the card, or a VLAN on it.
    pub(super) addressed: Result<String, String>,
    /// `interface` is a member of a bond.
    pub(super) is_member: bool,
}

impl<'a> Host<'a> {
    /// Looks which CPUs are online and which interface is the venue's.
    pub fn new(surface: &'a dyn Surface, machine: &'a Machine, needs: &'a Needs) -> Host<'a> {
        let online = surface.text("/sys/devices/system/cpu/online").ok();
        let online = online.and_then(|text| cpus::parse_list(&text)).unwrap_or_default();
        let (interface, addressed) = (Err(String::new()), Err(String::new()));
        let mut host =
            Host { surface, machine, needs, online, interface, addressed, is_member: false };
        host.addressed = host.find_interface();
        host.interface =
            host.addressed.clone().map(|name| host.card_of_vlan(&name).unwrap_or(name));
        host
    }

    /// The host as seen for each of [`Needs::others`]. True: its card is not that of the orders, nor that of an earlier one.
    pub(super) fn others(&self) -> Vec<(Host<'a>, bool)> {
        let mut all: Vec<(Host, bool)> = Vec::new();
        for needs in &self.needs.others {
            let other = Host::new(self.surface, self.machine, needs);
            let differs = |host: &Host| host.interface != other.interface;
            let is_new = other.interface.is_ok()
                && differs(self)
                && all.iter().all(|(host, _)| differs(host));
            all.push((other, is_new));
        }
        all
    }

    /// Asks the surface and not the kernel, so that tests can have VLANs.
    fn card_of_vlan(&self, name: &str) -> Option<String> {
        let dir = format!("/sys/class/net/{name}");
        self.surface
            .text(&format!("{dir}/uevent"))
            .ok()?
            .lines()
            .find(|line| *line == "DEVTYPE=vlan")?;
        self.surface
            .names(dir.as_ref())
            .iter()
            .find_map(|name| Some(name.strip_prefix("lower_")?.into()))
    }

    /// Huge pages of 2 MiB that the host has to keep ready: with transparent ones switched off, also those of
    /// the exchange's tables.
    pub fn huge_pages(&self) -> u64 {
        let tables = if has_transparent_pages(self.surface) { 0 } else { self.needs.table_pages };
        self.packet_pages() + tables
    }

    /// Huge pages of 2 MiB for the frames of all cards once they are configured, or `host.huge_pages` if that is more.
    pub(super) fn packet_pages(&self) -> u64 {
        self.needs
            .huge_pages
            .max(self.packet_memory(true).map(|bytes| bytes.div_ceil(2 << 20)).sum())
    }

    /// The directory of the huge pages that the venue draws on: those of its memory node, if it has chosen one.
    pub(super) fn huge_pages_dir(&self) -> String {
        match self.needs.memory_cpu.and_then(|cpu| preferred_node(self.surface, cpu)) {
            Some(node) => format!("/sys/devices/system/node/node{node}/hugepages/hugepages-2048kB"),
            None => "/sys/kernel/mm/hugepages/hugepages-2048kB".into(),
        }
    }

    /// Whether a venue of this configuration runs in this network namespace: then its address for
    /// orders has a socket, with AF_XDP too.
    pub fn venue_runs(&self) -> bool {
        let listen = self.needs.listen;
        let meets = |ip: Ipv4Addr| ip == listen || ip.is_unspecified() || listen.is_unspecified();
        let sockets = self.surface.text("/proc/net/udp").unwrap_or_default(); // unreadable: none seen
        sockets
            .lines()
            .filter_map(local_address)
            .any(|(ip, port)| Some(&port) == self.needs.ports.first() && meets(ip))
    }

    fn find_interface(&self) -> Result<String, String> {
        let name = match (&self.needs.interface, self.machine.interface_of(self.needs.listen)) {
            (Some(name), _) => name.clone(),
            (None, Some(name)) => name.to_string(),
            (None, None) => {
                let Needs { listen, key, .. } = self.needs;
                let remedy =
                    if *key == "gateway.listen" { "; name one with --interface" } else { "" };
                return Err(format!("no interface has the address {listen} of {key}{remedy}"));
            }
        };
        // ARPHRD_LOOPBACK, linux/if_arp.h.
        let kind = self.surface.text(&format!("/sys/class/net/{name}/type"));
        if name == "lo" || kind.is_ok_and(|kind| kind == "772") {
            return Err(format!("{name} is the loopback interface"));
        }
        Ok(name)
    }

    /// The kernel's command line, word by word.
    pub(super) fn command_line(&self) -> Result<Vec<String>, String> {
        let text = self.surface.text("/proc/cmdline").map_err(|e| e.to_string())?;
        Ok(text.split_whitespace().map(str::to_string).collect())
    }

    /// A value of the card, or why there is none.
    pub(super) fn card(&self, item: NicItem) -> Result<String, String> {
        let name = self.interface.clone()?;
        self.surface.read(&Key::Nic(name, item)).map_err(|reason| reason.to_string())
    }

    /// Interrupt numbers that have a directory of their own, ascending.
    pub(super) fn interrupts(&self) -> Vec<u32> {
        let names = self.surface.names("/proc/irq".as_ref());
        let mut numbers: Vec<u32> = names.iter().filter_map(|name| name.parse().ok()).collect();
        numbers.sort_unstable();
        numbers
    }

    /// Value of `name=` on the kernel's command line.
    pub(super) fn boot_option(&self, name: &str) -> Result<Option<String>, String> {
        let words = self.command_line()?;
        Ok(words.iter().find_map(|word| {
            word.strip_prefix(name).and_then(|rest| rest.strip_prefix('=')).map(str::to_string)
        }))
    }

    /// The application's CPUs, or why there are none to look at.
    pub(super) fn application(&self) -> Result<&[usize], String> {
        match self.needs.application.as_slice() {
            [] => Err("no [[thread]] in the configuration has a cpu".into()),
            cpus => Ok(cpus),
        }
    }
}

/// Local address and port in a line of /proc/net/udp; `None` for its head line. Source: the kernel's
/// net/ipv4/udp.c, udp4_format_sock.
fn local_address(line: &str) -> Option<(Ipv4Addr, u16)> {
    let (ip, port) = line.split_whitespace().nth(1)?.split_once(':')?;
    let ip = u32::from_str_radix(ip, 16).ok()?;
    // The kernel prints the four bytes of the address as one number of its own byte order.
    Some((Ipv4Addr::from(ip.to_ne_bytes()), u16::from_str_radix(port, 16).ok()?))
}

/// Every row. `measure_ns`: how long to watch the application's CPUs; 0 = not at all. Cost: that
/// time and a few hundred small files.
pub fn examine(surface: &dyn Surface, machine: &Machine, needs: &Needs, measure_ns: u64) -> Report {
    let host = Host::new(surface, machine, needs);
    let mut report = Report::default();
    report.group("cpus", cpu::rows(&host));
    report.group("kernel", kernel::rows(&host));
    report.group("interrupts", interrupts::rows(&host));
    report.group("memory", memory::rows(&host));
    report.group("network", network::rows(&host));
    report.group(needs.group, nic::rows(&host));
    for (other, is_new) in host.others() {
        let mut rows = if is_new { nic::rows(&other) } else { vec![nic::link(&other)] };
        if is_new {
            rows.extend(other.of_each_card(|card| vec![interrupts::card(card)]));
        }
        rows.extend(other.needs.ports.is_empty().then(|| network::multicast(&other)));
        report.group(other.needs.group, rows);
    }
    report.group("time", time::rows(&host));
    let (rows, hiccups) = load::rows(&host, measure_ns);
    report.group("interference now", rows);
    report.hiccups = hiccups;
    report
}

/// What this host and `config` get wrong about the card's CPU, polling and memory nodes: a sentence for each such row that
/// fails, for the log of a start. Costs a few dozen small files and ioctls.
pub fn placement_faults(config: &Config) -> Vec<String> {
    let needs = Needs::of(config, Default::default(), &HostOptions::default());
    if needs.application.is_empty() && !needs.polls_card {
        return Vec::new();
    }
    let (surface, machine) = (Live::host(), Machine::here(&needs.hot, &needs.data));
    let host = Host::new(&surface, &machine, &needs);
    let of_card = |card: &Host| [interrupts::card(card), nic::polling(card)];
    let mut rows = Vec::from_iter(host.all_cards().iter().flat_map(of_card));
    rows.extend([cpu::memory_node(&host), cpu::card_cpus(&host)]);
    let failed = rows.into_iter().filter(|row| row.state == State::Fail);
    failed.map(|row| format!("{}: {}. To fix it: {}", row.name, row.seen, row.mend)).collect()
}

#[cfg(test)]
pub(super) mod tests;
