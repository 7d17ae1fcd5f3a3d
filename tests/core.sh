#!/usr/bin/env bash
# The benchmark's presets against the totals of the workload's specification.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
check() { # preset scope fills volume notional fill_digest book_digest
    "$bin/rialto-bench" core --preset "$1" --scope "$2" --reps 1 --json - 2>/dev/null |
        python3 -c '
import json, sys
rows = json.load(sys.stdin)
fills, volume, notional, fill_digest, book_digest = sys.argv[3:]
assert {r["scope"] for r in rows} == ({"matching", "core"} if sys.argv[2] == "all" else {sys.argv[2]}), rows
for r in rows:
    got = (str(r["fills"]), str(r["volume"]), str(r["notional"]), r["fill_digest"], r["book_digest"])
    want = (fills, volume, notional, fill_digest, book_digest)
    assert got == want, (r["scope"], got, want)
    print("%s %s: totals and digests agree, %.1f ns/op" % (sys.argv[1], r["scope"], r["ns_per_op"]))
' "$@"
}
check single all 559356 16981395 342669870148 be8cd302edcaa382 412468bfca0f48f7
check multi all 652621 19121678 382447977982 e3c3708ba0f6b0eb b5185c211e2580e5
check venue core 546732 16561019 331305266716 245b834d31f1f96a ee9e3d547439cffd
