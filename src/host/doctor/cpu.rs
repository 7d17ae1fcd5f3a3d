//! The application's CPUs: are they there, and do they belong to it alone?

use super::Host;
use super::row::{Row, ask, stage};
use crate::cpus;
use crate::memory_node::{has_several_nodes, node_of};

/// Idle states that take longer than this to leave cost jitter, us: a kernel wake-up costs as much.
pub(crate) const IDLE_EXIT_US_MAX: u64 = 2;

pub(super) fn rows(host: &Host) -> Vec<Row> {
    vec![
        there(host),
        card_cpus(host),
        isolated(host),
        full_ticks(host),
        callbacks(host),
        idle_states(host),
        governor(host),
        turbo(host),
        siblings(host),
        memory_node(host),
    ]
}

fn there(host: &Host) -> Row {
    let ask = ask(
        "CPUs of [[thread]]",
        "online, usable by this process",
        "a thread whose CPU is missing runs on any CPU",
        "set cpu in [[thread]] to a CPU that `cat /sys/devices/system/cpu/online` lists",
    );
    let application = match host.application() {
        Ok(_) => &host.needs.thread_cpus,
        Err(reason) => return ask.none(reason),
    };
    if host.online.is_empty() {
        return ask.none("/sys/devices/system/cpu/online cannot be read");
    }
    let missing = cpus::without(application, &host.online);
    if !missing.is_empty() {
        let online = cpus::list(&host.online);
        return ask.fail(format!("no CPU {}; online are {online}", cpus::list(&missing)));
    }
    let status = host.surface.text("/proc/self/status").unwrap_or_default();
    let allowed = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:"));
    if let Some(allowed) = allowed.and_then(cpus::parse_list) {
        // isolcpus= takes CPUs out of the list that every process starts with, and bars none from going
        // there.
        let isolated = host.surface.text("/sys/devices/system/cpu/isolated").unwrap_or_default();
        let isolated = cpus::parse_list(&isolated).unwrap_or_default();
        let barred = cpus::without(&cpus::without(application, &allowed), &isolated);
        if !barred.is_empty() {
            let barred = cpus::list(&barred);
            return Row {
                mend: "start the venue outside of this cpuset, or add the CPUs to AllowedCPUs= of \
                       its unit"
                    .into(),
                ..ask.warn(format!("this process may not use CPU {barred}"))
            };
        }
    }
    ask.ok(format!("{} online", cpus::list(application)))
}

pub(super) fn card_cpus(host: &Host) -> Row {
    let ask = ask(
        "host.card_cpus",
        "online, and a CPU is left for the system",
        "the card's interrupts would share a CPU with background work",
        "name a CPU that `cat /sys/devices/system/cpu/online` lists, and leave another one free",
    );
    let own = &host.needs.card_cpus;
    if own.is_empty() || host.online.is_empty() {
        return ask.none("the key names no CPU, or the host does not list its own");
    }
    let missing = cpus::without(own, &host.online);
    if !missing.is_empty() {
        return ask.fail(format!(
            "no CPU {}; online are {}",
            cpus::list(&missing),
            cpus::list(&host.online)
        ));
    }
    match host.needs.housekeeping_of(&host.online).is_empty() {
        true => ask.fail("no CPU is left for the system"),
        false => ask.ok(format!("{} online", cpus::list(own))),
    }
}

/// CPUs of a list of the kernel's, against the application's.
fn covers(host: &Host, list: &str) -> Result<(bool, String), String> {
    let application = host.application()?;
    let set = cpus::parse_list(list).ok_or_else(|| format!("{list:?} is not a list of CPUs"))?;
    let seen = if set.is_empty() { "none".into() } else { cpus::list(&set) };
    Ok((cpus::without(application, &set).is_empty(), seen))
}

fn wanted(host: &Host) -> String {
    match host.needs.application.as_slice() {
        [] => "the application's CPUs".into(),
        cpus => format!("at least {}", cpus::list(cpus)),
    }
}

fn boot(option: &str, host: &Host) -> String {
    let cpus = match host.needs.application.as_slice() {
        [] => "CPUS".into(),
        cpus => cpus::list(cpus),
    };
    format!("kernel command line: {option}{cpus} (all of it: rialto configure boot), then reboot")
}

