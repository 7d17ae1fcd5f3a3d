#!/usr/bin/env bash
# rialto-serve beside a venue that trades: the books by REST, by stream and by multicast are equal at the same events,
# and candles equal the sums over the trades, while exchange and services are killed and started again. Then every
# command that docs/api.md shows.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/venue.sh
dir=$(mktemp -d)
exchange="" services="" witness="" demo=""
finish() {
    code=$?
    [ -z "$exchange" ] || end "$exchange"
    [ -z "$services" ] || end "$services"
    [ -z "$witness" ] || end "$witness"
    [ -z "$demo" ] || kill "$demo" 2>/dev/null || true
    [ $code = 0 ] || tail -n 20 "$dir"/*.log
    for hot in "$dir"/data/*/hot; do [ ! -f "$hot" ] || rm -rf "$(dirname "$(cat "$hot")")"; done
    rm -rf "$dir"
}
trap finish EXIT
cp rialto.toml "$dir/rialto.toml"
printf '\n[serve]\nrequests_per_second = 10000\n' >>"$dir/rialto.toml"

status() { curl -sf http://127.0.0.1:8080/v1/status; }
says() { status | grep -qF "$1"; }
start_exchange() {
    "$bin/rialto" run --config "$dir/rialto.toml" >>"$dir/exchange.log" 2>&1 &
    exchange=$!
}
start_services() {
    "$bin/rialto" serve --config "$dir/rialto.toml" >>"$dir/services.log" 2>&1 &
    services=$!
}

"$bin/rialto" serve --config "$dir/rialto.toml" --check
start_services
within 20 says '"exchange":"not running"'
start_exchange
within 20 says '"exchange":"running","market":"open"'
"$bin/examples/witness" "$dir/rialto.toml" 127.0.0.1:8080 15 &
witness=$!
for _ in 1 2; do
    sleep 2
    end "$services"
    start_services
    within 20 says '"exchange":"running"'
    sleep 2
    end "$exchange"
    within 20 says '"exchange":"not running"'
    start_exchange
    within 20 says '"exchange":"running"'
done
wait "$witness"
witness=""

# Every command of the page, as it stands there.
count=0
while read -r command; do
    bash -o pipefail -c "$command" >"$dir/answer.log" || { echo "failed: $command" >&2; exit 1; }
    count=$((count + 1))
done < <(grep '^curl ' docs/api.md)
[ "$count" -ge 8 ]
echo "$count commands of docs/api.md work"

kill -TERM "$services"
wait "$services"
services=""
end "$exchange"
exchange=""

"$bin/rialto" demo --serve >"$dir/demo.log" 2>&1 &
demo=$!
within 20 grep -q '^Ctrl-C' "$dir/demo.log"
address=$(sed -n 's/^market data: //p' "$dir/demo.log")
trades() { curl -sf "$address/v1/statistics" | grep -q '"trades":[1-9]'; }
within 20 trades
kill -TERM "$demo"
wait "$demo"
for left in /tmp /dev/shm; do
    [ ! -e "$left/rialto-demo-$demo" ] || { echo "the demo left $left/rialto-demo-$demo" >&2; exit 1; }
done
demo=""
echo "ended in good order, nothing is left"
