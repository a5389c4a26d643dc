#!/bin/sh
# Builds rustdb-raft.so from src/raft/plugin and Debian's sources of etcd's Raft library. Needs golang-go, and no root.
#   tools/raft_plugin.sh build DIR [BUILD_DIR...]   makes DIR/rustdb-raft.so unless it is current, and copies it
#                                                   beside the program and the test programs of each BUILD_DIR
#   tools/raft_plugin.sh vet DIR                    runs go vet on the plug-in
# DIR keeps the unpacked packages and Go's cache. It also gets rustdb-raft.notices, the licences of what the plug-in contains,
# and rustdb-raft.sources, the names and versions of their source packages.
set -eu
if [ $# -lt 2 ] || { [ "$1" != build ] && [ "$1" != vet ]; }; then
    echo "usage: $0 build DIR [BUILD_DIR...] | vet DIR" >&2
    exit 2
fi
mode=$1
mkdir -p "$2"
dir=$(realpath "$2")
shift 2
source=$(realpath "$(dirname "$0")/../src/raft/plugin")

# They are unpacked, not installed: their dependencies are 140 packages that the plug-in does not need.
packages='golang-etcd-server-dev golang-github-gogo-protobuf-dev golang-github-golang-protobuf-1-3-dev'
gopath=$dir/packages/usr/share/gocode
go=/usr/bin/go # Debian's own first: others may shadow it in PATH
[ -x "$go" ] || go=go

download() {
    # shellcheck disable=SC2086 # the list is meant to be split
    (cd "$dir/unpacking" && apt-get -qq -o APT::Sandbox::User="$(id -un)" download $packages)
}

unpack() {
    [ ! -d "$dir/packages" ] || return 0
    rm -rf "$dir/unpacking"
    mkdir "$dir/unpacking"
    if ! download && ! { [ "$(id -u)" -eq 0 ] && apt-get -q update && download; }; then
        echo "$0: could not download $packages; try: sudo apt-get update" >&2
        exit 1
    fi
    for deb in "$dir"/unpacking/*.deb; do
        dpkg-deb -x "$deb" "$dir/unpacking"
    done
    mv "$dir/unpacking" "$dir/packages"
}

run_go() {
    unpack
    rm -rf "$gopath/src/rustdb-raft"
    mkdir "$gopath/src/rustdb-raft"
    cp "$source"/*.go "$source/abi.h" "$gopath/src/rustdb-raft"
    cp "$source/overlay/seed.go" "$gopath/src/go.etcd.io/etcd/raft/rustdb_seed.go"
    env -u CFLAGS -u GOROOT GOENV=off GOFLAGS= GO111MODULE=off CGO_ENABLED=1 CC=gcc GOPATH="$gopath" GOCACHE="$dir/cache" \
        "$go" "$@" rustdb-raft
}

# shellcheck disable=SC2016 # the fields are dpkg's
write_notices() {
    runtime=golang-$("$go" env GOVERSION | sed -E 's/^go([0-9]+\.[0-9]+).*/\1/')-src
    {
        echo "rustdb-raft.so contains code from these Debian packages."
        for file in "$dir"/packages/usr/share/doc/*/copyright "/usr/share/doc/$runtime/copyright"; do
            [ ! -f "$file" ] || { printf '\n== %s\n\n' "$(basename "$(dirname "$file")")" && cat "$file"; }
        done
    } >"$dir/rustdb-raft.notices"
    format='${source:Package} (= ${source:Version})\n'
    {
        for deb in "$dir"/packages/*.deb; do
            dpkg-deb -W --showformat "$format" "$deb"
        done
        dpkg-query -W -f "$format" "$runtime" 2>/dev/null || true
    } >"$dir/rustdb-raft.sources"
}

exec 9>"$dir/lock"
flock 9

if [ "$mode" = vet ]; then
    run_go vet -trimpath
    exit
fi

wanted=$(cat "$0" "$source"/*.go "$source"/overlay/*.go "$source/abi.h" | sha256sum)
if [ ! -f "$dir/rustdb-raft.so" ] || [ "$wanted" != "$(cat "$dir/built" 2>/dev/null)" ]; then
    echo "Building rustdb-raft.so"
    run_go build -buildmode=c-shared -trimpath -o "$dir/rustdb-raft.so" \
        -ldflags='-s -w -extldflags=-Wl,-z,relro,-z,now,-soname,rustdb-raft.so'
    write_notices
    printf '%s\n' "$wanted" >"$dir/built"
fi

# install replaces the file, so a running node keeps its own.
for build in "$@"; do
    for place in "$build" "$build/tests" "$build/tests/cluster"; do
        cmp -s "$dir/rustdb-raft.so" "$place/rustdb-raft.so" || install -D -m 644 "$dir/rustdb-raft.so" "$place/rustdb-raft.so"
    done
    cp "$dir/rustdb-raft.notices" "$dir/rustdb-raft.sources" "$build"
done
