#!/bin/sh
# For `meson install`: installs the Raft plug-in and its licences, if `make plugin` has built it.
set -eu
[ -f "$MESON_BUILD_ROOT/rustdb-raft.so" ] || exit 0
prefix=$MESON_INSTALL_DESTDIR_PREFIX
install -D -m 644 "$MESON_BUILD_ROOT/rustdb-raft.so" "$prefix/lib/rustdb/rustdb-raft.so"
install -D -m 644 "$MESON_BUILD_ROOT/rustdb-raft.notices" "$prefix/share/doc/rustdb/raft-notices.txt"
