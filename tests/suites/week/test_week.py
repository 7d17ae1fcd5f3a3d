"""A week of a cluster from `rialto init`. A seed draws what operators do, and what happens to them.

After each event the venue must take orders over UDP, FIX and HTTP, and its hosts must agree. Nobody helps it beyond the
manual's steps, and `force` is used only where an acknowledged order may be lost. `SEED=17 tests/run week` runs one seed.

Odd seeds have the default durability, at which no power cut needs an operator. Even ones have `durability = "memory"`.
"""

import os
import random
import secrets
import shutil
import traceback
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from datetime import UTC, datetime
from signal import SIGKILL, SIGTERM

import pytest
from harness import LONG, Venue, until
from harness.network import bridged
from machines import SYMBOLS, Machine, Site
from members import Members

FIXED_SEEDS = [1, 2]
NEW_SEEDS = [secrets.randbelow(1 << 32) for _ in range(10 * LONG)]
SEEDS = [int(os.environ["SEED"])] if "SEED" in os.environ else FIXED_SEEDS + NEW_SEEDS
MONDAY = datetime(2027, 3, 1, tzinfo=UTC).timestamp()
HOUR, DAY, DAYS = 3_600, 86_400, 5


class Week:
    """Each method in `BY_DAY`, `FOR_TOMORROW` and `BY_NIGHT` is an event."""

    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.members, self.dice = site, Members(site), random.Random(seed)
        self.day, self.events = 0, Counter[str]()
        self.is_in_memory = seed % 2 == 0
        if self.is_in_memory:
            site.edit_all("rialto.toml", 'durability = "disk"', 'durability = "memory"')
        self.off: tuple[Machine, int] | None = None
        """A machine that is off, and the day on which it is booted."""
        self.full: Machine | None = None
        self.spare_symbols = SYMBOLS[1:]
        self.next_names: dict[str, str | None] = {}
        self.has_typing_error = False
        # Each pile is used up before an event comes again.
        self.piles: dict[tuple[str, ...], list[str]] = {}

    def draw(self, events: tuple[str, ...]) -> None:
        pile = self.piles[events] = self.piles.get(events) or self.dice.sample(events, len(events))
        event = pile.pop()
        print(f"day {self.day}: {event}", flush=True)
        self.events[event] += 1
        getattr(self, event)()

    def run(self) -> None:
        site = self.site
        site.skip_to(MONDAY + 10 * HOUR)
        for machine in site.machines:
            machine.boot()
        for self.day in range(DAYS):
            self.check()
            self.draw(FOR_TOMORROW)
            self.draw(BY_DAY)
            self.check()
            self.close()
            self.pass_night()
        self.boot_the_one_that_is_off()
        self.check()

    def check(self) -> None:
        self.site.settle(but=self.full)
        self.members.trade()
        self.site.settle(but=self.full)
        self.members.compare_hosts([machine for machine in self.site.running() if machine is not self.full])

    def midnight(self, day: int) -> float:
        return MONDAY + day * DAY

    def close(self) -> None:
        """The day ends at its hour, or late, by the next start."""
        site = self.site
        if self.full or self.dice.random() < 0.5:
            site.skip_to(self.midnight(self.day) + 17 * HOUR - 2)
            for machine in site.running():
                machine.node.expect("waits for room" if machine is self.full else "^ended")
        elif not self.off:
            self.power_fails_for_the_evening()
        if self.full:
            # It has to wait at a start too.
            site.end([self.full], SIGTERM)
            self.full.boot()
            self.full.node.expect("waits for room")
            self.full.disk.free()
            self.full.node.expect("^ended")
            self.full = None
        self.correct_typing_error()

    def correct_typing_error(self) -> None:
        if self.has_typing_error:
            self.site.edit_all("accounts.csv", "30000001,ALFA,much\n", "")
            self.has_typing_error = False

    def power_fails_for_the_evening(self) -> None:
        """After the close. The machines are booted on the next date."""
        site = self.site
        self.events["power_fails_for_the_evening"] += 1
        site.skip_to(self.midnight(self.day) + 16.5 * HOUR)
        self.await_quiet()
        site.switch_off(site.machines, SIGKILL)
        site.skip_to(self.midnight(self.day + 1) + 2 * HOUR)
        for machine in site.machines:
            machine.boot()
        if self.has_typing_error:
            # The next day is due, so the cluster cannot settle before the table is right.
            until("a node says so", lambda: "cannot begin the next day" in site.desk("cluster", "status")[1], 90)
            self.correct_typing_error()
        site.settle()

    def await_quiet(self) -> str:
        """Returns the day's name."""
        day, running = self.site.settle()["day"], self.site.running()
        if self.is_in_memory:
            until("the day is quiet", lambda: all((machine.data / day / "quiet").exists() for machine in running))
        return day

    def pass_night(self) -> None:
        site = self.site
        site.skip_to(self.midnight(self.day + 1) + 3 * HOUR)
        date = datetime.fromtimestamp(site.now(), UTC).date().isoformat()
        until("the next day", lambda: site.settle()["day"] == date, 90)
        for old, new in self.next_names.items():
            shares = self.members.holdings.pop(old)
            self.members.holdings |= {new: shares} if new else {}
        self.next_names = {}
        self.draw(BY_NIGHT)
        site.skip_to(self.midnight(self.day + 1) + 10 * HOUR)
        if self.off and self.off[1] <= self.day + 1:
            self.boot_the_one_that_is_off()

    def boot_the_one_that_is_off(self) -> None:
        """Other events need all voters. The machine then leads, so its services must have followed it."""
        if self.off:
            (machine, _), self.off = self.off, None
            machine.boot()
            self.lead(machine)

    def lead(self, machine: Machine) -> None:
        self.site.settle()
        self.site.must("cluster", "promote", machine.id)

    def any_machine(self) -> Machine:
        self.boot_the_one_that_is_off()
        self.site.settle()
        return self.dice.choice(self.site.machines)

    # Changes for tomorrow.

    def rename(self) -> None:
        old = self.spare_symbols.pop()
        self.site.act("rename", old, f"{old}X")
        self.next_names[old] = f"{old}X"
        for table in ("symbols.csv", "holdings.csv"):
            self.site.edit_all(table, rf"(?m)(^|,){old},", rf"\g<1>{old}X,")

    def delist(self) -> None:
        old = self.spare_symbols.pop()
        self.site.act("delist", old, "12.50")
        self.next_names[old] = None
        for table in ("symbols.csv", "holdings.csv"):
            self.site.edit_all(table, rf"(?m)^(\d+,)?{old},.*\n", "")

    def add_account(self) -> None:
        self.site.edit_all("accounts.csv", r"\Z", f"{40_000_000 + self.day},BRVO,100\n")

    def typing_error(self) -> None:
        self.site.edit_all("accounts.csv", r"\Z", "30000001,ALFA,much\n")
        self.has_typing_error = True

    # By day.

    def machine_is_off_for_days(self) -> None:
        machine = self.any_machine()
        self.site.switch_off([machine], self.dice.choice([SIGTERM, SIGKILL]))
        self.off = machine, self.day + self.dice.choice([1, 2])

    def machine_is_replaced(self) -> None:
        machine = self.any_machine()
        self.site.switch_off([machine], SIGKILL)
        machine.erase()
        self.site.move(machine)
        machine.boot()
        self.lead(machine)

    def disk_is_full(self) -> None:
        self.full = self.any_machine()
        self.full.disk.fill()

    def node_is_restored(self) -> None:
        machine = self.any_machine()
        backup = self.back_up(machine)
        self.members.trade()
        self.site.switch_off([machine], SIGKILL)
        self.restore(machine, backup)
        self.lead(machine)

    def site_is_lost(self) -> None:
        machine, keeps_orders = self.any_machine(), self.dice.random() < 0.5
        backup = self.back_up(machine)
        self.members.over_http(f"lost-{self.day}", "9.00", time_in_force="gtc")
        self.site.switch_off(self.site.machines, SIGKILL)
        others = [other for other in self.site.machines if other is not machine]
        for other in others:
            other.erase()
        self.restore(machine, backup)
        machine.node.expect("^ready")
        self.force([machine], keeps_orders)
        for other in others:
            other.boot()
        self.add_voters(others, resumes=True)

    def power_fails_by_day(self) -> None:
        self.any_machine()
        self.site.switch_off(self.site.machines, SIGKILL)
        for machine in self.site.machines:
            machine.boot()
        if not self.is_in_memory:
            return
        for machine in self.site.machines:
            machine.node.expect("too many voters have lost their Raft file")
        keeps_orders = self.dice.random() < 0.5
        forced = self.force(self.site.machines, keeps_orders)
        self.add_voters([other for other in self.site.machines if other is not forced], keeps_orders)

    def back_up(self, machine: Machine):
        backup = self.site.venue.directory / "backup"
        shutil.rmtree(backup, ignore_errors=True)
        code, said = machine.command("backup", "--to", backup)
        assert code == 0, said
        return backup

    def restore(self, machine: Machine, backup) -> None:
        machine.erase()
        code, said = machine.command("restore", "--from", backup)
        assert code == 0, said
        machine.boot()

    def force(self, machines: list[Machine], keeps_orders: bool) -> Machine:
        """On the one that has the longest log."""
        self.events["force"] += 1
        self.members.lasting &= self.members.lasting if keeps_orders else set()
        for machine in machines:
            code, said = machine.command("cluster", "force", "--accept-loss", *["--keep-orders"] * keeps_orders)
            assert code == 0 or "has a longer log" in said, said
            if code == 0:
                return machine
        raise AssertionError("no node has the longest log")

    def add_voters(self, machines: list[Machine], resumes: bool) -> None:
        for machine in machines:
            self.site.settle()
            self.site.must("cluster", "add-voter", machine.id)
        if resumes:
            self.site.act("resume", "--market")

    # By night. Nobody uses `force`, and all lasting orders stay.

    def nothing(self) -> None:
        pass

    def power_fails(self) -> None:
        self.cut_power(self.site.running())

    def power_fails_twice(self) -> None:
        self.power_fails()
        self.power_fails()

    def two_machines_lose_power(self) -> None:
        self.cut_power(self.dice.sample(self.site.running(), 2))

    def power_fails_after_an_act(self) -> None:
        self.rename()
        self.power_fails()

    def cut_power(self, machines: list[Machine]) -> None:
        """The power comes back for all machines, also for one that was off."""
        site, day = self.site, self.await_quiet()
        site.switch_off(machines, SIGKILL)
        self.off = None
        for machine in site.machines:
            if not machine.node:
                machine.boot()
        if self.is_in_memory:
            until("the next incarnation", lambda: site.settle()["day"] > day, 90)
        else:
            assert site.settle()["day"] == day