fn isolated(host: &Host) -> Row {
    let ask = ask(
        "isolated CPUs",
        wanted(host),
        "other programs can run there and delay orders for milliseconds",
        boot("isolcpus=managed_irq,domain,", host),
    );
    let booted = host.surface.text("/sys/devices/system/cpu/isolated");
    let partition = host.surface.text("/sys/fs/cgroup/cpuset.cpus.isolated");
    let list = match (&booted, &partition) {
        (Err(reason), Err(_)) => return ask.none(reason.to_string()),
        (a, b) => [a, b].map(|l| l.as_ref().map_or("", |l| l.as_str())).join(","),
    };
    ask.warn_unless_read(covers(host, &list))
}

fn full_ticks(host: &Host) -> Row {
    let ask = ask(
        "CPUs without ticks",
        wanted(host),
        "the timer tick interrupts the CPU for some microseconds, 100 to 1,000 times a second",
        boot("nohz_full=", host),
    );
    match host.surface.text("/sys/devices/system/cpu/nohz_full") {
        Ok(list) if list.contains("null") => ask.warn_unless_read(covers(host, "")),
        Ok(list) => ask.warn_unless_read(covers(host, &list)),
        Err(_) => ask.none("this kernel was built without it (CONFIG_NO_HZ_FULL)"),
    }
}

fn callbacks(host: &Host) -> Row {
    let ask = ask(
        "CPUs without RCU callbacks",
        wanted(host),
        "RCU callbacks free memory on the same CPU, for tens of microseconds each time",
        boot("rcu_nocbs=", host),
    );
    let boot = |name| host.boot_option(name).map(Option::unwrap_or_default);
    let list = boot("rcu_nocbs").and_then(|list| Ok(list + "," + &boot("nohz_full")?));
    ask.warn_unless_read(list.and_then(|list| match list.split(',').any(|word| word == "all") {
        true => Ok((true, "all".into())),
        false => covers(host, &list),
    }))
}

fn idle_states(host: &Host) -> Row {
    let ask = ask(
        "idle states",
        format!("none that needs over {IDLE_EXIT_US_MAX} us to wake up"),
        "a sleeping CPU needs up to hundreds of microseconds to wake up",
        stage("idle-states"),
    );
    let application = match host.application() {
        Ok(cpus) => cpus,
        Err(reason) => return ask.none(reason),
    };
    if host.boot_option("idle").is_ok_and(|value| value.as_deref() == Some("poll")) {
        return ask.ok("idle=poll");
    }
    let (mut states, mut deep) = (0, Vec::new());
    for cpu in application {
        let dir = format!("/sys/devices/system/cpu/cpu{cpu}/cpuidle");
        for state in host.surface.names(dir.as_ref()) {
            let value = |name| host.surface.text(&format!("{dir}/{state}/{name}"));
            let Ok(latency) = value("latency") else { continue };
            states += 1;
            let late = latency.parse::<u64>().is_ok_and(|us| us > IDLE_EXIT_US_MAX);
            if late && value("disable").is_ok_and(|disabled| disabled == "0") {
                let name = value("name").unwrap_or(state);
                deep.push(format!("CPU {cpu} {name} ({latency} us)"));
            }
        }
    }
    match (states, deep.is_empty()) {
        (0, _) => ask.none("these CPUs report no idle states (virtual machine, or no cpuidle)"),
        (_, true) => ask.ok("none"),
        _ => ask.warn(some_of(&deep)),
    }
}

fn governor(host: &Host) -> Row {
    let ask = ask(
        "frequency governor",
        "performance",
        "a CPU that changes its frequency stops for tens of microseconds, then runs slower",
        stage("governor"),
    );
    ask.warn_unless_read(governors(host))
}

fn governors(host: &Host) -> Result<(bool, String), String> {
    let mut seen: Vec<String> = Vec::new();
    for cpu in host.application()? {
        let path = format!("/sys/devices/system/cpu/cpu{cpu}/cpufreq/scaling_governor");
        seen.extend(host.surface.text(&path).ok());
    }
    seen.dedup();
    match seen.is_empty() {
        true => Err("these CPUs report no frequency (virtual machine, or no driver loaded)".into()),
        false => Ok((seen == ["performance"], seen.join(", "))),
    }
}

