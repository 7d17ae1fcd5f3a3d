# shellcheck shell=bash
# Sourced by every shell suite, in the repository's root: `bin` is the directory of the programs, `rialto` the exchange.
# A suite that is started by hand starts again through tests/run, which builds them.
[ -n "${RIALTO_SUITE:-}" ] || exec tests/run "$(basename "$0" .sh)" -- "$@"
bin=$RIALTO_PROGRAMS
# shellcheck disable=SC2034 # the suites use it
rialto=$bin/rialto
