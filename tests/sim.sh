#!/usr/bin/env bash
# The simulator on two ranges of seeds. The first is the same at every commit. The second begins at a number from the
# commit's hash, so each commit tries new seeds. A failing seed prints the command that runs it again.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
fixed=150 new=100
[ -z "$RIALTO_LONG" ] || fixed=1000 new=1000
# Without git, the sources take the place of the commit.
hash=$(git rev-parse HEAD 2>/dev/null || find src -name '*.rs' -print0 | sort -z | xargs -0 cat | sha256sum)
summary=$(mktemp)
trap 'rm -f "$summary"' EXIT

for range in "1 $fixed" "$((16#${hash:0:8} + fixed + 1)) $new"; do
    read -r first seeds <<<"$range"
    echo "$seeds seeds from $first"
    nice -n 19 "$rialto" sim --first "$first" --seeds "$seeds" --jobs "$(nproc)" | tee "$summary"
    if [ "$first" = 1 ] && ! grep -Eq '^auctions interrupted +[1-9]' "$summary"; then
        echo "no start found an auction half done" && exit 1
    fi
done
