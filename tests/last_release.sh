#!/usr/bin/env bash
# Puts the last release into target/suites/release, for the suite `upgrade`: its tree in source/, and its programs and
# librialto in programs/. These are hardly optimised, so do not measure their speed.
set -euo pipefail
script=$(realpath "$0")
cd "$(dirname "$script")/.."
commit=493a9786 # 0.4.0
place=$(realpath -m "${CARGO_TARGET_DIR:-target}/suites/release")

make_source() {
    git cat-file -e "$commit" || { echo "needs the history of git up to $commit: git fetch --unshallow" >&2 && exit 1; }
    # With the present time on each file, so that cargo uses nothing that it compiled from an earlier release.
    git archive "$commit" | tar -xm -C "$place/source"
}

make_programs() {
    local build=$place/build
    rm -rf "$build"
    # They must carry only 5,000 orders a second.
    CARGO_INCREMENTAL=0 CARGO_PROFILE_RELEASE_OPT_LEVEL=1 CARGO_PROFILE_RELEASE_DEBUG=none CARGO_PROFILE_RELEASE_LTO=off \
        cargo build --release --locked -p rialto -p rialto-serve -p rialto-c --config "$place/source/tests/cargo.toml" \
        --manifest-path "$place/source/Cargo.toml" --target-dir "$build"
    mv "$build"/release/{rialto,rialto-serve} "$place/programs"
    mv "$build/release/librialto_c.so" "$place/programs/librialto.so"
    rm -rf "$build"
}

# checksum DIRECTORY: of its files, and of this script, which says how they are made.
checksum() {
    (cd "$place/$1" && cat "$script" && find . -type f -exec sha256sum {} + | LC_ALL=C sort) | sha256sum
}

# once DIRECTORY COMMAND: fills the directory, unless it is exactly as the command has left it before.
once() {
    local marker=$place/$1.sha256
    if [ -d "$place/$1" ] && checksum "$1" | cmp -s - "$marker"; then
        return
    fi
    rm -rf "${place:?}/$1" "$marker"
    mkdir -p "$place/$1"
    "$2"
    checksum "$1" >"$marker"
}

once source make_source
once programs make_programs
# The suite has no network. This downloads the missing dependencies of both trees' libraries.
for tree in "$place/source" .; do
    cargo tree --locked -p rialto --manifest-path "$tree/Cargo.toml" >/dev/null
done
