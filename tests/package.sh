#!/usr/bin/env bash
# The Debian package: built, installed, run as its own user with the unit's capabilities, removed, purged. The root
# it is installed into is this machine's own under an overlay, in namespaces of its own: what the package leaves
# is what the overlay has, and nothing of this machine changes. tests/run builds the packages first.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/programs.sh

fail() {
    echo "tests/package.sh: $*" >&2
    exit 1
}

if [ "${1:-}" != inside ]; then
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    cp target/package/rialto_*.deb "$work/rialto.deb"
    cp target/package/rialto-engines_*.deb "$work/engines.deb"
    cp target/package/rialto-serve_*.deb "$work/serve.deb"
    python3 -m pip install --quiet --no-index --target "$work/python" target/package/rialto-*.whl
    PYTHONPATH=$work/python python3 -S -c 'import rialto; print(rialto.__version__)' || fail "the wheel cannot be imported"
    for package in target/package/*.deb; do
        dpkg-deb --extract "$package" "$work/files"
    done
    sections=$(readelf --sections --wide "$work"/files/usr/{bin/*,lib/rialto-engines/*,lib/*/librialto.*})
    ! grep -qE '\.debug_(info|line)' <<<"$sections" || fail "a package has debug data"
    # Mounts, addresses and processes end with it, however it ends.
    unshare --mount --net --pid --fork --kill-child "$0" inside "$work"
    exit
fi

work=$2
unset TMPDIR # the new root has a /tmp of its own
mount -t proc proc /proc
mount -t tmpfs tmpfs "$work" -o size=2G 2>/dev/null && cp target/package/rialto_*.deb "$work/rialto.deb" &&
    cp target/package/rialto-engines_*.deb "$work/engines.deb" &&
    cp target/package/rialto-serve_*.deb "$work/serve.deb"
mkdir "$work/upper" "$work/inner" "$work/root"
# By another mount of the root file system, so that nothing else that is mounted shows.
mkdir "$work/lower"
mount --bind / "$work/lower"
mount -t overlay overlay -o "lowerdir=$work/lower,upperdir=$work/upper,workdir=$work/inner" "$work/root"
root=$work/root
mount -t proc proc "$root/proc"
mount -t sysfs sysfs "$root/sys"
mount -t tmpfs tmpfs "$root/run"
mount -t tmpfs tmpfs "$root/tmp"
mount --rbind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/dev/shm"
ip link set lo up
mv "$work/rialto.deb" "$work/engines.deb" "$work/serve.deb" "$root/tmp/"
in_root() { chroot "$root" "$@"; }
links_work() { # of the pages of this installed package
    local page link count=0
    while IFS=: read -r page link; do
        [ -e "$(dirname "$page")/$link" ] || fail "${page#"$root"}: dead link to $link"
        count=$((count + 1))
    done < <(grep -roP --include='*.md' '\]\(\K[^)#:]+(?=[)#])' "$root/usr/share/doc/$1")
    [ $count -gt 0 ] || fail "$1: no page with a link"
}

users() { cat "$root"/etc/passwd "$root"/etc/group "$root"/etc/shadow "$root"/etc/gshadow; }
users >"$work/users"
in_root dpkg -s rialto >/dev/null 2>&1 && fail "this machine has the package already"

echo "--- install"
in_root dpkg -i /tmp/rialto.deb
in_root getent passwd rialto || fail "no user"
[ "$(stat -c '%U %a' "$root/etc/rialto/rialto.toml" 2>/dev/null)" ] || fail "no configuration"
[ "$(in_root stat -c '%U:%G %a' /etc/rialto/rialto.toml)" = "rialto:rialto 600" ] || fail "who can read the keys?"
[ "$(in_root stat -c '%U:%G %a' /var/lib/rialto)" = "rialto:rialto 750" ] || fail "data directory"
# Without --man=no it formats the pages that the units name, and man keeps them.
in_root systemd-analyze verify --man=no /usr/lib/systemd/system/rialto.service /usr/lib/systemd/system/rialto-configure.service \
    >"$work/verify" 2>&1 || { cat "$work/verify"; fail "units"; }
! grep -i rialto "$work/verify" || fail "units: a warning"
in_root systemd-analyze security --offline=true /usr/lib/systemd/system/rialto.service 2>/dev/null | tail -1 || true
# From a copy: man keeps what it has formatted of pages in their place.
mkdir "$root/tmp/man"
cp "$root"/usr/share/man/man1/rialto*.1.gz "$root/tmp/man/"
for page in rialto rialto-run rialto-doctor rialto-configure-init rialto-order-buy; do
    in_root man --warnings -l "/tmp/man/$page.1.gz" >"$work/page" 2>"$work/warnings" || fail "manual $page"
    [ -s "$work/page" ] && [ ! -s "$work/warnings" ] || { cat "$work/warnings"; fail "manual $page"; }
