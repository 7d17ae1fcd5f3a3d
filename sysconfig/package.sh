#!/usr/bin/env bash
# Builds the Debian packages in target/package: rialto, rialto-serve for the same host, and for brokers' hosts
# rialto-engines and librialto-dev. Beside them it builds the wheel of the Python package, for which it needs pip.
# Cargo.toml and serve/Cargo.toml, [package.metadata.deb], say what goes in. What has to be made first is made
# here: manual pages, completions, the documentation, the configuration with the package's data directory. `--tool` only
# installs the tool that it is built with. `--debug-data` also makes a -dbgsym package with the line tables of each
# package of programs. Other arguments go to `cargo build`.
set -euo pipefail
cd "$(dirname "$0")/.."
version=3.8.0 # of cargo-deb; MIT; optimising it takes longer than it runs

if ! cargo deb --version 2>/dev/null | grep -qF "$version"; then
    cargo install cargo-deb --version "$version" --locked --debug --no-default-features
fi
[ "${1:-}" != --tool ] || exit 0
deb=(cargo deb --no-build --quiet)
if [ "${1:-}" = --debug-data ]; then
    shift
    export CARGO_PROFILE_RELEASE_DEBUG=line-tables-only
    deb+=(--dbgsym)
fi
cargo build --release -p rialto -p rialto-serve --bins --example market_maker --example slicer "$@"
rialto=${CARGO_TARGET_DIR:-target}/release/rialto
made=target/package
rm -rf "$made"
mkdir -p "$made/completions"
"$rialto" man "$made/man"
# Commands of the suites are hidden in the help, and have no page either.
gzip -9n "$made"/man/*.1
"$rialto" completions bash >"$made/completions/rialto.bash"
"$rialto" completions zsh >"$made/completions/_rialto"
"$rialto" completions fish >"$made/completions/rialto.fish"
sysconfig/pages.sh "$made/doc/rialto" README.md CHANGELOG.md docs/*.md sysconfig/README.md
sysconfig/pages.sh "$made/doc/rialto-serve" CHANGELOG.md docs/{api,serve,levels,trading-api,reports,monitor,history}.md
sysconfig/pages.sh "$made/doc/rialto-engines" CHANGELOG.md docs/{connect,certify}.md
sysconfig/packaged-config.sh >"$made/rialto.toml"
grep -q '^data = "/var/lib/rialto"' "$made/rialto.toml"
"${deb[@]}" -p rialto --output "$made/"
"${deb[@]}" -p rialto-serve --output "$made/"
"${deb[@]}" -p rialto --variant engines --output "$made/"
# cargo-deb gives a variant the one-line description of its crate.
engines=$(echo "$made"/rialto-engines_*.deb)
dpkg-deb --raw-extract "$engines" "$made/engines"
sed -i -z 's/\nDescription: .*\n A market maker/\nDescription: Example trading engines for a rialto stock exchange\n A market maker/' \
    "$made/engines/DEBIAN/control"
dpkg-deb --root-owner-group --build "$made/engines" "$engines" >/dev/null
client/c/install.sh --deb "$made"
ls "$made"/*deb
if python3 -m pip --version >/dev/null 2>&1; then
    python3 -m pip wheel --quiet --no-deps --wheel-dir "$made" ./client/python
    ls "$made"/*.whl
else
    echo "The wheel for Python is not built: it needs pip (Debian: python3-pip)." >&2
fi
