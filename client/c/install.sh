#!/usr/bin/env bash
# install.sh [PREFIX]: builds librialto, and installs it with rialto.h and rialto.pc. The default is /usr/local.
# install.sh --deb DIR: makes the Debian package librialto-dev in DIR instead.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
cargo build --release --locked --manifest-path "$here/Cargo.toml"
built=${CARGO_TARGET_DIR:-$here/../../target}/release
version=$(cargo pkgid --manifest-path "$here/Cargo.toml" | sed 's/.*[@#]//')

# put ROOT PREFIX LIBDIR: LIBDIR is relative to PREFIX.
put() {
    local to=$1$2 lib=$1$2/$3
    install -D -m 644 "$here/rialto.h" "$to/include/rialto.h"
    install -D -m 644 "$here/../rialto.lua" "$to/share/rialto/rialto.lua"
    install -D -m 644 "$built/librialto_c.a" "$lib/librialto.a"
    # Cargo removes the debug data of Rust's own library only from what it links.
    strip --strip-debug "$lib/librialto.a"
    install -D -m 644 "$built/librialto_c.so" "$lib/librialto.so.0"
    ln -sf librialto.so.0 "$lib/librialto.so"
    # Outside /usr the loader may not know the directory.
    local rpath="-Wl,-rpath,$2/$3 "
    [ "$2" != /usr ] || rpath=
    install -D -m 644 /dev/stdin "$lib/pkgconfig/rialto.pc" <<END
Name: rialto
Description: Client of the rialto stock exchange
Version: $version
Cflags: -I$2/include
Libs: -L$2/$3 $rpath-lrialto
Libs.private: -lpthread -ldl -lm
END
}

if [ "${1:-}" != --deb ]; then
    put "" "$(realpath -m "${1:-/usr/local}")" lib
    exit
fi
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
put "$root" /usr "lib/$(cc -dumpmachine)"
strip --strip-debug "$root"/usr/lib/*/librialto.so.0
install -D -m 644 "$here/../../LICENSE-MIT" "$root/usr/share/doc/librialto-dev/copyright"
install -m 644 "$here/README.md" "$here/../../CHANGELOG.md" "$here/../../examples/market_maker.cpp" "$root/usr/share/doc/librialto-dev"
glibc=$(objdump -p "$built/librialto_c.so" | grep -oP 'GLIBC_\K[0-9.]+' | sort -V | tail -n 1)
install -D -m 644 /dev/stdin "$root/DEBIAN/triggers" <<<"activate-noawait ldconfig"
cat >"$root/DEBIAN/control" <<END
Package: librialto-dev
Version: $version-1
Architecture: $(dpkg --print-architecture)
Maintainer: rialto <rialto@localhost>
Section: libdevel
Priority: optional
Depends: libc6 (>= $glibc), libgcc-s1
Description: Client library of the rialto stock exchange
 Order entry and market data for C, C++ and Java, over UDP sockets or AF_XDP:
 the shared and the static library, the header, and a Wireshark dissector.
END
mkdir -p "${2:?--deb needs a directory}"
dpkg-deb --root-owner-group -Zgzip --build "$root" "$2"
