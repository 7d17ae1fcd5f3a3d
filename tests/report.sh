#!/usr/bin/env bash
# The recorded hour through an exchange, then its report for settlement: executions equal the recorded ones, sums equal
# the closing balances. The same again after `kill -9` 20 times, a full disk and damaged files. Then `rialto days`.
# Root: a small disk is mounted.
#
#   tests/report.sh                      KILLS=50 SEED=7 tests/report.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/venue.sh
commands=${RIALTO_SHARED:-../shared}/data/aapl_2012-06-21_0930-1030_commands.csv.gz
library=$(find /usr/lib -name libfaketime.so.1 | head -n 1)
exec python3 tests/report.py "$bin" "$commands" "$library"
