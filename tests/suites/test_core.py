"""The presets of `rialto-bench core` against the totals in the specification of its workload."""

import json

import pytest
from harness import program, run

FIGURES = "fills", "volume", "notional", "fill_digest", "book_digest"
TOTALS = {
    "single": (559_356, 16_981_395, 342_669_870_148, "be8cd302edcaa382", "412468bfca0f48f7"),
    "multi": (652_621, 19_121_678, 382_447_977_982, "e3c3708ba0f6b0eb", "b5185c211e2580e5"),
    "venue": (546_732, 16_561_019, 331_305_266_716, "245b834d31f1f96a", "ee9e3d547439cffd"),
}


@pytest.mark.parametrize(("preset", "scope"), [("single", "all"), ("multi", "all"), ("venue", "core")])
def test_totals_and_digests_are_those_of_the_specification(preset, scope):
    options = "--preset", preset, "--scope", scope, "--reps", 1, "--json", "-"
    # No time limit: this suite runs only while a CPU is idle.
    rows = json.loads(run(program("rialto-bench"), "core", *options, seconds=None))
    assert {row["scope"] for row in rows} == ({"matching", "core"} if scope == "all" else {scope})
    for row in rows:
        assert tuple(row[figure] for figure in FIGURES) == TOTALS[preset], row["scope"]
        print(f"{preset} {row['scope']}: {row['ns_per_op']:.1f} ns/op")
