//! Every row against a tuned host, an untuned one, and one that tells nothing.

mod hosts;

use super::*;
use crate::machine::{Capability, ClockState, Room};
use rialto_net::xdp::PathWish;
use std::path::{Path, PathBuf};

/// Four CPUs, 2 and 3 for the application, a card eth1 with one queue.
pub(crate) const TUNED: &[(&str, &str)] = &[
    ("/sys/devices/system/cpu/online", "0-3"),
    ("/sys/devices/system/cpu/isolated", "2-3"),
    ("/sys/devices/system/cpu/nohz_full", "2-3"),
    ("/sys/devices/system/cpu/smt/active", "1"),
    ("/sys/devices/system/cpu/cpu2/cpuidle/state1/latency", "10"),
    ("/sys/devices/system/cpu/cpu2/cpuidle/state1/name", "C1E"),
    ("/sys/devices/system/cpu/cpu2/cpuidle/state1/disable", "1"),
    ("/sys/devices/system/cpu/cpu2/cpufreq/scaling_governor", "performance"),
    ("/sys/devices/system/cpu/cpu3/cpufreq/scaling_governor", "performance"),
    ("/sys/devices/system/cpu/cpu2/topology/thread_siblings_list", "2"),
    ("/sys/devices/system/cpu/cpu3/topology/thread_siblings_list", "3"),
    ("/sys/devices/system/cpu/cpu2/node1/cpulist", "2-3"),
    ("/sys/devices/system/cpu/cpu3/node1/cpulist", "2-3"),
    ("/sys/devices/system/cpu/intel_pstate/no_turbo", "1"),
    ("/sys/devices/system/cpu/vulnerabilities/meltdown", "Not affected"),
    ("/sys/devices/virtual/workqueue/cpumask", "3"),
    ("/sys/devices/system/clocksource/clocksource0/current_clocksource", "tsc"),
    ("/sys/kernel/mm/transparent_hugepage/enabled", "always madvise [never]"),
    ("/sys/kernel/mm/transparent_hugepage/defrag", "always defer [madvise] never"),
    ("/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages", "160"),
    ("/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages", "144"),
    ("/sys/kernel/mm/ksm/run", "0"),
    ("/sys/class/ptp/ptp0/clock_name", "card"),
    ("/sys/class/net/eth1/type", "1"),
    ("/sys/class/net/eth1/operstate", "up"),
    ("/sys/class/net/eth1/mtu", "1500"),
    ("/sys/class/net/eth1/flags", "0x1003"),
    ("/sys/class/net/eth1/napi_defer_hard_irqs", "2"),
    ("/sys/class/net/eth1/gro_flush_timeout", "200000"),
    ("/sys/class/net/eth1/device/numa_node", "1"),
    ("/sys/class/net/eth1/device/local_cpulist", "0-3"),
    ("/sys/class/net/eth1/device/msi_irqs/41", "msix"),
    ("/ethtool/eth1/driver", "ice"),
    ("/ethtool/eth1/channels", "1"),
    ("/ethtool/eth1/channels-max", "16"),
    ("/ethtool/eth1/ring-rx", "4096"),
    ("/ethtool/eth1/ring-rx-max", "8160"),
    ("/ethtool/eth1/ring-tx", "4096"),
    ("/ethtool/eth1/ring-tx-max", "8160"),
    ("/ethtool/eth1/adaptive-rx", "0"),
    ("/ethtool/eth1/adaptive-tx", "0"),
    ("/ethtool/eth1/rx-usecs", "0"),
    ("/ethtool/eth1/tx-usecs", "0"),
    ("/ethtool/eth1/gro", "0"),
    ("/ethtool/eth1/lro", "0"),
    ("/ethtool/eth1/udp-gro-forwarding", "0"),
    ("/ethtool/eth1/rx-checksum", "1"),
    ("/ethtool/eth1/rx-vlan-offload", "0"),
    ("/ethtool/eth1/pause-auto", "0"),
    ("/ethtool/eth1/pause-rx", "0"),
    ("/ethtool/eth1/pause-tx", "0"),
    ("/ethtool/eth1/eee", "0"),
    ("/ethtool/eth1/hardware-timestamps", "1"),
    ("/ethtool/eth1/ptp-clock", "0"),
    ("/ethtool/eth1/xdp-features", "0x6b"),
    ("/ethtool/eth1/xdp-zero-copy-segments", "8"),
    ("/proc/cmdline", "isolcpus=managed_irq,domain,2-3 nohz_full=2-3 rcu_nocbs=2-3 skew_tick=1"),
    ("/proc/cpuinfo", "processor : 0\nflags\t\t: fpu constant_tsc nonstop_tsc"),
    // No process starts out on isolated CPUs.
    ("/proc/self/status", "Name: x\nCpus_allowed_list:\t0-1"),
    ("/proc/meminfo", "MemTotal:  33554432 kB\nMemFree: 1 kB\nMemAvailable:  30000000 kB"),
    ("/proc/swaps", "Filename Type Size Used Priority"),
    ("/proc/interrupts", "      CPU0 CPU1 CPU2 CPU3\n 41:  5 0 0 0  PCI-MSIX eth1"),
    ("/proc/stat", "cpu  1 2 3 4 5 6 7 0 0 0\ncpu0 1 2 3 4 5 6 7 0 0 0"),
    ("/proc/pressure/cpu", "some avg10=0.10 avg60=0.76 avg300=1.46 total=1"),
    ("/proc/irq/default_smp_affinity", "3"),
    ("/proc/irq/41/effective_affinity_list", "1"),
    ("/proc/irq/41/smp_affinity_list", "0-1"),
    ("/proc/irq/41/eth1-rx-0/keep", ""),
    ("/proc/net/tcp", "  sl  local_address rem_address   st\n   0: 0900000A:0016 00000000:0000 0A"),
    ("/proc/77/comm", "chronyd"),
    ("/run/systemd/system/keep", ""),
    ("/usr/lib/systemd/system/rialto.service", ""),
    ("/etc/systemd/system/multi-user.target.wants/systemd-timesyncd.service", ""),
    ("/etc/systemd/system/rialto.service.wants/systemd-time-wait-sync.service", ""),
    ("/proc/sys/kernel/nmi_watchdog", "0"),
    ("/proc/sys/kernel/soft_watchdog", "0"),
    ("/proc/sys/kernel/timer_migration", "1"),
    ("/proc/sys/kernel/numa_balancing", "0"),
    ("/proc/sys/kernel/sched_rt_runtime_us", "950000"),
    ("/sys/kernel/debug/sched/fair_server/cpu2/runtime", "0"),
    ("/sys/kernel/debug/sched/fair_server/cpu3/runtime", "50000000"),
    ("/proc/sys/vm/stat_interval", "120"),
    ("/proc/sys/vm/compaction_proactiveness", "0"),
    ("/proc/sys/net/core/bpf_jit_enable", "1"),
    ("/proc/sys/net/core/rmem_max", "16777216"),
    ("/proc/sys/net/core/wmem_max", "33554432"),
    ("/proc/sys/net/core/netdev_max_backlog", "10000"),
    ("/proc/sys/net/core/netdev_budget", "600"),
    ("/proc/sys/net/core/busy_poll", "50"),
    ("/proc/sys/net/core/busy_read", "50"),
    ("/proc/sys/net/ipv4/conf/all/rp_filter", "0"),
    ("/proc/sys/net/ipv4/conf/eth1/rp_filter", "2"),
];

