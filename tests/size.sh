#!/usr/bin/env bash
# A large configuration: 60,000 accounts that each hold shares in 100 symbols. It is checked, starts, takes
# orders, starts again, ends its day, and the next day begins with what the accounts have by then. What is larger
# than a day may be is refused by `config check`.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
dir=$(mktemp -d)
hot=$(mktemp -d /dev/shm/rialto-size.XXXXXX)
venue=""
finish() {
    [ -z "$venue" ] || kill "$venue" 2>/dev/null || true
    [ -z "$venue" ] || wait "$venue" 2>/dev/null || true
    rm -rf "$dir" "$hot"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

python3 - "$dir" "$hot" <<'P'
import sys
dir, hot = sys.argv[1:]
SYMBOLS, ACCOUNTS, FIRMS = 100, 60_000, 300

def write(name, accounts, symbols):
    key = "01" * 32
    lines = [f"""
[venue]
data = "data"
hot = "{hot}"
test_keys = true
trial_day_seconds = 86400
linger_seconds = 1
[capacity]
orders_max = 10000
price_pages_max = 4
segment_mib = 16
[gateway]
listen = "127.0.0.1:19001"
[feed]
a = "239.192.7.1:19101"
b = "239.192.7.2:19102"
repair = "127.0.0.1:19103"
[snapshot]
every_seconds = 15
"""]
    lines += [f'[[symbol]]\nname = "S{i}"\ntick = "0.01"\n' for i in range(symbols)]
    lines += [f'[[firm]]\nname = "F{i}"\n' for i in range(FIRMS)]
    # Every tenth one says what it holds symbol by symbol.
    each = ", ".join(f"S{i} = {1000 + i}" for i in range(symbols))
    account = lambda i: chr(ord("G") + (i >> 12)) + "%03X" % (i & 0xFFF)
    for i in range(accounts):
        one_by_one = i % 10 == 9 and symbols == SYMBOLS
        holds = f"positions = {{ {each} }}" if one_by_one else "shares = 1000"
        lines.append(f'[[account]]\nname = "{account(i)}"\nfirm = "F{i % FIRMS}"\ncash = "100000"\n{holds}\n')
    for i in (0, 1):
        lines.append(f'[[session]]\nuser = "USER{i}"\nfirm = "F{i}"\naccount = "{account(i)}"\n'
                     f'allow = ["127.0.0.1"]\nkey = "{key}"\n')
    with open(f"{dir}/{name}", "w") as f:
        f.write("\n".join(lines))

write("full.toml", ACCOUNTS, SYMBOLS)
write("accounts.toml", ACCOUNTS + 1, 1)
write("positions.toml", ACCOUNTS, 600)
P

echo "config check"
"$rialto" config check "$dir/full.toml" >"$dir/check" 2>&1 || { head "$dir/check"; exit 1; }
cat "$dir/check"
grep -q "60000 accounts" "$dir/check"
refused() {
    ! "$rialto" config check "$dir/$1" >"$dir/refused" 2>&1 || { echo "$1 was not refused"; exit 1; }
    grep -q "$2" "$dir/refused" || { cat "$dir/refused"; exit 1; }
}
refused accounts.toml "must be at most 60000"
refused positions.toml "accounts x symbols must be at most"

cd "$dir"
run() { # until it is ready for the $1th time
    : >run.log
    "$rialto" run --config full.toml >run.log 2>&1 &
    venue=$!
    await "$1"
}
await() {
    while [ "$(grep -c '^ready' run.log)" -lt "$1" ]; do
        kill -0 "$venue" 2>/dev/null || { cat run.log; echo "the venue has ended"; exit 1; }
        sleep 0.1
    done
    grep '^ready' run.log | tail -n 1
}
end() {
    kill -TERM "$venue"
    wait "$venue" || { cat run.log; exit 1; }
    venue=""
}

echo "a start (at $SECONDS s)"
begun=$(date +%s)
run 1
"$rialto" order --config full.toml --user USER0 sell S7 40 10.00
"$rialto" order --config full.toml --user USER1 buy S7 40 10.00
end

echo "another start, the day's end and the next day (at $SECONDS s)"
sed -i "s/^trial_day_seconds = .*/trial_day_seconds = $(($(date +%s) - begun + 5))/" full.toml
run 1
await 2
end
[ "$(find data -maxdepth 1 -name '20*' | wc -l)" = 2 ] || { ls data; exit 1; }
next=$(find data -maxdepth 1 -name '20*' | sort | tail -n 1)
has() { # account, cash, shares of S7
    "$rialto" replay "$next" --account "$1" >account
    grep -q "cash free  *$2$" account && grep -q "S7  *$3 free" account || { cat account; exit 1; }
}
has G000 100400.00 960
has G001 99600.00 1,040
has G009 100000.00 1,007
echo "60,000 accounts with shares in 100 symbols: checked, started, traded, carried ($SECONDS s)"
