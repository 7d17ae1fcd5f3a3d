//! Who may interrupt the application's CPUs.

use super::Host;
use super::cpu::some_of;
use super::row::{Row, ask, stage};
use crate::cpus;
use rialto_net::xdp::PathWish;
use std::fmt::Display;

pub(super) fn rows(host: &Host) -> Vec<Row> {
    let mut rows = vec![by_default(host), routed(host), balancer(host)];
    rows.extend(host.of_each_card(|it| vec![card(it)]));
    rows
}

fn by_default(host: &Host) -> Row {
    let ask = ask(
        "new interrupts",
        "not on application CPUs",
        "interrupts that are set up later would delay orders",
        stage("irq-affinity"),
    );
    let seen = host
        .surface
        .text("/proc/irq/default_smp_affinity")
        .map_err(|reason| reason.to_string())
        .and_then(|mask| {
            let application = host.application()?;
            let cpus =
                cpus::parse_mask(&mask).ok_or_else(|| format!("{mask:?} is not a CPU mask"))?;
            Ok((cpus::common(&cpus, application).is_empty(), format!("CPU {}", cpus::list(&cpus))))
        });
    ask.warn_unless_read(seen)
}

fn routed(host: &Host) -> Row {
    let why = "each interrupt stops the venue's thread for some microseconds";
    let asking = |fix: String| ask("interrupts", "none on application CPUs", why, fix);
    let ask = asking(stage("irq-affinity"));
    let application = match host.application() {
        Ok(cpus) => cpus,
        Err(reason) => return ask.none(reason),
    };
    let numbers = host.interrupts();
    if numbers.is_empty() {
        return ask.none("/proc/irq lists no interrupts");
    }
    let (mut read, mut on, mut managed, mut own) = (0, Vec::new(), Vec::new(), 0);
    let of_cards = host.interrupts_for_card_cpus();
    for number in numbers.iter().filter(|number| !of_cards.contains(number)) {
        let dir = format!("/proc/irq/{number}");
        let Ok(list) = host.surface.text(&format!("{dir}/effective_affinity_list")) else {
            continue;
        };
        read += 1;
        let cpus = cpus::parse_list(&list).unwrap_or_default();
        if is_on(host, number, &cpus, application) {
            // The name of the device is the one directory in there.
            let names = host.surface.names(dir.as_ref());
            let device = names.into_iter().find(|n| host.surface.is_dir(&format!("{dir}/{n}")));
            let device = device.map_or(String::new(), |name| format!(" {name}"));
            let name = format!("{number}{device} on CPU {}", cpus::list(&cpus));
            // The kernel manages the interrupts of a disk's queues itself, and refuses every change.
            let path = format!("{dir}/smp_affinity_list");
            let allowed = host.surface.text(&path).ok().and_then(|list| cpus::parse_list(&list));
            let elsewhere = cpus::without(&allowed.unwrap_or_default(), application);
            match (host.surface.is_read_only(&path), elsewhere.is_empty()) {
                (false, _) => on.push(name),
                (true, false) => managed.push(name),
                // Such a queue has only the requests of these CPUs, and the order path makes none.
                (true, true) => own += 1,
            }
        }
    }
    if read == 0 && of_cards.is_empty() {
        ask.none("this kernel does not report the CPUs of interrupts")
    } else if !on.is_empty() {
        ask.warn(some_of(&on))
    } else if !managed.is_empty() {
        let fix = "the kernel manages these itself: boot with isolcpus=managed_irq (rialto configure boot)";
        asking(fix.into()).warn(some_of(&managed))
    } else if own > 0 {
        ask.ok(format!(
            "none of {read}, except {own} that only a request of an application CPU raises"
        ))
    } else {
        ask.ok(format!("none of {read}"))
    }
}

/// True when an interrupt that has the CPUs `effective` will stay on an application CPU. On x86 one that was given other
/// CPUs moves only when it is raised the next time.
fn is_on(host: &Host, number: impl Display, effective: &[usize], application: &[usize]) -> bool {
    let meets = |cpus: &[usize]| !cpus::common(cpus, application).is_empty();
    let allowed = host.surface.text(&format!("/proc/irq/{number}/smp_affinity_list"));
    meets(effective)
        && allowed.ok().and_then(|list| cpus::parse_list(&list)).is_none_or(|cpus| meets(&cpus))
}

