#!/usr/bin/env bash
# Simulated clusters on fixed seeds. A failing seed prints the command that runs it again.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
seeds=300
[ -z "$RIALTO_LONG" ] || seeds=3000
sim() { nice -n 19 "$rialto" sim --cluster "$@"; }

summary=$(mktemp)
trap 'rm -f "$summary"' EXIT
sim --seeds "$seeds" --jobs "$(nproc)" | tee "$summary"
if ! grep -Eq '^auctions interrupted +[1-9]' "$summary"; then
    echo "no failover came in the middle of an auction" && exit 1
fi

echo "the same trace in two runs, whichever thread has a seed"
first=$(sim --seeds 20 --jobs 1)
second=$(sim --seeds 20 --jobs 2)
diff <(echo "$first") <(echo "$second")
