#!/usr/bin/env bash
# The recorded hour through gateway, exchange and multicast, then the same with 5% loss; over sockets,
# and as root over AF_XDP.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
data=${RIALTO_SHARED:-../shared}/data
commands=$data/aapl_2012-06-21_0930-1030_commands.csv.gz
oracle=$data/aapl_2012-06-21_0930-1030_bbo_oracle.csv.gz
if [ ! -f "$commands" ]; then
    echo "SKIPPED: $commands is not there" >&2
    exit 1
fi
out=$(mktemp -d)
demos=()
end() {
    for demo in "${demos[@]}"; do kill "$demo" 2>/dev/null || true; done
    wait
    rm -rf "$out"
}
trap end EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

hour() { # loss, paths: all at the same time
    local loss=$1 path i=0
    shift
    demos=()
    for path in "$@"; do
        "$rialto" demo --data "$commands" --bbo "$oracle" --loss "$loss" --path "$path" --json "$out/$path.json" \
            >"$out/$path" 2>&1 &
        demos+=($!)
    done
    for path in "$@"; do
        wait "${demos[i]}" || { cat "$out/$path" && exit 1; }
        unset "demos[$i]" # its number may be another process's by now
        i=$((i + 1))
        cat "$out/$path"
        python3 - "$out/$path.json" "$loss" "$path" <<'P'
import json, sys
r = json.load(open(sys.argv[1])); loss = float(sys.argv[2])
want = dict(matches=4036, matches_expected=4036, matches_exact=4036, shares=348310, resting=380,
            quotes_expected=23440, quotes_matched=23395, unanswered=0, path=sys.argv[3])
for k, v in want.items():
    assert r[k] == v, (k, r[k], v)
assert r["feed"]["lost"] == 0 and r["feed"]["book_equal"] is True, r["feed"]
assert r["acks"] + r["rejects"] + r["not_applied"] == r["orders_sent"], r
assert (r["feed"]["repaired"] > 0) == (loss > 0), r["feed"]
print("hour over %s with loss %g: all figures as expected in %.1f s" % (sys.argv[3], loss, r["seconds"]))
P
    done
}

paths=udp
[ "$(id -u)" != 0 ] || paths="udp af_xdp:native:copy"
for path in $paths; do hour 0 "$path"; done
# With loss they mostly wait for what is sent again.
# shellcheck disable=SC2086 # words on purpose
hour 0.05 $paths
