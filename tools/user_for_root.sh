#!/bin/sh
# Prints the user as whom root starts a server on DATA. A superuser of the database can read and write the server's
# files, so the server must not have root's rights.
#   tools/user_for_root.sh DATA
set -eu
owner=$(stat -L -c %u "$1" 2>/dev/null) || owner=0
for user in "$owner" "${SUDO_UID:-0}" "$(id -u nobody 2>/dev/null || echo 65534)"; do
    # A container may have no user but root.
    if [ "$user" != 0 ] && setpriv --reuid="$user" --regid="$user" --clear-groups true 2>/dev/null; then
        echo "$user"
        exit
    fi
done
echo root