/// The same host as it comes: what differs.
pub(crate) const UNTUNED: &[(&str, &str)] = &[
    ("/sys/devices/system/cpu/isolated", ""),
    ("/proc/self/status", "Name: x\nCpus_allowed_list:\t0-3"),
    ("/sys/devices/system/cpu/nohz_full", " (null)"),
    ("/sys/devices/system/cpu/cpu2/cpuidle/state1/disable", "0"),
    ("/sys/devices/system/cpu/cpu2/cpufreq/scaling_governor", "powersave"),
    ("/sys/devices/system/cpu/cpu3/topology/thread_siblings_list", "1,3"),
    ("/sys/devices/system/cpu/cpu3/node0/cpulist", "0-3"),
    ("/sys/devices/system/cpu/vulnerabilities/meltdown", "Mitigation: PTI"),
    ("/sys/devices/virtual/workqueue/cpumask", "f"),
    ("/sys/devices/system/clocksource/clocksource0/current_clocksource", "hpet"),
    ("/sys/kernel/mm/transparent_hugepage/enabled", "[always] madvise never"),
    ("/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages", "0"),
    ("/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages", "0"),
    ("/sys/kernel/mm/ksm/run", "1"),
    ("/sys/class/net/eth1/operstate", "down"),
    ("/sys/class/net/eth1/mtu", "9000"),
    ("/sys/class/net/eth1/flags", "0x3"),
    ("/sys/class/net/eth1/napi_defer_hard_irqs", "0"),
    ("/ethtool/eth1/channels", "16"),
    ("/ethtool/eth1/steering-rules", "53:0"),
    ("/ethtool/eth1/ring-rx", "512"),
    ("/ethtool/eth1/adaptive-rx", "1"),
    ("/ethtool/eth1/rx-usecs", "50"),
    ("/ethtool/eth1/gro", "1"),
    ("/ethtool/eth1/lro", "1"),
    ("/ethtool/eth1/rx-checksum", "0"),
    ("/ethtool/eth1/rx-vlan-offload", "1"),
    ("/ethtool/eth1/driver", "ixgbe"),
    ("/ethtool/eth1/pause-auto", "1"),
    ("/ethtool/eth1/pause-rx", "1"),
    ("/ethtool/eth1/eee", "1"),
    ("/ethtool/eth1/hardware-timestamps", "0"),
    ("/ethtool/eth1/xdp-features", "0x3"),
    ("/proc/cmdline", "quiet"),
    ("/proc/cpuinfo", "flags : fpu constant_tsc"),
    ("/proc/meminfo", "MemTotal: 33554432 kB\nMemAvailable: 100000 kB"),
    ("/proc/swaps", "Filename Type Size Used Priority\n/swap file 1 0 -2"),
    ("/proc/pressure/cpu", "some avg10=91.00 avg60=0.76 avg300=1.46 total=1"),
    ("/proc/irq/default_smp_affinity", "f"),
    ("/proc/irq/41/effective_affinity_list", "2"),
    ("/proc/irq/41/smp_affinity_list", "0-3"),
    ("/proc/net/tcp", "   0: 00000000:0016 00000000:0000 0A"),
    ("/proc/88/comm", "irqbalance"),
    ("/etc/systemd/system/multi-user.target.wants/chrony.service", ""),
    ("/proc/sys/kernel/nmi_watchdog", "1"),
    ("/proc/sys/kernel/soft_watchdog", "1"),
    ("/proc/sys/kernel/timer_migration", "0"),
    ("/proc/sys/kernel/numa_balancing", "1"),
    ("/proc/sys/vm/stat_interval", "1"),
    ("/proc/sys/vm/compaction_proactiveness", "20"),
    ("/proc/sys/net/core/bpf_jit_enable", "0"),
    ("/proc/sys/net/core/rmem_max", "212992"),
    ("/proc/sys/net/core/wmem_max", "212992"),
    ("/proc/sys/net/core/netdev_max_backlog", "1000"),
    ("/proc/sys/net/core/netdev_budget", "300"),
    ("/proc/sys/net/core/busy_poll", "0"),
    ("/proc/sys/net/core/busy_read", "0"),
    ("/proc/sys/net/ipv4/conf/eth1/rp_filter", "1"),
];

