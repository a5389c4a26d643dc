#!/bin/sh
# Names the programs and libraries that a build needs and this system lacks, and fails if there are any.
#   tools/name_missing.sh [PROGRAM...]     those programs are needed too
# The libraries are read from the modules' meson.build files.
set -eu
top=$(dirname "$0")/..
status=0

report() {
    [ -z "$2" ] || { echo "Missing $1:$2" >&2 && status=1; }
}

# required FUNCTION: the first arguments of Meson's calls of it, except those that may fail.
required() {
    grep -ho "[^_]$1('[^)]*)" "$top"/src/*/meson.build "$top/tests/meson.build" | grep -v 'required:' |
        cut -d "'" -f 2 | sort -u
}

missing=
for program in cc c++ ld objcopy meson ninja pkg-config python3 protoc protoc-gen-c "$@"; do
    command -v "$program" >/dev/null || missing="$missing $program"
done
report programs "$missing"

if command -v pkg-config >/dev/null; then
    missing=
    for name in $(required dependency) libxxhash; do
        pkg-config --exists "$name" || missing="$missing $name"
    done
    [ -f /usr/share/llhttp/llhttp.c ] || pkg-config --exists libllhttp || missing="$missing libllhttp"
    report "libraries, by pkg-config's names" "$missing"
fi

if command -v cc >/dev/null; then
    missing=
    for name in $(required find_library); do
        echo 'int main(void) { return 0; }' | cc -xc - -o /dev/null "-l$name" 2>/dev/null || missing="$missing lib$name"
    done
    report "libraries that are linked by name" "$missing"
fi
exit $status
