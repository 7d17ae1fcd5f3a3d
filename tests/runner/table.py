"""Every suite."""

from .suite import UNPRIVILEGED, Lane, Suite

ALONE, BACKGROUND, IDLE = Lane.ALONE, Lane.BACKGROUND, Lane.IDLE
SERVICES = "rialto rialto-serve"
BENCH = "rialto rialto-bench"
NEED_ROOT = "nic:: interface:: over_af_xdp tests::archiver::"
QUICK = ["lint", "rust", "rust-serve", "sim", "sim_cluster", "instructions", "released", "crash", "gateways"]
"""What `tests/run --quick` runs."""
CI = {
    "cache": "builds",
    "sim": "one machine, simulated",
    "sim_cluster": "a cluster, simulated",
    "instructions": "speed",
    "released": "compatibility",
    "crash": "recovery",
    "cluster": "replication",
    "rust-root": "AF_XDP",
    "privileges": "the host",
    "days": "the trading day",
    "founding": "operators' tables and acts",
    "kit": "client libraries",
    "gateways": "FIX and SoupBinTCP",
    "market": "market data",
    "api": "orders over HTTP",
    "page": "web pages",
    "report": "records",
    "docs": "the manual",
}
"""What `.ci/run` runs, with the subject of each. Of a subject's suites, take the one that fails most often."""
# Programs from the cache come without the source of their dependencies. This downloads it.
FETCH = "cargo tree --locked -p rialto >/dev/null"
# From Rust 1.91 on, this shares its dependencies with the other builds.
PLANTED = (
    "CARGO_BUILD_BUILD_DIR=${CARGO_TARGET_DIR:-target} cargo build --features planted-bugs --target-dir target/planted"
)
PLANTED_PROGRAMS = f"{PLANTED} -p rialto -p rialto-sim"
OVERSIGHT = PLANTED.replace("cargo build", "cargo test -p rialto-exchange --test rules") + " finds_each_planted_bug"
MODEL = "cargo build -p rialto-model --profile model"
# These show within a few seeds, so the build is not optimised. Of one machine: in core, snapshot, store, gateway and feed.
SOME_BUGS = "SkipDedupe ForgetHold NoSync AppliedTooFar FeedChangesAtRestart ReportBeforeFeed ReceiptAtPoll"
SOME_CLUSTER_BUGS = (
    "AppendBeforeCommit ConfirmBeforeStore ConfirmBeforeSync VoteAfterLoss ServeEarly EntryTwice HiddenOnFeed "
    "SameIncarnation OlderGeneration MarkWhileSilent"
)


def unpack(package: str, program: str) -> str:
    """Commands that unpack a Debian package below target/suites, because installing it would start a service."""
    return f"""place=${{CARGO_TARGET_DIR:-target}}/suites/{package}
[ ! -e "$place/unpacked" ] || exit 0
rm -rf "$place" && mkdir -p "$place" && cd "$place"
apt-get -qq download {package} || {{ apt-get -qq update && apt-get -qq download {package}; }}
dpkg -x {package}_*.deb .
test -x {program}
touch unpacked"""