pub(crate) fn plant(root: &Path, files: &[(&str, &str)]) {
    for (path, text) in files {
        let path = root.join(path.trim_start_matches('/'));
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, format!("{text}\n")).unwrap();
    }
}

pub(crate) fn needs(path: PathWish) -> Needs {
    let text = format!(
        "{}\n[[thread]]\nagents = [\"ingress\", \"sequencer\", \"engine\", \"publisher\", \"egress\", \
         \"timer\"]\ncpu = 2\nidle = \"spin\"\n[[thread]]\nagents = [\"resender\", \
         \"retransmitter\"]\ncpu = 3\n[[thread]]\nagents = [\"archiver\"]\n[network]\nqueues = \"0\"\n",
        include_str!("../../../rialto.toml")
    );
    let mut config = Config::parse(Path::new("rialto.toml"), &text).unwrap();
    config.network.busy_poll = true;
    let options = HostOptions { interface: Some("eth1".into()), path: Some(path) };
    Needs::of(&config, PathBuf::from("/dev/shm/rialto"), &options)
}

fn good_machine() -> Machine {
    Machine {
        kernel: "6.12".into(),
        user: 0,
        memlock: u64::MAX,
        capabilities: Ok(u64::MAX),
        xdp_socket: Ok(()),
        receive_buffer: Ok(16 << 20),
        clock: Ok(ClockState { synchronised: true, error_us_max: 20, offset_ns: 300 }),
        hot: Ok(Room { total: 8 << 30, free: 8 << 30, memory: true }),
        hot_used: 0,
        data: Ok(Room { total: 1 << 40, free: 1 << 40, memory: false }),
        interfaces: vec![("lo".into(), [127, 0, 0, 1].into())],
    }
}

