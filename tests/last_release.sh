#!/usr/bin/env bash
# Puts what the suite `upgrade` needs into target/suites/release: the source and the programs of the last release, and
# cargo-semver-checks. Each is made once.
set -euo pipefail
cd "$(dirname "$0")/.."
commit=4e56e5f5 # 0.3.0
place=$(realpath -m "${CARGO_TARGET_DIR:-target}/suites/release")
if [ ! -e "$place/$commit" ]; then
    git cat-file -e "$commit" || { echo "needs the history of git up to $commit: git fetch --unshallow" >&2 && exit 1; }
    rm -rf "$place/source" && mkdir -p "$place/source"
    git archive "$commit" | tar -xm -C "$place/source"
    CARGO_PROFILE_RELEASE_DEBUG=none cargo build --release --locked -p rialto -p rialto-serve \
        --manifest-path "$place/source/Cargo.toml" --target-dir "$place"
    touch "$place/$commit"
fi
# MIT or Apache-2.0. It must know the version of rustdoc's JSON that the toolchain writes. Optimising it takes longer than it runs.
CARGO_PROFILE_DEV_DEBUG=none cargo install --quiet cargo-semver-checks --version 0.51.0 --locked --debug --root "$place"
