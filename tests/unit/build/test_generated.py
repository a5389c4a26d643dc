"""The generated sources that are checked in match their generators. Run it by tools/oracle.sh.

The generators run in a copy of the tree, so a failure changes nothing.
"""

import difflib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import tap

ROOT = pathlib.Path(__file__).resolve().parents[3]


def need_same_oracle():
    """Minor versions of PostgreSQL differ in a few functions and settings."""
    rows = (ROOT / "src/catalog/gen/rows/sql_implementation_info.def").read_text(encoding="utf-8")
    wanted = int(re.search(r"DBMS VERSION\|\|15\.(\d+)", rows)[1])
    found = int(subprocess.check_output(["psql", "-XAtc", "show server_version_num"])) % 10000
    if found != wanted:
        raise tap.Skip(f"the files were made from PostgreSQL 15.{wanted}, and this is 15.{found}")


def check(generator, output, prints=False, reads=()):
    """`output` is a file or a folder; the generator writes it, or prints it."""
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        copy = pathlib.Path(folder)
        shutil.copytree(ROOT / "tools", copy / "tools")
        (copy / output).parent.mkdir(parents=True)
        for name in reads:
            (copy / name).parent.mkdir(parents=True)
            shutil.copyfile(ROOT / name, copy / name)
        printed = subprocess.check_output([sys.executable, copy / "tools" / generator])
        if prints:
            (copy / output).write_bytes(printed)
        written = [path for path in (copy / output, *(copy / output).rglob("*")) if path.is_file()]
        assert written
        for path in written:
            name = path.relative_to(copy)
            lines = [file.read_text(encoding="utf-8").splitlines() for file in (ROOT / name, path)]
            difference = "\n".join(list(difflib.unified_diff(*lines, n=0, lineterm=""))[:10])
            assert not difference, f"{name} is not what tools/{generator} writes:\n{difference}"


def catalog():
    need_same_oracle()
    check("gen_catalog.py", "src/catalog/gen")


def types():
    need_same_oracle()
    check("gen_types.py", "src/types/gen")


def search_data():
    check("gen_search_data.py", "src/types/gen")


def settings():
    need_same_oracle()
    check("gen_settings.py", "src/settings/settings.def")


def encoding_exceptions():
    check("encoding_exceptions.py", "src/types/gen/encoding_exceptions.def", prints=True,
          reads=["src/base/encoding_name.c"])


tap.run(catalog, types, search_data, settings, encoding_exceptions)