fn bad_machine() -> Machine {
    Machine {
        memlock: 8 << 20,
        capabilities: Ok(0),
        xdp_socket: Err("no".into()),
        receive_buffer: Ok(212_992),
        clock: Ok(Default::default()),
        hot: Ok(Room { total: 16 << 20, free: 16 << 20, memory: true }),
        data: Ok(Room { total: 1 << 30, free: 1 << 30, memory: false }),
        ..good_machine()
    }
}

fn states(report: &Report) -> Vec<(&str, State)> {
    report.rows.iter().map(|row| (row.name.as_str(), row.state)).collect()
}

fn row<'a>(report: &'a Report, name: &str) -> &'a Row {
    report.rows.iter().find(|row| row.name == name).unwrap_or_else(|| panic!("no row {name}"))
}

#[test]
fn a_tuned_host_has_nothing_to_mend() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    let needs = needs(PathWish::AfXdp);
    let report = examine(&Live::under(dir.path()), &good_machine(), &needs, 0);
    let left: Vec<_> = states(&report).into_iter().filter(|(_, s)| *s != State::Ok).collect();
    let none = State::NotApplicable;
    // Nothing was measured; the card is polled, is no bond, and has AF_XDP.
    let measured = [("gaps", none), ("interrupts per second", none), ("stolen time", none)];
    let unused = ["host.card_cpus", "members of the bond", "mode of the bond", "transmit queue"];
    assert_eq!(left, [&unused.map(|name| (name, none))[..], &measured].concat());
    assert_eq!(report.rows.len(), 70, "a row was lost, or is new: then count it here");
}

