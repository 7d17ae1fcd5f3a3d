#!/bin/sh
# Prints the configuration of the Debian package: rialto.toml with the package's paths, and without any key. The installation
# draws those, and writes them into operators.toml and sessions.toml.
set -eu
# shellcheck disable=SC2016 # the backquotes and the $ are text
sed -e '1s/, two firms, six sessions.*/ and two firms. Its sessions and operators are in the files that it includes./' \
    -e 's|^data = "data".*|data = "/var/lib/rialto"  # day directories with the logs|' \
    -e 's|^# Start it with:.*|# Start it with:  systemctl enable --now rialto-configure rialto|' \
    -e 's|`rialto config check rialto.toml`|`rialto config check /etc/rialto/rialto.toml`|' \
    -e 's|^\[venue\]$|include = ["operators.toml", "sessions.toml"]\n\n&|' \
    -e '/^test_keys = true/d' -e '/^two_people = false/d' \
    -e '/^# Opens every session/d' -e '/^services_key = /d' \
    -e '/^\[\[operator\]\]/,/^$/d' \
    -e '/^\[\[session\]\]/,$d' \
    "$(dirname "$0")/../rialto.toml"
