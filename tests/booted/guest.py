"""A guest in QEMU, emulated without KVM: two Intel igb, a virtio-net card, and a card for SSH.

The other end of each cable is a tap device in this process's network namespace.
"""

import ctypes
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

from image import CARDS, CONTROL, IGB, SECOND_IGB, VIRTIO, Card, Image

T = TypeVar("T")

# For anything that the guest does. An emulated guest on a busy host takes minutes to boot.
TIMEOUT_S = 900
CLONE_NEWNET = 0x4000_0000
CPU = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+rdtscp,+rdrand,+x2apic,+arat,-svm"


def lay_cables() -> None:
    """Moves this process to a network namespace of its own, which has the tap devices and nothing else."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot make a network namespace")
    lines = ["link set lo up"]
    for card in CARDS:
        lines += [
            f"tuntap add {card.tap} mode tap" + (" multi_queue" if card == VIRTIO else ""),
            f"address add {card.outside}/24 dev {card.tap}",
            f"link set {card.tap} up",
        ]
    ip(*lines)


@contextmanager
def switch(first: Card, second: Card) -> Iterator[None]:
    """Plugs the cables of both cards into one bridge, which takes over the outside address of the first."""
    address = f"{first.outside}/24"
    ports = [f"link set {card.tap} master switch" for card in (first, second)]
    ip("link add switch up type bridge mcast_snooping 0", *ports)
    ip(f"address delete {address} dev {first.tap}", f"address add {address} dev switch")
    try:
        yield
    finally:
        ip("link delete switch", f"address add {address} dev {first.tap}")


def ip(*lines: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)


def until(what: str, probe: Callable[[], T | None], timeout_s: float = TIMEOUT_S) -> T:
    """The first true value of `probe`, which is asked once a second."""
    deadline = time.monotonic() + timeout_s
    while not (value := probe()):
        assert time.monotonic() < deadline, f"waited {timeout_s} s in vain: {what}"
        time.sleep(1)
    return value


class Guest:
    """Runs on a copy of the image in `directory`, where its console's output is too."""

    def __init__(self, image: Image, directory: Path) -> None:
        self.image, self.directory = image, directory
        self.disk = directory / "disk.raw"
        self.qemu: subprocess.Popen[bytes] | None = None
        self.boots = 0
        self.has_two_nodes = False
        """From the next boot on, each CPU has a memory node of its own."""
        subprocess.run(["cp", "--sparse=always", image.disk, self.disk], check=True)

    def power_on(self) -> None:
        """Returns when systemd has finished starting. The first time QEMU loads the kernel, and the guest installs GRUB."""

        def cable(card: Card, more: str = "") -> str:
            return f"tap,id=to_{card.name},ifname={card.tap},script=no,downscript=no{more}"

        def plug(card: Card) -> str:
            return f"id={card.name},netdev=to_{card.name},mac={card.mac},romfile="

        options = [
            ("-machine", "q35,hpet=off,sata=off,smbus=off"),
            ("-accel", "tcg,thread=multi"),
            ("-cpu", CPU),
            ("-smp", "2,sockets=2" if self.has_two_nodes else "2"),
            ("-m", "4G"),
            ("-display", "none"),
            ("-vga", "std"),
            ("-drive", f"file={self.disk},format=raw,if=virtio"),
            ("-device", "pcie-root-port,id=slot1,chassis=1"),
            ("-netdev", cable(IGB)),
            ("-device", f"igb,bus=slot1,{plug(IGB)}"),
            ("-device", "pcie-root-port,id=slot2,chassis=2"),
            ("-netdev", cable(SECOND_IGB)),
            ("-device", f"igb,bus=slot2,{plug(SECOND_IGB)}"),
            ("-netdev", cable(VIRTIO, ",queues=2")),
            ("-device", f"virtio-net-pci,{plug(VIRTIO)},mq=on,vectors=6,disable-legacy=on,iommu_platform=on"),
            ("-netdev", cable(CONTROL)),
            ("-device", f"virtio-net-pci,{plug(CONTROL)}"),
            ("-chardev", f"file,id=console,path={self.directory}/console.log,append=off"),
            ("-serial", "chardev:console"),
            ("-monitor", "unix:monitor,server=on,wait=off"),
        ]
        for node in range(2 * self.has_two_nodes):
            options += [
                ("-object", f"memory-backend-ram,id=memory{node},size=2G"),
                ("-numa", f"node,nodeid={node},cpus={node},memdev=memory{node}"),
            ]
        self.boots += 1
        if self.boots == 1:
            options += [
                ("-kernel", f"{self.image.directory}/vmlinuz"),
                ("-initrd", f"{self.image.directory}/initrd.img"),
                ("-append", "root=LABEL=root console=ttyS0 mitigations=off quiet"),
            ]
        # setpriv: QEMU ends with this process, however that ends.
        words = ["setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", "-nodefaults"]
        for _ in range(3):
            self.qemu = subprocess.Popen([*words, *(word for pair in options for word in pair)], cwd=self.directory)
            if self.has_booted():
                break
            print("\nthe guest's kernel lost a CPU's timer before it started systemd; booting again")
            self.cut_power()
        self.ssh("systemctl is-system-running --wait")
        if self.boots == 1:
            self.run("grub-install /dev/vda")

    def cut_power(self) -> None:
        """The guest's memory is lost. What has reached its disk stays."""
        if self.qemu:
            self.qemu.kill()
            self.qemu.wait()
        self.qemu = None
        self.hang_up()

    def reboot(self) -> None:
        """Shuts down in order, and boots from the disk."""
        assert self.qemu
        self.ssh("systemctl poweroff")
        self.qemu.wait(TIMEOUT_S)
        self.hang_up()
        self.power_on()

    def has_booted(self) -> bool:
        """Waits for SSH. False: the kernel hangs early, which emulation causes now and then on a busy host."""

        def state() -> str | None:
            assert self.qemu and self.qemu.poll() is None, "QEMU has ended"
            if self.ssh("true").returncode == 0:
                return "up"
            console = (self.directory / "console.log").read_bytes()
            return "hangs" if b"Possible timer handling issue" in console and b"systemd" not in console else None

        return until("the guest answers over SSH", state) == "up"

    def set_cable(self, card: Card, *, plugged: bool) -> None:
        with socket.socket(socket.AF_UNIX) as monitor:
            monitor.connect(str(self.directory / "monitor"))
            monitor.sendall(f"set_link {card.name} {'on' if plugged else 'off'}\n".encode())
            said = b""
            while said.count(b"(qemu)") < 2 and (more := monitor.recv(4096)):
                said += more

    def run(self, script: str, stdin: Path | None = None) -> str:
        """What a shell script prints, run as root. It must succeed."""
        answer = self.ssh(f"set -e\n{script}", stdin)
        assert answer.returncode == 0, f"{script}: exit code {answer.returncode}\n{answer.stdout}{answer.stderr}"
        return answer.stdout.strip()

    def ssh(self, script: str, stdin: Path | None = None) -> subprocess.CompletedProcess[str]:
        with (stdin or Path("/dev/null")).open("rb") as given:
            return subprocess.run(
                [*self.ssh_words(), script], stdin=given, capture_output=True, text=True, timeout=TIMEOUT_S
            )

    def copy_out(self, directory: str, to: Path) -> None:
        to.mkdir()
        packed = subprocess.run([*self.ssh_words(), f"tar -C {directory} -cS ."], stdout=subprocess.PIPE, check=True)
        subprocess.run(["tar", "-C", to, "-x", "--no-same-owner"], input=packed.stdout, check=True)

    def hang_up(self) -> None:
        subprocess.run([*self.ssh_words()[:-1], "-O", "exit", CONTROL.address], capture_output=True)

    def ssh_words(self) -> list[str]:
        # One connection for all commands: a key exchange takes seconds under emulation.
        options = [
            "BatchMode=yes",
            "StrictHostKeyChecking=no",
            "UserKnownHostsFile=/dev/null",
            "LogLevel=ERROR",
            "ConnectTimeout=20",
            "ServerAliveInterval=20",
            "ControlMaster=auto",
            "ControlPersist=600",
            f"ControlPath={self.directory}/ssh",
            f"IdentityFile={self.image.key}",
            "User=root",
        ]
        return ["ssh", "-F", "none", *(f"-o{option}" for option in options), CONTROL.address]