fn balancer(host: &Host) -> Row {
    let ask = ask(
        "irqbalance",
        "not running, or not using application CPUs",
        "every 10 s, it can move interrupts to application CPUs",
        "systemctl disable --now irqbalance (or IRQBALANCE_BANNED_CPULIST in its defaults file)",
    );
    let processes = host.surface.names("/proc".as_ref());
    let pid =
        processes.iter().filter(|name| name.bytes().all(|b| b.is_ascii_digit())).find(|pid| {
            host.surface.text(&format!("/proc/{pid}/comm")).is_ok_and(|c| c == "irqbalance")
        });
    let Some(pid) = pid else { return ask.ok("not running") };
    if !host.interrupts_for_card_cpus().is_empty() {
        // A ban would drive the cards' interrupts off their CPUs too.
        let mend = "systemctl disable --now irqbalance".into();
        return Row {
            mend,
            ..ask.warn(format!("running, process {pid}: it ignores host.card_cpus"))
        };
    }
    let banned = host.surface.text("/etc/default/irqbalance").unwrap_or_default();
    let banned = banned.lines().find_map(|l| l.strip_prefix("IRQBALANCE_BANNED_CPULIST="));
    let banned = banned.and_then(|list| cpus::parse_list(list.trim_matches('"')));
    match (banned, host.application()) {
        (Some(banned), Ok(cpus)) if cpus::without(cpus, &banned).is_empty() => {
            ask.ok(format!("running, banned from CPU {}", cpus::list(&banned)))
        }
        _ => ask.warn(format!("running, process {pid}")),
    }
}

/// Without busy polling, every order is received in the card's interrupt, and in zero-copy mode every report is sent there.
pub(super) fn card(host: &Host) -> Row {
    let own = &host.needs.card_cpus;
    let asking = |fix: String| {
        ask(
            "interrupts of the card",
            match own.is_empty() {
                true => "a CPU of their own, on the card's memory node".into(),
                false => format!("CPU {}, on the card's memory node", cpus::list(own)),
            },
            "each order would wait for other work on that CPU, or for the memory of another node",
            fix,
        )
    };
    let ask = asking(stage("irq-affinity"));
    let name = match &host.interface {
        Ok(name) => name,
        Err(reason) => return ask.none(reason),
    };
    let numbers = host.card_interrupts();
    if numbers.is_empty() {
        return ask.none(format!("{name} has no interrupts of its own (a virtual interface)"));
    }
    let application = match host.application() {
        Ok(cpus) => cpus,
        Err(reason) => return ask.none(reason),
    };
    let list = |path: String| {
        let list = host.surface.text(&path).ok().and_then(|list| cpus::parse_list(&list));
        list.filter(|cpus| !cpus.is_empty())
    };
    // The interrupts that are, and will stay, on one of `cpus`.
    let those_on = |cpus: &[usize]| -> Vec<String> {
        let told = |number: &u32| {
            let effective = list(format!("/proc/irq/{number}/effective_affinity_list"))?;
            is_on(host, number, &effective, cpus)
                .then(|| format!("{number} on CPU {}", cpus::list(&effective)))
        };
        numbers.iter().filter_map(told).collect()
    };
    let needs_own = host.needs.path != PathWish::Udp && !host.is_polled();
    let background = those_on(&host.needs.housekeeping_of(&host.online));
    if own.is_empty() && needs_own && !background.is_empty() {
        let fix =
            format!("set host.card_cpus = \"auto\" or a free CPU, then {}", stage("irq-affinity"));
        return asking(fix).fail(format!("{}, among background work", some_of(&background)));
    }
    let astray = match own.is_empty() {
        true => those_on(application),
        false => those_on(&cpus::without(&host.online, own)),
    };
    if !astray.is_empty() {
        let seen = some_of(&astray);
        return if own.is_empty() && !needs_own { ask.warn(seen) } else { ask.fail(seen) };
    }
    let near = list(format!("/sys/class/net/{name}/device/local_cpulist"));
    let far = near.map_or(Vec::new(), |near| those_on(&cpus::without(&host.online, &near)));
    if !far.is_empty() {
        let fix = "set host.card_cpus to a CPU of the card's node; lscpu shows the nodes";
        return asking(fix.into()).warn(format!("{}, on another node", some_of(&far)));
    }
    ask.ok(format!("{} of them", numbers.len()))
}