#[test]
fn each_card_is_examined_and_configured_once_also_below_a_vlan() {
    use crate::configure::{STAGES, check};
    use rialto_base::testing::MustReplace;
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    for (name, card) in [("eth1.5", "eth1"), ("eth2.6", "eth2")] {
        let files =
            [("uevent", "DEVTYPE=vlan"), (&format!("lower_{card}"), ""), ("operstate", "up")];
        plant(&dir.path().join("sys/class/net").join(name), &files);
    }
    plant(dir.path(), &[("/ethtool/eth2/rx-vlan-offload", "1"), ("/ethtool/eth2/channels", "8")]);
    let lines = "\n[feed]\ninterface_a = \"10.5.0.1\"\ninterface_b = \"10.6.0.1\"\n";
    let text = include_str!("../../../rialto.toml").must_replace("\n[feed]", lines);
    let config =
        Config::parse(Path::new("x.toml"), &(text + "\n[network]\npath_b = \"af_xdp\"\n")).unwrap();
    let options = HostOptions { interface: Some("eth1".into()), path: None };
    let needs = Needs::of(&config, PathBuf::from("/dev/shm/rialto"), &options);
    let interfaces =
        vec![("eth1.5".into(), [10, 5, 0, 1].into()), ("eth2.6".into(), [10, 6, 0, 1].into())];
    let (surface, machine) = (Live::under(dir.path()), Machine { interfaces, ..good_machine() });

    let pages = Host::new(&surface, &machine, &needs).packet_pages();
    assert_eq!((needs.strictest_path(), pages), (PathWish::AfXdp, 16));

    let judged = |machine: &Machine| -> Vec<String> {
        let rows = examine(&surface, machine, &needs, 0).rows.into_iter();
        let rows = rows
            .filter(|row| row.group.starts_with("card of") && row.state != State::NotApplicable);
        rows.map(|row| format!("{}: {:?}: {}", row.group, row.state, row.seen)).collect()
    };
    let expected = [
        "card of line A: Ok: eth1.5 up, a VLAN of eth1, driver ice",
        "card of line B: Ok: eth2.6 up, a VLAN of eth2",
        "card of line B: Warn: are removed",
    ];
    assert_eq!(judged(&machine), expected);
    assert!(
        judged(&good_machine())[1]
            .ends_with("Warn: no interface has the address 10.6.0.1 of feed.interface_b")
    );
    let changes = check(&Host::new(&surface, &machine, &needs), &STAGES)
        .into_iter()
        .flat_map(|it| it.changed);
    let of_cards = changes.filter(|change| matches!(change.key, Key::Nic(..)));
    assert_eq!(
        of_cards.map(|change| change.key.to_string()).collect::<Vec<_>>(),
        ["rx-vlan-offload of eth2"]
    );
}

#[test]
fn a_queue_or_a_bond_that_reorders_is_told_and_only_a_default_queue_is_replaced() {
    use crate::configure::{STAGES, check};
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    let (surface, machine, needs) = (Live::under(dir.path()), good_machine(), needs(PathWish::Udp));
    let state = |name| row(&examine(&surface, &machine, &needs, 0), name).state;
    for (queues, expected, is_replaced) in [
        ("default fq_codel", State::Warn, true),
        ("default mq pfifo_fast", State::Warn, true),
        ("default noqueue", State::Ok, false),
        ("tbf fq_codel", State::Warn, false),
        ("tbf pfifo", State::Ok, false),
    ] {
        plant(dir.path(), &[("/ethtool/eth1/qdisc", queues)]);
        let outcomes = check(&Host::new(&surface, &machine, &needs), &STAGES);
        let changes = outcomes.iter().flat_map(|it| &it.changed).any(|it| it.to == "pfifo_fast");
        assert_eq!((state("transmit queue"), changes), (expected, is_replaced), "{queues}");
    }
    for (mode, expected) in [("active-backup 1", State::Ok), ("802.3ad 4", State::Warn)] {
        plant(dir.path(), &[("/sys/class/net/eth1/bonding/mode", mode)]);
        assert_eq!(state("mode of the bond"), expected);
    }
}