fn turbo(host: &Host) -> Row {
    let ask = ask(
        "turbo",
        "any",
        "turbo is faster, but its latency varies more; measure which is better for you",
        "echo 0 > /sys/devices/system/cpu/cpufreq/boost (or 1 > .../intel_pstate/no_turbo)",
    );
    let text = |path: &str| host.surface.text(path);
    match (
        text("/sys/devices/system/cpu/intel_pstate/no_turbo"),
        text("/sys/devices/system/cpu/cpufreq/boost"),
    ) {
        (Ok(off), _) => ask.ok(if off == "1" { "off" } else { "on" }),
        (_, Ok(on)) => ask.ok(if on == "1" { "on" } else { "off" }),
        _ => ask.none("no frequency driver reports it (virtual machine, or no driver loaded)"),
    }
}

fn siblings(host: &Host) -> Row {
    let ask = ask(
        "hyper-threads",
        "off, or siblings offline",
        "two threads that share a core can halve each other's speed",
        "turn hyper-threads off",
    );
    match host.surface.text("/sys/devices/system/cpu/smt/active") {
        Err(reason) => return ask.none(reason.to_string()),
        Ok(active) if active == "0" => return ask.ok("off"),
        Ok(_) => {}
    }
    let application = match host.application() {
        Ok(cpus) => cpus,
        Err(reason) => return ask.none(reason),
    };
    let (mut shared, mut spare) = (Vec::new(), Vec::new());
    for cpu in application {
        let path = format!("/sys/devices/system/cpu/cpu{cpu}/topology/thread_siblings_list");
        let list = host.surface.text(&path).ok().and_then(|list| cpus::parse_list(&list));
        let others = cpus::without(&list.unwrap_or_default(), &[*cpu]);
        if !others.is_empty() {
            shared.push(format!("CPU {cpu} with {}", cpus::list(&others)));
        }
        spare.extend(others);
    }
    if shared.is_empty() {
        return ask.ok("the application's CPUs have no sibling online");
    }
    spare.sort_unstable();
    spare.dedup();
    Row { mend: without_siblings(&spare, application), ..ask.warn(some_of(&shared)) }
}

/// The remedy for these `siblings` of the application's CPUs. `smt/control` takes the upper CPU of each core offline, which
/// in a layout is the venue's own.
fn without_siblings(siblings: &[usize], application: &[usize]) -> String {
    if siblings.contains(&0) || !cpus::common(siblings, application).is_empty() {
        return "this host has too few cores for these threads: choose host.layout by the number of cores (lscpu), \
                then echo off > /sys/devices/system/cpu/smt/control"
            .into();
    }
    format!("chcpu --disable {}", cpus::list(siblings))
}

pub(super) fn memory_node(host: &Host) -> Row {
    let ask = ask(
        "memory node",
        "one, the same as the network card's",
        "each access to the memory of another node takes 50 to 100 ns longer",
        "write [[thread]] tables and host.card_cpus with CPUs of the card's node; lscpu shows the nodes",
    );
    if let Err(reason) = host.application() {
        return ask.none(reason);
    }
    let distinct = |mut nodes: Vec<usize>| {
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    };
    let threads = host.needs.thread_cpus.iter();
    let nodes = distinct(threads.filter_map(|cpu| node_of(host.surface, *cpu)).collect());
    if nodes.is_empty() {
        return ask.none("this kernel reports no memory nodes");
    }
    if has_several_nodes(host.surface) && host.needs.memory_cpu.is_none() {
        let seen = format!("threads on node {}, their memory on any node", cpus::list(&nodes));
        return Row { mend: "remove host.local_memory = false".into(), ..ask.fail(seen) };
    }
    // A card without a node has -1.
    let node_of_card = |card: &Host| {
        let path = format!("/sys/class/net/{}/device/numa_node", card.interface.as_ref().ok()?);
        host.surface.text(&path).ok()?.parse().ok()
    };
    let cards = distinct(host.cards().iter().filter_map(node_of_card).collect());
    let good = cpus::without(&cards, &nodes).is_empty();
    let cards = if cards.is_empty() {
        String::new()
    } else {
        format!("; the card is on {}", cpus::list(&cards))
    };
    let seen = format!("node {}{cards}", cpus::list(&nodes));
    if nodes.len() > 1 { ask.fail(seen) } else { ask.warn_unless(good, seen) }
}

/// The first three of a list, and how many more there are.
pub(super) fn some_of(list: &[String]) -> String {
    let first = list.iter().take(3).cloned().collect::<Vec<_>>().join(", ");
    match list.len() {
        0..=3 => first,
        more => format!("{first} and {} more", more - 3),
    }
}
