#!/usr/bin/env bash
# Formatters, linters and type checks of all four languages. The files in tests/unlinted.txt are older than their
# linters, and are left out.
set -euo pipefail
cd "$(dirname "$0")/.."
# tests/run installs the linters.
[ -n "${RIALTO_SUITE:-}" ] || exec tests/run lint

# The repository's files, also those that are not committed yet, without the older ones.
files() { git ls-files --cached --others --exclude-standard | grep -vxFf tests/unlinted.txt; }
while read -r file; do
    [ -e "$file" ] || { echo "tests/unlinted.txt names $file, which is gone: remove the line" >&2 && exit 1; }
done <tests/unlinted.txt

shell=() javascript=()
while read -r file; do
    [ -f "$file" ] || continue
    if [[ $file == *.sh ]] || grep -qIzE '^#![^[:cntrl:]]*[/ ](ba|da)?sh\b' <(head -n 1 "$file"); then
        shell+=("$file")
    elif [[ $file == *.js || $file == *.mjs ]] && [[ $file != */vendor/* ]]; then
        javascript+=("$file")
    fi
done < <(files)
echo "shellcheck: ${#shell[@]} files; deno lint: ${#javascript[@]} files"
shellcheck --external-sources "${shell[@]}"
[ ${#javascript[@]} = 0 ] || DENO_NO_UPDATE_CHECK=1 deno lint --no-config "${javascript[@]}"

ruff check --no-cache .
ruff format --no-cache --check .
mypy --strict --ignore-missing-imports --cache-dir "$TMPDIR/mypy" \
    examples/{backtest,certify,client}.py bench/python client/python/rialto.pyi interop/python/itchfeed_dump.py tests/sim.py \
    tests/suites/cases/users.py \
    tests/{cache,harness,runner} tests/booted/{image,guest,flow,appliance,trunk}.py

cargo fmt --all --check
# Some packages would change the features of shared crates, which the tests would then compile again.
cargo clippy --workspace --exclude=rialto-{interop,loom,model,c,python} --all-targets \
    --features rialto/planted-bugs,rialto-sim/planted-bugs -- -D warnings
cargo clippy -p rialto --no-default-features -- -D warnings
cargo clippy -p rialto-interop -p rialto-loom --all-targets -- -D warnings # with the client without AF_XDP
cargo clippy -p rialto-model -- -D warnings
cargo clippy -p rialto-c -p rialto-python --features rialto-python/backtest --all-targets -- -D warnings
