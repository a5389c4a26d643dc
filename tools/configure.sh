#!/bin/sh
# Makes BUILD_DIR ready for ninja: sets it up once, and again when the options, the set of meson.build files or the
# files of extensions changed (Meson does not notice by itself that a module came into being).
#   tools/configure.sh BUILD_DIR [options of meson setup...]
set -eu
build=$1
shift

meson=/usr/bin/meson # Debian's own first: others may shadow it in PATH
[ -x "$meson" ] || meson=meson

"$(dirname "$0")/pg_query/fetch.sh"

# current DEFAULT OTHER...: if the default compiler is older than GCC 16, prints the first of the others that is installed.
current() {
    [ "$("$1" -dumpversion 2>/dev/null | cut -d . -f 1)" -lt 16 ] 2>/dev/null || return 1
    shift
    for compiler in "$@"; do
        ! command -v "$compiler" >/dev/null || { echo "$(command -v ccache) $compiler" && return; }
    done
    return 1
}
if [ -z "${CC-}" ] && chosen=$(current cc gcc-16 clang-22); then export CC="$chosen"; fi
if [ -z "${CXX-}" ] && chosen=$(current c++ g++-16 clang++-22); then export CXX="$chosen"; fi

# The code is kept free of warnings with the headers of Debian 12. Those that other systems add must not stop a build.
grep -qsx VERSION_CODENAME=bookworm /etc/os-release || set -- -Dwerror=false "$@"

wanted=$(echo "$*" && find src tests -name meson.build | LC_ALL=C sort &&
    tools/extension_sources.sh types && tools/extension_sources.sh contrib)
stamp=$build/configured
if [ ! -f "$build/build.ninja" ]; then
    "$meson" setup "$build" "$@"
elif [ "$wanted" != "$(cat "$stamp" 2>/dev/null)" ]; then
    "$meson" setup --reconfigure "$build" "$@"
fi
printf '%s\n' "$wanted" >"$stamp"
