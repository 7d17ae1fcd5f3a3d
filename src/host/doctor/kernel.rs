//! Switches of the kernel that make it wander off.

use super::Host;
use super::row::{Row, ask, stage};
use crate::cpus;
use crate::settings::SYSCTLS;
use rialto_net::xdp::PathWish;

pub(super) fn rows(host: &Host) -> Vec<Row> {
    vec![
        bypass(host),
        watchdogs(host),
        sysctl(
            host,
            "kernel.timer_migration",
            "a timer that is set on an isolated CPU stays there, and interrupts the processing of orders",
        ),
        sysctl(
            host,
            "kernel.numa_balancing",
            "the kernel unmaps pages to see which CPU uses them, which causes page faults",
        ),
        real_time(host),
        work_queues(host),
        skew(host),
        mitigations(host),
    ]
}

/// The row of one of [`SYSCTLS`].
pub(super) fn sysctl(host: &Host, name: &str, why: &str) -> Row {
    let path = name.replace('.', "/");
    let (_, wanted) = SYSCTLS.iter().find(|(listed, _)| *listed == path).expect("it is listed");
    let seen = host.surface.text(&format!("/proc/sys/{path}"));
    let seen = seen.map(|value| (wanted.allows(&value), value));
    ask(name, wanted.to_string(), why, stage("sysctl")).warn_unless_read(seen)
}

fn bypass(host: &Host) -> Row {
    let ask = ask(
        "AF_XDP",
        "available, with busy polling",
        "without it, the venue uses UDP sockets: 12 us for a round trip instead of 4 to 7",
        "use Linux 5.11 or later with CONFIG_XDP_SOCKETS, and grant CAP_NET_RAW and CAP_NET_ADMIN",
    );
    match (&host.machine.xdp_socket, host.needs.strictest_path()) {
        (_, PathWish::Udp) => ask.none("the configured path is UDP sockets"),
        (Ok(()), _) => ask.ok(format!("Linux {}: works", host.machine.kernel)),
        (Err(why), PathWish::Auto) => ask.warn(why),
        (Err(why), _) => ask.fail(why),
    }
}

fn watchdogs(host: &Host) -> Row {
    let ask = ask(
        "watchdogs",
        "off, or not on application CPUs",
        "every 4 s they run a timer and a thread of highest priority on every CPU",
        stage("sysctl"),
    );
    let read = |name: &str| host.surface.text(&format!("/proc/sys/kernel/{name}"));
    let on: Vec<&str> = ["nmi_watchdog", "soft_watchdog"]
        .into_iter()
        .filter(|name| read(name).is_ok_and(|value| value != "0"))
        .collect();
    if read("nmi_watchdog").is_err() && read("soft_watchdog").is_err() {
        return ask.none("this kernel was built without them");
    }
    let spared = read("watchdog_cpumask")
        .ok()
        .and_then(|list| cpus::parse_list(&list))
        .is_some_and(|watched| {
            !host.needs.application.is_empty()
                && cpus::common(&watched, &host.needs.application).is_empty()
        });
    match (on.is_empty(), spared) {
        (true, _) => ask.ok("off"),
        (_, true) => ask.ok("on other CPUs only"),
        _ => ask.warn(format!("{} on", on.join(" and "))),
    }
}

