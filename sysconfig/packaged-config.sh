#!/bin/sh
# Prints the configuration of the Debian package: rialto.toml with the package's paths. Its operators are in operators.toml, which the
# installation makes. With the example's keys, every user of the host could halt the market or move cash.
set -eu
# shellcheck disable=SC2016 # the backquotes are text
sed -e '1s/, six sessions and three operators/ and six sessions/' \
    -e 's|^data = "data".*|data = "/var/lib/rialto"  # day directories with the logs|' \
    -e 's|^# Start it with:.*|# Start it with:  systemctl enable --now rialto-configure rialto|' \
    -e 's|`rialto config check rialto.toml`|`rialto config check /etc/rialto/rialto.toml`|' \
    -e 's|^\[venue\]$|include = ["operators.toml"]\n\n&|' \
    -e '/^test_keys = true/d' -e '/^two_people = false/d' \
    -e '/^\[\[operator\]\]/,/^$/d' \
    "$(dirname "$0")/../rialto.toml"
