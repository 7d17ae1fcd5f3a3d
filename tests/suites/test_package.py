"""The packages of sysconfig/package.sh: installed in an overlay, run as their units say, removed and purged."""

import json
import re
import shutil
import sys
import urllib.request
from contextlib import contextmanager
from pathlib import Path

from harness import REPOSITORY, Venue, config, run, until
from overlay import Overlay

PACKAGES = REPOSITORY / "target/package"
UNITS = "/usr/lib/systemd/system"
CONFIG = "/etc/rialto/rialto.toml"
SESSIONS = "/etc/rialto/sessions.toml"
SERVICES_CONFIG = "/etc/rialto/serve.toml"
BOOKKEEPING = r"/var/(lib/dpkg|log|cache)/.*|/etc/(.*-|\.pwd\.lock|ld\.so\.cache)"
"""The files that dpkg, its triggers and the tools for users may leave changed."""


def install(machine, package, *options):
    (file,) = PACKAGES.glob(f"{package}_*.deb")
    shutil.copy(file, machine.path("/tmp/package.deb"))
    machine.run("dpkg", "--install", *options, "/tmp/package.deb")


@contextmanager
def installed():
    """Yields an overlay with the package rialto. At the end, a purge without days and keys must leave no trace."""
    with Venue() as venue:
        machine = Overlay(venue)
        assert machine.attempt("dpkg", "--status", "rialto").returncode != 0, "this machine has the package already"
        install(machine, "rialto")
        yield machine
        machine.run("dpkg", "--remove", "rialto")
        machine.run("sh", "-c", "rm -rf /var/lib/rialto/* /dev/shm/rialto-* /etc/rialto/*.saved /etc/rialto/state/*")
        machine.run("sh", "-c", "rm -rf /etc/rialto/operators* /etc/rialto/sessions.toml")  # the installation's keys
        machine.run("dpkg", "--purge", "rialto")
        assert machine.attempt("dpkg", "--status", "rialto").returncode != 0
        assert not machine.run("find", "/run", "/tmp", "/dev/shm", "-iname", "*rialto*")
        written = machine.written()
        assert "/etc/passwd" in written  # so users and groups are compared too
        assert not [name for name in written if "rialto" in name.lower() or machine.is_removed(name)]
        assert not [name for name in written if machine.is_changed(name) and not re.fullmatch(BOOKKEEPING, name)]


def ownership(machine, name):
    return machine.run("stat", "--printf", "%U:%G %a", name)


def unit(machine, name):
    """The keys and values of an installed unit."""
    return dict(re.findall(r"(?m)^(\w+)=(.*)", machine.path(f"{UNITS}/{name}.service").read_text()))


def check_units(machine, *names):
    # Without --man=no it formats the pages that the units name, and man keeps them.
    done = machine.attempt("systemd-analyze", "verify", "--man=no", *(f"{UNITS}/{name}.service" for name in names))
    warnings = done.stdout + done.stderr
    assert done.returncode == 0 and "rialto" not in warnings.lower(), warnings


def print_exposure(machine, name):
    done = machine.attempt("systemd-analyze", "security", "--offline=true", f"{UNITS}/{name}.service")
    print(*done.stdout.splitlines()[-1:])


def check_links(machine, package):
    pages = machine.path(f"/usr/share/doc/{package}").rglob("*.md")
    links = [(page, link) for page in pages for link in re.findall(r"\]\(([^)#:\n]+)[)#]", page.read_text())]
    assert links and machine.path(f"/usr/share/doc/{package}/CHANGELOG.md").exists()
    assert not [(page.name, link) for page, link in links if not Path(f"{page.parent}/{link}").exists()]


def as_user(user, group, capabilities=""):
    """The start of a command that runs as this user, with only these capabilities, which are named as in a unit."""
    only = ",".join(["-all", *capabilities.lower().replace("cap_", "+").split()])
    sets = f"--bounding-set={only}", f"--inh-caps={only}", f"--ambient-caps={only}"
    return "setpriv", "--reuid", user, "--regid", group, "--init-groups", "--no-new-privs", *sets


class Exchange:
    """rialto.service without systemd: its commands, with its user, capabilities, limits, umask and directory."""

    def __init__(self, machine):
        self._machine = machine
        keys = unit(machine, "rialto")
        memory = keys["LimitMEMLOCK"].replace("infinity", "unlimited")
        self.limits = "prlimit", f"--memlock={memory}", f"--rtprio={keys['LimitRTPRIO']}"
        # Some containers lack CAP_SYS_RESOURCE. CAP_IPC_LOCK is enough there.
        if machine.attempt(*self.limits, "true").returncode != 0:
            print("this machine lets nobody raise limits: LimitMEMLOCK is not tried")
            self.limits = ()
        user = as_user(keys["User"], keys["Group"], keys["AmbientCapabilities"])
        script = f'umask {keys["UMask"]}; cd {keys["WorkingDirectory"]}; export HOME=/nonexistent; exec "$@"'
        self.prefix = *self.limits, *user, "sh", "-ec", script, "sh"
        machine.run(*self.prefix, *keys["ExecStartPre"].removeprefix("-").split())
        self.process = machine.spawn("exchange", *self.prefix, *keys["ExecStart"].split())
        self.process.expect("^ready")
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        self.status_when_ready = dict(re.findall(r"(\w+):\t(.*)", status))

    def rialto(self, *arguments):
        return self._machine.run(*self.prefix, "/usr/bin/rialto", *arguments)


