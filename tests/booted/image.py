"""Makes the disk of a Debian guest from Debian's packages: systemd, networkd with its defaults, GRUB, an SSH server.

The disk has nothing of rialto. It is kept in a directory, and made again when this file changes.
"""

import hashlib
import platform
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

SUITE = "trixie"
PACKAGES = (
    "systemd-sysv udev dbus openssh-server iproute2 ethtool grub-pc initramfs-tools e2fsprogs tzdata openssl "
    "procps kmod systemd-timesyncd"
)
# Units that only take time in a guest without a screen.
MASKED = "e2scrub_reap.service grub-common.service systemd-logind.service getty@.service serial-getty@.service"
DISK_MIB = 8192


@dataclass(frozen=True)
class Card:
    """A network card of the guest, and the tap device at the other end of its cable."""

    name: str
    number: int

    @property
    def mac(self) -> str:
        return f"52:54:00:00:00:{self.number:02x}"

    @property
    def address(self) -> str:
        return f"10.{self.number}.0.1"

    @property
    def outside(self) -> str:
        return f"10.{self.number}.0.7"

    @property
    def tap(self) -> str:
        return f"tap{self.number}"


IGB = Card("igb0", 1)
VIRTIO = Card("virtio0", 2)
SECOND_IGB = Card("igb1", 3)
# SSH has a card of its own, which stays up while the others restart.
CONTROL = Card("control0", 9)
CARDS = (IGB, VIRTIO, SECOND_IGB, CONTROL)


@dataclass(frozen=True)
class Image:
    """The files of a guest. The disk has no boot loader until the guest has installed it."""

    directory: Path

    @property
    def disk(self) -> Path:
        return self.directory / "disk.raw"

    @property
    def key(self) -> Path:
        return self.directory / "key"


def image(cache: Path) -> Image:
    """The image in `cache`. Making it takes some minutes, root, and Debian's mirror."""
    name = hashlib.sha256(Path(__file__).read_bytes()).hexdigest()[:12]
    made = Image(cache / name)
    if not made.directory.exists():
        shutil.rmtree(cache, ignore_errors=True)
        draft = Image(cache / "draft")
        draft.directory.mkdir(parents=True)
        make(draft)
        draft.directory.rename(made.directory)
    return made


def run(*words: str | Path, text: str | None = None) -> None:
    subprocess.run(words, check=True, input=text, text=True)


def mirror() -> str:
    """The mirror that this host gets its own release of Debian from."""
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    words = ["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)", f"Release: {release}"]
    return subprocess.check_output([*words, "Component: main"], text=True).split()[0]


def make(draft: Image) -> None:
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", draft.key)
    root, files = draft.directory / "root", draft.directory / "files"
    for name, text in settings(draft.key.with_suffix(".pub").read_text()).items():
        (files / name).parent.mkdir(parents=True, exist_ok=True)
        (files / name).write_text(text)
    run(
        "mmdebstrap",
        "--quiet",
        "--mode=root",
        "--variant=apt",
        f"--include={PACKAGES}",
        "--dpkgopt=path-exclude=/usr/share/locale/*",
        f'--customize-hook=cp -r "{files}"/. "$1"',
        # Zero-copy needs Linux 6.13 on virtio-net and 6.14 on igb.
        f'--customize-hook=APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -qq -y -t {SUITE}-backports install linux-image-amd64 -oDPkg::Chroot-Directory="$1" >/dev/null',
        '--customize-hook=chroot "$1" systemctl enable systemd-networkd ssh',
        '--customize-hook=chroot "$1" systemctl disable systemd-timesyncd',
        f'--customize-hook=chroot "$1" systemctl mask {MASKED}',
        SUITE,
        root,
        f"deb {mirror()} {SUITE} main",
        f"deb {mirror()} {SUITE}-backports main",
    )
    for name in ("vmlinuz", "initrd.img"):
        shutil.copy(max(root.glob(f"boot/{name}-*")), draft.directory / name)
    with draft.disk.open("wb") as disk:
        disk.truncate(DISK_MIB << 20)
    run("sfdisk", "--quiet", draft.disk, text="start=2048, bootable")
    run("mke2fs", "-q", "-t", "ext4", "-L", "root", "-d", root, "-E", "offset=1048576", draft.disk, f"{DISK_MIB - 1}M")
    shutil.rmtree(root)
    shutil.rmtree(files)


def settings(public_key: str) -> dict[str, str]:
    """The files that differ from a new Debian system, by path."""
    files = {
        "etc/fstab": "LABEL=root / ext4 defaults 0 1\n",
        "etc/hostname": "guest\n",
        "root/.ssh/authorized_keys": public_key,
        "etc/initramfs-tools/conf.d/guest": "MODULES=list\n",
        "etc/initramfs-tools/modules": "virtio_pci\nvirtio_blk\next4\n",
        "etc/default/grub.d/guest.cfg": 'GRUB_TIMEOUT=0\nGRUB_TERMINAL=console\nGRUB_CMDLINE_LINUX="console=ttyS0 mitigations=off"\n',
    }
    for card in CARDS:
        stem = f"etc/systemd/network/10-{card.name}"
        files[f"{stem}.link"] = f"[Match]\nMACAddress={card.mac}\n[Link]\nName={card.name}\n"
        files[f"{stem}.network"] = f"[Match]\nName={card.name}\n[Network]\nAddress={card.address}/24\n"
    return files
