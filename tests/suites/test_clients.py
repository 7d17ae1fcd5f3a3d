"""An engine and a subscriber over AF_XDP, at a venue over AF_XDP: the example `bypass` of docs/connect.md."""

import re

from harness import config, program, remote_venue, rialto, run


def trade(venue, *options):
    """Runs the example, which checks its reports and the feed, and returns its output."""
    gateway, feed = venue.node.config["gateway"], venue.node.config["feed"]
    command = venue.clients.command(program("examples/bypass"), "--interface", venue.clients.interface)
    command += "--gateway", gateway["listen"], "--repair", feed["repair"], "--feed-a", feed["a"], "--feed-b", feed["b"]
    key, other_key = (session["key"] for session in venue.node.config["session"][:2])
    command += "--symbol", "SYM000", "--user", "BRK000", "--key", key, "--other", "BRK001", "--other-key", other_key
    output = run(*command, *options, seconds=120)
    print(output)
    return output


def test_clients_trade_in_both_xdp_modes_and_get_the_past_by_repair():
    with remote_venue(config.for_witnesses(sessions=2, symbols=2)) as venue:
        node = venue.node
        node.start()
        assert "(af_xdp:native" in node.ready()
        assert re.search("(?m)^path af_xdp:native", trade(venue, "--pairs", 5000))
        # From other ports, both sessions take their logins over.
        assert re.search("repaired [1-9]", trade(venue, "--pairs", 1000, "--ports", 20101))
        assert re.search("(?m)^path af_xdp:generic", trade(venue, "--pairs", 1000, "--path", "af_xdp:generic"))
        node.stop()
        (day,) = node.days()
        rialto("replay", day, "--verify")
