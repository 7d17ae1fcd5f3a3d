"""A FIX engine keeps its numbers over the night of a cluster, and queues orders until it is back."""

from harness import LOOPBACK, Cluster, Host, gateways, until
from harness.gateways import Fix, order

HOSTS = [Host(f"127.0.0.{id}", "lo") for id in (1, 2, 3)]


def test_a_night_is_no_takeover():
    settings = gateways.settings()
    settings["venue"] |= {"trial_day_seconds": 20, "linger_seconds": 2}
    with Cluster(settings, HOSTS, LOOPBACK, [1, 2, 3]) as cluster:
        cluster.start()
        node = cluster[cluster.leader()]
        node.services.start("--only", "gateways")
        fix = Fix().log_in()
        fix.ask("D", "1", order("B", 10, 900))
        fix.ask("D", "2", order("B", 10, 900, "1"))
        assert "trading day" in fix.is_closed()
        until("the next day", lambda: len(node.days()) == 2)
        assert cluster[cluster.leader()] is node

        fix.answers.clear()
        fix.request("D", "1", order("B", 7, 800))
        fix.request("D", "2", order("S", 7, 1100))
        expected = fix.expected
        fix.log_in().settle()
        assert fix.received[expected][35] == "A"
        assert fix.answers["1"][150] == "0", fix.answers["1"]
        refused = [(it[11], it[103]) for it in fix.reports.values() if it[150] == "8"]
        assert refused == [("2", "6")], "the carried order still has this ClOrdID"
