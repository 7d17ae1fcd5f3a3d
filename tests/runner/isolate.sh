#!/usr/bin/env bash
# isolate.sh COMMAND...: the first process in a suite's new namespaces. When it ends, the kernel ends all others in
# them, and removes their mounts and interfaces.
set -eu
PATH=$PATH:/usr/sbin:/sbin ip link set lo up
mount -t tmpfs -o mode=1777 tmpfs /dev/shm
if [ "$(id -u)" = 0 ]; then
    # For the names of `ip netns`.
    mkdir -p /run/netns
    mount -t tmpfs tmpfs /run/netns
else
    set -- setpriv --inh-caps=-all --ambient-caps=-all "$@"
fi
# No exec: bash stays, and reaps the processes whose parents have ended.
"$@"
exit