# fmt: off
GROUPS = {
    "Code": [
        Suite("lint", "formatters, linters and types of Rust, Python, shell and JavaScript",
              "tests/lint.sh", BACKGROUND, 120, programs="", debian="git shellcheck", pypi="ruff mypy deno",
              long=True, isolated=False),
        Suite("build", "adding the services does not compile rialto again; few dependencies; no warnings of rustdoc",
              "nice -n 19 pytest tests/suites/test_build.py", BACKGROUND, 60, release=True, isolated=False),
        Suite("cache", "a new clone compiles nothing; a stale, damaged, full or shared cache changes no result",
              "pytest tests/suites/test_cache*.py", BACKGROUND, 180, programs="", debian="git"),
        Suite("rust", "`cargo test`, without the tests of rust-root",
              f"cargo test -- {' '.join(f'--skip {name}' for name in NEED_ROOT.split())}", BACKGROUND, 150, programs="",
              build="cargo test --no-run", unprivileged=True, long=True),
        Suite("rust-root", "the Rust tests that need root: AF_XDP over veth, a full disk",
              # A filter that matches nothing would pass.
              f'listed=$(cargo test --tests -- --list); for name in {NEED_ROOT}; do [[ $listed == *$name* ]] || '
              f'{{ echo "no test has $name in its name"; exit 1; }}; done; cargo test --tests -- {NEED_ROOT}', BACKGROUND, 15, programs="",
              build="cargo test --no-run", root=True),
        Suite("rust-long", "the long Rust tests at full length: naive model, attacks, a crash at every step",
              "cargo test --release --test it -- --skip nic:: --skip interface:: --skip over_af_xdp", BACKGROUND, 180, programs="",
              build="cargo test --release --test it --no-run", unprivileged=True, long=True),
        Suite("xdp", "the crate af_xdp: frames, program, modes, errors, a crash of the process",
              # Without privileges the tests must pass too. They then say that they skip, so that output is left out.
              f"{UNPRIVILEGED} cargo test -p af_xdp >/dev/null && cargo test -p af_xdp",
              BACKGROUND, 30, programs="", build="cargo test -p af_xdp --no-run", root=True),
        Suite("rust-serve", "the Rust tests of the services: configuration, records, answers, limits, streams",
              "cargo test -p rialto-serve", BACKGROUND, 240, programs="",
              build="cargo test -p rialto-serve --no-run", debian="openssl", unprivileged=True),
        Suite("rust-bench", "the benchmarks' runner, generator and checksums",
              "cargo test -p rialto-bench", BACKGROUND, 30, programs="", build="cargo test -p rialto-bench --no-run"),
        Suite("rust-c", "rialto.h is that of the source; structures of later releases; no panic reaches C",
              "cargo test -p rialto-c", BACKGROUND, 60, programs="", build="cargo test -p rialto-c --no-run"),
        Suite("loom", "rings, lanes and the publishing of log records, in every order of the threads' steps",
              "nice -n 19 cargo test -p rialto-loom", BACKGROUND, 40, programs="", build="cargo test -p rialto-loom --no-run"),
        Suite("model", "the rules that rialto adds to Raft, in every order of steps; without each rule there is a counterexample",
              f'nice -n 19 {MODEL.replace("build", "run")} --quiet --', BACKGROUND, 400, programs="", build=MODEL),
        Suite("sim", "whole venues simulated under faults: 60 fixed seeds (--long: 1,000) that reach every limit, key and act, and all that have ever failed",
              "python3 tests/sim.py machine", IDLE, 240, programs="rialto-sim"),
        Suite("sim_cluster", "the same for clusters, with 300 seeds (--long: 3,000); the same trace for the same seed",
              "python3 tests/sim.py cluster", IDLE, 150, programs="rialto-sim"),
        Suite("fresh", "2,000 new seeds of one machine and of a cluster; prints those that fail for tests/seeds.txt",
              "nice -n 19 python3 tests/sim.py fresh", BACKGROUND, 1000, programs="rialto-sim", long=True, random=True),
        Suite("sim_planted", "the simulator finds ten planted bugs of the cluster, and eight of one machine; a venue shows that of keys",
              f"for bugs in '--cluster --bugs {SOME_CLUSTER_BUGS}' '--bugs {SOME_BUGS}' '--bugs LinkIgnored --first 24'; do "
              "nice -n 19 target/planted/debug/rialto-sim --jobs 2 $bugs; done; "
              'RIALTO_PROGRAMS="$PWD/target/planted/debug" pytest tests/suites/test_planted.py', BACKGROUND, 100,
              programs="", build=PLANTED_PROGRAMS),
        Suite("planted", "the simulator finds each planted bug, from seed 1 on; oversight finds those of the rules",
              f"{OVERSIGHT}; for world in --cluster ''; do nice -n 19 target/planted/release/rialto-sim $world --bugs --jobs 2; done",
              BACKGROUND, 480, programs="", long=True, build=f"{PLANTED_PROGRAMS} --release && {OVERSIGHT} --no-run"),
        Suite("mutate", "1 million mutants for each decoder, through a venue, repair and a cluster (--long: 10 million)",
              'nice -n 19 "$RIALTO_PROGRAMS/rialto-bench" mutate --count 1000000${RIALTO_LONG:+0}', BACKGROUND, 30,
              programs=BENCH),
    ],
    "Trading": [
        Suite("hour", "a recorded hour, then with 5% loss; over sockets and AF_XDP",
              "pytest tests/suites/test_demo.py::test_hour", seconds=120, root=True, recording=True),
        Suite("volume", "offered 43,000 orders/s in 100 symbols, a venue answers all, and reports, feed and log agree; over sockets and AF_XDP; speed is not judged",
              "pytest tests/suites/test_demo.py::test_volume", ALONE, 50, root=True),
        Suite("load", "rialto load finds losses and outages, also from another host; all readers take packed logs",
              "pytest tests/suites/test_load.py", seconds=60, debian="nftables", root=True),
        Suite("day", "a day with auctions, acts, packing, services and kills, on one machine and on three (--long: 20 times as many orders)",
              'for voters in 1 3; do "$RIALTO_PROGRAMS/rialto-bench" day --voters $voters --kills 2 '
              '--messages $((RIALTO_LONG ? 8000000 : 400000)); done', ALONE, 60, programs=f"{SERVICES} rialto-bench",
              release=True),
        Suite("days", "a whole day with its auctions; days one after the other; a venue that runs over a weekend",
              "pytest tests/suites/test_days.py", seconds=90, debian="faketime"),
        Suite("timetable", "three voters from `init`: over two days and two failovers a share trades only in its three auctions, and every file has its close",
              "pytest tests/suites/week/test_timetable.py", seconds=130, programs=SERVICES, debian="faketime", pypi="pyarrow", root=True),
        Suite("secrecy", "three voters from `init`, with their services: a capture of all their traffic has no order id, account number, password or key; an unknown host gets no book",
              "pytest tests/suites/week/test_secrecy.py", seconds=60, programs=SERVICES, debian="faketime tcpdump", root=True),
        Suite("run", "rialto run by hand: day after day, each in the sandbox; signals; kill -9 of either process",
              "pytest tests/suites/test_run.py", seconds=70),
        Suite("size", "60,000 accounts with shares in 100 symbols: checked, started, traded, carried over",
              "pytest tests/suites/test_size.py"),
        Suite("real_size", "three voters from `rialto init` carry 50,000 orders of 20,000 accounts in 1,000 symbols over two nights; the feed needs no repair",
              "pytest tests/suites/test_real_size.py", ALONE, 150, programs=SERVICES, debian="faketime", root=True),
        Suite("released", "days, answers, reports, a cluster, a founded venue and its backup, as released versions stored them: read, continued, followed",
              "pytest tests/suites/test_released.py", seconds=65, programs=SERVICES, debian="faketime xz-utils"),
        Suite("upgrade", "a cluster of the last release is upgraded under load, and changes from `memory` to `disk`; its examples compile and trade",
              "pytest tests/suites/test_upgrade*.py", ALONE, 600, programs=SERVICES,
              build="tests/last_release.sh && tests/suites/kit/prepare.sh", debian="git g++ default-jdk-headless libjna-java", pypi="quickfix-tls", long=True),
        Suite("backup", "backup and restore of one machine and of a cluster; data that are put back; two leaders; a day that is taken back; 12 seeds of damaged files (--long: 200)",
              "pytest tests/suites/test_backup*.py", seconds=200, debian="faketime nftables rsync", root=True),
        Suite("audit", "changed, missing and swapped days are found, also by a regulator's script; the export of a firm",
              "pytest tests/suites/test_audit.py", seconds=35, debian="faketime openssl xz-utils"),
        Suite("statements", "reports have the ids of orders over HTTP; each firm fetches its own rows",
              "pytest tests/suites/test_statements.py", seconds=10, programs=SERVICES),
        Suite("admin", "every act at 20,000 orders/s, on one node and on three with a failover; the wait during a mass cancel",
              "pytest tests/suites/test_admin.py", ALONE, 60, programs=f"{SERVICES} rialto-bench", debian="faketime"),
        Suite("founding", "from tables to a venue on three nodes; members trade with their sheets; a file of acts, a new ticker, a block at night",
              "pytest tests/suites/test_founding.py -s", seconds=30, programs=SERVICES, debian="faketime"),
        Suite("names", "ten seeded days of renames, reused tickers and numbers, closed accounts and older tables (--long: 20 seeds); tables as people save them",
              "pytest tests/suites/test_names.py tests/suites/test_tables.py", seconds=120, programs=SERVICES, pypi="pyarrow openpyxl",
              debian="libreoffice-calc-nogui"),
        Suite("cases", "mistakes that users made, each with the right result",
              "pytest tests/suites/cases", seconds=150, programs=SERVICES, debian="faketime",
              root=True),
        Suite("docs", "every command and program that README.md, docs/connect.md and docs/founding.md show",
              "python3 tests/docs.py", seconds=60, build=FETCH,
              programs="rialto examples/first_order examples/market_maker examples/slicer examples/feed_printer"),
        Suite("card", "the XDP program stays over a restart and a day change; a refused start; queues, a bridge and alarms for frames; the wait of a frozen venue",
              "pytest tests/suites/test_card.py tests/suites/test_bypass.py", seconds=60, debian="ethtool", root=True),
        Suite("clients", "an engine and a subscriber over AF_XDP at both ends",
              "pytest tests/suites/test_clients.py", seconds=15, programs="rialto examples/bypass", root=True),
        Suite("kit", "clients in Rust, C, Python and Java through loss, a bust, a failover, a restart and a night; the dissector",
              "pytest tests/suites/kit", seconds=120, programs=f"{SERVICES} examples/kit examples/first_order",
              build="tests/suites/kit/prepare.sh", root=True, pypi="mypy",
              debian="g++ pkgconf default-jdk-headless libjna-java tshark nftables openssl"),
        Suite("certify", "the market makers in Rust, C++ and Python pass the certification; ten engines with a fault each fail at its step",
              "pytest tests/suites/test_certify.py", seconds=200, programs="rialto examples/market_maker",
              build='client/c/install.sh "$TMPDIR/librialto" && python3 -m pip install --quiet --target "$TMPDIR/librialto/python" ./client/python',
              debian="g++ pkgconf iproute2", root=True),
        Suite("interop", "decoders and clients by others, on samples and around a live venue",
              "cargo test -p rialto-interop && pytest tests/suites/test_interop.py", BACKGROUND, 120, build="cargo test -p rialto-interop --no-run", debian="tshark",
              pypi="itchfeed", root=True),
    ],
    "Faults": [
        Suite("crash", "kill -9 under load, 15 times over sockets and 4 over AF_XDP (--long: 70, 20): nothing is lost or doubled",
              "pytest tests/suites/test_crash.py", seconds=50, debian="e2fsprogs", root=True),
        Suite("demo_cluster", "the demo's cluster: the leader is killed five times under load; one state on all nodes",
              "pytest tests/suites/test_demo.py -k test_cluster", ALONE, 50),
        Suite("cluster", "three nodes are cut off, frozen, killed, erased and promoted: nothing is lost or doubled",
              "pytest tests/suites/test_cluster.py", ALONE, 180, debian="nftables", root=True),
        Suite("failover", "elections without an operator, full disks, force, sites, a new key: what is lost, and what is not",
              "pytest tests/suites/test_failover*.py", ALONE, 200, programs=SERVICES, debian="nftables faketime curl strace",
              root=True),
        Suite("week", "five days of three voters from `init`, with their services: machines that are off, replaced or out of disk, power cuts, restores, changes for tomorrow; 2 seeds (--long: and 10 new ones)",
              "pytest tests/suites/week/test_week.py", seconds=240, programs=SERVICES, debian="faketime openssl", root=True),
        Suite("drills", "full, frozen and lost disks, two exchanges on one directory, a crashed shadow",
              "pytest tests/suites/test_drills.py", seconds=100, debian="e2fsprogs", root=True),
        Suite("overload", "a venue that is behind refuses old orders in every protocol, and applies cancels; the gateways keep to the allowance; a firm that fills a table or floods the gateway is named",
              "pytest tests/suites/test_overload.py", seconds=35, programs=SERVICES),
        Suite("long_day", "restarts late in a long day; a starved shadow is replaced",
              "pytest tests/suites/test_long_day.py", seconds=60),
        Suite("unheard", "standard output and error are full, closed or not read; the day changes",
              "pytest tests/suites/test_unheard.py"),
        Suite("frames", "1 million hostile frames over AF_XDP while trading continues (--long: 10 million)",
              "pytest tests/suites/test_frames.py", seconds=40, programs=BENCH, root=True),
        Suite("flood", "what brokers notice of a flood of datagrams",
              "pytest tests/suites/test_flood.py", ALONE, 240, programs=BENCH, release=True, long=True),
        Suite("busy_core", "the exchange on a core that it shares with a busy loop",
              "pytest tests/suites/test_demo.py::test_busy_core", ALONE, 180, recording=True, long=True),
    ],
    "Services": [
        Suite("market", "REST, stream and all feeds show the same books while exchange and services are killed",
              "pytest tests/suites/test_market.py -k 'not under_load'", seconds=45,
              programs=f"{SERVICES} examples/witness", debian="curl"),
        Suite("market_load", "the same books at 43,000 orders/s; 1,300 good and bad clients (--long: 10,000)",
              "pytest tests/suites/test_market.py::test_under_load", ALONE,
              programs=f"{SERVICES} examples/witness examples/crowd"),
        Suite("api", "the stock clients ccxt and alpaca-py trade; schemathesis compares answers with the OpenAPI document",
              "pytest tests/suites/api", seconds=60,
              programs=SERVICES, pypi="ccxt alpaca-py schemathesis"),
        Suite("fix", "QuickFIX's acceptance scripts; the stock QuickFIX engine and nasdaq-protocols trade; docs/fix.md's first trade",
              "pytest tests/suites/fix", seconds=50, programs=SERVICES, build="tests/suites/fix/prepare.sh",
              debian="libquickfix-dev g++ faketime", pypi="quickfix-tls nasdaq-protocols"),
        Suite("past_days", "five days, two nights without the services: each route says what it said then; long lists",
              "pytest tests/suites/test_past_days.py", seconds=45, programs=SERVICES, pypi="ccxt alpaca-py"),
        Suite("records", "random orders over four days: API, FIX, drop copy, report, Parquet and export agree with the broker",
              "pytest tests/suites/test_records.py", seconds=40, programs=SERVICES, pypi="pyarrow"),
        Suite("serve_kill", "kill -9 of the services between orders and answers: each order is placed exactly once",
              "pytest tests/suites/test_serve_kill.py", seconds=20, programs=SERVICES),
        Suite("gateways", "FIX, SoupBinTCP and drop copies while the services are killed 20 times and the leader 5 times; bad clients; QuickFIX through nights",
              "pytest tests/suites/test_gateways*.py", seconds=100, programs=f"{SERVICES} rialto-bench",
              build="tests/suites/fix/prepare.sh", debian="libquickfix-dev g++ openssl strace"),
        Suite("serve_ops", "services in processes of their own; 12,000 unfinished requests in limited memory; SIGHUP",
              "pytest tests/suites/test_serve_operation.py", seconds=25, programs=SERVICES, debian="faketime openssl"),
        Suite("proxy", "page, API and streams behind nginx with the block of the docs, also under a path prefix",
              "pytest tests/suites/test_proxy.py", seconds=20, programs=SERVICES,
              build=unpack("nginx", "usr/sbin/nginx"), debian="chromium-headless-shell openssl", pypi="playwright"),
        Suite("late", "subscribers join late, 20 at once; their books equal those of the whole feed",
              "pytest tests/suites/test_late.py", programs=f"{SERVICES} rialto-bench", pypi="nasdaq-protocols"),
        Suite("store", "kill -9 of the services while they write trades; analysts' tools read the day's files",
              "pytest tests/suites/test_store.py", seconds=40, programs=SERVICES, pypi="pyarrow chdb-core databento"),
        Suite("clickhouse", "a day in ClickHouse's engine, once: after kills and errors, from two hosts; the docs' queries",
              "pytest tests/suites/test_clickhouse.py", seconds=35, programs=f"{SERVICES} rialto-bench",
              debian="openssl xz-utils", pypi="chdb-core"),
        Suite("surveillance", "each rule finds its planted case in a million orders, and how many honest ones it accuses",
              "pytest tests/suites/test_surveillance.py", seconds=35, programs=f"{SERVICES} rialto-bench", debian="xz-utils"),
        Suite("report", "reports of the recorded hour, also after kill -9, a full disk and a damaged database",
              "pytest tests/suites/test_report.py", seconds=60, programs=SERVICES, debian="faketime", root=True, recording=True),
        Suite("postgres", "200,000 executions into PostgreSQL (--long: 10 million), with 20 kills and 2 restarts; two hosts; a bad or full server; TLS",
              "pytest tests/suites/test_postgres.py", seconds=45, programs=SERVICES, debian="postgresql openssl xz-utils", root=True),
        Suite("metrics", "metrics, alerts and dashboard with a real Prometheus, while programs are killed",
              "pytest tests/suites/test_metrics.py", programs=SERVICES, build=unpack("prometheus", "usr/bin/promtool")),
        Suite("page", "the page in a browser: a trader and operators on a real exchange, rare states on a mock server",
              'python3 tests/page/suite.py --real --picture "$TMPDIR/page.png"', seconds=150,
              programs=SERVICES, debian="chromium-headless-shell fonts-inter", pypi="playwright"),
    ],
    "Host and speed": [
        Suite("privileges", "a running venue has no privileges: files, sockets and processes are refused",
              "pytest tests/suites/test_privileges.py", seconds=20, root=True),
        Suite("capture", "packet capture as tshark reads it, also with a frozen and a full disk",
              "pytest tests/suites/test_capture.py", seconds=50, debian="tshark e2fsprogs", root=True),
        Suite("package", "the Debian packages: installed, run as their own users, removed, purged",
              "pytest tests/suites/test_package.py", BACKGROUND, 150, programs=SERVICES, build="sysconfig/package.sh --config=tests/cargo.toml",
              debian="systemd man-db dpkg-dev python3", release=True, root=True),
        Suite("host", "doctor and configure on this machine, killed during a change; all settings are restored",
              "pytest tests/suites/test_host.py", ALONE, 40, root=True, isolated=False),
        Suite("booted", "docs/appliance.md in QEMU: zero-copy on igb, a copy on virtio-net; kill, cable, reboot, power cut; two cards, VLANs, bonds of each mode, two memory nodes; fq_codel on a slow link; timesyncd with a wrong clock",
              "pytest tests/booted", ALONE, 1800, programs=SERVICES, root=True, long=True, isolated=False, live=True,
              recording=True, release=True, build="tests/booted/qemu.sh",
              debian="mmdebstrap debian-archive-keyring e2fsprogs fdisk openssh-client dpkg-dev"),
        Suite("syscalls", "the order path makes no system call but the kick of the NIC",
              "pytest tests/suites/test_syscalls.py", ALONE, debian="strace", root=True),
        Suite("wire", "an order's path over veth, also to a cluster: every order is answered; the earlier of two wins, also in a burst; times are not judged",
              'for name in "wire --quick" "cluster --quick" "burst --quick" race; do '
              '"$RIALTO_PROGRAMS/rialto-bench" $name --json - >"$TMPDIR/json"; python3 -m json.tool "$TMPDIR/json" >/dev/null; done',
              ALONE, 60,
              programs=BENCH, release=True, root=True),
        Suite("lines", "orders and lines A and B on three networks, also in a cluster; a line is down, missing, removed or slow, and no repair is needed",
              "pytest tests/suites/test_lines.py -s", ALONE, 70, debian="nftables", root=True),
        Suite("links", "on a slow link each line is complete without repair, also after kill -9 and a failover, and no report is early; 200 hosts share repair; the keys for rate, packet size and repair",
              "pytest tests/suites/test_links.py", seconds=180, root=True),
        Suite("fair", "in a capture of 100,000 orders (--long: 10 million) nothing private is before its public message: each protocol, path and layout, and a cluster",
              "pytest tests/suites/test_fair.py -s", ALONE, 150, programs=SERVICES, debian="tcpdump", root=True),
        Suite("subscribers", "1,000 subscribers, 50 of them in repair, while orders are answered",
              '"$RIALTO_PROGRAMS/rialto-bench" subscribers --quick', ALONE, 40, programs=BENCH, release=True, root=True),
        Suite("steady", "every order is answered at 43,000 a second, beside an echo",
              '"$RIALTO_PROGRAMS/rialto-bench" steady --quick', ALONE, 60, programs=BENCH, release=True, root=True, long=True),
        Suite("core", "matching and core against the totals of the benchmark's workload",
              "pytest tests/suites/test_core.py", IDLE, 20, programs=BENCH, release=True),
        Suite("instructions", "no count of the book, the core or the order path is more than 2% above its budget",
              '"$RIALTO_PROGRAMS/rialto-bench" path --instructions --budget bench/instructions.txt',
              IDLE, 20, programs=BENCH, release=True, debian="valgrind"),
    ],
}
# fmt: on
