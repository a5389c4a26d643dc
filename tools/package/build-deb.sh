#!/bin/sh
# Makes a Debian package of a finished build, and prints its path. Needs no root.
#   tools/package/build-deb.sh BUILD_DIR OUTPUT_DIR [DIR with the program and the libraries, in place of the build's]
set -eu
umask 022
here=$(dirname "$(realpath "$0")")
top=$here/../..
build=$(realpath "$1")
output=$(realpath "$2")
products=${3:+$(realpath "$3")}
maintainer='RustDB developers <maintainers@rustdb.example>'

meson=/usr/bin/meson # Debian's own first: others may shadow it in PATH
[ -x "$meson" ] || meson=meson

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/debian/rustdb # the place where dpkg-shlibdeps expects it
lib=usr/lib/$(dpkg-architecture -q DEB_HOST_MULTIARCH)
doc=usr/share/doc/rustdb
architecture=$(dpkg --print-architecture)
version=$("$build/rustdb" --version | cut -d ' ' -f 2)

if [ ! -f "$build/rustdb-raft.so" ]; then
    echo "$0: $build has no rustdb-raft.so; run: make plugin" >&2
    exit 1
fi

# What `make install` installs, moved from the build's prefix to /usr.
"$meson" install -C "$build" --no-rebuild --quiet --destdir "$work/installed" >&2
pc=$(find "$work/installed" -name rustdb.pc)
mkdir -p "$root/DEBIAN"
cd "$root"
mv "$(find "$work/installed" -name rustdb-raft.so)" "$(find "$work/installed" -name rustdb-spatial.so)" \
    "$(find "$work/installed" -name rustdb-geos)" "$work"
find "$work/installed" -type d -empty -delete
mv "${pc%/pkgconfig/rustdb.pc}" "$work/lib"
mv "$(dirname "$(dirname "$(find "$work/installed" -name rustdb.h)")")" usr
mkdir -p usr/lib
mv "$work/lib" "$lib"
sed -i -e 's|^prefix=.*|prefix=/usr|' -e "s|^libdir=.*|libdir=\${prefix}/${lib#usr/}|" "$lib/pkgconfig/rustdb.pc"
if [ -n "$products" ]; then
    install -m 755 "$products/rustdb" usr/bin
    install -m 644 "$products/librustdb.a" "$products/librustdb.so.$version" "$lib"
fi
strip --strip-debug -R .comment "$lib/librustdb.a" usr/bin/rustdb # Backtraces need the program's symbols.
strip --strip-unneeded -R .comment "$lib/librustdb.so.$version"
chmod 644 "$lib/librustdb.so.$version"

strip --strip-unneeded -R .comment "$work/rustdb-spatial.so" "$work/rustdb-geos"
install -D -m 644 -t usr/lib/rustdb "$work/rustdb-raft.so" "$work/rustdb-spatial.so"
install -m 755 -t usr/lib/rustdb "$work/rustdb-geos"
install -D -m 755 "$here/service" usr/libexec/rustdb/service
install -D -m 644 "$here/rustdb.service" lib/systemd/system/rustdb.service
install -D -m 644 "$here/debian/lintian-overrides" usr/share/lintian/overrides/rustdb
"$top/tools/manual/stage.py" "$doc"
mv "$doc/LICENSE" "$doc/copyright"
for notices in "$doc"/*-notices.txt; do
    { echo && cat "$notices"; } >>"$doc/copyright"
    rm "$notices"
done
time=${SOURCE_DATE_EPOCH:-$(git -C "$top" log -1 --format=%ct 2>/dev/null || date +%s)}
printf 'rustdb (%s) unstable; urgency=medium\n\n  * RustDB %s.\n\n -- %s  %s\n' \
    "$version" "$version" "$maintainer" "$(date -u -R -d "@$time")" >"$doc/changelog"
gzip -9n "$doc/changelog" usr/share/man/man1/rustdb.1

install -m 755 -t DEBIAN "$here/debian/postinst" "$here/debian/prerm" "$here/debian/postrm"
install -m 644 -t DEBIAN "$here/debian/triggers"
echo "librustdb ${version%%.*} rustdb (>= $version)" >DEBIAN/shlibs
find usr lib -type f | LC_ALL=C sort | xargs md5sum >DEBIAN/md5sums

printf 'Source: rustdb\n\nPackage: rustdb\nArchitecture: any\n' >"$work/debian/control"
# Debian's libraries come first. A compiler from elsewhere has a libstdc++ of its own, which the package must not need.
libraries=$(cd "$work" && dpkg-shlibdeps -O "-l/$lib" "$root/usr/bin/rustdb" "$root/$lib/librustdb.so.$version" \
    "$root/usr/lib/rustdb/rustdb-raft.so" "$root/usr/lib/rustdb/rustdb-spatial.so" "$root/usr/lib/rustdb/rustdb-geos")
built_using=$(dpkg-query -W -f '${source:Package} (= ${source:Version}), ' libxxhash-dev proj-data \
    "$(pkg-config --exists libllhttp && echo libllhttp-dev || echo node-llhttp)")
built_using="$built_using$("$top/tools/sources.py" --name snowball), "
built_using=$built_using$(sed 's/$/, /' "$build/rustdb-raft.sources" | tr -d '\n')
sed -e "s|@VERSION@|$version|" -e "s|@ARCHITECTURE@|$architecture|" -e "s|@MAINTAINER@|$maintainer|" \
    -e "s|@SIZE@|$(du -sk --apparent-size . | cut -f 1)|" -e "s!@LIBRARIES@!${libraries#shlibs:Depends=}!" \
    -e "s|@BUILT_USING@|${built_using%, }|" "$here/debian/control" >DEBIAN/control

package=$output/rustdb_${version}_$architecture.deb
SOURCE_DATE_EPOCH=$time dpkg-deb --root-owner-group -Zxz -z1 --build "$root" "$package" >/dev/null
echo "$package"