/// Matters to threads that never sleep and have a priority: where somebody else wants their CPU, they
/// stand still for a part of each second. Without one it is told and not judged.
///
/// Until Linux 6.11 that is the throttle's doing. Since 6.12 it is the fair server's, one on each CPU, and
/// the throttle's value says nothing about these threads.
fn real_time(host: &Host) -> Row {
    let used = host.needs.spins_with_priority;
    let wanted = match used {
        true => "off, as a spinning [[thread]] has a priority",
        false => "any, as no spinning [[thread]] has a priority",
    };
    let fair = host.machine.kernel_version() >= (6, 12);
    let (seen, mend) = match fair {
        true => (
            fair_servers(host),
            format!("echo 0 > {FAIR_SERVER}/cpuN/runtime, once CPU N is isolated"),
        ),
        false => {
            let seen = host.surface.text("/proc/sys/kernel/sched_rt_runtime_us");
            let seen = seen.map(|us| (us == "-1", format!("throttle: {us} us of 1,000,000")));
            let mend = "sysctl -w kernel.sched_rt_runtime_us=-1, once its CPU is isolated";
            (seen.map_err(|reason| reason.to_string()), mend.into())
        }
    };
    ask(
        "real-time throttling",
        wanted,
        "the kernel stops a thread that never sleeps for a part of each second",
        mend,
    )
    .warn_unless_read(seen.map(|(off, seen)| (off || !used, seen)))
}

/// A directory for each CPU, with the ns that ordinary threads get of each second although a real-time
/// one wants all of it. Source: `kernel/sched/debug.c`.
const FAIR_SERVER: &str = "/sys/kernel/debug/sched/fair_server";

/// Whether those of the application's CPUs are off, and what they give away.
fn fair_servers(host: &Host) -> Result<(bool, String), String> {
    let mut on = Vec::new();
    for cpu in host.application()? {
        let path = format!("{FAIR_SERVER}/cpu{cpu}/runtime");
        let runtime = host.surface.text(&path).map_err(|reason| {
            format!("{reason}; reading the fair server needs root, debugfs and CONFIG_SCHED_DEBUG")
        })?;
        if runtime != "0" {
            on.push(format!("CPU {cpu}: {runtime} ns a second"));
        }
    }
    let seen = if on.is_empty() { "off".into() } else { super::cpu::some_of(&on) };
    Ok((on.is_empty(), format!("fair server: {seen}")))
}

fn work_queues(host: &Host) -> Row {
    let ask = ask(
        "work queues",
        "not on application CPUs",
        "the kernel runs deferred work (disks, cards, virtual memory) on these CPUs",
        stage("work-queues"),
    );
    let seen = host
        .surface
        .text("/sys/devices/virtual/workqueue/cpumask")
        .map_err(|reason| reason.to_string())
        .and_then(|mask| {
            let application = host.application()?;
            let cpus =
                cpus::parse_mask(&mask).ok_or_else(|| format!("{mask:?} is not a CPU mask"))?;
            let good = cpus::common(&cpus, application).is_empty();
            Ok((good, format!("on CPU {}", cpus::list(&cpus))))
        });
    ask.warn_unless_read(seen)
}

fn skew(host: &Host) -> Row {
    let ask = ask(
        "skew_tick",
        "1 on the kernel command line",
        "without it, all CPUs have their timer tick at the same moment and wait for the same locks",
        "kernel command line: skew_tick=1 (all of it: rialto configure boot), then reboot",
    );
    let seen = host.boot_option("skew_tick").map(|value| match value {
        Some(value) => (value == "1", value),
        None => (false, "not set".into()),
    });
    ask.warn_unless_read(seen)
}

fn mitigations(host: &Host) -> Row {
    let ask = ask(
        "mitigations",
        "any",
        "they make each system call slower; switch them off only if you trust every program on \
         this host",
        "kernel command line: mitigations=off, if you trust every program on this host",
    );
    let dir = "/sys/devices/system/cpu/vulnerabilities";
    let names = host.surface.names(dir.as_ref());
    let active: Vec<String> = names
        .into_iter()
        .filter(|name| {
            let text = host.surface.text(&format!("{dir}/{name}"));
            text.is_ok_and(|text| text.contains("Mitigation"))
        })
        .collect();
    match host.surface.exists(dir) {
        false => ask.none("this kernel does not report them"),
        true if active.is_empty() => ask.ok("none active"),
        true => ask.ok(format!("active: {}", super::cpu::some_of(&active))),
    }
}