@contextmanager
def trading(machine):
    """Yields the exchange after its first trade. At the end it gets SIGTERM, and its exit code must be 0."""
    exchange = Exchange(machine)
    exchange.rialto("order", "--config", CONFIG, "buy", "ALPH", 100, "10.00")
    answer = exchange.rialto("order", "--config", CONFIG, "sell", "ALPH", 40, "10.00", "--user", "BRVO01")
    assert re.search("(?i)executed|traded", answer), answer
    yield exchange
    assert exchange.process.alive()
    exchange.process.stop()


def test_the_wheel_is_imported_without_other_packages(tmp_path):
    (wheel,) = PACKAGES.glob("rialto-*.whl")
    run(sys.executable, "-m", "pip", "install", "--no-index", "--target", tmp_path, wheel)
    run(sys.executable, "-S", "-c", "import rialto; print(rialto.__version__)", env={"PYTHONPATH": str(tmp_path)})


def test_no_program_or_library_has_debug_data(tmp_path):
    for package in PACKAGES.glob("*.deb"):
        run("dpkg-deb", "--extract", package, tmp_path)
    for pattern in ("usr/bin/*", "usr/lib/rialto-engines/*", "usr/lib/*/librialto.*"):
        files = list(tmp_path.glob(pattern))
        assert files, pattern
        assert not re.findall(r"\.debug_(?:info|line)", run("readelf", "--sections", "--wide", *files)), pattern


def test_no_package_has_a_key_in_its_configuration(tmp_path):
    for package in PACKAGES.glob("*.deb"):
        run("dpkg-deb", "--extract", package, tmp_path)
    files = [*tmp_path.rglob("*.toml"), *tmp_path.rglob("*.conf")]
    assert len(files) > 3
    for file in files:
        assert not re.search(r'[0-9a-f]{64}|(password|secret) = "[^<]', file.read_text()), file


def test_manual_pages_completions_and_documents_are_usable():
    with installed() as machine:
        for page in ("rialto", "rialto-run", "rialto-doctor", "rialto-configure-init", "rialto-order-buy"):
            # From a copy: man keeps what it has formatted of pages in their place.
            machine.run("cp", f"/usr/share/man/man1/{page}.1.gz", "/tmp/page.1.gz")
            done = machine.attempt("man", "--warnings", "-l", "/tmp/page.1.gz")
            assert done.returncode == 0 and done.stdout and not done.stderr, f"{page}: {done.stderr}"
        machine.run("bash", "-n", "/usr/share/bash-completion/completions/rialto")
        pages = "operate.md", "connect.md", "appliance.md", "sysconfig.md"
        for name in (*pages, "appliance.toml", "sysconfig/grub.d-rialto.cfg", "copyright"):
            assert machine.path(f"/usr/share/doc/rialto/{name}").stat().st_size > 0
        check_links(machine, "rialto")


def test_the_exchange_runs_as_its_own_user_and_drops_the_capabilities_that_af_xdp_needs():
    with installed() as machine:
        for file in (CONFIG, "/etc/rialto/operators.toml", SESSIONS):
            assert ownership(machine, file) == "rialto:rialto 600"
        assert ownership(machine, "/var/lib/rialto") == "rialto:rialto 750"
        assert ownership(machine, "/etc/rialto/state") == "rialto:rialto 750"
        assert machine.path("/etc/needrestart/conf.d/rialto.conf").exists()
        check_units(machine, "rialto", "rialto-configure")
        print_exposure(machine, "rialto")
        with trading(machine) as exchange:
            status = exchange.status_when_ready
            assert status["Uid"].split() == machine.run("id", "-u", "rialto").split() * 4
            assert status["CapBnd"] == "0000008000807000"  # those of the unit: bits 12, 13, 14, 23 and 39
            assert [name for name in ("CapInh", "CapPrm", "CapEff", "CapAmb") if int(status[name], 16)] == []
            limits = Path(f"/proc/{exchange.process.pid}/limits").read_text()
            assert not exchange.limits or re.search("Max locked memory +unlimited", limits)

            doctor = "doctor", "--config", CONFIG, "--path", "af_xdp", "--seconds", "0", "--json"
            output = machine.attempt(*exchange.prefix, "/usr/bin/rialto", *doctor).stdout
            rows = {row["name"]: row for row in json.loads(output)["rows"]}
            for name in ("AF_XDP", "capabilities", "locked memory"):
                assert rows[name]["state"] == "ok", rows[name]


