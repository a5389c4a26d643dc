#!/bin/bash
# Format, linters and type checker. Files named in tools/lint_exempt.txt are passed over.
#   tools/lint.sh format [FILE...]   rewrites C, C++ and Go sources into the common format
#   tools/lint.sh check [FILE...]    changes nothing; fails when something is out of order
#   tools/lint.sh changed            checks the files that differ from HEAD
# Without files, all of the project's. JOBS bounds the parallel work. PLUGIN_DIR (build-raft) keeps the Go packages.
# With CHECKED_AT=COMMIT, clang-tidy leaves out its path analysis, which is half of its time. It also passes over the files
# that are as in that commit, unless its configuration has changed since.
set -eu
cd "$(dirname "$0")/.."
export LC_ALL=C

mode=${1-}
if [ "$mode" = changed ]; then
    mapfile -t changed < <(git diff --name-only --diff-filter=d HEAD && git ls-files --others --exclude-standard)
    [ ${#changed[@]} -gt 0 ] || { echo "lint: no file differs from HEAD; make lint-all checks all" && exit; }
    mode=check
    set -- check "${changed[@]}"
fi
if [ "$mode" != format ] && [ "$mode" != check ]; then
    echo "usage: $0 format|check [FILE...], or $0 changed" >&2
    exit 2
fi
shift

candidates() {
    if [ $# -gt 0 ]; then
        printf '%s\n' "${@#./}"
    else
        find . -path './build*' -prune -o -path ./data -prune -o -name .git -prune -o -name node_modules -prune \
            -o -path './subprojects/libpg_query-*' -prune -o -path './subprojects/postgresql-*' -prune \
            -o -path './subprojects/glibc-*' -prune \
            -o -path './subprojects/*/source-*' -prune -o -path ./packages/node/native -prune -o -type f -printf '%P\n'
    fi
}

c_sources=() cpp_files=() headers=() go_sources=() scripts=() node_scripts=() python=() typed=()
while IFS= read -r file; do
    case $file in
    *.c) c_sources+=("$file") ;;
    *.cc | *.hh) cpp_files+=("$file") ;;
    *.h) headers+=("$file") ;;
    *.go) go_sources+=("$file") ;;
    *.sh | *.bash) scripts+=("$file") ;;
    web/*.js) ;; # the console has its own configuration
    *.js | *.mjs) node_scripts+=("$file") ;;
    tests/*.py) python+=("$file") ;;
    *.py) python+=("$file") typed+=("$file") ;;
    *.*) ;;
    *) ! head -n 1 "$file" | grep -qaE '^#!/bin/(ba)?sh' || scripts+=("$file") ;;
    esac
done < <(candidates "$@" | sort | comm -23 - <(grep -v '^#' tools/lint_exempt.txt | sort))
c_files=("${c_sources[@]}" "${headers[@]}")

if [ "$mode" = format ]; then
    [ ${#c_files[@]} -eq 0 ] || clang-format -i "${c_files[@]}"
    [ ${#cpp_files[@]} -eq 0 ] || clang-format -i "${cpp_files[@]}"
    [ ${#go_sources[@]} -eq 0 ] || gofmt -w "${go_sources[@]}"
    exit
fi

failed=0
# each COMMAND... -- FILE...: runs the command on the files, if there are any.
each() {
    local command=()
    while [ "$1" != -- ]; do
        command+=("$1")
        shift
    done
    shift
    [ $# -eq 0 ] || "${command[@]}" "$@" || failed=1
}

c_flags=(-std=gnu23 -D_GNU_SOURCE '-DRDB_VERSION="0"' -Isrc -Iinclude -Itests -isystem /usr/share/include/llhttp
    -isystem /usr/include/libxml2 -isystem /usr/include/fuse3 -isystem /usr/include/valgrind)
c_flags+=(-isystem "$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("include"))')")

# Some sources include headers that the build generates.
generated=$(mktemp -d)
trap 'rm -rf "$generated"' EXIT
tools/gen_protos.py proto "$generated/grpc"
tools/pg_text/extract.py "$generated/pg_text"
tools/sources.py snowball "$generated/snowball"
c_flags+=(-isystem "$generated" -isystem "$generated/snowball/include")
tools/sources.py postgresql-15 subprojects/spencer/source-15
c_flags+=(-Isubprojects/spencer/include)

# The parse module includes PostgreSQL's headers, which Meson unpacks.
if ! compgen -G 'subprojects/libpg_query-*' >/dev/null; then
    tools/pg_query/fetch.sh && meson subprojects download >/dev/null
fi
c_flags+=(-isystem subprojects/libpg_query-*/src/postgres/include)

# Headers are checked as sources of their own, which also shows that each includes what it uses.
# Many files go in batches, because starting clang-tidy costs a sixth of checking a file. The path analysis gets a process for
# each file: after the first file of a process, it can take an ordinary call for va_start.
# shellcheck disable=SC2317 # called through each
tidy() {
    local checks=$1 batch=1
    shift
    [ -z "${CHECKED_AT-}" ] || batch=$(($# / 100 + 1))
    printf '%s\n' -xc -working-directory "$PWD" "${c_flags[@]}" >"$generated/compile_flags.txt"
    printf '%s\n' "$@" | xargs -d '\n' -P "${JOBS:-$(nproc)}" -n "$batch" \
        "$(command -v clang-tidy-22 || echo clang-tidy)" --quiet "--checks=$checks" -p "$generated" 2>&1 |
        { grep -vE ' generated\.$|] Processing file ' || true; }
    return "${PIPESTATUS[1]}"
}

checked_already() {
    git diff --quiet "${CHECKED_AT-}" -- .clang-tidy 2>/dev/null || return 0
    git ls-files | sort | comm -23 - <(git diff --name-only "$CHECKED_AT" | sort)
}

# gofmt succeeds also when it prints differences.
# shellcheck disable=SC2317 # called through each
check_go() {
    ! gofmt -d "$@" 2>&1 | grep '' && tools/raft_plugin.sh vet "${PLUGIN_DIR:-build-raft}"
}

each clang-format --dry-run --Werror -- "${c_files[@]}" "${cpp_files[@]}"
mapfile -t unchecked < <(printf '%s\n' "${c_files[@]}" | grep . | sort | comm -23 - <(checked_already))
each tidy "${CHECKED_AT:+-clang-analyzer-*}" -- "${unchecked[@]}"
c_flags=(-xc++ -std=gnu++23 -Isrc)
# The clients' headers come from conda-forge.
mapfile -t unchecked_cpp < <(printf '%s\n' "${cpp_files[@]}" | grep . | grep -v '^tests/clients/')
each tidy "${CHECKED_AT:+-clang-analyzer-*}" -- "${unchecked_cpp[@]}"
each check_go -- "${go_sources[@]}"
each web/node_modules/.bin/eslint --config web/eslint.scripts.config.js -- "${node_scripts[@]}"
each shellcheck -- "${scripts[@]}"
each /usr/bin/python3 -m flake8 --max-line-length 120 -- "${python[@]}"
each env -u PYTHONPATH MYPYPATH=tools:tools/manual:tools/package:tools/pg_text:tests/support:tests:bench:bench/schemas /usr/bin/python3 -m mypy --strict --follow-imports silent --allow-untyped-calls \
    --no-error-summary --cache-dir /dev/null -- "${typed[@]}"

if [ $failed -eq 0 ]; then
    echo "lint: ${#c_files[@]} C files (${#unchecked[@]} by clang-tidy), ${#go_sources[@]} Go files, ${#scripts[@]} shell scripts and ${#python[@]} Python files are clean"
fi
exit $failed
