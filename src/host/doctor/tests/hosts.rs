//! Hosts that venues have: bonds, other drivers, two sockets. `doctor` names the fault, and `configure` mends what it can.

use super::*;
use crate::configure::{BeforeAttach, FileKeeper, STAGES, fini, init};

/// The tuned host, with eight CPUs and these files.
struct Tuned {
    dir: tempfile::TempDir,
    needs: Needs,
    machine: Machine,
}

impl Tuned {
    fn with(host: &str, network: &str, interface: &str, files: &[(&str, &str)]) -> Tuned {
        let dir = tempfile::tempdir().unwrap();
        plant(dir.path(), TUNED);
        plant(dir.path(), &[("/sys/devices/system/cpu/online", "0-7")]);
        plant(dir.path(), &[("/sys/class/net/eth1/device/local_cpulist", "0-7")]);
        plant(dir.path(), files);
        let text = include_str!("../../../../rialto.toml");
        let text = format!("{text}\n[host]\n{host}\n[network]\n{network}\n");
        let config = Config::parse(Path::new("rialto.toml"), &text).unwrap();
        let options =
            HostOptions { interface: Some(interface.into()), path: Some(PathWish::AfXdp) };
        let needs = Needs::of(&config, PathBuf::from("/dev/shm/rialto"), &options);
        Tuned { dir, needs, machine: good_machine() }
    }

    fn polled(layout: &str, files: &[(&str, &str)]) -> Tuned {
        let mut host =
            Tuned::with(&format!("layout = \"{layout}\"\ncard_cpus = \"none\""), "", "eth1", files);
        host.needs.polls_card = true;
        host
    }

    fn row(&self, name: &str) -> Row {
        row(&examine(&Live::under(self.dir.path()), &self.machine, &self.needs, 0), name).clone()
    }

    fn keeper(&self) -> FileKeeper {
        FileKeeper::open(&self.dir.path().join("run/state.json")).unwrap()
    }

    /// Returns each change as "what = value".
    fn configure(&self) -> Vec<String> {
        let surface = Live::under(self.dir.path());
        let outcomes =
            init(&Host::new(&surface, &self.machine, &self.needs), &self.keeper(), &STAGES);
        let changes = outcomes.unwrap().into_iter().flat_map(|outcome| outcome.changed);
        changes.map(|change| format!("{} = {}", change.key, change.to)).collect()
    }
}

#[track_caller]
fn has(changes: &[String], change: &str) {
    assert!(changes.iter().any(|made| made == change), "{change} is not in {changes:#?}");
}

const LAYOUT: &str = "layout = \"4\"";
const WITH_CARD_CPU: &str = "layout = \"8\"";
const FIRST_QUEUE: &str = "queues = \"0\"";

#[test]
fn a_card_among_background_work_fails_until_it_has_a_cpu() {
    let without = Tuned::with("layout = \"8\"\ncard_cpus = \"none\"", "", "eth1", &[]);
    let row = without.row("interrupts of the card");
    assert_eq!((row.state, row.seen.as_str()), (State::Fail, "41 on CPU 1, among background work"));
    assert!(!without.configure().iter().any(|change| change.contains("/41/")));

    let other =
        [("/proc/irq/9/smp_affinity_list", "0-7"), ("/proc/irq/9/effective_affinity_list", "3")];
    let host = Tuned::with(WITH_CARD_CPU, "", "eth1", &other);
    assert_eq!(host.row("interrupts of the card").state, State::Fail);
    assert_eq!(host.row("interrupts").state, State::Warn);
    let changes = host.configure();
    has(&changes, "/proc/irq/41/smp_affinity_list = 3");
    has(&changes, "/proc/irq/9/smp_affinity_list = 0-2");
    plant(host.dir.path(), &[("/proc/irq/41/effective_affinity_list", "3")]);
    assert_eq!(host.row("interrupts of the card").state, State::Ok);
    assert_eq!(host.row("interrupts").state, State::Ok);
}

#[test]
fn the_cards_cpus_exist_and_leave_one_for_the_system() {
    for (cpus, state) in [("0-1", State::Ok), ("99", State::Fail), ("0-1,4-7", State::Fail)] {
        let host = Tuned::with(&format!("{LAYOUT}\ncard_cpus = \"{cpus}\""), "", "eth1", &[]);
        assert_eq!(host.row("host.card_cpus").state, state, "{cpus}");
    }
}