FOR_TOMORROW = ("rename", "delist", "add_account", "typing_error")
BY_DAY = (
    "machine_is_off_for_days",
    "machine_is_replaced",
    "disk_is_full",
    "node_is_restored",
    "site_is_lost",
    "power_fails_by_day",
)
BY_NIGHT = ("nothing", "power_fails", "power_fails_twice", "two_machines_lose_power", "power_fails_after_an_act")


def week(seed: int) -> tuple[Counter[str], str | None]:
    """The events of one seed, and why it has failed. It has a process of its own, after which its hosts are named."""
    try:
        with bridged(5) as hosts, ExitStack() as disks, Venue() as venue, disks:
            run = Week(Site(venue, hosts, disks), seed)
            run.run()
            run.site.end(run.site.running(), SIGTERM)
        return run.events, None
    except Exception:
        return Counter(), traceback.format_exc()


@pytest.fixture(scope="module")
def weeks():
    with ProcessPoolExecutor(2, max_tasks_per_child=1) as pool:
        yield {seed: pool.submit(week, seed) for seed in SEEDS}


@pytest.mark.parametrize("seed", SEEDS)
def test_the_venue_comes_back_by_itself(weeks, seed):
    assert (fault := weeks[seed].result()[1]) is None, fault


def test_the_seeds_have_each_event(weeks):
    events = sum((week.result()[0] for week in weeks.values()), Counter())
    print(f"\nseeds {SEEDS}: {dict(events)}")
    assert len(SEEDS) == 1 or events.keys() >= {*FOR_TOMORROW, *BY_DAY, *BY_NIGHT, "power_fails_for_the_evening"}
