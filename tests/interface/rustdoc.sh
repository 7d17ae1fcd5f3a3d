#!/bin/sh
# rustdoc with its unstable output in JSON. If cargo itself had RUSTC_BOOTSTRAP, it would compile dependencies again.
# Private and hidden modules are included, because they define items that documented modules re-export.
RUSTC_BOOTSTRAP=1 exec rustdoc "$@" -Zunstable-options --output-format=json \
    --document-private-items --document-hidden-items
