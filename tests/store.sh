#!/usr/bin/env bash
# The store beside a live venue: rialto-serve is killed while it writes trades, the day ends, and analysts' own tools
# read what is there: each sum equals the event log's.
#
#   KILLS=20 tests/store.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/venue.sh

venue_make memory 4 5
sed -i "s/^name = \"RIALTO\"/&\ntrial_day_seconds = ${SECONDS_OPEN:-25}\nlinger_seconds = 1/" "$venue/rialto.toml"
cat >>"$venue/rialto.toml" <<'T'

[serve]
public = "127.0.0.1:0"
T
serve_start() {
    : >"$venue/serve.out"
    "$(dirname "$rialto")/rialto-serve" --config "$venue/rialto.toml" >"$venue/serve.out" 2>>"$venue/serve.err" &
    serve=$!
    others=("$serve")
    within 20 grep -q '^ready' "$venue/serve.out"
    public=$(sed -n 's/^market data: //p' "$venue/serve.out")
}
# The first value that a query gives, as anybody may ask while the market is open.
ask() {
    python3 -c '
import sqlite3, sys
for row in sqlite3.connect(f"file:{sys.argv[1]}?mode=ro", uri=True).execute(sys.argv[2]): print(row[0])' \
        "$venue/serve/public/market.db" "$1" 2>/dev/null || echo 0
}
more() { [ "$(ask 'SELECT count(*) FROM trades')" -gt "$1" ]; }

exchange_start
exchange_ready
day=$(day_dir)
serve_start
brokers_start 1 2000
within 20 more 50
echo "killed ${KILLS:=10} times"
for ((kill = 0; kill < KILLS; kill++)); do
    before=$(ask 'SELECT count(*) FROM trades')
    kill -9 "$serve"
    wait "$serve" 2>/dev/null || true
    serve_start
    within 20 more "$before"
done
witnesses_stop
within 60 test -e "$day/ended"
# The database keeps two days.
exchange_stop
within 60 test -d "$venue/serve/public/days/$(basename "$day")"
python3 tests/store/read.py "$rialto" "$day" "$venue/serve"

[ "$(stat -c %a "$venue/serve/private")" = 700 ] || { echo "others may read private data" >&2; exit 1; }
curl -sf "$public/v1/days" | grep -q trades.parquet
curl -sf "$public/v1/days/$(basename "$day")/trades.parquet" | cmp - "$venue/serve/public/days/$(basename "$day")/trades.parquet"
if grep -i "error\|panic" "$venue/serve.err"; then exit 1; fi
echo "store: the files of day $(basename "$day") agree with the event log"
