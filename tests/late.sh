#!/usr/bin/env bash
# Subscribers who join a trading venue late: PyPI's nasdaq-protocols reads the snapshot, `rialto feed` begins with it, and
# many join at once. All have the books of whoever followed the feed from message 1.
#
#   RATE=43000 AFTER=20000000 tests/late.sh      the long measurement: 8 minutes
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/venue.sh
log=$(mktemp)
demo=""
finish() {
    code=$?
    [ -z "$demo" ] || kill "$demo" 2>/dev/null || true
    [ -z "$demo" ] || wait "$demo" 2>/dev/null || true
    [ $code = 0 ] || tail -n 20 "$log"
    rm -f "$log"
}
trap finish EXIT

"$bin/rialto" demo --serve --rate "${RATE:-5000}" >"$log" 2>&1 &
demo=$!
within 60 grep -q '^Ctrl-C' "$log"
address=$(sed -n 's/^snapshots for late joiners: //p' "$log")
[ -n "$address" ] || { echo "there is no snapshot server" >&2; exit 1; }
config=${TMPDIR:-/tmp}/rialto-demo-$demo/rialto.toml

"$bin/rialto-bench" join --config "$config" --after "${AFTER:-20000}" --joiners "${JOINERS:-20}"
python3 tests/late.py "$bin/rialto" "$config" "$address"
# The book of a symbol begins with the snapshot of the same configuration.
told=$("$bin/rialto" feed --config "$config" --book ALPH --seconds 3 --json)
python3 - "$told" <<'END'
import json
import sys

told = json.loads(sys.argv[1].splitlines()[-1])
assert told["snapshot"] and told["contradiction"] is None and told["lost"] == 0, told
assert told["repaired"] < told["snapshot"]["next"] // 2, told
print(f"rialto feed --book: a snapshot of {told['snapshot']['messages']} messages, {told['repaired']} repaired")
END