#[test]
fn a_bond_is_examined_and_configured_in_its_members() {
    let host = Tuned::with(
        WITH_CARD_CPU,
        FIRST_QUEUE,
        "bond0",
        &[
            ("/sys/class/net/bond0/operstate", "up"),
            ("/sys/class/net/bond0/lower_eth1", ""),
            ("/sys/class/net/bond0/lower_eth2", ""),
            ("/sys/class/net/eth1/master", ""),
            ("/sys/class/net/eth2/master", ""),
            ("/sys/class/net/eth2/operstate", "down"),
            ("/sys/class/net/eth2/device/msi_irqs/52", "msix"),
            ("/proc/irq/52/smp_affinity_list", "0-7"),
            ("/ethtool/eth2/channels", "8"),
            ("/ethtool/eth2/channels-max", "8"),
            ("/ethtool/eth2/rx-usecs", "50"),
        ],
    );
    assert_eq!(host.row("XDP of the driver").seen, "a bond: the generic hook only");
    assert_eq!(host.row("members of the bond").seen, "eth1 up, eth2 down");
    assert_eq!(host.row("eth1: channels").state, State::Ok);
    assert_eq!(host.row("eth2: channels").state, State::Fail);
    let changes = host.configure();
    has(&changes, "channels of eth2 = 1");
    has(&changes, "rx-usecs of eth2 = 0");
    has(&changes, "/proc/irq/41/smp_affinity_list = 3");
    has(&changes, "/proc/irq/52/smp_affinity_list = 3");
}

#[test]
fn a_card_that_keeps_its_queues_spreads_over_those_that_are_read() {
    let eight = [("/ethtool/eth1/channels", "8"), ("/ethtool/eth1/spread", "all")];
    let host = Tuned::with(LAYOUT, FIRST_QUEUE, "eth1", &eight);
    assert_eq!(host.row("channels").seen, "8: orders also reach queue 1-7");
    plant(host.dir.path(), &[("/sys/class/net/eth1/device/infiniband/irdma0", "")]);
    has(&host.configure(), "spread of eth1 = 0");
    assert_eq!(host.row("channels").state, State::Ok);
    fini(&Live::under(host.dir.path()), &host.keeper(), |_| true).unwrap();
    assert_eq!(host.row("channels").state, State::Fail);

    let upper = Tuned::with(LAYOUT, "queues = \"2-3\"", "eth1", &eight);
    let changes = upper.configure();
    has(&changes, "channels of eth1 = 4");
    has(&changes, "spread of eth1 = 2-3");
    assert_eq!(upper.row("channels").state, State::Ok);

    let all = Tuned::with(LAYOUT, "queues = \"all\"", "eth1", &eight);
    assert_eq!(all.row("channels").state, State::Ok);
    assert!(all.row("locked memory").wanted.starts_with("209.8 MiB"));
    let surface = Live::under(all.dir.path());
    assert_eq!(Host::new(&surface, &all.machine, &all.needs).packet_pages(), 20, "for one queue");

    plant(host.dir.path(), &[("/ethtool/eth1/steering-rules", "9001:0 9103:5")]);
    assert_eq!(host.row("channels").seen, "8: orders also reach queue 5");
    for (rules, state) in [
        ("9001:0 9103:0:127.0.0.1", State::Ok),
        ("9001:0 9103:0:10.9.9.9", State::Fail),
        ("9001:0:some 9103:0", State::Fail),
        ("9001:0 9103:0 9001:3:some", State::Fail),
    ] {
        plant(host.dir.path(), &[("/ethtool/eth1/steering-rules", rules)]);
        assert_eq!(host.row("channels").state, state, "{rules}");
    }
}

#[test]
fn interrupts_are_deferred_only_where_polling_works() {
    let host = Tuned::polled("4", &[("/ethtool/eth1/driver", "sfc")]);
    assert_eq!(host.row("busy polling").state, State::Fail);
    assert_eq!(host.row("deferred interrupts").state, State::Warn);
    assert_eq!(host.row("interrupts of the card").state, State::Fail);
    has(&host.configure(), "/sys/class/net/eth1/gro_flush_timeout = 0");

    assert_eq!(Tuned::polled("4", &[]).row("busy polling").state, State::Ok);
    assert!(Tuned::polled("8", &[]).row("busy polling").seen.contains("both drive the queue"));
}

#[test]
fn mlx5_completes_at_once_and_sfc_gives_up_sending_pause_first() {
    let files = |driver| [("/ethtool/eth1/driver", driver), ("/ethtool/eth1/tx-usecs", "16")];
    let mlx5 = Tuned::with(LAYOUT, "", "eth1", &files("mlx5_core"));
    assert_eq!(mlx5.row("coalescing").seen, "fixed, 0 us, transmit 16 us");
    has(&mlx5.configure(), "tx-usecs of eth1 = 0");

    let sfc = Tuned::with(LAYOUT, "", "eth1", &files("sfc"));
    assert_eq!(sfc.row("coalescing").state, State::Ok);
    plant(sfc.dir.path(), &[("/ethtool/eth1/pause-rx", "1"), ("/ethtool/eth1/pause-tx", "1")]);
    assert_eq!(sfc.configure()[..2], ["pause-tx of eth1 = 0", "pause-rx of eth1 = 0"]);
}

