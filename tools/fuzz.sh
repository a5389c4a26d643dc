#!/bin/sh
# Runs each fuzzer (<module>_fuzz_<what>) in DIR for FUZZ_SECONDS. Inputs that teach it something gather in build-fuzz/.../corpus-NAME; a crash
# leaves its input beside them and fails the run.
#   tools/fuzz.sh DIR
set -eu
dir=$1
seconds=${FUZZ_SECONDS:-60}

TMPDIR=$(mktemp -d) # data directories of those that open an engine
export TMPDIR
export UBSAN_OPTIONS="${UBSAN_OPTIONS:-halt_on_error=1:print_stacktrace=1}"
trap 'rm -rf "$TMPDIR"' EXIT
count=0
for fuzzer in "$dir"/*_fuzz_*; do
    if [ ! -f "$fuzzer" ] || [ ! -x "$fuzzer" ]; then continue; fi
    name=${fuzzer##*/}
    mkdir -p "$dir/corpus-$name"
    "$(dirname "$0")/../tests/fuzz/seeds.py" "$name" "$dir/corpus-$name"
    echo "== $name, $seconds s"
    # Over a whole engine libFuzzer's entropic schedule takes a hundred times as long as the inputs. Leaks are looked for at the end.
    set -- -entropic=0 -detect_leaks=0 -timeout=60 -artifact_prefix="$dir/$name-" "$dir/corpus-$name"
    # Its time limit includes a pass over the corpus, which can take minutes. So that pass is timed first.
    began=$(date +%s)
    "$fuzzer" -runs=0 "$@"
    "$fuzzer" -max_total_time=$(($(date +%s) - began + seconds)) -print_final_stats=1 "$@"
    count=$((count + 1))
done
if [ "$count" -eq 0 ]; then
    echo "make fuzz: there are no fuzzers yet" >&2
    exit 1
fi
echo "$count fuzzers found nothing"
