#!/bin/sh
# Installs the two versions of PostgreSQL that test_replication.py uses, where the user postgres can run them.
set -eu
command -v micromamba >/dev/null || { echo "the suite replication needs micromamba on the PATH" >&2; exit 1; }

install() {
    place=/opt/rialto-tests/postgresql-$1
    [ -x "$place/bin/postgres" ] || micromamba create --quiet --yes --always-copy --prefix "$place" --channel conda-forge "$2"
}
install oldest postgresql=13
install newest postgresql
