#!/bin/bash
# Runs a cmocka program and corrects its TAP: cmocka 1.1 reports a skipped case as "not ok", which means a failure.
set -o pipefail
# In a cross build Meson names the emulator, quoted for the shell.
eval "set -- ${MESON_EXE_WRAPPER-} \"\$@\""
"$@" | sed -u -E 's/^not (ok [0-9]+ # SKIP)/\1/'
