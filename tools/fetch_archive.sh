#!/bin/sh
# Copies a pinned source archive into FOLDER.
#
#     tools/fetch_archive.sh FOLDER PACKAGE_VERSION.orig.tar.EXT SHA256 DEBIAN_SUITE URL
#
# It comes from the first of these that has it with the right checksum:
#   1. the cache, ${XDG_CACHE_HOME:-~/.cache}/rustdb, which all checkouts share; to build offline, put the file there
#   2. the suite's sources, on the mirror that apt is configured for; the system's lists of packages stay as they are
#   3. its makers' release, at URL
set -eu
folder=$1 name=$2 hash=$3 suite=$4 url=$5
package=${name%%_*}
cache=${XDG_CACHE_HOME:-${HOME:-$(dirname "$0")/../subprojects/packagecache}/.cache}/rustdb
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
    # The checksum vouches for the archive, so the machine need not have the keys of that suite.
    echo "deb-src [trusted=yes] $mirror $suite main" >"$work/sources.list"
    mkdir -p "$work/lists/partial"
    private_apt update && (cd "$work" && private_apt source --download-only "$package") && is_right "$work/$name"
}

from_makers() {
    python3 -c 'import shutil, sys, urllib.request
shutil.copyfileobj(urllib.request.urlopen(sys.argv[1], timeout=60), sys.stdout.buffer)' "$url" \
        >"$work/$name" 2>"$work/log" || { tail -n 1 "$work/log" >&2 && return 1; }
    is_right "$work/$name"
}

archive=$cache/$name
if ! is_right "$archive"; then
    echo "Downloading $name"
    if ! from_debian && ! from_makers; then
        echo "$0: could not get $package. Save $url (SHA-256 $hash) as $archive and try again." >&2
        exit 1
    fi
    archive=$work/$name
    # The build does without a cache that cannot be written. Another build may be reading it: hence the rename.
    { mkdir -p "$cache" && cp "$archive" "$cache/$name.$$" && mv "$cache/$name.$$" "$cache/$name"; } 2>/dev/null || true
fi
mkdir -p "$folder"
cp "$archive" "$folder/$name"
