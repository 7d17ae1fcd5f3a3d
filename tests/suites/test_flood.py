"""What two brokers notice while the gateway gets 10,000 bad datagrams a second, of each kind in turn.

Their times from order to answer are printed, not judged. FLOOD in the environment has further options of
`rialto-bench flood`, as in `FLOOD="--rounds 1" tests/run flood`.
"""

import os

from harness import Venue, config, program, run


def test_brokers_lose_no_answer_no_report_and_no_session():
    options = os.environ.get("FLOOD", "").split()
    with Venue(config.example()) as venue:
        (node,) = venue.nodes
        node.start()
        gateway = node.config["gateway"]["listen"]
        print(run(program("rialto-bench"), "flood", "--gateway", gateway, *options, seconds=None))
        node.stop()