#[test]
fn the_mtu_and_the_frames_follow_the_driver_and_its_ring() {
    let host = Tuned::with(LAYOUT, "", "eth1", &[("/sys/class/net/eth1/mtu", "3050")]);
    assert_eq!(host.row("MTU").state, State::Fail);
    plant(host.dir.path(), &[("/ethtool/eth1/driver", "ixgbe"), ("/ethtool/eth1/ring-rx", "8192")]);
    assert_eq!(host.row("MTU").state, State::Ok);
    assert!(host.row("locked memory").wanted.starts_with("56.0 MiB"));
}

#[test]
fn two_memory_nodes_need_local_memory_and_pages_on_the_right_one() {
    let pages = "/sys/devices/system/node/node1/hugepages/hugepages-2048kB/nr_hugepages";
    let files = [("/sys/devices/system/node/has_memory", "0-1"), (pages, "0")];
    let anywhere = Tuned::with("layout = \"4\"\nlocal_memory = false", "", "eth1", &files);
    assert_eq!(anywhere.row("memory node").state, State::Fail);
    let host = Tuned::with(LAYOUT, "", "eth1", &files);
    assert_eq!(host.row("memory node").state, State::Ok);
    assert!(host.configure().iter().any(|change| change.starts_with(pages)));
}

#[test]
fn the_remedy_for_hyper_threads_takes_none_of_the_venues_cpus() {
    let siblings = [("/sys/devices/system/cpu/cpu4/topology/thread_siblings_list", "0,4")];
    let row = Tuned::with(WITH_CARD_CPU, "", "eth1", &siblings).row("hyper-threads");
    assert!(row.mend.contains("choose host.layout by the number of cores"), "{row:?}");
}

impl Tuned {
    fn before_attach(&self) -> BeforeAttach {
        let (root, machine) = (self.dir.path(), self.machine.clone());
        BeforeAttach::new(
            Live::under(root),
            machine,
            self.needs.clone(),
            &root.join("run/state.json"),
        )
    }

    fn warnings(&self) -> Vec<Row> {
        let report = examine(&Live::under(self.dir.path()), &self.machine, &self.needs, 0);
        report.rows.into_iter().filter(|row| row.state == State::Warn).collect()
    }
}

#[test]
fn each_listed_setting_is_seen_by_doctor_set_by_configure_and_kept_by_a_start() {
    let host = Tuned::with(LAYOUT, "", "eth1", &[("/ethtool/eth1/driver", "mlx5_core")]);
    let surface = Live::under(host.dir.path());
    host.configure();
    let (settings, known) = (
        crate::settings::of_card(&Host::new(&surface, &host.machine, &host.needs)).unwrap(),
        host.warnings(),
    );
    assert_eq!(settings.len(), 17, "this card has all of them");
    for setting in settings {
        let (key, value) = (&setting.key, setting.wanted.value());
        let undo = || surface.write(key, if value == 0 { "1" } else { "0" }).unwrap();
        let before = host.before_attach();
        undo();
        let new = Vec::from_iter(host.warnings().into_iter().filter(|row| !known.contains(row)));
        assert!(new.len() == 1 && new[0].mend.ends_with(setting.subject.stage()), "{key}: {new:?}");
        let said = before.restore();
        assert!(said.len() == 1 && said[0].ends_with(&format!("It is {value} again")), "{said:?}");
        assert_eq!(host.warnings(), known);
        undo();
        assert_eq!(host.configure(), [format!("{key} = {value}")]);
    }
}

#[test]
fn a_start_tunes_only_what_configure_has_set_also_if_an_earlier_stop_has_undone_it() {
    let adaptive = [("/ethtool/eth1/driver", "i40e"), ("/ethtool/eth1/adaptive-rx", "1")];
    let host = Tuned::with(LAYOUT, "", "eth1", &adaptive);
    assert!(host.before_attach().restore().is_empty());
    assert_eq!(host.row("coalescing").state, State::Warn);
    host.configure();
    plant(host.dir.path(), &adaptive);
    assert_eq!(host.before_attach().restore().len(), 1);
    assert_eq!(host.row("coalescing").state, State::Ok);
}
