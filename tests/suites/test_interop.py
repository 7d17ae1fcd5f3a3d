"""Decoders and clients by others (interop/). `cargo test -p rialto-interop` has built the program for them."""

import os
import sys

from harness import REPOSITORY, Venue, config, program, run

INTEROP = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target") / "debug/rialto-interop"


def test_itchfeed_reads_a_sample_day_with_auctions(tmp_path):
    """The live venue has none."""
    day, decoded = tmp_path / "sample.day", tmp_path / "sample.jsonl"
    run(INTEROP, "sample-day", day)
    dump = REPOSITORY / "interop/python/itchfeed_dump.py"
    decoded.write_text(run(sys.executable, dump, day, env={"ITCH_NO_CPP": "1"}))
    print(run(INTEROP, "itchfeed", day, decoded))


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
