#!/usr/bin/env bash
# Installs a QEMU that has Intel's igb, unless there is one. Debian 12 has it in its backports only.
set -euo pipefail
has_igb() { [[ $(qemu-system-x86_64 -device help 2>/dev/null) == *'name "igb"'* ]]; }
! has_igb || exit 0
export DEBIAN_FRONTEND=noninteractive
from=()
if grep -qx VERSION_CODENAME=bookworm /etc/os-release; then
    from=(-t bookworm-backports)
    # shellcheck disable=SC2016 # a field of apt, not a command
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: bookworm" "Component: main" | sed -n 1p)
    grep -rqs bookworm-backports /etc/apt/sources.list /etc/apt/sources.list.d ||
        echo "deb $mirror bookworm-backports main" >/etc/apt/sources.list.d/bookworm-backports.list
fi
apt-get -qq update
apt-get -qq install -y --no-install-recommends "${from[@]}" qemu-system-x86 seabios
has_igb || { echo "needs QEMU 8.0 or newer, for its igb" >&2 && exit 1; }
