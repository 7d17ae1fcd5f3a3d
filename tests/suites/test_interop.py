"""Decoders and clients by others (interop/). `cargo test -p rialto-interop` has built the program for them."""

import os
import subprocess
import sys

from harness import REPOSITORY, Venue, config, program, run, until

INTEROP = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target") / "debug/rialto-interop"


def itchfeed_agrees(day, decoded):
    dump = REPOSITORY / "interop/python/itchfeed_dump.py"
    decoded.write_text(run(sys.executable, dump, day, env={"ITCH_NO_CPP": "1"}))
    print(run(INTEROP, "itchfeed", day, decoded))


def messages(day):
    found, rest = [], day.read_bytes()
    while len(rest) >= (end := 2 + int.from_bytes(rest[:2])):
        found, rest = [*found, rest[2:end]], rest[end:]
    return found


def test_itchfeed_reads_a_sample_day_with_auctions(tmp_path):
    """The live venue has none."""
    day, decoded = tmp_path / "sample.day", tmp_path / "sample.jsonl"
    run(INTEROP, "sample-day", day)
    itchfeed_agrees(day, decoded)


def test_all_decoders_read_a_day_with_every_kind_of_act(tmp_path):
    settings = config.with_every_kind(["ALPH", "BETA", "GAMA"])
    settings["venue"]["end"] = "23:00"
    settings["auctions"] = {"random_ms": 100}
    for symbol in settings["symbol"]:
        symbol["reference"] = "10.00"
    settings["symbol"][2]["auctions"] = ["15:00"]
    settings["breakers"] = {"percents": [1, 13, 20], "weights": {"ALPH": 1}}
    settings["firm"][0]["self_match"] = "none"
    day, decoded = tmp_path / "own.day", tmp_path / "own.jsonl"
    with Venue(settings) as venue:
        (node,) = venue.nodes
        node.start()
        recorder = node.spawn("recorder", "feed", "--record", day, "--from", 1, "--quiet")

        def trade(symbol, price, seller="BRVO01"):
            node.rialto("order", "sell", symbol, 10, price, "--user", seller)
            node.rialto("order", "buy", symbol, 10, price, "--user", "ALFA01")

        def act(*words):
            node.rialto("admin", *words, "--why", "test", "--operator", "OP-1")

        trade("ALPH", "10.00")
        trade("ALPH", "10.01", seller="ALFA01")
        trade("ALPH", "9.85")  # the index falls by more than 1%
        until("the breaker", lambda: "breaker" in node.rialto("admin", "list", "halts", "--operator", "OP-1"))
        act("bust", 3)
        for words in (
            "breaker 2",
            "resume --market",
            "price BETA 10.10",
            "short-test BETA",
            "hold BETA",
            "uncross BETA",
        ):
            act(*words.split())
        trade("GAMA", "10.00")
        until("an indicative price", lambda: any(it[:1] == b"I" and b"GAMA" in it for it in messages(day)))
        act("close")
        until("the last auction", lambda: any(it[:1] == b"Q" and b"GAMA" in it for it in messages(day)), 30)
        recorder.stop()
        exported = tmp_path / "exported.day"
        with open(exported, "wb") as out:
            words = "days", "export", node.days()[-1].name, "--format", "itch", "--config", node.file()
            subprocess.run([program("rialto"), *words], stdout=out, check=True)
    assert exported.read_bytes().startswith(day.read_bytes())
    day = exported
    assert set(b"BHIKQVWY") <= {message[0] for message in messages(day)}
    print(run(INTEROP, "compare", day))
    itchfeed_agrees(day, decoded)


def test_all_decoders_agree_around_a_live_venue():
    with Venue() as venue:
        # It is noon at this venue: the decoders know no time of day after 24:00.
        file = config.write(venue.directory / "rialto.toml", config.example())
        programs = {"SKIP_BUILD": "1", "RIALTO": str(program("rialto")), "ITCHFEED_PYTHON": sys.executable}
        script = venue.spawn("interop", [REPOSITORY / "interop/run.sh"], programs | {"CONFIG": str(file)})
        try:
            script.wait(seconds=None)
        finally:
            print(script.output())
            script.stop()  # after SIGTERM it ends what it has started
