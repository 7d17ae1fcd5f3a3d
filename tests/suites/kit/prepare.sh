#!/usr/bin/env bash
# Installs librialto below target/suites/kit, with its Debian package, and the Python package in the suites' environment.
set -euo pipefail
cd "$(dirname "$0")/../../.."
place=${CARGO_TARGET_DIR:-target}/suites/kit
client/c/install.sh "$place"
client/c/install.sh --deb "$place"
python3 -m pip install --quiet --force-reinstall ./client/python
