#!/usr/bin/env bash
# Nobody listens: the venue and its other processes run with standard output and error on a full disk, closed, and
# in pipes that nobody reads, and their terminal is closed. Somebody makes the venue complain all the time. Orders are
# answered, the day ends, and the next one begins.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh
home=$(mktemp -d)
hot=$(mktemp -d /dev/shm/rialto-unheard-XXXXXX)
venue="" deaf=""
stop() {
    for process in $venue $deaf; do
        kill "$process" 2>/dev/null || true
        wait "$process" 2>/dev/null || true
    done
}
trap 'stop; rm -rf "$home" "$hot"' EXIT

port=$((20000 + RANDOM % 12000)) # below those that the kernel hands out
head -c 64 /dev/zero | tr '\0' '9' >"$home/wrong.key"

# Between two days none is taken: asked for again until the next one is open.
order() {
    local until=$((SECONDS + 30))
    until "$rialto" order --config "$dir/rialto.toml" buy ALPH 10 10.05 >"$home/said" 2>&1; do
        [ $SECONDS -lt $until ] || { cat "$home/said" && echo "$how: an order was not taken, $1" && exit 1; }
        sleep 0.1
    done
}

# Until the status file of the newest day says that it runs.
running() {
    for _ in $(seq 300); do
        newest=$(find "$dir/data" -maxdepth 1 -name "20*" 2>/dev/null | sort | tail -n 1 || true)
        if [ -n "$newest" ] && [ "$newest" != "$1" ] && grep -q '"state": *"running"' "$newest/status.json" 2>/dev/null; then
            return
        fi
        sleep 0.1
    done
    echo "$how: no day runs behind '${1##*/}'" && exit 1
}

for how in full closed unread; do
    dir=$home/$how
    mkdir "$dir"
    port=$((port + 4))
    sed -e "s/127.0.0.1:9001/127.0.0.1:$port/; s/127.0.0.1:9103/127.0.0.1:$((port + 1))/" \
        -e "s|^hot = .*|hot = \"$hot/$how\"\ntrial_day_seconds = 6\nlinger_seconds = 1|" \
        -e "s/:9101/:$((port + 2))/; s/:9102/:$((port + 3))/" rialto.toml >"$dir/rialto.toml"
    case $how in
        full) "$rialto" run --config "$dir/rialto.toml" >/dev/full 2>/dev/full & ;;
        closed) "$rialto" run --config "$dir/rialto.toml" >&- 2>&- & ;;
        unread)
            mkfifo "$dir/pipe"
            sleep 1000 <>"$dir/pipe" &
            deaf=$!
            # It has no room for a single line.
            timeout 1 cat /dev/zero >"$dir/pipe" || true
            "$rialto" run --config "$dir/rialto.toml" >"$dir/pipe" 2>"$dir/pipe" &
            ;;
    esac
    venue=$!
    running ""
    first=$newest
    kill -HUP "$venue" "$(pgrep -P "$venue")" # the keeper of the shadow too
    for _ in $(seq 30); do
        "$rialto" order --gateway "127.0.0.1:$port" --user ALFA01 --key-file "$home/wrong.key" --timeout-ms 300 list \
            >"$home/said" 2>&1 && echo "a wrong key was taken" && exit 1
    done
    order "with $how output"
    running "$first"
    order "on the second day"
    kill "$venue"
    wait "$venue" || { echo "$how: it ended with exit code $?" && exit 1; }
    venue=""
    grep -q '"state": *"stopped"' "$newest/status.json"
    echo "$how: orders were answered and the day changed"
done
