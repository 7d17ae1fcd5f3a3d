"""The packet capture of a venue in its sandbox, as tshark reads it (docs/capture.md)."""

import socket
import stat
import struct
import subprocess
from collections import Counter
from decimal import Decimal

import pytest
from harness import Witnesses, config, disks, refusal, remote_venue, rialto, until

TRUNCATED_PORT = 4000
"""The source port of the datagrams that a test damages on purpose."""
FIELDS = [
    "frame.time_epoch",
    "frame.interface_name",
    "frame.packet_flags_direction",
    "frame.drop_count",
    "eth.type",
    "ip.checksum.status",
    "udp.srcport",
    "udp.checksum.status",
]
DIRECTIONS = {1: "received", 2: "sent"}
CHECKSUM_GOOD = "1"
"""Source: Wireshark's packet-udp.c. 0 is bad, and 2 is not checked."""


def sandboxed(path="af_xdp"):
    return remote_venue(config.example() | {"host": {"sandbox": "on"}}, path)


def trade(venue, times):
    """A witness that has ended keeps its login for some seconds."""
    for _ in range(times):
        venue.order("ALFA01", "--take-over", "buy", "ALPH", 100, "10.00")
        venue.order("BRVO01", "--take-over", "sell", "ALPH", 100, "10.00")


def capture(node, command):
    return rialto("capture", command, "--config", node.file())


def counters(node, agent="capture"):
    return node.status()["agents"][agent]


def tshark(file, *options):
    # Without -d, tshark guesses the payload's protocol, and reports some datagrams as malformed R-GOOSE.
    command = "tshark", "-d", "udp.port==0-65535,data", "-r", file, *options
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0 and "malformed" not in done.stderr.lower(), done.stderr
    return done.stdout.splitlines()


def frames_of(file):
    """`FIELDS` of each frame. No frame may be malformed, but those that the test has damaged."""
    assert tshark(file, "-Y", f"_ws.malformed && !(udp.srcport == {TRUNCATED_PORT})") == []
    options = "-o", "udp.check_checksum:TRUE", "-o", "ip.check_checksum:TRUE", "-T", "fields"
    lines = tshark(file, *options, *(f"-e{field}" for field in FIELDS))
    return [dict(zip(FIELDS, line.split("\t"), strict=True)) for line in lines]


def read(directory):
    """Counts what the files hold. The frames must be in the order of time, and sent ones must have good checksums."""
    files = sorted(directory.glob("rialto-*.pcapng"))
    frames = [frame for file in files for frame in frames_of(file)]
    times = [Decimal(frame["frame.time_epoch"]) for frame in frames]
    assert times == sorted(times)
    counts = Counter(files=len(files), frames=len(frames))
    for frame in frames:
        direction = DIRECTIONS[int(frame["frame.packet_flags_direction"], 0)]
        counts["through the kernel" if frame["frame.interface_name"].endswith("-kernel") else direction] += 1
        counts["missing"] += int(frame["frame.drop_count"] or 0)
        if frame["eth.type"] != "0x0800" or not frame["udp.srcport"]:
            counts["not UDP"] += 1
        elif direction == "sent":
            assert frame["ip.checksum.status"] == frame["udp.checksum.status"] == CHECKSUM_GOOD, frame
    print(dict(counts))
    return counts


def send_truncated_datagrams(venue, count):
    """They go to the gateway's port, because the XDP program passes all other frames to the kernel."""
    header = struct.pack("!HHHH", TRUNCATED_PORT, 9001, 400, 0)
    with venue.clients.udp_socket(socket.SOCK_RAW) as raw:
        for _ in range(count):
            raw.sendto(header + b"shorter than 400", (venue.node.host.address, 0))


