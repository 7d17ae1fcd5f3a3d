#!/usr/bin/env bash
# rialto-serve under load, beside an exchange with 100 symbols. First books and candles at 43,000 orders a second: those
# by REST, by stream and by multicast are equal at the same events. Then thousands of clients, good and bad, while orders
# are measured without and with them.
#
#   tests/market_load.sh            short, for every change
#   tests/market_load.sh --long     60 s of orders; 10,000 connections in 5 rounds
#   tests/market_load.sh [--long] books|crowd     one part of it
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/venue.sh
books=(8 43000) crowd=(--idle 900 --readers 100 --deaf 10 --bad 300 --rounds 1 --seconds 4)
if [ "${1:-}" = --long ]; then
    # An answer may take a second at most.
    books=(60 43000 1000) crowd=()
    shift
fi
only=${1:-}
# Each connection is an open file, here and in the services.
ulimit -n "$(ulimit -Hn)"

dir=$(mktemp -d) exchange="" services=""
finish() {
    code=$?
    for child in $services $exchange; do { kill "$child" && wait "$child"; } 2>/dev/null || true; done
    [ $code = 0 ] || tail -n 20 "$dir"/*.log
    for hot in "$dir"/data/*/hot; do [ ! -f "$hot" ] || rm -rf "$(dirname "$(cat "$hot")")"; done
    rm -rf "$dir"
}
trap finish EXIT

config=$dir/rialto.toml
{
    # It is noon there, so that no day ends meanwhile.
    echo "[venue]
data = \"data\"
degraded = true
test_keys = true
zone_offset_minutes = $(((43200 - $(date +%s) % 86400) / 60))
[capacity]
orders_max = 400000
price_pages_max = 256
segment_mib = 16
hot_segments_max = 32
[gateway]
listen = \"127.0.0.1:9001\"
[feed]
interface = \"127.0.0.1\"
a = \"239.192.0.1:9101\"
b = \"239.192.0.2:9102\"
repair = \"127.0.0.1:9103\"
repair_bytes_per_second = 50000000
[serve]
requests_per_second = 10000"
    for n in $(seq 100 199); do echo "[[symbol]]
name = \"S$n\""; done
    for n in 1 2 3 4; do echo "[[firm]]
name = \"FRM$n\"
[[account]]
name = \"ACC$n\"
firm = \"FRM$n\"
cash = \"100000000000.00\"
shares = 1000000000
order_quantity_max = 100000
[[session]]
user = \"USER0$n\"
firm = \"FRM$n\"
account = \"ACC$n\"
key = \"$(printf "0$n%.0s" $(seq 32))\"
allow = [\"127.0.0.1\"]
rate = 1000000
burst = 1000000"; done
} >"$config"

"$bin/rialto" run --config "$config" >"$dir/exchange.log" 2>&1 &
exchange=$!
"$bin/rialto-serve" --config "$config" >"$dir/services.log" 2>&1 &
services=$!
is_open() { curl -sf http://127.0.0.1:8080/v1/status | grep -qF '"exchange":"running","market":"open"'; }
within 60 is_open
[ "$only" = crowd ] || "$bin/examples/witness" "$config" 127.0.0.1:8080 "${books[@]}"
[ "$only" = books ] || "$bin/examples/crowd" "$config" 127.0.0.1:8080 --pid "$services" "${crowd[@]}"
