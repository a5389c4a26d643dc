#!/bin/sh
# Puts the archive that subprojects/libpg_query.wrap names into subprojects/packagecache, where Meson checks and unpacks it.
# It comes from the first of these that has it with the right checksum:
#   1. the cache, ${XDG_CACHE_HOME:-~/.cache}/rustdb, which all checkouts share; to build offline, put the file there
#   2. Debian 13's sources, on the mirror that apt is configured for; the system's lists of packages stay as they are
#   3. its makers' release
set -eu
root=$(realpath "$(dirname "$0")/../..")
field() { sed -n "s/^$1 = //p" "$root/subprojects/libpg_query.wrap"; }
[ ! -f "$root/subprojects/$(field directory)/meson.build" ] || exit 0

name=$(field source_filename)
hash=$(field source_hash)
cache=${XDG_CACHE_HOME:-${HOME:-$root/subprojects/packagecache}/.cache}/rustdb
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM

is_right() { [ -f "$1" ] && [ "$(sha256sum <"$1" | cut -d ' ' -f 1)" = "$hash" ]; }

private_apt() {
    apt-get -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$work/lists" \
        -o Dir::Cache="$work" -o APT::Sandbox::User="$(id -un)" "$@"
}

# shellcheck disable=SC2016 # the field is apt's
from_debian() {
    command -v apt-get >/dev/null || return 1
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | head -n 1)
    [ -n "$mirror" ] || return 1
    # The checksum vouches for the archive, so the machine need not have the keys of Debian 13.
    echo "deb-src [trusted=yes] $mirror trixie main" >"$work/sources.list"
    mkdir -p "$work/lists/partial"
    private_apt update && (cd "$work" && private_apt source --download-only libpg-query) && is_right "$work/$name"
}

from_makers() {
    python3 -c 'import shutil, sys, urllib.request
shutil.copyfileobj(urllib.request.urlopen(sys.argv[1], timeout=60), sys.stdout.buffer)' "$(field source_url)" \
        >"$work/$name" 2>"$work/log" || { tail -n 1 "$work/log" >&2 && return 1; }
    is_right "$work/$name"
}

archive=$cache/$name
if ! is_right "$archive"; then
    echo "Downloading $name"
    if ! from_debian && ! from_makers; then
        echo "$0: could not get libpg_query. Save $(field source_url) (SHA-256 $hash) as $archive and try again." >&2
        exit 1
    fi
    archive=$work/$name
    # The build does without a cache that cannot be written. Another build may be reading it: hence the rename.
    { mkdir -p "$cache" && cp "$archive" "$cache/$name.$$" && mv "$cache/$name.$$" "$cache/$name"; } 2>/dev/null || true
fi
mkdir -p "$root/subprojects/packagecache"
cp "$archive" "$root/subprojects/packagecache/$name"
