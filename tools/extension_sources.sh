#!/bin/sh
# Lists the C files that the rows of extensions.def bring into a module, as paths within that module.
#   tools/extension_sources.sh types|contrib
set -eu
cd "$(dirname "$0")/../src/$1"

case $1 in
types) folders='s|^EXTENSION(\([^,]*\),.*|extensions/\1|p' ;;
contrib) folders='s|^EXTENSION(\([^,]*\),.*, CONTRIB).*|\1|p' ;;
esac
sed -n "$folders" ../types/extensions/extensions.def | while read -r folder; do
    files=$(find "$folder" -name '*.c') # Fails for a row without its folder.
    echo "$files" | LC_ALL=C sort
done
