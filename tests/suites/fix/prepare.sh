#!/usr/bin/env bash
# Puts what the suite `fix` needs into target/suites/quickfix: QuickFIX's acceptance scripts and dictionaries from Debian's
# source package, and engine.cpp compiled with Debian's library.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
cd "$here/../../.."
place=${CARGO_TARGET_DIR:-target}/suites/quickfix
mkdir -p "$place" && cd "$place"
# Two suites run this. What they find may be of another commit, or of a run that was interrupted.
exec 9<.
flock 9
recipe=$(cat "$here/prepare.sh" "$here/engine.cpp" <(dpkg-query --show libquickfix-dev) | sha256sum)
[ "$(cat recipe 2>/dev/null)" != "$recipe" ] || exit 0
rm -rf ./*

# The source lies beside the binary packages, so apt needs no deb-src line.
fetch() {
    local binary
    binary=$(apt-get download --print-uris libquickfix-dev | cut -d "'" -f 2)
    /usr/lib/apt/apt-helper -qq download-file "${binary%/*}/quickfix_1.15.1+dfsg.orig.tar.gz" "$PWD/source.tar.gz" \
        SHA256:2f378b5c57f355bfb4c3d733b560b3b163baad9de113afd0e1325a814660f5c2
}
fetch || { apt-get -qq update && fetch; }
tar -xf source.tar.gz --strip-components 1 --wildcards '*/test/definitions/server/fix4[24]' '*/spec/FIX4[24].xml'

# The library's headers are not valid in C++17.
g++ -std=c++14 -w -pthread -o engine "$here/engine.cpp" -lquickfix
echo "$recipe" >recipe