def test_the_market_maker_quotes_with_the_command_of_its_unit():
    directory = "/etc/rialto-engines"
    with installed() as machine, trading(machine) as exchange:
        install(machine, "rialto-engines")
        check_links(machine, "rialto-engines")
        # For LoadCredential=, systemd needs the first file, and gives the command a copy.
        (key,) = (it["key"] for it in config.read(machine.path(SESSIONS))["session"] if it["user"] == "BRVO01")
        for name in (f"{directory}/market-maker.key", "/tmp/key"):
            machine.path(name).write_text(key)
        check_units(machine, "rialto-engine@market-maker")
        file = machine.path(f"{directory}/market-maker.conf")
        on_loopback = re.sub(r"10\.1\.0\.[17]", "127.0.0.1", file.read_text())
        file.write_text(re.sub(r"(?m)^CPU=.*", "CPU=0", on_loopback))
        environment = f"set -a; . {directory}/market-maker.conf; CREDENTIALS_DIRECTORY=/tmp"
        machine.run("sh", "-c", f"{environment}; exec {unit(machine, 'rialto-engine@')['ExecStart']} --for 3s")
        (day,) = machine.path("/var/lib/rialto").glob("20*")
        assert "decrement 500" in exchange.rialto("log", f"/var/lib/rialto/{day.name}", "--no-ticks")
        machine.run("dpkg", "--purge", "rialto-engines")
        assert machine.path(f"{directory}/market-maker.key").exists()
        machine.run("rm", "-r", directory)


def metrics_with_a_trade():
    with urllib.request.urlopen("http://127.0.0.1:9105/metrics", timeout=30) as answer:
        text = answer.read().decode()
    # At their start, the services show the records some ms before they have looked at the exchange's state.
    has_trade = re.search(r'(?m)^rialto_orders_total\{what="traded"\} [1-9]', text)
    return text if has_trade and "\nrialto_serving 1.0" in text else None


def test_the_services_read_the_days_but_not_the_keys_of_brokers_and_are_purged_alone():
    user = as_user("rialto-serve", "rialto-serve")
    with installed() as machine, trading(machine):
        install(machine, "rialto-serve")
        check_links(machine, "rialto-serve")
        check_units(machine, "rialto-serve")
        print_exposure(machine, "rialto-serve")
        assert ownership(machine, SERVICES_CONFIG) == "root:rialto-serve 640"
        assert machine.attempt(*user, "cat", CONFIG).returncode != 0

        services = machine.spawn("services", *user, *unit(machine, "rialto-serve")["ExecStart"].split())
        services.expect("^ready")
        metrics = until("the services see the trade, and that the exchange serves", metrics_with_a_trade)
        assert "\nrialto_open_orders" in metrics, "the services cannot read status.json"
        services.stop()

        machine.run("dpkg", "--remove", "rialto-serve")
        assert not machine.path("/usr/bin/rialto-serve").exists()
        assert not machine.path(f"{UNITS}/rialto-serve.service").exists()
        assert machine.path(SERVICES_CONFIG).exists()
        machine.run("sh", "-c", f"rm -rf /var/lib/rialto-serve/* {SERVICES_CONFIG}.saved")
        machine.run("dpkg", "--purge", "rialto-serve")
        left = [name for name in machine.written() if re.search(r"rialto-serve|/serve\.toml$", name)]
        assert not [name for name in left if not name.endswith(".1.gz")]  # the page of `rialto serve` is the exchange's
        assert "rialto-serve" not in machine.run("cat", "/etc/passwd", "/etc/group")


def test_configuration_and_days_survive_a_second_installation_a_removal_and_a_purge():
    with installed() as machine:
        with trading(machine):
            (day,) = machine.path("/var/lib/rialto").glob("20*")
        file = machine.path(CONFIG)
        edited = file.read_text() + "# mine\n"
        file.write_text(edited)
        install(machine, "rialto", "--force-confdef")
        assert file.read_text() == edited

        machine.run("dpkg", "--remove", "rialto")
        assert not machine.path("/usr/bin/rialto").exists()
        assert not machine.path(f"{UNITS}/rialto.service").exists()
        assert file.read_text() == edited
        assert day.exists()

        assert "stay, in: /etc/rialto /var/lib/rialto" in machine.run("dpkg", "--purge", "rialto")
        assert file.read_text() == edited and ownership(machine, CONFIG) == "rialto:rialto 600"
        assert day.exists()
        machine.run("rm", "-r", "/etc/rialto")
        install(machine, "rialto")