#[test]
fn an_untuned_host_is_told_row_by_row() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    plant(dir.path(), UNTUNED);
    let needs = needs(PathWish::AfXdp);
    let report = examine(&Live::under(dir.path()), &bad_machine(), &needs, 0);
    let fails: Vec<&str> =
        states(&report).into_iter().filter(|(_, s)| *s == State::Fail).map(|(n, _)| n).collect();
    let failed = [
        "memory node",
        "AF_XDP",
        "hot tier (/dev/shm)",
        "locked memory",
        "capabilities",
        "multicast",
        "link",
        "MTU",
        "channels",
        "wait for the clock at boot",
    ];
    assert_eq!(fails, failed);
    let fine: Vec<&str> =
        states(&report).into_iter().filter(|(_, s)| *s == State::Ok).map(|(n, _)| n).collect();
    // What is there or only told; everything else is warned of.
    assert_eq!(
        fine,
        [
            "CPUs of [[thread]]",
            "turbo",
            "real-time throttling",
            "mitigations",
            "disk of the data directory",
            "busy polling",
            "PTP clocks"
        ]
    );
    for row in report.rows.iter().filter(|row| row.state >= State::Warn) {
        assert!(!row.why.is_empty() && !row.mend.is_empty() && !row.seen.is_empty(), "{row:?}");
    }
    assert_eq!(row(&report, "interrupts").seen, "41 eth1-rx-0 on CPU 2");
    assert_eq!(row(&report, "hyper-threads").seen, "CPU 3 with 1");
    assert_eq!(row(&report, "hyper-threads").mend, "chcpu --disable 1");
    assert_eq!(row(&report, "other traffic").seen, "TCP port 22");
    assert_eq!(row(&report, "deferred interrupts").seen, "0 times, 200000 ns");
}

#[test]
fn an_interrupt_that_is_managed_or_about_to_move_gets_no_fix_that_cannot_work() {
    use std::os::unix::fs::PermissionsExt;
    for (allowed, state) in [("2-3", State::Ok), ("1-2", State::Warn), ("0", State::Ok)] {
        let dir = tempfile::tempdir().unwrap();
        plant(dir.path(), TUNED);
        let path = "/proc/irq/27/smp_affinity_list";
        plant(dir.path(), &[(path, allowed), ("/proc/irq/27/effective_affinity_list", "2")]);
        std::fs::set_permissions(dir.path().join(&path[1..]), PermissionsExt::from_mode(0o444))
            .unwrap();
        let report = examine(&Live::under(dir.path()), &good_machine(), &needs(PathWish::Auto), 0);
        let row = row(&report, "interrupts");
        assert_eq!(row.state, state, "{row:?}");
        assert!(state == State::Ok || row.mend.contains("isolcpus=managed_irq"), "{row:?}");
    }
}

#[test]
fn a_host_that_tells_nothing_is_not_guessed_at() {
    let dir = tempfile::tempdir().unwrap();
    let machine = Machine {
        capabilities: Err("no /proc".into()),
        receive_buffer: Err("no socket".into()),
        clock: Err("no clock".into()),
        ..good_machine()
    };
    let report = examine(&Live::under(dir.path()), &machine, &needs(PathWish::Auto), 0);
    let judged: Vec<_> =
        states(&report).into_iter().filter(|(_, s)| *s != State::NotApplicable).collect();
    let ok = State::Ok;
    // Facts of this process, and what absence means: no such process, no such interface.
    assert_eq!(
        judged,
        [
            ("AF_XDP", ok),
            ("irqbalance", ok),
            ("hot tier (/dev/shm)", ok),
            ("disk of the data directory", ok),
            ("locked memory", ok),
            ("link", State::Fail),
        ]
    );
    assert!(report.rows.iter().all(|row| !row.seen.is_empty()), "{report:?}");
}

#[test]
fn what_only_costs_speed_on_udp_fails_where_af_xdp_is_required() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    plant(dir.path(), &[("/sys/class/net/eth1/mtu", "9000")]);
    let check = |path, row_name: &str, state| {
        let report = examine(&Live::under(dir.path()), &bad_machine(), &needs(path), 0);
        assert_eq!(row(&report, row_name).state, state, "{row_name} {path:?}");
    };
    for name in ["AF_XDP", "capabilities", "locked memory"] {
        for (_, path) in PathWish::ALL.into_iter().filter(|(_, path)| !path.allows_udp()) {
            check(path, name, State::Fail);
        }
        check(PathWish::Auto, name, State::Warn);
    }
    check(PathWish::Udp, "AF_XDP", State::NotApplicable);
    check(PathWish::Udp, "capabilities", State::NotApplicable);
    // A thread spins: its memory is locked whatever the path.
    check(PathWish::Udp, "locked memory", State::Warn);
    check(PathWish::AfXdp, "MTU", State::Fail);
    check(PathWish::Auto, "MTU", State::Warn);
    check(PathWish::Udp, "MTU", State::Ok);
    check(PathWish::Udp, "deferred interrupts", State::Warn);
    check(PathWish::AfXdp, "deferred interrupts", State::Ok);
    let nobody = Needs { polls_card: false, ..needs(PathWish::AfXdp) };
    let report = examine(&Live::under(dir.path()), &good_machine(), &nobody, 0);
    assert_eq!(row(&report, "deferred interrupts").state, State::Warn);
}

