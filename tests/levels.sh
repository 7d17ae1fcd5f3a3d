#!/usr/bin/env bash
# The feeds of best prices, price levels and candles beside a venue that trades. rialto-serve is killed several times:
# subscribers miss nothing, the messages after it have the same numbers and bytes, and the books equal those of REST.
#
#   KILLS=20 tests/levels.sh      5 without it
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/venue.sh
kills=${KILLS:-5}
dir=$(mktemp -d)
exchange="" services="" witness=""
feeds=()
finish() {
    code=$?
    for process in $exchange $services $witness "${feeds[@]}"; do end "$process"; done
    [ $code = 0 ] || tail -n 20 "$dir"/*.log "$dir"/*.json
    for hot in "$dir"/data/*/hot; do [ ! -f "$hot" ] || rm -rf "$(dirname "$(cat "$hot")")"; done
    rm -rf "$dir"
}
trap finish EXIT
cp rialto.toml "$dir/rialto.toml"
printf '\n[serve]\nrequests_per_second = 10000\n' >>"$dir/rialto.toml"

says() { curl -sf http://127.0.0.1:8080/v1/status | grep -qF "$1"; }
start_services() {
    "$bin/rialto" serve --config "$dir/rialto.toml" >>"$dir/services.log" 2>&1 &
    services=$!
}
feed=("$bin/rialto" feed --config "$dir/rialto.toml" --from 1 --quiet --json)

levels="1 2 candles"
for level in $levels; do
    "${feed[@]}" --level "$level" --record "$dir/live-$level" >"$dir/live-$level.json" 2>>"$dir/feed.log" &
    feeds+=($!)
done
"$bin/rialto" run --config "$dir/rialto.toml" >"$dir/exchange.log" 2>&1 &
exchange=$!
start_services
within 20 says '"exchange":"running","market":"open"'
"$bin/examples/witness" "$dir/rialto.toml" 127.0.0.1:8080 $((kills * 12 / 5)) >"$dir/witness.log" 2>&1 &
witness=$!
for ((kill = 1; kill <= kills; kill++)); do
    sleep 1.5
    end "$services"
    [ $((kill % 2)) = 0 ] || sleep 0.3
    start_services
    within 20 says '"exchange":"running","market":"open"'
done
# It trades here. What it compares is for tests/serve.sh, and it may have asked while there were no services.
wait "$witness" || true
witness=""
for process in "${feeds[@]}"; do kill "$process"; done
for process in "${feeds[@]}"; do wait "$process"; done
feeds=()

# Whoever joins now gets the same messages by repair.
for level in $levels; do
    "${feed[@]}" --level "$level" --record "$dir/late-$level" --seconds 3 >"$dir/late-$level.json" 2>>"$dir/feed.log"
done
# Whoever wants a book now begins with a snapshot.
for level in 1 2; do
    "$bin/rialto" feed --config "$dir/rialto.toml" --level "$level" --book ALPH --json --seconds 3 \
        >"$dir/book-$level" 2>>"$dir/feed.log"
done
python3 tests/levels.py "$dir" http://127.0.0.1:8080
