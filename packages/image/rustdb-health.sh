#!/bin/sh
# Succeeds if the container's server takes connections. The one that runs the scripts of the first start does not count.
# The socket's name tells the port, wherever that was set.
run=${RUSTDB_RUN_DIR:-/var/run/postgresql}
set -- "$run"/.s.PGSQL.*[0-9]
[ ! -e "$PGDATA/rustdb.unfinished" ] && [ -S "$1" ] &&
    exec pg_isready --host "$run" --port "${1##*.}" --username "${POSTGRES_USER:-postgres}" --dbname postgres
