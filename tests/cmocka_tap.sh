#!/bin/bash
# Runs a cmocka program and corrects its TAP: cmocka 1.1 reports a skipped case as "not ok", which means a failure.
set -o pipefail
"$@" | sed -u -E 's/^not (ok [0-9]+ # SKIP)/\1/'