#[test]
fn a_driver_without_the_rung_that_is_insisted_on_fails() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    let all = "0x6b";
    let [copies, none] = ["0x3", "0x0"];
    for (features, path, state) in [
        (all, PathWish::NativeZeroCopy, State::Ok),
        (copies, PathWish::NativeZeroCopy, State::Fail),
        (copies, PathWish::NativeCopy, State::Warn),
        (none, PathWish::Native, State::Fail),
        (none, PathWish::AfXdp, State::Warn),
        (none, PathWish::Generic, State::NotApplicable),
    ] {
        plant(dir.path(), &[("/ethtool/eth1/xdp-features", features)]);
        let report = examine(&Live::under(dir.path()), &good_machine(), &needs(path), 0);
        assert_eq!(row(&report, "XDP of the driver").state, state, "{features} {path}");
    }
    plant(
        dir.path(),
        &[("/ethtool/eth1/xdp-features", all), ("/ethtool/eth1/driver", "virtio_net")],
    );
    let state = || {
        let report = examine(&Live::under(dir.path()), &good_machine(), &needs(PathWish::AfXdp), 0);
        row(&report, "XDP of the driver").state
    };
    assert_eq!(state(), State::Ok, "built in");
    plant(dir.path(), &[("/sys/module/virtio_net/initstate", "live")]);
    assert_eq!(state(), State::Warn);
}

#[test]
fn over_sockets_locks_and_priorities_are_looked_at_where_they_are_asked_for() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    let none = Needs { locks_memory: false, ..needs(PathWish::Udp) };
    let must = Needs { must_lock_memory: true, ..needs(PathWish::Udp) };
    let urgent = Needs { has_priority: true, ..needs(PathWish::Udp) };
    for (needs, row_name, state) in [
        (&none, "locked memory", State::NotApplicable),
        (&must, "locked memory", State::Fail),
        (&none, "capabilities", State::NotApplicable),
        (&urgent, "capabilities", State::Warn),
    ] {
        let report = examine(&Live::under(dir.path()), &bad_machine(), needs, 0);
        assert_eq!(row(&report, row_name).state, state, "{row_name}");
        let report = examine(&Live::under(dir.path()), &good_machine(), needs, 0);
        assert!(matches!(row(&report, row_name).state, State::Ok | State::NotApplicable));
    }
}

#[test]
fn a_priority_without_cap_sys_nice_warns_on_every_path() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    let all = good_machine().capabilities.unwrap();
    let machine =
        Machine { capabilities: Ok(all & !(1 << Capability::SysNice as u64)), ..good_machine() };
    for path in [PathWish::Udp, PathWish::AfXdp] {
        for (has_priority, warns) in [(true, true), (false, false)] {
            let needs = Needs { has_priority, ..needs(path) };
            let report = examine(&Live::under(dir.path()), &machine, &needs, 0);
            let row = row(&report, "capabilities");
            assert_eq!(row.state == State::Warn, warns, "{path} {}", row.seen);
            assert_eq!(row.seen.contains("without CAP_SYS_NICE"), warns, "{path} {}", row.seen);
        }
    }
}

