#!/bin/bash
# Starts RustDB from the variables and arguments that PostgreSQL's image takes. docs/start/CONTAINER.md lists them.
# A command other than `postgres` is run as it is.
#
# Users' scripts are sourced by this shell. So it does without `set -u`, and its own variables begin with an underscore.
set -eo pipefail
shopt -s nullglob

_manual=/opt/rustdb/share/doc/rustdb/docs/start/CONTAINER.md
_run=${RUSTDB_RUN_DIR:-/var/run/postgresql}
_scripts=${RUSTDB_INIT_DIR:-/docker-entrypoint-initdb.d}
_port=${PGPORT:-5432}
_listen='*'
_sockets=$_run
_settings=()
_locale=${LANG:-en_US.UTF-8}

refuse() {
    printf 'Error: %s\n' "$1" >&2
    printf '       %s\n' "${@:2}" "See $_manual in this image." >&2
    exit 1
}

# ---- what was given ----

# file_env NAME [DEFAULT]: takes NAME from the environment, or from the file that NAME_FILE names. Scripts call it too.
file_env() {
    local file_variable=$1_FILE value=${!1-}
    if [ -n "${!file_variable-}" ]; then
        [ -z "$value" ] || refuse "both $1 and $file_variable are set."
        [ -r "${!file_variable}" ] || refuse "$file_variable names \"${!file_variable}\", which cannot be read."
        value=$(<"${!file_variable}")
    fi
    export "$1=${value:-${2-}}"
    unset "$file_variable"
}

read_variables() {
    file_env POSTGRES_USER postgres
    file_env POSTGRES_PASSWORD ''
    file_env POSTGRES_DB "$POSTGRES_USER"
    file_env POSTGRES_INITDB_ARGS ''
}

add_setting() {
    local name=${1%%=*} value=${1#*=}
    [[ $1 == ?*=* ]] || refuse "\"$1\" is not NAME=VALUE."
    case ${name//-/_} in
    port) _port=$value ;;
    listen_addresses) _listen=$value ;;
    unix_socket_directories) [[ ,$value, == *",$_run,"* ]] && _sockets=$value || _sockets=$_run${value:+,$value} ;;
    data_directory) PGDATA=$value ;;
    config_file) refuse "RustDB does not read postgresql.conf." "Give each setting as -c NAME=VALUE." ;;
    *) _settings+=(--set "${name//-/_}=$value") ;;
    esac
}

# The options of the program `postgres`.
read_arguments() {
    local option OPTIND=1
    while getopts :c:-:B:D:h:k:N:p:S:Fil option; do
        case $option in
        c | -) add_setting "$OPTARG" ;;
        B) add_setting "shared_buffers=$OPTARG" ;;
        D) add_setting "data_directory=$OPTARG" ;;
        F) add_setting fsync=off ;;
        h) add_setting "listen_addresses=$OPTARG" ;;
        i) add_setting 'listen_addresses=*' ;;
        k) add_setting "unix_socket_directories=$OPTARG" ;;
        l) add_setting ssl=on ;;
        N) add_setting "max_connections=$OPTARG" ;;
        p) add_setting "port=$OPTARG" ;;
        S) add_setting "work_mem=$OPTARG" ;;
        :) refuse "the option -$OPTARG needs a value." ;;
        *) refuse "the option -$OPTARG is not supported." "Give each setting as -c NAME=VALUE." ;;
        esac
    done
    [ $OPTIND -gt $# ] || refuse "\"${!OPTIND}\" is not an option."
}

