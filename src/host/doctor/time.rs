//! Clocks: where time is read, and who keeps it right.

use super::Host;
use super::row::{Row, ask};
use crate::kernel_clock::ERROR_US_MAX;
use rialto_base::clock::kernel::UNKNOWN_US;

/// The units of the daemons that set the clock, each with the unit that makes `time-sync.target` wait for it.
const WAIT_UNITS: [(&str, &str); 4] = [
    ("chrony.service", "chrony-wait.service"),
    ("chronyd.service", "chrony-wait.service"),
    ("ntpsec.service", "ntpsec-wait.service"),
    ("systemd-timesyncd.service", "systemd-time-wait-sync.service"),
];

pub(super) fn rows(host: &Host) -> Vec<Row> {
    vec![source(host), steady(host), kept(host), awaited(host), precise(host)]
}

fn source(host: &Host) -> Row {
    let seen = host
        .surface
        .text("/sys/devices/system/clocksource/clocksource0/current_clocksource")
        .map(|name| (name == "tsc", name));
    ask(
        "clock source",
        "tsc",
        "with another source, reading the time needs a system call: 250 ns or more instead of 30",
        "kernel command line: tsc=reliable clocksource=tsc, then reboot",
    )
    .warn_unless_read(seen)
}

fn steady(host: &Host) -> Row {
    let ask = ask(
        "time-stamp counter",
        "constant_tsc, nonstop_tsc",
        "without these, the counter changes its speed with the CPU's frequency, or stops while \
         the CPU sleeps",
        "use a host with another CPU",
    );
    let text = match host.surface.text("/proc/cpuinfo") {
        Ok(text) => text,
        Err(reason) => return ask.none(reason.to_string()),
    };
    let Some(flags) = text.lines().find(|line| line.starts_with("flags")) else {
        return ask.none("/proc/cpuinfo has no flags (not an x86 CPU)");
    };
    let lacks: Vec<&str> = ["constant_tsc", "nonstop_tsc"]
        .into_iter()
        .filter(|flag| !flags.split_whitespace().any(|word| word == *flag))
        .collect();
    ask.warn_unless(
        lacks.is_empty(),
        match lacks.is_empty() {
            true => "both".into(),
            false => format!("without {}", lacks.join(", ")),
        },
    )
}

fn kept(host: &Host) -> Row {
    let ask = ask(
        "wall clock",
        format!("synchronised, error below {ERROR_US_MAX} us"),
        "otherwise nothing shows that the times in the logs and on the feed are right",
        "run chronyd with a near source that it asks each second: docs/host.md, The clock. systemd-timesyncd and phc2sys \
         tell the kernel no error",
    );
    let clock = match &host.machine.clock {
        Ok(clock) => clock,
        Err(reason) => return ask.none(reason),
    };
    let word = if clock.synchronised { "synchronised" } else { "not synchronised" };
    let error = match clock.error_us_max < UNKNOWN_US.into() {
        true => format!("{} us", clock.error_us_max),
        false => "unknown".into(),
    };
    let good = clock.synchronised && clock.error_us_max < ERROR_US_MAX.into();
    ask.warn_unless(good, format!("{word}, offset {} ns, error {error}", clock.offset_ns))
}

fn awaited(host: &Host) -> Row {
    let ask = |unit: &str| {
        ask(
            "wait for the clock at boot",
            "rialto.service waits",
            "time-sync.target waits for nothing unless a unit makes it. The venue could then start with a wrong time",
            format!("systemctl add-wants rialto.service {unit}"),
        )
    };
    let units = std::path::Path::new("/etc/systemd/system");
    let wants = host.surface.names(units).into_iter().filter(|name| name.ends_with(".wants"));
    let enabled = Vec::from_iter(wants.flat_map(|dir| host.surface.names(&units.join(dir))));
    let is_enabled = |unit: &str| enabled.iter().any(|name| name == unit);
    let is_installed = ["/etc", "/usr/lib"]
        .iter()
        .any(|dir| host.surface.exists(&format!("{dir}/systemd/system/rialto.service")));
    if !is_installed || !host.surface.is_dir("/run/systemd/system") {
        return ask("").none("systemd does not start the venue on this host");
    }
    match WAIT_UNITS.into_iter().find(|(daemon, _)| is_enabled(daemon)) {
        Some((_, wait)) if is_enabled(wait) => ask(wait).ok(wait),
        Some((_, wait)) => ask(wait).fail(format!("{wait} is off")),
        None => ask("").none("neither chrony, ntpsec nor systemd-timesyncd is enabled"),
    }
}

fn precise(host: &Host) -> Row {
    let names = host.surface.names("/sys/class/ptp".as_ref());
    let clocks: Vec<String> = names
        .iter()
        .map(|name| {
            let what = host.surface.text(&format!("/sys/class/ptp/{name}/clock_name"));
            format!("{name} {}", what.unwrap_or_default())
        })
        .collect();
    let ask = ask(
        "PTP clocks",
        "one or more",
        "NTP is accurate to some tens of microseconds, PTP to less than one",
        "use a card with a PTP clock, or the hypervisor's clock (modprobe ptp_kvm)",
    );
    match clocks.is_empty() {
        true => ask.none("this host has none"),
        false => ask.ok(super::cpu::some_of(&clocks)),
    }
}
