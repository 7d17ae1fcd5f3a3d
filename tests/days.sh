#!/usr/bin/env bash
# Trading days one after the other: what is carried and what starts anew, also with loss.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
out=$(mktemp) said=$(mktemp)
finish() {
    run=$(sed -n 's/^kept: \([^ ]*\).*/\1/p' "$said")
    [ -z "$run" ] || rm -rf "$run" "/dev/shm/$(basename "$run")"
    rm -f "$out" "$said"
}
trap finish EXIT
for how in "--days 3 --loss 0.02" "--days 2 --loss 0 --keep"; do
    # shellcheck disable=SC2086 # words on purpose
    "$rialto" demo $how --seconds 3 --rate 3000 --json "$out" | tee "$said"
    python3 - "$out" "$how" <<'P'
import json, sys
r = json.load(open(sys.argv[1]))
days = r["days"]
assert len(days) == int(sys.argv[2].split()[1]), days
for day in days:
    for what in ("opening_equal", "closing_equal", "limits_equal", "numbers_anew",
                 "reports_equal", "feed_equal"):
        assert day[what] is True, (what, day)
    assert day["feed_first"] == 1 and day["unanswered"] == 0, day
    # 9,000 wanted to be; on a host that stood still the day ended before the last.
    assert day["orders_sent"] >= 1000 and day["expired"] > 0 and day["shares_traded"] > 0, day
assert len({d["session"] for d in days}) == len({d["day"] for d in days}) == len(days), days
print(f"{len(days)} days: all figures as expected")
P
done

# Who follows the first day goes on with the next: the same trades as each day has by itself.
run=$(sed -n 's/^kept: \([^ ]*\).*/\1/p' "$said")
first=$(ls -d "$run"/data/20* | head -n 1)
for day in "$run"/data/20*; do
    "$rialto" log "$day" --trades --csv | tail -n +2
done >"$out"
trades=$(wc -l <"$out")
[ "$trades" -gt 20 ]
"$rialto" log "$first" --follow --trades --csv --count "$trades" | tail -n +2 | diff - "$out"
echo "$trades trades of two days, followed"

# A venue without `end` that is left running over a weekend: the feed's times never go back within a session, every
# order is taken, and `replay --at` takes each time that `log` prints. The library of faketime moves all its clocks.
library=$(find /usr/lib -name libfaketime.so.1 | head -n 1)
[ -n "$library" ] || { echo "SKIPPED: needs faketime" >&2; exit 1; }
python3 tests/weekend.py "$rialto" "$library"