read_initdb_arguments() {
    local words
    [ -z "$POSTGRES_INITDB_WALDIR" ] || refuse "POSTGRES_INITDB_WALDIR is not supported."
    read -ra words <<<"${POSTGRES_INITDB_ARGS//[\"\']/}"
    set -- "${words[@]}"
    while [ $# -gt 0 ]; do
        case $1 in
        --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" && continue ;;
        -[AE]?*) set -- "${1:0:2}" "${1:2}" "${@:2}" && continue ;;
        -k | --data-checksums) set -- '' "$@" ;; # Pages always have checksums.
        --no-locale) _locale=C && set -- '' "$@" ;;
        --locale) _locale=$2 ;;
        --lc-collate) _collate=$2 ;;
        --lc-ctype) _ctype=$2 ;;
        -E | --encoding) [[ ${2^^} =~ ^(UTF-?8|UNICODE)$ ]] || refuse "POSTGRES_INITDB_ARGS: the encoding must be UTF8." ;;
        -A | --auth) _local_method=$2 _loopback_method=$2 ;;
        --auth-host) _loopback_method=$2 ;;
        --auth-local) _local_method=$2 ;;
        *) refuse "POSTGRES_INITDB_ARGS: \"$1\" is not supported." ;;
        esac
        shift 2 || refuse "POSTGRES_INITDB_ARGS: \"$1\" needs a value."
    done
}

# ---- the data directory ----

refuse_postgres_volume() {
    local version
    # From version 18 on, PostgreSQL's image keeps its data in VERSION/docker of the volume.
    for version in "$PGDATA"/PG_VERSION "$PGDATA"/*/PG_VERSION {"$PGDATA","${PGDATA%/*}"}/[1-9]*/docker/PG_VERSION; do
        [ ! -e "$version" ] || refuse "\"$(realpath "${version%/*}")\" holds PostgreSQL's files, which RustDB cannot read." \
            "They were left as they are. Give RustDB a new volume, and copy the databases into it."
    done
}

become_plain_user() {
    mkdir -p "$PGDATA" "$_run"
    find "$PGDATA/" "$_run/" ! -user postgres -exec chown --no-dereference postgres: {} +
    HOME=~postgres exec setpriv --reuid postgres --regid postgres --init-groups "${BASH_SOURCE[0]}" "$@"
}

# RustDB checks every password by SCRAM, which the clients of md5 and password speak too.
method() {
    case ${1:-trust} in
    trust | reject) echo "${1:-trust}" ;;
    scram-sha-256 | md5 | password) echo scram-sha-256 ;;
    *) refuse "the authentication method \"$1\" is not supported." "Use scram-sha-256, md5, password, trust or reject." ;;
    esac
}

# Narrows the lines that trust the whole container. A proxy beside the server, whose clients may be anybody, speaks HTTP or
# runs as another user, and must give a password.
narrow_trust() {
    sed -E 's/^((local (all|replication) all|host (all|replication) all (127\.0\.0\.1\/32|::1\/128))) trust$/\1 trust protocol=postgres owner=server\n\1 scram-sha-256/' "$@"
}

host_rules() {
    local socket loopback remote database
    socket=$(method "$_local_method") && loopback=$(method "$_loopback_method") &&
        remote=$(method "${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}") || exit
    # A comment keeps narrow_trust from a line that the user has asked for.
    [ "$_local_method" != trust ] && [ "$remote" != trust ] || socket+=' # for all users and protocols'
    [ "$_loopback_method" != trust ] && [ "$remote" != trust ] || loopback+=' # for all users and protocols'
    for database in all replication; do
        printf '%s\n' "local $database all $socket" "host $database all 127.0.0.1/32 $loopback" \
            "host $database all ::1/128 $loopback"
    done | narrow_trust
    echo "host all all all $remote"
}

# Sets _rules to the file with the host rules. In a cluster, pg_hba.conf is a link to the rules that the nodes share.
choose_rules() {
    local shared=$PGDATA/rustdb.cluster_hba.conf
    _rules=$PGDATA/pg_hba.conf
    if [ ! -e "$PGDATA/catalog.root" ]; then # The node joins a cluster, and gets its rules.
        _rules=
        return
    fi
    if [ ! -e "$_rules" ] && [ -s "$shared" ]; then
        ln -sf "${shared##*/}" "$_rules"
    elif [ ! -e "$_rules" ]; then # The data came from a server without rules.
        read_initdb_arguments
        host_rules >"$_run/pg_hba.conf"
        cp --remove-destination "$_run/pg_hba.conf" "$_rules"
    fi
    # An earlier image has written the lines, unless the file is mounted. That can be neither edited nor moved.
    if [ -w "$_rules" ] && ! mountpoint -q "$_rules" && ! grep -qx 'host all all all trust' "$_rules" &&
        ! narrow_trust "$_rules" | cmp -s - "$_rules"; then
        narrow_trust --in-place --follow-symlinks "$_rules"
    fi
    if [ -n "$RUSTDB_CLUSTER" ] && [ ! -L "$_rules" ] && ! mountpoint -q "$_rules" &&
        { [ ! "$shared" -nt "$_rules" ] || cmp -s "$shared" "$_rules"; }; then
        mv "$_rules" "$shared"
        ln -s "${shared##*/}" "$_rules"
    fi
}

