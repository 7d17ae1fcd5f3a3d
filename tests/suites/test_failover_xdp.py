"""A cluster whose Raft datagrams take AF_XDP: it trades, loses its leader, and begins another day."""

from harness import cluster_of, until
from harness.clients import Clients, settings

SEQUENCER_APART = [
    {"agents": ["ingress"]},
    {"agents": ["sequencer", "engine", "publisher", "egress", "timer"]},
    {"agents": ["resender", "retransmitter"]},
    {"agents": ["archiver"]},
]
OVER_AF_XDP = {"network": {"path": "af_xdp"}}


def follows_over_af_xdp(node):
    """A follower's queue carries Raft's datagrams, in both directions."""

    def counts():
        agents = node.status()["agents"]
        return agents["cluster_raft"]["received"], agents["nic"]["frames_received"], agents["nic"]["frames_sent"]

    before = counts()
    until(f"{node.name} gets Raft's datagrams", lambda: counts()[0] > before[0] + 300)
    datagrams, received, sent = (now - then for now, then in zip(counts(), before, strict=True))
    print(f"{node.name}: {datagrams} datagrams of Raft; {received} frames received, {sent} sent")
    assert received > datagrams / 2 and sent > 0
    assert node.status()["raft_path"] == node.status()["path"] != "udp"


def test_the_leader_is_killed():
    with cluster_of(settings() | OVER_AF_XDP) as cluster:
        cluster[2].config["thread"] = SEQUENCER_APART
        cluster.start()
        clients = Clients(cluster, 2000)
        assert clients.trade() == 1
        follows_over_af_xdp(cluster[2])
        follows_over_af_xdp(cluster[3])
        cluster[1].kill()
        cluster.promote()
        clients.trade()
        cluster[1].start()
        follows_over_af_xdp(cluster[1])
        clients.judge()


def test_nodes_join_the_next_day_while_the_xdp_program_stays():
    """Node 3 has its address for Raft on another interface, and keeps its socket."""
    with cluster_of(settings(trial_day_seconds=2, linger_seconds=1) | OVER_AF_XDP) as cluster:
        cluster[3].host.ip("address", "add", "10.79.2.3/32", "dev", "lo")
        for node in cluster.nodes:
            node.config["cluster"]["member"][2]["raft"] = "10.79.2.3:9150"
        for node in cluster.nodes[:2]:
            node.host.ip("route", "add", "10.79.2.3", "via", cluster[3].host.address)
        cluster.start()
        for node, path in zip(cluster.nodes, ("af_xdp", "af_xdp", "udp"), strict=True):
            until("the next day", lambda node=node, path=path: node.process.output().count(f"Raft over {path}") > 1)
        cluster.leader()
