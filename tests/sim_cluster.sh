#!/usr/bin/env bash
# Simulated clusters on fixed seeds. A failing seed prints the command that runs it again.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
seeds=300
[ -z "$RIALTO_LONG" ] || seeds=3000
sim() { nice -n 19 "$rialto" sim --cluster "$@"; }

sim --seeds "$seeds" --jobs "$(nproc)"

echo "the same trace in two runs, whichever thread has a seed"
first=$(sim --seeds 20 --jobs 1)
second=$(sim --seeds 20 --jobs 2)
diff <(echo "$first") <(echo "$second")
