//! Clocks: where time is read, and who keeps it right.

use super::Host;
use super::row::{Row, ask};
use crate::kernel_clock::{ERROR_US_MAX, UNKNOWN_US};

pub(super) fn rows(host: &Host) -> Vec<Row> {
    vec![source(host), steady(host), kept(host), precise(host)]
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
