#!/usr/bin/env bash
# Installs librialto below target/suites/kit, with its Debian package, and the Python package in the suite's environment.
set -euo pipefail
cd "$(dirname "$0")/../../.."
place=${CARGO_TARGET_DIR:-target}/suites/kit
rm -rf "$place" # it may have the files of another commit
client/c/install.sh "$place"
client/c/install.sh --deb "$place"
python3 -m pip install --quiet --force-reinstall ./client/python