#[test]
fn what_stops_a_thread_that_never_sleeps_depends_on_the_kernel() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    let urgent = Needs { spins_with_priority: true, ..needs(PathWish::Udp) };
    let check = |kernel: &str, state, seen: &str| {
        let machine = Machine { kernel: kernel.into(), ..good_machine() };
        let report = examine(&Live::under(dir.path()), &machine, &urgent, 0);
        let row = row(&report, "real-time throttling");
        assert_eq!((row.state, row.seen.as_str()), (state, seen), "{kernel}");
    };
    check("6.11.0-29-generic", State::Warn, "throttle: 950000 us of 1,000,000");
    check("6.12", State::Warn, "fair server: CPU 3: 50000000 ns a second");
    plant(dir.path(), &[("/sys/kernel/debug/sched/fair_server/cpu3/runtime", "0")]);
    plant(dir.path(), &[("/proc/sys/kernel/sched_rt_runtime_us", "-1")]);
    check("5.15.0-91-generic", State::Ok, "throttle: -1 us of 1,000,000");
    check("7.0.3", State::Ok, "fair server: off");
}

#[test]
fn a_cpu_that_is_not_there_fails() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    plant(dir.path(), &[("/sys/devices/system/cpu/online", "0-2")]);
    let report = examine(&Live::under(dir.path()), &good_machine(), &needs(PathWish::Udp), 0);
    let row = row(&report, "CPUs of [[thread]]");
    assert_eq!((row.state, row.seen.as_str()), (State::Fail, "no CPU 3; online are 0-2"));
}

#[test]
fn memory_that_the_hot_tier_has_already_counts() {
    let dir = tempfile::tempdir().unwrap();
    plant(dir.path(), TUNED);
    let needs = needs(PathWish::Udp);
    let room = |free, memory| Ok(Room { total: 1 << 40, free, memory });
    let check = |machine: Machine, degraded, state| {
        let needs = Needs { degraded, ..needs.clone() };
        let report = examine(&Live::under(dir.path()), &machine, &needs, 0);
        assert_eq!(row(&report, "hot tier (/dev/shm)").state, state, "{machine:?}");
    };
    let machine = |free, memory| Machine { hot: room(free, memory), ..good_machine() };
    let (min, all) = (needs.hot_bytes_min, needs.hot_bytes);
    assert!(min < all);
    check(machine(min - 1, true), false, State::Fail);
    check(machine(min, true), false, State::Warn);
    check(machine(all, true), false, State::Ok);
    check(Machine { hot_used: all - min, ..machine(min, true) }, false, State::Ok);
    check(Machine { hot_used: 1, ..machine(u64::MAX, true) }, false, State::Ok);
    check(machine(all, false), false, State::Fail);
    check(machine(all, false), true, State::Warn);
}

#[test]
fn a_running_venue_is_noticed_by_its_socket_for_orders() {
    let needs = needs(PathWish::Udp);
    assert_eq!((needs.listen, needs.ports[0]), (Ipv4Addr::LOCALHOST, 9_001));
    for (ip, port, runs) in [
        ([127, 0, 0, 1], 9_001, true),
        ([0, 0, 0, 0], 9_001, true),
        ([127, 0, 0, 2], 9_001, false),
        ([127, 0, 0, 1], 9_002, false),
    ] {
        let dir = tempfile::tempdir().unwrap();
        plant(dir.path(), TUNED);
        let sockets = format!(
            "   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid\n  \
             411: {:08X}:{port:04X} 00000000:0000 07 00000000:00000000 00:00000000 00000000     0",
            u32::from_ne_bytes(ip)
        );
        plant(dir.path(), &[("/proc/net/udp", &sockets)]);
        let (host, machine) = (Live::under(dir.path()), good_machine());
        assert_eq!(Host::new(&host, &machine, &needs).venue_runs(), runs, "{ip:?}:{port}");
        let report = examine(&host, &machine, &needs, 0);
        assert_eq!(row(&report, "gaps").seen.contains("the venue is running"), runs);
    }
}

#[test]
fn sizes_are_rounded_not_cut() {
    for (bytes, text) in [
        (0, "0.0 B"),
        (1_023, "1023.0 B"),
        (1_024, "1.0 KiB"),
        (1_280_000_000, "1.2 GiB"),
        ((1 << 20) - 1, "1.0 MiB"),
        (u64::MAX, "16384.0 PiB"),
    ] {
        assert_eq!(size(bytes), text);
    }
}
