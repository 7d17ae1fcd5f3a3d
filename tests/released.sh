#!/usr/bin/env bash
# Days that released versions stored (tests/released/COMMIT, made by that commit's own program): each is read
# with the same result, an open one goes on by its old rules, and the next day begins with what it left.
# Needs faketime: the days are of the past.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
if ! command -v faketime >/dev/null; then
    echo "SKIPPED: needs faketime" >&2
    exit 1
fi

work=$(mktemp -d)
touch "$work/begun"
venue=""
end() {
    [ -z "$venue" ] || kill -9 "$venue" 2>/dev/null || true
    # The hot tiers of these venues, and of no other: the control page names the day that it belongs to.
    local note hot
    for note in "$work"/*/*/data/*/hot; do
        hot=$(cat "$note" 2>/dev/null) || continue
        ! grep -aqsF "$work/" "$hot/control" || rm -rf "$(dirname "$hot")"
    done
    # The library leaves a name in shared memory for each process.
    find /dev/shm -maxdepth 1 -name '*faketime_s*' -newer "$work/begun" -delete
    rm -rf "$work"
}
trap end EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

fail() {
    echo "tests/released.sh: $*" >&2
    [ ! -e "$work/said" ] || tail -n 20 "$work/said" >&2
    exit 1
}

# Runs a program at the time that `clock` has set. The program `faketime` is another process in between.
library=$(faketime -f +0 sh -c 'echo "$LD_PRELOAD"')
then_() { env LD_PRELOAD="$library" FAKETIME="-$behind" "$@"; }
clock() { behind=$(($(date +%s) - $(date -u -d "$1" +%s))); } # "DATE TIME"

serve() { # directory: until it takes orders
    (cd "$1" && exec env LD_PRELOAD="$library" FAKETIME="-$behind" "$rialto" run --config rialto.toml) \
        >"$work/said" 2>&1 &
    venue=$!
    for _ in $(seq 200); do
        ! grep -q '^ready' "$work/said" || return 0
        kill -0 "$venue" 2>/dev/null || break
        sleep 0.1
    done
    fail "no start in $1"
}
stop() { # the exit code is that of the venue: 10 = its day is over
    kill -TERM "$venue" 2>/dev/null || true
    local code=0
    wait "$venue" || code=$?
    venue=""
    [ "$code" = 0 ] || [ "$code" = 10 ] || fail "the venue ended with code $code"
}

# An order that asks not to be displayed, by the client that broker's developers start from: A or J with its reason.
hidden() { # directory
    local listen
    listen=$(sed -n 's/^listen = "127.0.0.1:\([0-9]*\)"/\1/p' "$1/rialto.toml")
    then_ timeout 60 python3 - "$listen" <<'P'
import struct, sys
sys.path.insert(0, "examples")
sys.dont_write_bytecode = True
import client
c = client.Client(("127.0.0.1", int(sys.argv[1])), "ALFA01", bytes([1] * 32))
c.login()
order = bytearray(client.order(c.next_urn, b"B", 10, "ALPH", 99000, False))
order[27:28] = b"N"
c.message(bytes(order))
while True:
    for _, report in c.poll():
        if report[:1] in b"AJ" and struct.unpack(">I", report[9:13])[0] == c.next_urn:
            print("accepted" if report[:1] == b"A" else "refused %04X" % struct.unpack(">H", report[13:15]))
            sys.exit()
P
}

# Cash and shares of an account, whatever its open orders hold.
holds() { # day account
    "$rialto" replay "$1" --account "$2" | python3 -c '
import sys
cash = 0
for line in sys.stdin:
    words = line.replace(",", "").split()
    if words[:1] == ["cash"]:
        cash += round(float(words[2]) * 10000)
    elif len(words) == 5 and words[2] == "free":
        print(words[0], int(words[1]) + int(words[3]))
print("cash", cash)'
}

# What the release that wrote the day printed for it.
reads() { # day text
    while read -r arguments; do
        echo "## $arguments"
        # shellcheck disable=SC2086 # words on purpose
        "$rialto" replay "$1" $arguments
    done < <(sed -n 's/^## //p' "$2") | diff "$2" - || fail "$1 reads otherwise than $2"
}

# The day behind `ended` of a directory begins, with what that day left.
follows() { # directory ended next
    clock "$3 09:00"
    serve "$1"
    local accounts="A001 B001" account
    [ "$(hidden "$1")" = "refused 0003" ] || fail "$3 does not refuse a hidden order"
    (cd "$1" && then_ "$rialto" order buy ALPH 100 9.80) | grep -q "accepted: order" || fail "no order on $3"
    stop
    "$rialto" replay "$1/data/$3" --verify >/dev/null || fail "$3 does not agree"
    for account in $accounts; do
        diff <(holds "$1/data/$2" "$account") <(holds "$1/data/$3" "$account") || fail "$account on $3"
    done
}

for release in tests/released/*/; do
    name=$(basename "$release")
    for data in open-day two-days; do
        mkdir -p "$work/$name/$data"
        tar -xf "$release/$data.tar.xz" -C "$work/$name/$data"
        cp "$release/$data.toml" "$work/$name/$data/rialto.toml"
    done
    open=$work/$name/open-day two=$work/$name/two-days
    day=$(basename "$open"/data/2*) # one
    mapfile -t days < <(basename -a "$two"/data/2*)
    reads "$open/data/$day" "$release/open-day.txt"
    reads "$two/data/${days[0]}" "$release/ended-day.txt"
    reads "$two/data/${days[1]}" "$release/next-day.txt"
    ended=$two/data/${days[0]}
    "$rialto" log "$ended" --trades --csv | python3 -c '
import csv, sys
trades = list(csv.DictReader(sys.stdin))
assert 2 * len(trades) == int(sys.argv[1]) > 0, len(trades)
assert {t["buyer"] for t in trades} == {"A001", "B001"}, trades
assert all(t["time"].startswith(sys.argv[2]) for t in trades), trades' \
        "$("$rialto" log "$ended" --log event | grep -c Executed)" "${days[0]}" || fail "trades of $ended"
    echo "$name: three days read as they were"

    clock "$day 21:00"
    serve "$open"
    [ "$(hidden "$open")" = accepted ] || fail "the open day has new rules"
    (cd "$open" && then_ "$rialto" order sell BETA 10 20.40) | grep -q "accepted: order" || fail "no order on $day"
    stop
    "$rialto" replay "$open/data/$day" --verify >/dev/null || fail "$day does not agree"
    echo "$name: the open day went on by its rules"

    for data in "$open" "$two"; do
        last=$(basename -a "$data"/data/2* | tail -n 1)
        next=$(date -u -d "$last + 1 day" +%F)
        clock "$next 08:00"
        serve "$data" # its end has passed: it ends now
        for _ in $(seq 600); do
            kill -0 "$venue" 2>/dev/null || break
            sleep 0.1
        done
        ! kill -0 "$venue" 2>/dev/null || fail "$last does not end"
        wait "$venue" || [ $? = 10 ] || fail "$last did not end"
        venue=""
        [ -e "$data/data/$last/ended" ] || fail "$last did not end"
        follows "$data" "$last" "$next"
        "$rialto" replay "$data/data/$last" --verify >/dev/null || fail "$last does not agree"
    done
    echo "$name: the next days begin with cash and shares of the last ones"
done
