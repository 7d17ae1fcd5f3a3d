#!/usr/bin/env bash
# Copies pages of the documentation into DIR for a package, with the pages, pictures and TOML files that they link to.
#
#   sysconfig/pages.sh DIR PAGE...         paths from the repository's root
#
# docs/NAME becomes NAME, docs/README.md becomes manual.md, and sysconfig/README.md becomes sysconfig.md. Other files keep
# their paths. Links are changed to match, and a link to source code or tests becomes plain text. A link to a missing page
# is an error.
set -euo pipefail
cd "$(dirname "$0")/.."
out=$1
shift

installed() { # the path of a file in DIR
    case $1 in
    docs/README.md) echo "$out/manual.md" ;;
    sysconfig/README.md) echo "$out/sysconfig.md" ;;
    *) echo "$out/${1#docs/}" ;;
    esac
}

copy() {
    local page=$1 to link target moved
    to=$(installed "$page")
    [ ! -e "$to" ] || return 0
    install -D -m 644 "$page" "$to"
    [[ $page == *.md ]] || return 0
    while read -r link; do
        target=$(realpath -m --relative-to=. "$(dirname "$page")/$link")
        if [[ $target == tests/* || ! $target =~ \.(md|png|toml)$ ]]; then
            sed -i "s|\[\([^]]*\)](${link//./\\.}\(#[^)]*\)\?)|\1|g" "$to"
        elif [ -e "$target" ]; then
            copy "$target"
            moved=$(realpath --relative-to="$(dirname "$to")" "$(installed "$target")")
            # Marked, so that it is changed only once: ../README.md becomes README.md, which must not become manual.md.
            sed -i "s|](${link//./\\.}\([)#]\)|](\x01$moved\1|g" "$to"
        else
            echo "$page: dead link to $link" >&2
            exit 1
        fi
    done < <(grep -oP '\]\(\K[^)#:]+(?=[)#])' "$page" | sort -u)
    sed -i 's|\x01||g' "$to"
}

for page; do
    copy "$page"
done
