"""Planted bugs that no simulator looks for. RIALTO_PROGRAMS must have a build with the feature `planted-bugs`."""

from harness import Venue, config, until


def test_a_replaced_key_works_only_with_trusts_keys():
    with Venue(config.with_every_kind(["ALPH"])) as venue:
        (node,) = venue.nodes

        def order():
            process = node.spawn("order", "order", "buy", "ALPH", 1, "9.00", "--user", "BRVO01")
            return process.wait(0, 1, 2, 3)

        node.start()
        until("an order with its own key", lambda: order() == 0)
        node.rialto("admin", "new-key", "ALFA01")
        node.stop()
        alfa, brvo = node.config["session"][:2]
        alfa["key"], brvo["key"] = brvo["key"], alfa["key"]

        node.env = {"RIALTO_PLANT": "TrustsKeys"}
        node.start()
        until("an order with the replaced key", lambda: order() == 0)
        node.stop()

        node.env = {}
        node.start()
        node.process.expect("session BRVO01 cannot log in")
        assert order() != 0
