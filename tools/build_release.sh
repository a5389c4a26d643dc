#!/bin/sh
# Builds the program and the Raft plug-in of an earlier commit from the git history, without the console.
#   tools/build_release.sh COMMIT DIR [options of meson setup...]
# makes DIR/rustdb and DIR/rustdb-raft.so, unless they are that commit's already.
# JOBS bounds the parallel work. PLUGIN_DIR may name a build of the plug-in, which is reused if its sources are the same.
set -eu
if [ $# -lt 2 ]; then
    echo "usage: $0 COMMIT DIR [options of meson setup...]" >&2
    exit 2
fi
root=$(realpath "$(dirname "$0")/..")
if ! commit=$(git -C "$root" rev-parse --quiet --verify "$1^{commit}"); then
    echo "$0: the git history has no commit $1; in a shallow clone, run: git fetch --unshallow" >&2
    exit 1
fi
mkdir -p "$2"
dir=$(realpath "$2")
shift 2
[ "$commit" != "$(cat "$dir/commit" 2>/dev/null)" ] || exit 0

rm -rf "$dir/source" "$dir/commit"
mkdir "$dir/source"
git -C "$root" archive -o "$dir/source.tar" "$commit"
tar -xf "$dir/source.tar" -C "$dir/source"
rm "$dir/source.tar"
[ ! -d "${PLUGIN_DIR-}" ] || cp -a "$PLUGIN_DIR/." "$dir/source/build-raft"
# The variables of a calling make, BUILD among them, are not meant for this one.
env -u MAKEFLAGS -u MFLAGS make -C "$dir/source" BUILD=build CONSOLE=no JOBS="${JOBS:-$(nproc)}" RELEASE_SETUP="$*" plugin
install "$dir/source/build/rustdb" "$dir/source/build/rustdb-raft.so" "$dir"
rm -rf "$dir/source"
echo "$commit" >"$dir/commit"
