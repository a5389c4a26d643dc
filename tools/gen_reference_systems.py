#!/usr/bin/python3
"""Writes the reference systems of PROJ's database as a table in C, from which spatial_ref_sys is filled.

    tools/gen_reference_systems.py OUTPUT LIBPROJ

PROJ needs 20 seconds to print them all. So the build does that, and keeps the result in ~/.cache/rustdb.
"""
import contextlib
import ctypes
import hashlib
import itertools
import os
import pathlib
import re
import shutil
import sys
from typing import Any

# Of proj.h.
CATEGORY_CRS, WKT2_2019_SIMPLIFIED, WKT1_GDAL, PROJ_4 = 3, 3, 4, 1
GEODETIC, PROJECTED, COMPOUND = 9, 15, 16
ONE_LINE = (ctypes.c_char_p * 2)(b"MULTILINE=NO", None)
COLUMN_CHARACTERS = 2048


class Pointer(ctypes.c_void_p):
    """As a result it stays a pointer, where c_void_p becomes an integer."""


class Database:
    def __init__(self, library: str) -> None:
        self.library = ctypes.CDLL(library)
        self.shifts: dict[bytes, bytes] = {}
        self.quiet = ctypes.CFUNCTYPE(None)(lambda: None)
        self.call("log_func", None, None, self.quiet)

    def call(self, name: str, result: Any, *arguments: object) -> Any:
        function = getattr(self.library, f"proj_{name}")
        function.restype = result
        return function(None, *arguments)

    def codes(self, authority: bytes, kind: int) -> list[int]:
        codes = self.call("get_codes_from_database", ctypes.POINTER(ctypes.c_char_p), authority, kind, 1)
        return [int(code) for code in itertools.takewhile(bool, codes) if code.isdigit()]

    def wkt(self, system: Pointer) -> bytes:
        forms = (self.call("as_wkt", ctypes.c_char_p, system, form, ONE_LINE)
                 for form in (WKT1_GDAL, WKT2_2019_SIMPLIFIED))
        return next((text for text in forms if text and len(text) <= COLUMN_CHARACTERS), b"")

    def proj4(self, system: Pointer) -> bytes:
        text = self.call("as_proj_string", ctypes.c_char_p, system, PROJ_4, None) or b""
        return text.replace(b"+type=crs", b"")

    def shift(self, system: Pointer) -> bytes:
        """The parameter +towgs84, if the datum has one. Clients that read proj4text know the datum only by it."""
        geodetic = self.call("crs_get_geodetic_crs", Pointer, system)
        key = self.wkt(geodetic)
        if key not in self.shifts:
            bound = self.call("crs_create_bound_crs_to_WGS84", Pointer, geodetic, None)
            self.shifts[key] = b"".join(re.findall(rb" \+towgs84=\S+", self.proj4(bound)))
        return self.shifts[key]

    def row(self, authority: bytes, code: int) -> bytes:
        system = self.call("create_from_database", Pointer, authority, b"%d" % code, CATEGORY_CRS, 0, None)
        proj4 = self.proj4(system)
        if b"+towgs84" not in proj4 and b"+nadgrids" not in proj4:
            proj4 = re.sub(rb"\+(ellps|b|rf)=\S+", lambda found: found[0] + self.shift(system), proj4, count=1)
        texts = (re.sub(rb'["\\?]', rb"\\\g<0>", text) for text in (authority, self.wkt(system), proj4))
        row = b'    {%d, "%s"},\n' % (code, b'", "'.join(texts))
        self.library.proj_destroy(system)
        return row

    def table(self) -> bytes:
        authorities = {code: authority for authority in (b"ESRI", b"EPSG")  # EPSG wins where both have a code.
                       for kind in (GEODETIC, PROJECTED, COMPOUND) for code in self.codes(authority, kind)}
        rows = [self.row(authority, code) for code, authority in sorted(authorities.items())]
        return (b'#include "types/extensions/postgis/library/plugin/abi.h"\n'
                b"const StockSystem stock_systems[] = {\n%s};\nconst uint32_t stock_system_count = %d;\n"
                % (b"".join(rows), len(rows)))


def cached_path(library: str, database: Database) -> pathlib.Path:
    inputs = __file__, library, os.fsdecode(database.call("context_get_database_path", ctypes.c_char_p))
    digest = hashlib.sha256(b"".join(pathlib.Path(path).read_bytes() for path in inputs)).hexdigest()
    return pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "rustdb/systems", digest)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    output, database = pathlib.Path(sys.argv[1]), Database(sys.argv[2])
    cached = cached_path(sys.argv[2], database)
    if os.access(cached, os.R_OK):
        shutil.copyfile(cached, output)
        return
    output.write_bytes(database.table())
    with contextlib.suppress(OSError):  # A build needs no home.
        cached.parent.mkdir(parents=True, exist_ok=True)
        os.replace(shutil.copyfile(output, f"{cached}.{os.getpid()}"), cached)


if __name__ == "__main__":
    main()
