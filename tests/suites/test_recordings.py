"""The feed as files and over TCP: each gives the bytes of the lines, also over a failover and a night."""

import asyncio
import gzip
import json
import subprocess

import pytest
from harness import REPOSITORY, Venue, clients, config, program, refusal, rialto, until
from harness.cluster import cluster_of
from nasdaq_protocols import soup

OF_OTHERS = REPOSITORY.parent / "shared/data/artificial_itch50_ritch_test.gz"
TCP_PORT = 9120


def export(node, day, form):
    file = node.directory / f"{day.name}.{form}"
    with open(file, "wb") as out:
        words = program("rialto"), "days", "export", day.name, "--format", form, "--config", node.file()
        subprocess.run(words, stdout=out, check=True)
    return file


def load(node, *options):
    """Whether the rate is held is the host's matter."""
    file = node.directory / "load.json"
    node.spawn("load", "load", *options, "--json", file).wait(0, 1)
    figures = json.loads(file.read_text())
    assert figures["answered"] > 5000 and figures["lost"] == figures["doubled"] == 0
    return figures


def summary(said):
    return json.loads(said.splitlines()[-1])


def read(file, *options):
    return summary(rialto("feed", "--file", file, "--quiet", "--json", *options))


def messages(file):
    data, at = file.read_bytes(), 0
    while at < len(data):
        end = at + 2 + int.from_bytes(data[at : at + 2])
        yield data[at + 2 : end]
        at = end


@pytest.fixture(scope="module")
def node():
    """A venue whose first day has some 10,000 messages, and has ended. It has recorded that day over TCP."""
    settings = config.example()
    settings["venue"]["linger_seconds"] = 1
    settings.setdefault("serve", {})["snapshots"] = {"feed_listen": f"127.0.0.1:{TCP_PORT}"}
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        node.services.start()
        words = "feed", "--tcp", f"127.0.0.1:{TCP_PORT}", "--from", 1, "--record", node.directory / "tcp", "--quiet"
        recorder = venue.spawn("tcp", [program("rialto"), *words])
        load(node, "--rate", 3000, "--seconds", 3)
        node.next_day()
        recorder.wait()
        yield node


@pytest.fixture(scope="module")
def day(node):
    return export(node, node.days()[0], "itch")


def test_the_feed_over_tcp_outlasts_a_restart_and_ends_with_the_day(node, day):
    assert (node.directory / "tcp").read_bytes() == day.read_bytes()


def test_a_standard_client_gets_the_feed_from_any_message_on(node):
    async def first(count, sequence):
        session = await soup.connect_async(("127.0.0.1", TCP_PORT), "ANYONE", "", "", sequence=sequence)
        found = []
        while len(found) < count:
            if isinstance(message := await asyncio.wait_for(session.receive_msg(), 30), soup.SequencedData):
                found.append(bytes(message.data))
        await session.close()
        return found

    load(node, "--rate", 3000, "--seconds", 8)
    sent = list(messages(export(node, node.days()[-1], "itch")))
    for sequence in 1, 2, len(sent) // 2, len(sent) - 99:
        assert asyncio.run(first(100, sequence)) == sent[sequence - 1 : sequence + 99]


def test_the_port_of_the_snapshots_is_not_taken_for_the_feed(node):
    said = refusal("feed", "--tcp", "ANYONE:secret@127.0.0.1:9104", "--from", 1, "--seconds", 1)
    assert "does not have the feed" in said and "secret" not in said


def test_a_day_its_file_and_its_pcap_have_the_same_messages(node, day, tmp_path):
    (tmp_path / "packed").write_bytes(gzip.compress(day.read_bytes()))
    for n, source in enumerate([node.days()[0], tmp_path / "packed", export(node, node.days()[0], "pcap")]):
        assert read(source, "--record", tmp_path / str(n))["ended"]
        assert (tmp_path / str(n)).read_bytes() == day.read_bytes()


@pytest.mark.parametrize(
    "command", ["feed --quiet --file", "backtest", "play --wait 0 --speed 1e6 --request-port 9203"]
)
def test_a_cut_file_names_the_offset(day, tmp_path, command):
    *before, _ = messages(day)
    (tmp_path / "cut").write_bytes(day.read_bytes()[:-1])
    assert f"offset {sum(2 + len(message) for message in before)}:" in refusal(*command.split(), tmp_path / "cut")


def test_a_played_file_arrives_whole_through_loss(node, day, tmp_path):
    lines = "--group-a", "239.192.9.1:9201", "--group-b", "239.192.9.2:9202", "--interface", "127.0.0.1"
    words = (
        "--request",
        "127.0.0.1:9203",
        "--no-snapshot",
        "--from",
        1,
        "--record",
        tmp_path / "heard",
        "--json",
        "--quiet",
    )
    subscriber = node.venue.spawn("subscriber", [program("rialto"), "feed", *lines, *words])
    rialto("play", day, *lines, "--request-port", 9203, "--speed", 10, "--loss", 0.3)
    subscriber.wait()
    assert summary(subscriber.output())["repaired"] > 0
    assert (tmp_path / "heard").read_bytes() == day.read_bytes()


def test_the_orders_of_a_file_load_a_venue(node, day):
    assert load(node, "--data", day)["executions"] > 100


def test_a_file_of_others_is_read():
    assert read(OF_OTHERS)["messages"] == 12_012


def test_a_failover_changes_no_byte_of_the_export_or_of_the_feed_over_tcp():
    with cluster_of(clients.settings()) as cluster:
        servers = [f"{node.host.address}:{TCP_PORT}" for node in cluster.nodes]
        for node, server in zip(cluster.nodes, servers, strict=True):
            node.config["cluster"] |= {"failover": "auto", "election_ms": 300}
            node.config["serve"] = {"snapshots": {"feed_listen": server}}
            node.services.start()
        cluster.start()
        first = cluster.leader()
        # The subscriber over TCP begins at the leader.
        servers.insert(0, servers.pop(first - 1))
        ways = {
            "lines": ("--config", cluster.file, "--interface", cluster.clients.address),
            "tcp": ("--tcp", ",".join(servers)),
        }
        recorders = []
        for name, options in ways.items():
            words = program("rialto"), "feed", *options, "--from", 1, "--record", cluster.directory / name, "--quiet"
            recorders.append(cluster.spawn(name, cluster.clients.command(*words)))
        traders = clients.Clients(cluster, 1000)
        traders.trade()
        cluster[first].kill()
        leader = cluster[cluster.commits(2000, but=first)]
        traders.stop()

        def is_recorded():
            sent = export(leader, leader.days()[-1], "itch").read_bytes()
            return len(sent) > 50_000 and all((cluster.directory / name).read_bytes() == sent for name in ways)

        until("both recordings equal the export", is_recorded)
        for recorder in recorders:
            recorder.stop()