demand_password() {
    if [ "$POSTGRES_HOST_AUTH_METHOD" = trust ]; then
        echo "Warning: with POSTGRES_HOST_AUTH_METHOD=trust, whoever reaches the port is a superuser." >&2
    elif [ -z "$POSTGRES_PASSWORD" ]; then
        refuse "the database is new, and its superuser has no password." \
            "Set POSTGRES_PASSWORD, or let everybody in with POSTGRES_HOST_AUTH_METHOD=trust."
    fi
    [[ $POSTGRES_PASSWORD != *[$'\r\n']* ]] || refuse "POSTGRES_PASSWORD has a line break."
}

# TZ is only a default, so it becomes the first line of rustdb.conf. Fails if that file is missing or read-only.
store_time_zone() {
    local conf=$PGDATA/rustdb.conf mark='# from the variable TZ'
    [ -f "$conf" ] && [ ! -L "$conf" ] || return 1
    [ -n "$TZ" ] || grep -q "$mark\$" "$conf" || return 0
    [[ $TZ != *[$'\'\\\n']* ]] || refuse "TZ is not the name of a time zone."
    cp -p "$conf" "$conf.new" && {
        [ -z "$TZ" ] || printf "timezone = '%s' %s\n" "$TZ" "$mark"
        sed "/$mark\$/d" "$conf"
    } >"$conf.new" && sync "$conf.new" && mv "$conf.new" "$conf" && return
    rm -f "$conf.new"
    return 1
}

# serve_command RULES: sets _serve. A container is killed 10 s after SIGTERM, so statements get only half of that.
serve_command() {
    local options zone=
    store_time_zone || zone=$TZ
    read -ra options <<<"$RUSTDB_OPTIONS"
    _serve=(rustdb serve --data "$PGDATA" --port "$_port" --socket "$_sockets" --set "hba_file=$1"
        --set shutdown_timeout=5s ${zone:+--set "timezone=$zone"} "${_settings[@]}" "${options[@]}")
}

# ---- the first start ----

# Scripts call it by this name.
docker_process_sql() {
    psql --no-psqlrc --no-password --set ON_ERROR_STOP=1 --username "$POSTGRES_USER" --dbname "$POSTGRES_DB" "$@"
}

