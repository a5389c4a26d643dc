#!/bin/sh
# Runs a cluster of three nodes on this machine, with their directories and logs in FOLDER. At a terminal it opens the shell, and
# stops the nodes when the shell ends; otherwise it runs until it gets a signal.
#   tools/cluster.sh PROGRAM FOLDER
# Clients reach the nodes on PORT and the next two ports, and their peers on PEER_PORT and the next two.
# RUN_AS is the user that the nodes become when root runs this script.
set -eu
program=$1
folder=$2
port=${PORT:-5432}
peer_port=${PEER_PORT:-7432}

mkdir -p "$folder"
user=
[ "$(id -u)" != 0 ] || user=${RUN_AS:-$("$(dirname "$0")/user_for_root.sh" "$folder/node1")}
# Over a Unix socket the shell comes in without a password also when the administrator has one.
socket=$(mktemp -d ${user:+-p /tmp})
[ -z "$user" ] || chown "$user" "$socket"
nodes=

stop() {
    # shellcheck disable=SC2086 # a list
    kill $nodes 2>/dev/null || true
    wait
    rm -rf "$socket"
}
trap stop EXIT
trap 'exit 130' INT TERM HUP

# A session of its own keeps the shell's Ctrl-C away from the node.
start() {
    n=$1
    shift
    setsid "$program" serve --data "$folder/node$n" --port $((port + n - 1)) --socket "$socket" \
        --cluster "127.0.0.1:$((peer_port + n - 1))" ${user:+--run-as "$user"} "$@" >"$folder/node$n.log" 2>&1 &
    nodes="$nodes $!"
}

# Prints the answer of the first node, and waits a minute for one.
ask() {
    deadline=$(($(date +%s) + 60))
    until "$program" shell --host "$socket" --port "$port" -A -t -c "$1" 2>"$socket/error"; do
        for node in $nodes; do
            kill -0 "$node" 2>/dev/null || { tail -n 3 "$folder"/node*.log >&2; exit 1; }
        done
        [ "$(date +%s)" -lt "$deadline" ] || { cat "$socket/error" >&2; exit 1; }
        sleep 0.1
    done
}

# A node that has its token starts first: the others may need it for their majority.
start 1
for i in 2 3; do
    [ ! -s "$folder/node$i.token" ] || start "$i" --join "$folder/node$i.token"
done
for i in 2 3; do
    if [ ! -s "$folder/node$i.token" ]; then
        (umask 077 && ask "select rustdb_add_node('127.0.0.1:$((peer_port + i - 1))')" >"$folder/node$i.token")
        start "$i" --join "$folder/node$i.token"
    fi
done
ask 'select rustdb_cluster_wait()' >/dev/null

echo "Three nodes listen on ports $port to $((port + 2)), as processes$nodes; their logs are in $folder."
[ "${CONSOLE-}" = no ] || echo "The web console is at http://127.0.0.1:$port/"
if [ -t 0 ] && [ -t 1 ]; then
    trap : INT # from here on Ctrl-C cancels a statement
    "$program" shell --host "$socket" --port "$port"
else
    wait
fi
