#!/bin/sh
# Tries the working tree as a new user would, in minimal roots of Debian that debootstrap makes. Needs root.
#   tools/distros.sh DIR ARCHIVE [SUITE...]     bookworm, trixie and forky unless they are named
# In each root it runs ARCHIVE, of `make dist`, with no package added; then `make run`, as root and as a plain user, and
# `make test`. The roots are made anew in DIR, and stay there. Each has processes and mounts of its own.
# MIRROR is Debian's mirror (the one that apt uses), SECURITY_MIRROR that of its security updates (MIRROR-security),
# PORT the servers' port (7200), and JOBS bounds the parallel work.
set -eu
if [ $# -lt 2 ] || [ "$(id -u)" != 0 ]; then
    echo "usage, as root: $0 DIR ARCHIVE [SUITE...]" >&2
    exit 2
fi
top=$(realpath "$(dirname "$0")/..")
mkdir -p "$1"
dir=$(realpath "$1")
archive=$(realpath "$2")
shift 2
[ $# -gt 0 ] || set -- bookworm trixie forky
# shellcheck disable=SC2016 # the field is apt's
mirror=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | head -n 1)}
security_mirror=${SECURITY_MIRROR:-${mirror%/}-security}
port=${PORT:-7200}

# inside COMMAND...: runs it in $root. Whatever it has started or mounted ends with it.
inside() {
    # shellcheck disable=SC2016 # the inner shell expands them
    unshare --mount --pid --kill-child sh -ec 'mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
        mount --rbind /sys "$0/sys"; exec chroot "$0" "$@"' "$root" \
        env -i PATH=/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 JOBS="${JOBS:-$(nproc)}" PORT="$port" \
        ${npm_config_registry:+npm_config_registry="$npm_config_registry"} "$@"
}

# answers PROGRAM COMMAND...: the command starts a server, which PROGRAM's shell can query.
answers() {
    # shellcheck disable=SC2016 # the inner shell expands them
    inside sh -c '"$@" </dev/null &
        until "$0" shell -h 127.0.0.1 -p "$PORT" -c "select now() at time zone '"'US/Eastern'"'" 2>/tmp/refusal; do
            kill -0 $! && grep -qE "not found|connect|starting up" /tmp/refusal || { cat /tmp/refusal >&2; exit 1; }
            sleep 1
        done' "$@"
}

for suite in "$@"; do
    root=$dir/$suite
    echo "== $suite: debootstrap"
    rm -rf --one-file-system "$root"
    # All suites share the script of sid, and debootstrap does not know those that are much newer than itself.
    unshare --mount debootstrap --variant=minbase --include=make "$suite" "$root" "$mirror" sid >"$root.log"
    # Debian's installer and images add this source, and debootstrap does not. Debian 12 has clang 22 only there.
    echo "deb $security_mirror $suite-security main" >>"$root/etc/apt/sources.list"
    # The root treats the age of the mirror's lists as this machine's apt does: the mirror may be a snapshot.
    apt-config dump Acquire::Check-Valid-Until >"$root/etc/apt/apt.conf.d/50host"
    printf '127.0.0.1 localhost %s\n::1 localhost\n' "$(uname -n)" >"$root/etc/hosts"
    # This machine may reach npm's registry through a cache with a certificate of its own.
    [ ! -d /usr/local/share/ca-certificates ] || cp -RL /usr/local/share/ca-certificates "$root/usr/local/share"

    echo "== $suite: the archive"
    tar -xf "$archive" -C "$root/opt" --one-top-level=rustdb --strip-components=1
    answers /opt/rustdb/bin/rustdb /opt/rustdb/bin/rustdb serve --data /tmp/archive-data --port "$port"

    echo "== $suite: make run"
    mkdir "$root/src"
    git -C "$top" ls-files -z --cached --others --exclude-standard |
        tar -c -C "$top" --null --ignore-failed-read -T - | tar -x -C "$root/src"
    inside make -C /src
    answers /src/build/rustdb make -C /src run

    echo "== $suite: make test"
    inside make -C /src test

    echo "== $suite: make run without root"
    inside useradd --create-home ada
    inside chown -R ada /src
    answers /src/build/rustdb setpriv --reuid=ada --regid=ada --clear-groups env HOME=/home/ada make -C /src run
done
echo "RustDB builds, runs and passes its tests on: $*"
