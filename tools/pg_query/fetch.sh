#!/bin/sh
# Puts the archive that subprojects/libpg_query.wrap names into subprojects/packagecache, where Meson checks and unpacks it.
set -eu
root=$(realpath "$(dirname "$0")/../..")
field() { sed -n "s/^$1 = //p" "$root/subprojects/libpg_query.wrap"; }
[ ! -f "$root/subprojects/$(field directory)/meson.build" ] || exit 0

"$root/tools/fetch_archive.sh" "$root/subprojects/packagecache" "$(field source_filename)" "$(field source_hash)" \
    trixie "$(field source_url)"
