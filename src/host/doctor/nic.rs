//! The network card: one row per setting, "not applicable" where the card does not have it.

use super::Host;
use super::row::{Row, ask, stage};
use crate::settings::{self, Subject};
use crate::surface::NicItem;
use crate::{cpus, netdev, qdisc};
use rialto_net::xdp::PathWish;

/// Headers of Ethernet, IPv4 and UDP in front of a datagram of 1,472 bytes.
const ETHERNET_BYTES: u64 = 14;
/// Of a tag that a switch may add.
const VLAN_BYTES: u64 = 4;
const DATAGRAM_MTU: u64 = 1_472 + 28;

pub(super) fn rows(host: &Host) -> Vec<Row> {
    let mut rows =
        vec![link(host), mtu(host), xdp(host), members(host), bond_mode(host), other_traffic(host)];
    rows.extend(host.of_each_card(|card| {
        vec![
            channels(card),
            rings(card),
            coalescing(card),
            polling(card),
            deferred(card),
            offloads(card),
            checksum(card),
            tags(card),
            pause(card),
            energy(card),
            timestamps(card),
            transmit_queue(card),
        ]
    }));
    rows
}

fn file(host: &Host, name: &str) -> Result<String, String> {
    let interface = host.interface.clone()?;
    let path = format!("/sys/class/net/{interface}/{name}");
    host.surface.text(&path).map_err(|reason| reason.to_string())
}

pub(super) fn link(host: &Host) -> Row {
    let ask = ask(
        "link",
        "the interface exists and is up",
        "nothing is received or sent",
        format!(
            "{} names the card (ip -br address lists them); ip link set dev NAME up",
            host.needs.key
        ),
    );
    // The venue runs without a line.
    let is_line = host.needs.ports.is_empty() && !host.needs.listen.is_loopback();
    let name = match &host.addressed {
        Ok(name) => name,
        Err(reason) if is_line => return ask.warn(reason),
        Err(reason) if !host.needs.path.allows_udp() => return ask.fail(reason),
        Err(reason) => return ask.none(reason),
    };
    if !host.surface.exists(&format!("/sys/class/net/{name}")) {
        return ask.fail(format!("there is no interface {name}"));
    }
    let driver = host.card(NicItem::Driver).map_or(String::new(), |d| format!(", driver {d}"));
    let card = host.interface.as_ref().ok().filter(|card| *card != name);
    let driver = card.map_or(String::new(), |card| format!(", a VLAN of {card}")) + &driver;
    match host.surface.text(&format!("/sys/class/net/{name}/operstate")) {
        Ok(state) if state == "up" || state == "unknown" => {
            ask.ok(format!("{name} {state}{driver}"))
        }
        Ok(state) if is_line => ask.warn(format!("{name} is {state}{driver}")),
        Ok(state) => ask.fail(format!("{name} is {state}{driver}")),
        Err(reason) => ask.none(reason.to_string()),
    }
}

fn members(host: &Host) -> Row {
    let ask = ask(
        "members of the bond",
        "two or more, all up",
        "the bond has no card to go on with if one fails",
        "check the cables, and cat /proc/net/bonding/*",
    );
    let states: Vec<(String, String)> = (host.members().iter())
        .map(|it| {
            (it.interface.clone().unwrap_or_default(), file(it, "operstate").unwrap_or_default())
        })
        .collect();
    if states.is_empty() {
        return ask.none("the interface is not a bond");
    }
    let seen: Vec<String> = states.iter().map(|(name, state)| format!("{name} {state}")).collect();
    ask.warn_unless(
        states.len() > 1 && states.iter().all(|(_, state)| state == "up"),
        seen.join(", "),
    )
}

fn bond_mode(host: &Host) -> Row {
    let ask = ask(
        "mode of the bond",
        "active-backup",
        "if several cards send, a report on one of them can pass its public message on another",
        "create the bond with the mode active-backup: the kernel changes no mode while a bond has members",
    );
    match file(host, "bonding/mode") {
        // The name, and then the number.
        Ok(text) => {
            let mode = text.split(' ').next().unwrap_or_default();
            ask.warn_unless(mode == "active-backup", mode)
        }
        Err(_) => ask.none("the interface is not a bond"),
    }
}

fn transmit_queue(host: &Host) -> Row {
    let seen = host.qdisc();
    let ask = ask(
        "transmit queue",
        "first in, first out",
        "in another queue a report can pass its public message, and packets of the feed can be dropped",
        match &seen {
            Ok(value) if !qdisc::is_default(value) => {
                "tc qdisc replace dev INTERFACE root pfifo_fast".into()
            }
            _ => stage("qdisc"),
        },
    );
    ask.warn_unless_read(seen.map(|value| (qdisc::keeps_order(&value), value)))
}

