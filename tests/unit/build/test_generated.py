"""The generated sources that are checked in match their generators. Run it by tools/oracle.sh.

The generators run in a copy of the tree, so a failure changes nothing.
"""

import difflib
import pathlib
import shutil
import subprocess
import sys
import tempfile

import tap

ROOT = pathlib.Path(__file__).resolve().parents[3]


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
    check("gen_catalog.py", "src/catalog/gen")


def types():
    check("gen_types.py", "src/types/gen")


def settings():
    check("gen_settings.py", "src/settings/settings.def")


def encoding_exceptions():
    check("encoding_exceptions.py", "src/types/gen/encoding_exceptions.def", prints=True,
          reads=["src/base/encoding_name.c"])


tap.run(catalog, types, settings, encoding_exceptions)