done
rm -r "$root/tmp/man"
in_root bash -n /usr/share/bash-completion/completions/rialto
for file in operate.md connect.md appliance.md appliance.toml sysconfig.md sysconfig/grub.d-rialto.cfg copyright; do
    [ -s "$root/usr/share/doc/rialto/$file" ] || fail "no $file"
done
links_work rialto

echo "--- the service, as the unit says"
unit=$root/usr/lib/systemd/system/rialto.service
line() { sed -n "s/^$1=//p" "$unit"; }
capabilities=$(line AmbientCapabilities | tr 'A-Z ' 'a-z,' | sed 's/cap_/+/g')
# A machine without CAP_SYS_RESOURCE (some containers) keeps its limits: CAP_IPC_LOCK does instead.
limits=(prlimit "--memlock=$(line LimitMEMLOCK | sed 's/infinity/unlimited/')" "--rtprio=$(line LimitRTPRIO)")
if ! "${limits[@]}" true 2>/dev/null; then
    echo "this machine lets nobody raise limits: LimitMEMLOCK is not tried"
    limits=()
fi
become_unit() { # takes the place of the shell
    umask "$(line UMask)"
    exec "${limits[@]}" chroot "$root" setpriv --reuid "$(line User)" \
        --regid "$(line Group)" --init-groups --no-new-privs --bounding-set "-all,$capabilities" \
        --inh-caps "-all,$capabilities" --ambient-caps "-all,$capabilities" \
        env -C "$(line WorkingDirectory)" HOME=/nonexistent "$@"
}
as_unit() { (become_unit "$@"); }
# shellcheck disable=SC2046 # a command line of several words
as_unit $(line ExecStartPre | sed s/^-//) >"$work/check" || { cat "$work/check"; fail "ExecStartPre"; }
# shellcheck disable=SC2046
become_unit $(line ExecStart) >"$work/out" 2>"$work/err" &
child=$!
for ((i = 0; i < 600; i++)); do
    grep -qs '^ready' "$work/out" && break
    kill -0 $child 2>/dev/null || { cat "$work/out" "$work/err"; fail "the venue does not start"; }
    sleep 0.1
done
grep '^ready' "$work/out" || fail "the venue is not ready after a minute"
uid=$(in_root id -u rialto)
grep -E "^(Uid|Cap|NoNewPrivs)" "/proc/$child/status"
grep -qP "^Uid:\t$uid\t$uid\t$uid\t$uid$" "/proc/$child/status" || fail "it does not run as its own user"
# The unit bounds it (bits 12, 13, 14, 23, 39); what it was given it has given away by the time it is ready.
grep -qP "^CapBnd:\t0000008000807000$" "/proc/$child/status" || fail "CapBnd"
for set in CapInh CapPrm CapEff CapAmb; do
    grep -qP "^$set:\t0000000000000000$" "/proc/$child/status" || fail "$set: the venue keeps capabilities"
done
[ ${#limits[@]} = 0 ] || grep -q "Max locked memory *unlimited" "/proc/$child/limits" || fail "locked memory"
order() { as_unit /usr/bin/rialto order --config /etc/rialto/rialto.toml "$@"; }
order buy ALPH 100 10.00
order sell ALPH 40 10.00 --user BRVO01 | tee "$work/sell"
grep -qi "executed\|traded" "$work/sell" || fail "40 shares should trade"

echo "--- an engine of the second package, as its unit says"
in_root dpkg -i /tmp/engines.deb
links_work rialto-engines
engine=$root/usr/lib/systemd/system/rialto-engine@.service
# LoadCredential= is systemd's own: the file has to be there, and the command gets its copy.
printf '03%.0s' {1..32} >"$root/etc/rialto-engines/market-maker.key"
in_root systemd-analyze verify --man=no /usr/lib/systemd/system/rialto-engine@market-maker.service >"$work/verify" 2>&1 ||
    { cat "$work/verify"; fail "the engine's unit"; }
sed -i -e 's/10\.1\.0\.[17]/127.0.0.1/g' -e 's/^CPU=.*/CPU=0/' "$root/etc/rialto-engines/market-maker.conf"
command=$(sed -n 's/^ExecStart=//p' "$engine")
chroot "$root" sh -c "set -a; . /etc/rialto-engines/market-maker.conf; CREDENTIALS_DIRECTORY=/etc/rialto-engines
    ln -s market-maker.key /etc/rialto-engines/key; exec $command --for 3s" || fail "the market maker"
rm "$root/etc/rialto-engines/key"
as_unit /usr/bin/rialto log "$(ls -d "$root"/var/lib/rialto/20* | sed "s|^$root||")" --no-ticks >"$work/log"
grep -q "decrement 500" "$work/log" || fail "the market maker sent nothing"
in_root dpkg -P rialto-engines
as_unit /usr/bin/rialto doctor --config /etc/rialto/rialto.toml --path af_xdp --seconds 0 --json >"$work/doctor" || true
python3 - "$work/doctor" <<'P' || fail "AF_XDP with the unit's capabilities"
import json, sys
rows = {r["name"]: r for r in json.load(open(sys.argv[1]))["rows"]}
for name in ("AF_XDP", "capabilities", "locked memory"):
    print(name, rows[name]["state"], rows[name]["seen"])
    assert rows[name]["state"] == "ok", name
P

echo "--- the services of the third package, as their unit says"
in_root dpkg -i /tmp/serve.deb
links_work rialto-serve
[ "$(in_root stat -c '%U:%G %a' /etc/rialto/serve.toml)" = "root:rialto-serve 640" ] || fail "who can read the API keys?"
in_root systemd-analyze verify --man=no /usr/lib/systemd/system/rialto-serve.service >"$work/verify" 2>&1 ||
    { cat "$work/verify"; fail "the services' unit"; }
! grep -i rialto "$work/verify" || fail "the services' unit: a warning"
in_root systemd-analyze security --offline=true /usr/lib/systemd/system/rialto-serve.service 2>/dev/null | tail -1 || true
services=$root/usr/lib/systemd/system/rialto-serve.service
as_services() { # takes the place of the shell
    exec chroot "$root" setpriv --reuid rialto-serve --regid rialto-serve --init-groups --no-new-privs \
        --bounding-set -all --inh-caps -all --ambient-caps -all "$@"
}
(as_services cat /etc/rialto/rialto.toml) >/dev/null 2>&1 && fail "the services can read the brokers' keys"
# shellcheck disable=SC2046 # a command line of several words
as_services $(sed -n 's/^ExecStart=//p' "$services") >"$work/serve" 2>&1 &
serve=$!
metric() { in_root python3 -c 'import urllib.request as r; print(r.urlopen("http://127.0.0.1:9105/metrics").read().decode())'; }
for ((i = 0; i < 200; i++)); do
    metric >"$work/metrics" 2>/dev/null && grep -q '^rialto_orders_total{what="traded"} [1-9]' "$work/metrics" && break
    kill -0 $serve 2>/dev/null || { cat "$work/serve"; fail "the services do not start"; }
    sleep 0.1
done
grep '^rialto_serving 1.0' "$work/metrics" && grep '^rialto_orders_total{what="traded"} [1-9]' "$work/metrics" ||
    { cat "$work/serve"; fail "the services do not see the exchange"; }
grep '^rialto_open_orders' "$work/metrics" || fail "the services cannot read status.json"
kill -TERM $serve
wait $serve || fail "SIGTERM of the services: exit code $?"
in_root dpkg -r rialto-serve
[ ! -e "$root/usr/bin/rialto-serve" ] && [ ! -e "$services" ] && [ -e "$root/etc/rialto/serve.toml" ] ||
    fail "remove: program or unit still there, or the configuration gone"
in_root dpkg -P rialto-serve
# The manual page of `rialto serve` is the exchange's.
left=$(find "$root/etc" "$root/usr" "$root/var/lib" -name '*rialto-serve*' ! -name '*.1.gz' -o -name serve.toml)
[ -z "$left" ] || fail "purge left: $left"
! grep rialto-serve "$root/etc/passwd" "$root/etc/group" || fail "purge left the services' user"

kill -TERM $child
wait $child || fail "SIGTERM: exit code $?"
ls "$root/var/lib/rialto"

echo "--- installed again: the operator's configuration stays"
echo "# mine" >>"$root/etc/rialto/rialto.toml"
in_root dpkg -i --force-confdef /tmp/rialto.deb >/dev/null
tail -1 "$root/etc/rialto/rialto.toml" | grep -qx "# mine" || fail "configuration overwritten"

echo "--- remove: program gone, days stay"
in_root dpkg -r rialto
[ ! -e "$root/usr/bin/rialto" ] && [ ! -e "$unit" ] || fail "program or unit still there"
[ -e "$root/etc/rialto/rialto.toml" ] && ls "$root"/var/lib/rialto/* >/dev/null || fail "remove took the days along"

echo "--- purge: nothing stays"
in_root dpkg -P rialto
in_root dpkg -s rialto >/dev/null 2>&1 && fail "dpkg still knows it"
users | diff "$work/users" - || fail "a user or group stays"
left=$(find "$work/upper" "$root/run" "$root/dev/shm" "$root/tmp" -iname '*rialto*' ! -path "$root/tmp/rialto.deb")
[ -z "$left" ] || fail "left: $left"
# The rest of the overlay: bookkeeping of dpkg and its triggers, and files that are as they were.
find "$work/upper" -type f | while read -r file; do
    path=${file#"$work/upper"}
    case $path in
    /var/lib/dpkg/* | /var/log/* | /var/cache/* | /etc/*- | /etc/.pwd.lock | /etc/ld.so.cache) ;;
    *) cmp -s "$file" "$work/lower$path" || echo "$path" ;;
    esac
done >"$work/left"
find "$work/upper" -type c >>"$work/left" # a file of this machine that was removed
[ ! -s "$work/left" ] || { cat "$work/left"; fail "changed on this machine"; }
echo "package: installed, ran, removed, purged without a trace"