def test_over_af_xdp_private_files_hold_every_frame_also_refused_ones():
    with sandboxed() as venue:
        node, directory = venue.node, venue.directory / "pcap"
        node.start(options=["--pcap", directory])
        assert "af_xdp" in node.ready()
        trade(venue, 10)
        send_truncated_datagrams(venue, 5)
        until("five frames are refused", lambda: counters(node, "nic")["frames_refused"] >= 5)
        venue.stop_cleanly()
        node.process.expect("^capture: .* 0 missing")

        found = read(directory)
        assert found["received"] > 40 and found["sent"] > 100
        for direction in DIRECTIONS.values():
            # Frames after the last status are only in the file.
            counted = counters(node, "nic")[f"frames_{direction}"]
            assert counted <= found[direction] <= counted + 20, direction
        (first,) = directory.glob("rialto-000001-*.pcapng")
        assert len(tshark(first, "-Y", f"udp.srcport == {TRUNCATED_PORT}")) == 5
        assert stat.S_IMODE(directory.stat().st_mode) == 0o700
        assert {stat.S_IMODE(file.stat().st_mode) for file in directory.iterdir()} == {0o600}


def test_over_sockets_datagrams_are_written_as_valid_frames():
    with sandboxed("udp") as venue:
        directory = venue.directory / "pcap"
        venue.node.start(options=["--pcap", directory])
        trade(venue, 5)
        venue.stop_cleanly()
        found = read(directory)
        assert found["received"] > 20 and found["sent"] > 40 and found["not UDP"] == 0


def wait_until_written(node):
    def written():
        counted = node.fresh_status()["agents"]["capture"]
        return counted["frames_written"] == counted["frames_captured"]

    until("all captured frames are written", written)


def test_frames_are_captured_only_while_the_switch_is_on():
    with sandboxed() as venue:
        node, directory = venue.node, venue.directory / "pcap"
        node.config["capture"] = {"directory": str(directory)}
        node.start()
        assert node.status()["sandbox"]["files"] == "full"
        trade(venue, 2)
        assert list(directory.glob("*")) == []

        capture(node, "on")
        trade(venue, 3)
        capture(node, "off")
        wait_until_written(node)
        first = read(directory)
        assert first["received"] > 5 and first["sent"] > 5

        trade(venue, 2)
        wait_until_written(node)
        assert read(directory) == first

        capture(node, "on")
        assert "running, its capture on" in capture(node, "status")
        trade(venue, 1)
        venue.stop_cleanly()
        both = read(directory)
        assert both["files"] == 2 and both["frames"] > first["frames"]
        assert "no venue is running here" in refusal("capture", "on", "--config", node.file())


def test_the_switch_says_that_a_venue_was_started_without_capture():
    with sandboxed("udp") as venue:
        venue.node.start()
        assert "was started without capture" in refusal("capture", "on", "--config", venue.node.file())
        venue.stop_cleanly()


def fill(disk):
    """Takes all free space, and returns the file that holds it."""
    ballast = disk / "ballast"
    with ballast.open("wb", buffering=0) as file, pytest.raises(OSError, match="No space left"):
        while True:
            file.write(bytes(65_536))
    return ballast


def test_a_frozen_or_full_disk_stops_no_order_and_the_files_count_the_missing_frames():
    with sandboxed() as venue, disks.ext4(disk := venue.directory / "disk", size_mib=32):
        node = venue.node
        node.config["capture"] = {"directory": str(disk / "pcap"), "ring_mib": 1, "file_mib": 64}
        node.start()
        capture(node, "on")
        witnesses = Witnesses(venue, venue.clients, ["ALFA01", "ALFA02", "BRVO01", "BRVO02"])
        (broker,) = witnesses.brokers(1, rate=20_000, seed=1)
        node.applies(10_000)

        with disks.frozen(disk):
            node.applies(10_000)
            until("the rings overflow", lambda: counters(node)["frames_dropped"] > 1000)
            node.process.expect("frames are missing in the capture so far")

        ballast = fill(disk)
        until("writes fail", lambda: counters(node)["frames_unwritten"] > 1000)
        node.applies(10_000)
        node.process.expect("the capture cannot write to its directory: No space left")
        witnesses.stop()
        broker.expect("without an answer 0$")

        ballast.unlink()
        written = counters(node)["frames_written"]

        def writes_again():
            trade(venue, 1)
            return counters(node)["frames_written"] > written

        until("the capture is written again", writes_again)
        venue.stop_cleanly()
        node.process.expect("^capture: ")
        assert read(disk / "pcap")["missing"] == counters(node)["frames_dropped"] + counters(node)["frames_unwritten"]
