#!/bin/sh
# Builds the program and the Raft plug-in of an earlier commit from the git history, without the console.
#   tools/build_release.sh COMMIT DIR [options of meson setup...]
# makes DIR/rustdb and DIR/rustdb-raft.so, unless they are current. Finished builds are kept in
# ${XDG_CACHE_HOME:-~/.cache}/rustdb/releases, by commit, options, system and compiler.
# JOBS bounds the parallel work. PLUGIN_DIR may name a build of the plug-in, which is reused if its sources are the same.
set -eu
unset PYTHONPATH # the release's scripts must import its own modules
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
source=$dir/source
jobs=${JOBS:-$(nproc)}

# Releases up to 0.5 expect {0} to clear a whole union. From version 15 on, gcc does that only on request.
clearing="${CC:-cc} -fzero-init-padding-bits=unions"
! $clearing -fsyntax-only -xc /dev/null >/dev/null 2>&1 || export CC="$clearing"

key=$commit-$({
    printf '%s\n' "$*" "${CC-}" "${CFLAGS-}" "${CPPFLAGS-}" "${LDFLAGS-}" "$(uname -m)"
    cat /etc/os-release || true
    ${CC:-cc} --version
} 2>/dev/null | sha256sum | cut -c 1-16)
cached=${XDG_CACHE_HOME:-${HOME:-$root/subprojects/packagecache}/.cache}/rustdb/releases/$key

# is_usable FOLDER: an upgrade of the system may have removed a library that the program needs.
is_usable() { [ -f "$1/rustdb-raft.so" ] && "$1/rustdb" --version >/dev/null 2>&1; }

systems_own() { PATH=/usr/bin:$PATH "$@"; }

# A commit without tools/sources.py expects certain versions from the system and its mirror. It gets our pinned sources.
provide_sources() {
    cp "$root/tools/sources.py" "$root/tools/raft_plugin.sh" "$source/tools"
    # Without the wrap file, it needs Debian 12's libpg_query, and installs its own packages.
    [ -f "$source/subprojects/libpg_query.wrap" ] || return 0

    "$root/tools/install-deps.sh" plugin
    echo '#!/bin/sh' >"$source/tools/install-deps.sh"
    systems_own python3 "$root/tools/sources.py" "$source/subprojects/libpg_query.wrap"
    echo '#!/bin/sh' >"$source/tools/pg_query/fetch.sh"
    if [ -d "$source/tools/pg_text" ]; then
        folder=$(cd "$source/tools/pg_text" && systems_own python3 -c 'import pg_source; print(pg_source.FOLDER)')
        systems_own python3 "$root/tools/pg_text/extract.py" --source "$folder"
    fi

    # gcc searches a folder of LIBRARY_PATH before the system's only if it is called lib.
    systems_own python3 "$root/tools/sources.py" snowball "$source/snowball"
    "$(systems_own command -v meson)" setup -Doptimization=2 "$source/snowball/lib" "$root/subprojects/snowball"
    ninja -j"$jobs" -C "$source/snowball/lib"
    export LIBRARY_PATH="$source/snowball/lib${LIBRARY_PATH:+:$LIBRARY_PATH}"
    export C_INCLUDE_PATH="$source/snowball/include${C_INCLUDE_PATH:+:$C_INCLUDE_PATH}"
}

build() {
    rm -rf "$source"
    mkdir "$source"
    git -C "$root" archive -o "$source.tar" "$commit"
    tar -xf "$source.tar" -C "$source"
    rm "$source.tar"
    [ -f "$source/tools/sources.py" ] || provide_sources
    [ ! -d "${PLUGIN_DIR-}" ] || cp -a "$PLUGIN_DIR/." "$source/build-raft"
    # The variables of a calling make, BUILD among them, are not meant for this one.
    env -u MAKEFLAGS -u MFLAGS -u GOARCH -u PLUGIN_CC \
        make -C "$source" BUILD=build CONSOLE=no JOBS="$jobs" RELEASE_SETUP="$*" plugin
    install "$source/build/rustdb" "$source/build/rustdb-raft.so" "$dir"
    rm -rf "$source"
}

# An entry appears whole or not at all. The build does without a cache that cannot be written.
keep() {
    mkdir -p "${cached%/*}" && entry=$(mktemp -d "$cached.XXXXXX") || return 0
    { cp "$dir/rustdb" "$dir/rustdb-raft.so" "$entry" && { is_usable "$cached" || rm -rf "$cached"; } &&
        mv -T "$entry" "$cached"; } || rm -rf "$entry"
}

[ "$key" != "$(cat "$dir/commit" 2>/dev/null)" ] || ! is_usable "$dir" || exit 0
rm -f "$dir/commit"
if is_usable "$cached"; then
    install "$cached/rustdb" "$cached/rustdb-raft.so" "$dir"
else
    build "$@"
    keep 2>/dev/null
fi
echo "$key" >"$dir/commit"
