//! The kernel's network: fallback path, clients on this host, multicast.

use super::Host;
use super::kernel::sysctl;
use super::memory::size;
use super::row::{Row, ask, stage};
use crate::machine::RECEIVE_BUFFER_WANTED;

pub(super) fn rows(host: &Host) -> Vec<Row> {
    let bulk = "a smaller value drops datagrams in a burst; brokers and subscribers then have to \
                repeat or request them";
    let poll = "receivers with UDP sockets sleep until an interrupt comes: 80 us for a round trip \
                instead of 12";
    vec![
        sysctl(
            host,
            "net.core.bpf_jit_enable",
            "the XDP program is interpreted, not compiled: tens of nanoseconds more for each frame",
        ),
        sysctl(host, "net.core.rmem_max", bulk),
        sysctl(host, "net.core.wmem_max", bulk),
        granted(host),
        sysctl(host, "net.core.netdev_max_backlog", bulk),
        sysctl(host, "net.core.netdev_budget", bulk),
        sysctl(host, "net.core.busy_poll", poll),
        sysctl(host, "net.core.busy_read", poll),
        reverse_path(host),
        multicast(host),
    ]
}

/// By doing it: a limit may be another one in this network namespace.
fn granted(host: &Host) -> Row {
    let seen = host.machine.receive_buffer.as_ref().map(|&bytes| {
        let good = bytes >= RECEIVE_BUFFER_WANTED as u64;
        (good, size(bytes))
    });
    ask(
        "receive buffer granted",
        size(RECEIVE_BUFFER_WANTED as u64),
        "a smaller buffer drops datagrams in a burst, whatever the limits above allow",
        stage("sysctl"),
    )
    .warn_unless_read(seen)
}

fn reverse_path(host: &Host) -> Row {
    let ask = ask(
        "rp_filter",
        "0 or 2",
        "the kernel silently drops multicast packets if the route to their source uses another \
         interface",
        "sysctl -w net.ipv4.conf.INTERFACE.rp_filter=2",
    );
    let name = match &host.addressed {
        Ok(name) => name,
        Err(reason) => return ask.none(reason),
    };
    let read = |name: &str| -> Result<u64, String> {
        let path = format!("/proc/sys/net/ipv4/conf/{name}/rp_filter");
        let text = host.surface.text(&path).map_err(|reason| reason.to_string())?;
        text.parse().map_err(|_| format!("{text:?} is not a number"))
    };
    // The kernel takes the larger of both: Documentation/networking/ip-sysctl.rst.
    let seen = read("all").and_then(|all| Ok(all.max(read(name)?)));
    ask.warn_unless_read(seen.map(|value| (value != 1, value.to_string())))
}

pub(super) fn multicast(host: &Host) -> Row {
    let ask = ask(
        "multicast",
        "on",
        "the venue sends the feed on this interface",
        "ip link set dev INTERFACE multicast on",
    );
    const IFF_MULTICAST: u64 = 0x1000; // linux/if.h
    let name = match &host.addressed {
        Ok(name) => name,
        Err(reason) => return ask.none(reason),
    };
    match host.surface.text(&format!("/sys/class/net/{name}/flags")) {
        Ok(text) => match u64::from_str_radix(text.trim_start_matches("0x"), 16) {
            Ok(flags) => {
                let on = flags & IFF_MULTICAST != 0;
                ask.fail_unless(on, if on { "on" } else { "off" })
            }
            Err(_) => ask.none(format!("{text:?} is not a number")),
        },
        Err(reason) => ask.none(reason.to_string()),
    }
}
