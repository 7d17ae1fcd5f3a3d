#!/usr/bin/env bash
# Puts the last release into target/suites/release, for the suite `upgrade` and for benchmarks with `--against`: its tree
# in source/, and its programs and librialto in release/. They have the release profile, and are built once for each cache.
set -euo pipefail
cd "$(dirname "$0")/.."
[ -n "${RIALTO_CLONE_TARGET:-}" ] || exec tests/cached tests/last_release.sh
commit=47ecb80f # 0.6.0
place=$PWD/target/suites/release

if ! cmp -s tests/last_release.sh "$place/recipe"; then
    git cat-file -e "$commit" || { echo "needs the history of git up to $commit: git fetch --unshallow" >&2 && exit 1; }
    rm -rf "$place"
    mkdir -p "$place/source" "$place/release"
    git archive "$commit" | tar -xm -C "$place/source"
    CARGO_PROFILE_RELEASE_DEBUG=none cargo build --release --locked -p rialto -p rialto-serve -p rialto-c \
        --manifest-path "$place/source/Cargo.toml" --target-dir "$place/build"
    mv "$place"/build/release/{rialto,rialto-serve} "$place/release"
    mv "$place/build/release/librialto_c.so" "$place/release/librialto.so"
    rm -r "$place/build"
    cp tests/last_release.sh "$place/recipe"
fi
# The suite has no network. This downloads the missing dependencies of both trees' libraries.
for tree in "$place/source" .; do
    cargo tree --locked -p rialto --manifest-path "$tree/Cargo.toml" >/dev/null
done