fn other_traffic(host: &Host) -> Row {
    const LISTEN: &str = "0A";
    let ask = ask(
        "other traffic",
        "no TCP server on this card",
        "SSH, HTTP and FIX share the queues and the CPU of the orders, so a download delays them",
        "let these servers listen on the address of another card",
    );
    if host.needs.ports.is_empty() || !host.cards().iter().any(Host::is_device) {
        return ask.none("no real card receives here");
    }
    let sockets = match host.surface.text("/proc/net/tcp") {
        Ok(sockets) => sockets,
        Err(reason) => return ask.none(reason.to_string()),
    };
    let servers = sockets.lines().filter(|line| line.split_whitespace().nth(3) == Some(LISTEN));
    let mut ports: Vec<u16> = (servers.filter_map(super::local_address))
        .filter(|(ip, _)| ip.is_unspecified() || *ip == host.needs.listen)
        .map(|(_, port)| port)
        .collect();
    ports.sort_unstable();
    ports.dedup();
    let ports: Vec<String> = ports.iter().map(u16::to_string).collect();
    match ports.is_empty() {
        true => ask.ok("none"),
        false => ask.warn(format!("TCP port {}", ports.join(", "))),
    }
}

fn mtu(host: &Host) -> Row {
    let of_frame = host.needs.frame_bytes - ETHERNET_BYTES - VLAN_BYTES;
    let largest = host.driver().mtu_max().unwrap_or(of_frame).min(of_frame);
    let ask = ask(
        "MTU",
        match host.needs.path {
            PathWish::Udp => format!("{DATAGRAM_MTU} or more"),
            _ => format!("{DATAGRAM_MTU} to {largest}"),
        },
        "a smaller MTU splits the venue's datagrams; a larger one allows packets that do not fit \
         into a frame",
        format!("ip link set dev INTERFACE mtu {DATAGRAM_MTU}"),
    );
    let mtu =
        match file(host, "mtu").and_then(|text| text.parse::<u64>().map_err(|e| e.to_string())) {
            Ok(mtu) => mtu,
            Err(reason) => return ask.none(reason),
        };
    let fits = mtu <= largest;
    match (host.needs.path, mtu >= DATAGRAM_MTU) {
        (PathWish::Udp, whole) => ask.warn_unless(whole, mtu.to_string()),
        (PathWish::Auto, whole) => ask.warn_unless(whole && fits, mtu.to_string()),
        (_, whole) => ask.fail_unless(whole && fits, mtu.to_string()),
    }
}

fn xdp(host: &Host) -> Row {
    let ask = ask(
        "XDP of the driver",
        "native, with zero copy",
        "copying costs about a microsecond for each frame; without native XDP, the slower generic \
         hook is used",
        match host.driver().name.as_str() {
            "ice" => {
                "ice has no XDP without its firmware file ice.pkg: look for \"Safe Mode\" in dmesg"
            }
            _ => "use a card whose driver supports XDP (ice, i40e, mlx5, ...), or a newer kernel",
        },
    );
    let path = host.needs.path;
    match path {
        PathWish::Udp => return ask.none("the configured path is UDP sockets"),
        PathWish::Generic => return ask.none("the configured path is the generic hook"),
        _ => {}
    }
    if !host.members().is_empty() {
        let row = match path {
            PathWish::Auto | PathWish::AfXdp => ask.warn("a bond: the generic hook only"),
            _ => ask.fail("a bond: the generic hook only"),
        };
        return Row { mend: "for the native modes, put the address on a card".into(), ..row };
    }
    let features = host.card(NicItem::XdpFeatures).and_then(|text| {
        let digits = text.trim_start_matches("0x");
        u64::from_str_radix(digits, 16).map_err(|_| format!("{text:?} is not a number"))
    });
    let features = match features {
        Ok(features) => features,
        Err(reason) => return ask.none(reason),
    };
    let native = netdev::BASIC | netdev::REDIRECT;
    let (native, copies) = (features & native == native, features & netdev::XSK_ZEROCOPY == 0);
    let is_virtio_module = host.card(NicItem::Driver).is_ok_and(|driver| driver == "virtio_net")
        && host.surface.text("/sys/module/virtio_net/initstate").is_ok();
    match (native, copies) {
        (true, false) if is_virtio_module => {
            ask.warn("native; the module's zero copy loses frames")
        }
        (true, false) => {
            let segments = host.card(NicItem::XdpZeroCopySegments).unwrap_or_default();
            ask.ok(format!("native, zero copy, {segments} fragments at most"))
        }
        (true, true) if path == PathWish::NativeZeroCopy => ask.fail("native, without zero copy"),
        (true, true) => ask.warn("native, without zero copy"),
        (false, _) if path != PathWish::Auto && path != PathWish::AfXdp => {
            ask.fail("none: the generic hook only")
        }
        (false, _) => ask.warn("none: the generic hook only"),
    }
}

