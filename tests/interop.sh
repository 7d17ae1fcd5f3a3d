#!/usr/bin/env bash
# Decoders and clients by others: first on stored samples, then around a live venue (interop/run.sh).
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
# This also leaves the program rialto-interop in target/debug.
cargo test -p rialto-interop
# The live venue below has no auctions, so itchfeed reads their messages in a sample.
witness=${CARGO_TARGET_DIR:-target}/debug/rialto-interop
"$witness" sample-day "$TMPDIR/sample.day"
ITCH_NO_CPP=1 python3 interop/python/itchfeed_dump.py "$TMPDIR/sample.day" >"$TMPDIR/sample.jsonl"
"$witness" itchfeed "$TMPDIR/sample.day" "$TMPDIR/sample.jsonl"

# It is noon at this venue: the decoders know no time of day after 24:00.
export CONFIG=$TMPDIR/rialto.toml
python3 -c 'import os, pathlib; from harness import config; config.write(pathlib.Path(os.environ["CONFIG"]), config.example())'
SKIP_BUILD=1 RIALTO=$rialto ITCHFEED_PYTHON=python3 interop/run.sh
