#!/bin/sh
# Runs each fuzzer (<module>_fuzz_<what>) in DIR for FUZZ_SECONDS, JOBS of them at a time, or only those that are named.
#   tools/fuzz.sh DIR [NAME...]
# Inputs that teach one something gather in DIR/corpus-NAME, and its output is in DIR/NAME.log. A crash leaves its input
# beside them and fails the run, after the other fuzzers have had their turn.
set -eu
dir=$1
shift
seconds=${FUZZ_SECONDS:-60}

if [ $# -ne 1 ]; then
    names=${*:-$(find "$dir" -maxdepth 1 -type f -executable -name '*_fuzz_*' -printf '%f\n' | sort)}
    [ -n "$names" ] || { echo "$0: $dir has no fuzzers" >&2 && exit 1; }
    echo "$names" | xargs -n 1 -P "${JOBS:-$(nproc)}" "$0" "$dir"
    echo "$(echo "$names" | wc -w) fuzzers found nothing"
    exit
fi

name=$1
log=$dir/$name.log
TMPDIR=$(mktemp -d) # data directories of those that open an engine
export TMPDIR
export UBSAN_OPTIONS="${UBSAN_OPTIONS:-halt_on_error=1:print_stacktrace=1}"
trap 'rm -rf "$TMPDIR"' EXIT
mkdir -p "$dir/corpus-$name"
PYTHONPATH="$(dirname "$0")/../tools" "$(dirname "$0")/../tests/fuzz/seeds.py" "$name" "$dir/corpus-$name"

# Over a whole engine libFuzzer's entropic schedule takes a hundred times as long as the inputs. Leaks are looked for at the end.
fuzz() {
    "$dir/$name" -entropic=0 -detect_leaks=0 -timeout=60 -artifact_prefix="$dir/$name-" "$@" "$dir/corpus-$name" >"$log" 2>&1 ||
        { tail -n 80 "$log" && echo "$name FAILED" && exit 1; }
}

# The time limit includes a pass over the corpus, which can take minutes. So that pass is timed first.
began=$(date +%s)
fuzz -runs=0
fuzz -max_total_time=$(($(date +%s) - began + seconds)) -print_final_stats=1
echo "$name: $(sed -n 's/^stat::number_of_executed_units: *//p' "$log") inputs"
