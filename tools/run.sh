#!/bin/sh
# Starts the server on DATA; at a terminal, opens the shell on it and stops the server when the shell ends. Its log is then in a file beside PROGRAM.
#   tools/run.sh PROGRAM DATA
# PORT is the server's port. RUN_AS is the user that it becomes when root runs this script.
set -eu
program=$1
data=$2
port=${PORT:-5432}

set -- serve --data "$data" --port "$port"
user=
if [ "$(id -u)" = 0 ]; then
    user=${RUN_AS:-$("$(dirname "$0")/user_for_root.sh" "$data")}
    set -- "$@" --run-as "$user"
fi

console="The web console is at http://127.0.0.1:$port/"
if [ ! -t 0 ] || [ ! -t 1 ]; then
    [ "${CONSOLE-}" = no ] || echo "$console"
    exec "$program" "$@"
fi

# Over a Unix socket the shell comes in without a password also when the administrator has one.
socket=$(mktemp -d ${user:+-p /tmp}) # root's TMPDIR may be closed to the user
[ -z "$user" ] || chown "$user" "$socket"
# A session of its own keeps the shell's Ctrl-C away from the server.
log=$(dirname "$program")/server.log
setsid "$program" "$@" --socket "$socket" >"$log" 2>&1 &
server=$!
trap 'kill "$server" 2>/dev/null; wait "$server" || true; rm -rf "$socket"' EXIT
trap 'exit 130' INT TERM HUP

tries=0
until "$program" shell --host "$socket" --port "$port" -c 'select 1' >/dev/null 2>&1; do
    kill -0 "$server" 2>/dev/null || { tail -n 3 "$log" >&2; exit 1; }
    [ "$tries" != 20 ] || echo "still waiting for the server; its log is in $log"
    tries=$((tries + 1))
    if [ "$tries" -ge 600 ]; then # one minute: recovery may take a while
        echo "the server does not answer on port $port" >&2
        exit 1
    fi
    sleep 0.1
done
echo "The server listens on port $port; its log is in $log."
[ "${CONSOLE-}" = no ] || echo "$console"
trap : INT # from here on Ctrl-C cancels a statement
"$program" shell --host "$socket" --port "$port"