fn channels(host: &Host) -> Row {
    let read = host.needs.queues.as_deref().map_or("all".into(), cpus::list);
    let ask = ask(
        "channels",
        format!("orders only on the queues that the venue reads: {read}"),
        "a broker on another queue comes through the kernel, and loses races against later orders",
        format!(
            "set network.queues = \"all\"; or {} --stage spread; or correct the rules of ethtool -n",
            stage("channels")
        ),
    );
    let queues = match host.queues() {
        Ok(queues) => queues,
        Err(reason) => return ask.none(reason),
    };
    let (count, missing, unread) = (queues.count, queues.missing(), queues.unread());
    if !missing.is_empty() {
        let why = "the venue cannot open a queue that the card does not have".into();
        return Row {
            why,
            ..ask.fail(format!("{count}: there is no queue {}", cpus::list(&missing)))
        };
    }
    match (unread.is_empty(), queues.is_steered()) {
        (true, true) => ask.ok(format!("{count}, with a steering rule for each port")),
        (true, false) => ask.ok(count.to_string()),
        (false, _) => ask.fail(format!("{count}: orders also reach queue {}", cpus::list(&unread))),
    }
}

/// The row of a subject of the list of settings. `seen` says what the card has, or why it cannot be read.
fn listed(
    host: &Host,
    subject: Subject,
    [name, wanted, why]: [&str; 3],
    seen: Result<String, String>,
) -> Row {
    let ask = ask(name, wanted, why, stage(subject.stage()));
    let own = settings::of_card(host).into_iter().flatten().filter(|it| it.subject == subject);
    let faults = own.filter_map(|it| Some(format!("{} is {}", it.key, it.fault(host)?)));
    let faults = Vec::from_iter(faults).join(", ");
    match (seen, faults.is_empty()) {
        (Ok(seen), true) => ask.ok(seen),
        (Err(reason), true) => ask.none(reason),
        (seen, false) => {
            let row = ask.warn(seen.unwrap_or_else(|_| faults.clone()));
            Row { why: format!("{why}. Here {faults}"), ..row }
        }
    }
}

/// "on" or "off".
fn switch(host: &Host, item: NicItem) -> Result<String, String> {
    host.card_number(item).map(|on| if on == 0 { "off" } else { "on" }.into())
}

fn rings(host: &Host) -> Row {
    let wanted = format!("{} or more", host.ring_wanted(NicItem::RingRxMax));
    let seen = host.card_number(NicItem::RingRx).map(|rx| {
        let tx = host.card(NicItem::RingTx).unwrap_or_else(|_| "unknown".into());
        format!("{rx} (transmit {tx})")
    });
    let why = "if a burst has more frames than the ring, frames are dropped";
    listed(host, Subject::Rings, ["receive ring", &wanted, why], seen)
}

fn coalescing(host: &Host) -> Row {
    let sends_late = host.driver().sends_on_completion();
    let wanted = match sends_late {
        true => "adaptive off, receive and transmit 0 us",
        false => "adaptive off, receive 0 us",
    };
    let seen = host.card_number(NicItem::RxUsecs).map(|usecs| {
        let is_on = |item| host.card_number(item).is_ok_and(|on| on > 0);
        let adapts = is_on(NicItem::AdaptiveRx) || is_on(NicItem::AdaptiveTx);
        let transmit = host.card_number(NicItem::TxUsecs).ok().filter(|us| sends_late && *us > 0);
        let late = transmit.map_or(String::new(), |us| format!(", transmit {us} us"));
        format!("{}, {usecs} us{late}", if adapts { "adaptive" } else { "fixed" })
    });
    let why = "the card delays frames to collect more of them";
    listed(host, Subject::Coalescing, ["coalescing", wanted, why], seen)
}

