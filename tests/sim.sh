#!/usr/bin/env bash
# The simulator on two ranges of seeds. The first is the same at every commit. The second begins at a number from the
# commit's hash, so each commit tries new seeds. A failing seed prints the command that runs it again.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
seeds=200
[ -z "$RIALTO_LONG" ] || seeds=1000
# Without git, the sources take the place of the commit.
hash=$(git rev-parse HEAD 2>/dev/null || find src -name '*.rs' -print0 | sort -z | xargs -0 cat | sha256sum)

for first in 1 $((16#${hash:0:8} + seeds + 1)); do
    echo "$seeds seeds from $first"
    nice -n 19 "$rialto" sim --first "$first" --seeds "$seeds" --jobs "$(nproc)"
done