run_scripts() {
    # shellcheck disable=SC2034 # scripts run "${psql[@]}"
    local _file psql=(docker_process_sql)
    [ ! -e "$_scripts" ] || [ -r "$_scripts" ] || refuse "\"$_scripts\" cannot be read."
    for _file in "$_scripts"/*; do
        echo "$0: running $_file"
        # shellcheck disable=SC1090 # the script is the user's
        case $_file in
        *.sh) if [ -x "$_file" ]; then "$_file"; else . "$_file"; fi ;;
        *.sql) docker_process_sql --file "$_file" ;;
        *.sql.gz) gzip -dc "$_file" | docker_process_sql ;;
        *.sql.xz) xz -dc "$_file" | docker_process_sql ;;
        *.sql.zst) zstd -dc "$_file" | docker_process_sql ;;
        *) echo "$0: ignoring it: its name ends in neither .sh nor .sql" ;;
        esac
    done
}

# The subshell keeps the variables, options and folder of sourced scripts from this one.
fill_database() (
    export PGHOST=$_run PGPORT=$_port PGUSER=$POSTGRES_USER PGPASSWORD=$POSTGRES_PASSWORD
    unset PGHOSTADDR
    until pg_isready --quiet --dbname postgres; do
        kill -0 "$_server" 2>/dev/null || exit 1
        sleep 0.05
    done
    cp "$_run/pg_hba.conf" "$PGDATA" # not sooner: the server initialises only an empty directory
    docker_process_sql --dbname postgres --set "name=$POSTGRES_DB" <<'END'
SELECT format('CREATE DATABASE %I', :'name') WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'name') \gexec
END
    run_scripts
)

stop_first_server() {
    kill "$_server" 2>/dev/null || true
    wait "$_server"
}

# The scripts' server has no TCP port. The file rustdb.unfinished lasts until they have all succeeded.
initialise() {
    local rules password=()
    demand_password
    read_initdb_arguments
    rules=$(host_rules)
    mkdir -p "$PGDATA"
    printf '%s\n' "$rules" >"$_run/pg_hba.conf"
    serve_command "$_run/pg_hba.conf"
    touch "$PGDATA/rustdb.unfinished"
    [ -z "$POSTGRES_PASSWORD" ] || password=(--password-file /dev/fd/3)
    "${_serve[@]}" --listen '' --user "$POSTGRES_USER" "${password[@]}" \
        --locale "LC_COLLATE=${_collate:-$_locale};LC_CTYPE=${_ctype:-$_locale}" 3< <(printf '%s\n' "$POSTGRES_PASSWORD") &
    _server=$!
    trap 'stop_first_server || true; [ -e "$PGDATA/catalog.root" ] || rm "$PGDATA/rustdb.unfinished"' EXIT
    trap 'exit 143' TERM INT
    fill_database &
    wait $! # Unlike a command in the foreground, it lets the traps run at once.
    trap - EXIT TERM INT
    stop_first_server
    sync "$PGDATA/pg_hba.conf"
    rm "$PGDATA/rustdb.unfinished"
    sync "$PGDATA"
    printf '\n%s\n\n' 'PostgreSQL init process complete; ready for start up.' # Test libraries wait for these words.
}

# ---- clusters ----

# answers HOST PORT
answers() {
    pg_isready --host "$1" --port "$2" --username "$POSTGRES_USER" --dbname postgres
}

# ask_node HOST PORT SQL, where :'address' is this node's.
ask_node() {
    PGCONNECT_TIMEOUT=15 PGPASSWORD=$POSTGRES_PASSWORD docker_process_sql --host "$1" --port "$2" --dbname postgres -At \
        --set "address=$RUSTDB_CLUSTER" <<<"$3"
}

# store_token HOST PORT
store_token() {
    local token
    token=$(ask_node "$1" "$2" "SELECT rustdb_add_node(:'address')") && mkdir -p "$PGDATA" &&
        (umask 077 && printf '%s\n' "$token" >"$PGDATA/rustdb.token")
}

# Asks the node RUSTDB_JOIN for a token, until it answers. A node that has begun to join has rustdb.node, and its token.
fetch_token() {
    local host=${RUSTDB_JOIN%:*} port=5432
    [ -n "$RUSTDB_CLUSTER" ] || refuse "RUSTDB_JOIN needs RUSTDB_CLUSTER, the HOST:PORT at which peers reach this node."
    [ ! -e "$PGDATA/rustdb.node" ] || return 0
    demand_password
    [ "$host" = "$RUSTDB_JOIN" ] || port=${RUSTDB_JOIN##*:}
    trap 'exit 143' TERM INT
    until answers "$host" "$port"; do
        sleep 1
    done
    store_token "$host" "$port"
    trap - TERM INT
}

# join_any HOST...: a member at this node's address has lost its volume, and is removed once the others miss it.
join_any() {
    local host
    for host; do
        answers "$host" "$_port" && ask_node "$host" "$_port" "SELECT rustdb_remove_node(id) FROM rustdb_nodes
            WHERE address = :'address' AND status IN ('down', 'joining')" >/dev/null &&
            store_token "$host" "$_port" && return
    done
    return 1
}

# A seed that is silent may have data. So a seed without data says so, by a server on _empty_port that lets nobody in.
show_emptiness() {
    echo 'host all all all reject' >"$_run/reject.conf"
    rustdb serve --temporary --listen "$_listen" --port "$_empty_port" --set "hba_file=$_run/reject.conf" \
        --set buffer_pool_size=16MB --set log_min_messages=panic &
    _server=$!
}

# are_empty HOST...
are_empty() {
    local host
    for host; do
        answers "$host" "$_empty_port" || return
    done
}

# For a node without data: gets a token from one of RUSTDB_SEEDS. The first of them founds the cluster if all others are empty.
find_cluster() {
    local seeds host others=() own=${RUSTDB_CLUSTER%:*}
    [[ $RUSTDB_CLUSTER =~ :[0-9]+$ ]] ||
        refuse "RUSTDB_SEEDS needs RUSTDB_CLUSTER, the HOST:PORT at which peers reach this node."
    demand_password
    _empty_port=$((10#${RUSTDB_CLUSTER##*:} + 1)) _server=
    read -ra seeds <<<"${RUSTDB_SEEDS//,/ }"
    for host in "${seeds[@]}"; do
        [ "$host" = "$own" ] || others+=("$host")
    done
    rm -f "$PGDATA/rustdb.token"
    trap '[ -z "$_server" ] || stop_first_server || true; exit 143' TERM INT
    until join_any "${others[@]}"; do
        if [ "$own" = "${seeds[0]}" ]; then
            ! are_empty "${others[@]}" || break
        elif [ -z "$_server" ] && [ ${#others[@]} -lt ${#seeds[@]} ]; then
            show_emptiness
        fi
        sleep 1
    done
    [ -z "$_server" ] || stop_first_server || true
    trap - TERM INT
    [ -e "$PGDATA/rustdb.token" ] || initialise
}

# Without seeds, nothing tells a new cluster from a first node that has lost its volume. So that node waits for a second.
begin_alone() {
    if [ -n "$RUSTDB_CLUSTER" ]; then
        mkdir -p "$PGDATA"
        touch "$PGDATA/rustdb.unconfirmed"
    fi
    initialise
}

main() {
    local joins=$RUSTDB_JOIN
    [[ $1 != -* ]] || set -- postgres "$@"
    [ "${1:-postgres}" = postgres ] || exec "$@"
    case $2 in
    -V | --version) exec rustdb --version ;;
    '-?' | --help) exec cat "$_manual" ;;
    esac
    read_variables # before the change of user, who may be unable to read a secret
    read_arguments "${@:2}"
    [ -n "$PGDATA" ] || refuse "PGDATA is empty."
    PGDATA=$(realpath -ms "$PGDATA")
    export PGDATA
    [ -e "$PGDATA/rustdb.version" ] || refuse_postgres_volume
    [ "$(id -u)" != 0 ] || become_plain_user "$@"
    [ ! -e "$PGDATA/rustdb.unfinished" ] || refuse "the first start did not finish, so the database may be incomplete." \
        "Remove the volume to begin again, or $PGDATA/rustdb.unfinished to use it as it is."

    if [ -n "$RUSTDB_JOIN" ]; then
        fetch_token
    elif [ ! -e "$PGDATA/catalog.root" ] && [ ! -e "$PGDATA/rustdb.node" ]; then
        if [ -n "$RUSTDB_SEEDS" ]; then find_cluster; else begin_alone; fi
    fi
    choose_rules
    serve_command "$_rules"
    [ -z "$RUSTDB_SEEDS" ] || [ ! -e "$PGDATA/rustdb.token" ] || joins=yes
    unset "${!POSTGRES_@}"
    exec "${_serve[@]}" --listen "$_listen" ${RUSTDB_CLUSTER:+--cluster "$RUSTDB_CLUSTER"} \
        ${joins:+--join "$PGDATA/rustdb.token"} ${RUSTDB_ZONE:+--set "cluster_zone=$RUSTDB_ZONE"}
}

main "$@"