pub(super) fn polling(host: &Host) -> Row {
    let ask = ask(
        "busy polling",
        "works, by one thread",
        "a driver that cannot be polled still needs its interrupts; two threads that poll one queue wait for each other",
        "remove network.busy_poll, and set host.card_cpus",
    );
    if !host.needs.polls_card || !host.is_device() {
        return ask.none("network.busy_poll is off, or the interface is virtual");
    }
    let (driver, kernel) = (host.driver().name, &host.machine.kernel);
    match (host.is_polled(), host.needs.sends_apart) {
        (false, _) if host.is_member => ask.fail("has no effect on a bond"),
        (false, _) => ask
            .fail(format!("has no effect with {driver} and {} in Linux {kernel}", host.needs.path)),
        (true, true) => ask.fail("the threads of ingress and of egress both drive the queue"),
        (true, false) => ask.ok(format!("works with {driver}")),
    }
}

fn deferred(host: &Host) -> Row {
    let seen = file(host, "napi_defer_hard_irqs")
        .and_then(|times| Ok(format!("{times} times, {} ns", file(host, "gro_flush_timeout")?)));
    let (wanted, why) = match host.is_polled() {
        true => {
            ("both set, for busy polling", "otherwise the card interrupts the thread that polls it")
        }
        false => ("both 0", "without busy polling, frames wait for a timer: 200 us instead of 5"),
    };
    listed(host, Subject::Deferring, ["deferred interrupts", wanted, why], seen)
}

fn offloads(host: &Host) -> Row {
    let all = [
        ("GRO", NicItem::Gro),
        ("LRO", NicItem::Lro),
        ("UDP forwarding", NicItem::UdpGroForwarding),
    ];
    let on = all.into_iter().filter(|(_, item)| host.card_number(*item) == Ok(1));
    let seen = match Vec::from_iter(on.map(|(name, _)| name)).join(", ") {
        on if on.is_empty() => switch(host, NicItem::Gro),
        on => Ok(on + " on"),
    };
    let why = "frames wait until they are merged; many cards do not allow LRO and XDP together";
    listed(
        host,
        Subject::Merging,
        ["merging of frames", "GRO, LRO and UDP forwarding off", why],
        seen,
    )
}

fn checksum(host: &Host) -> Row {
    let why = "the card should verify the checksums of received datagrams";
    listed(
        host,
        Subject::Checksums,
        ["receive checksums", "on", why],
        switch(host, NicItem::RxChecksum),
    )
}

fn tags(host: &Host) -> Row {
    let seen = match host.needs.bypasses {
        true => host.card_number(NicItem::RxVlanOffload),
        false => Err("the configured path is UDP sockets".into()),
    };
    let seen = seen.map(|removed| if removed == 0 { "stay" } else { "are removed" }.into());
    let why = "if the card removes them, frames of every VLAN look untagged to AF_XDP, and an address on a VLAN gets only the \
               generic mode";
    listed(host, Subject::Tags, ["VLAN tags", "stay in the frames", why], seen)
}

fn pause(host: &Host) -> Row {
    let seen = host.card_number(NicItem::PauseRx).and_then(|rx| {
        let is_negotiated = !host.driver().always_negotiates_pause()
            && host.card_number(NicItem::PauseAuto) == Ok(1);
        Ok(match rx + host.card_number(NicItem::PauseTx)? {
            0 if is_negotiated => "negotiated".into(),
            0 => "off".into(),
            _ => "on".into(),
        })
    });
    let why = "one slow receiver on the switch can stop all traffic of this card";
    listed(host, Subject::FlowControl, ["flow control", "off", why], seen)
}

fn energy(host: &Host) -> Row {
    let why = "the link goes to sleep between frames and needs microseconds to wake up";
    listed(
        host,
        Subject::Energy,
        ["energy-efficient Ethernet", "off", why],
        switch(host, NicItem::Eee),
    )
}

fn timestamps(host: &Host) -> Row {
    let ask = ask(
        "hardware time stamps",
        "of received frames, with a PTP clock",
        "without them, software takes the time of receipt, some microseconds late",
        "use a card with a PTP clock; nothing else depends on it",
    );
    let seen = host.card_number(NicItem::HardwareTimestamps).map(|on| {
        let clock = host.card(NicItem::PtpClock).unwrap_or_default();
        match (on, clock.as_str()) {
            (0, _) => (false, "none".to_string()),
            (_, "-1" | "") => (false, "without a clock".into()),
            (_, number) => (true, format!("/dev/ptp{number}")),
        }
    });
    ask.warn_unless_read(seen)
}
