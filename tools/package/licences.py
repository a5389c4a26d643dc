"""The licences of what a portable folder contains, as an SPDX expression."""
import pathlib
import re

FOLDER = "share/doc/rustdb/licences"
# See LICENSE.
COMPILED_IN = {"PostgreSQL", "Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "MIT", "OFL-1.1", "Spencer-99", "TCL"}
# Debian's source packages by the licence of their libraries. Where there is a choice, the more permissive one.
SOURCES = {
    "Apache-2.0": "etcd openssl",
    "BSD-2-Clause": "jemalloc libbsd libmd lz4 protobuf-c",
    "BSD-3-Clause": "golang libbsd libedit libmd libssh2 libzip libzstd p11-kit pcre2 snappy",
    "BSD-4-Clause": "cyrus-sasl2",
    "GPL-3.0-or-later WITH GCC-exception-3.1": "gcc",
    "ISC": "libbsd libsodium yajl",
    "LGPL-2.1-or-later": "geos gnutls28 keyutils libtasn1 libxcrypt rtmpdump",
    "LGPL-3.0-or-later": "gmp libidn2 libunistring mpfr4 nettle",
    "LicenseRef-Public-Domain": "libb64 sqlite3 tzdata xz-utils",
    "MIT": "brotli e2fsprogs jansson krb5 libffi libpsl liburing libxml2 nghttp2 proj wslay",
    "MPL-2.0": "libjwt",
    "OLDAP-2.8": "openldap",
    "Unicode-DFS-2016": "icu",
    "X11": "ncurses",
    "Zlib": "zlib",
    "bzip2-1.0.6": "bzip2",
    "curl": "curl",
}


def of_source(source: str) -> set[str]:
    """A package that is not known here refers to its own text, which the folder has."""
    found = {licence for licence, names in SOURCES.items()
             if any(f"{source}-".startswith(f"{name}-") for name in names.split())}
    return found or {"LicenseRef-" + source.replace("+", "-")}


def expression(folder: pathlib.Path) -> str:
    sources = re.findall(r"^(\S+) \(= ", (folder / FOLDER / "SOURCES.txt").read_text(encoding="utf-8"), re.MULTILINE)
    return " AND ".join(["PostgreSQL", *sorted(COMPILED_IN.union(*map(of_source, sources)) - {"PostgreSQL"})])
