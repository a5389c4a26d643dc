"""The generated sources that are checked in match their generators. Run it by tools/oracle.sh.

The generators run in a copy of the tree, so a failure changes nothing.
"""

import ast
import difflib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import tap

ROOT = pathlib.Path(__file__).resolve().parents[3]
DRIFT_LINES_MAX = 12
STAMP = re.compile(r"\|*\{pg_attver=\d+\}")  # of the columns of views, in some minor versions
POSITIONS = ("function_names.def", "operator_names.def")  # one more function changes all their lines


def is_same_oracle():
    rows = (ROOT / "src/catalog/gen/rows/sql_implementation_info.def").read_text(encoding="utf-8")
    wanted = int(re.search(r"DBMS VERSION\|\|15\.(\d+)", rows)[1])
    return int(subprocess.check_output(["psql", "-XAtc", "show server_version_num"])) % 10000 == wanted


def beyond_drift(generator, ours, written):
    """Minor versions of PostgreSQL differ in a few rows. None of them is one that the generator names, or RustDB's."""
    different = sorted({STAMP.sub("", line) for line in ours} ^ {STAMP.sub("", line) for line in written})
    texts = [(ROOT / "tools" / name).read_text(encoding="utf-8") for name in (generator, "setting_descriptions.py")]
    named = set(re.findall(r'"(\w+_\w+)"', "".join(texts)))
    return [line for line in different if len(different) > DRIFT_LINES_MAX or "rustdb" in line.lower()
            or named.intersection(re.findall(r"\b[a-z]\w+", line)[:1])]


def check(generator, output, prints=False, reads=(), is_exact=True):
    """`output` is a file or a folder; the generator writes it, or prints it."""
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        copy = pathlib.Path(folder)
        shutil.copytree(ROOT / "tools", copy / "tools")
        (copy / output).parent.mkdir(parents=True)
        for name in reads:
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(ROOT / name, copy / name)
        printed = subprocess.check_output([sys.executable, copy / "tools" / generator])
        if prints:
            (copy / output).write_bytes(printed)
        written = [path for path in (copy / output, *(copy / output).rglob("*")) if path.is_file()]
        assert written
        for path in written:
            name = path.relative_to(copy)
            lines = [file.read_text(encoding="utf-8").splitlines() for file in (ROOT / name, path)]
            if is_exact:
                difference = "\n".join(list(difflib.unified_diff(*lines, n=0, lineterm=""))[:10])
            else:
                difference = "" if path.name in POSITIONS else "\n".join(beyond_drift(generator, *lines)[:10])
            assert not difference, f"{name} is not what tools/{generator} writes:\n{difference}"


def catalog():
    check("gen_catalog.py", "src/catalog/gen", is_exact=is_same_oracle())


def types():
    check("gen_types.py", "src/types/gen", is_exact=is_same_oracle())


def extracted_views_mean_the_same():
    """PostgreSQL makes the same definition of an extracted query, under the default search path."""
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        subprocess.check_call([sys.executable, ROOT / "tools/pg_text/extract.py", folder])
        lines = pathlib.Path(folder, "views.def").read_text(encoding="utf-8").splitlines()[1:]
    script = "set allow_system_table_mods = on;"  # for columns of type anyarray
    for _, schema, name, query in (ast.literal_eval(line.removeprefix("CAT_VIEW")) for line in lines):
        script += f"""create temp view v as {query}
            select '{name}' where pg_get_viewdef('v') <> pg_get_viewdef('{schema}.{name}'); drop view v;"""
    different = subprocess.check_output(["psql", "-XAtq", "-vON_ERROR_STOP=1"], input=script, text=True).split()
    assert len(lines) == 140 and len(different) <= (0 if is_same_oracle() else 2), different


def settings():
    check("gen_settings.py", "src/settings/settings.def", reads=["src/settings/limited.def"], is_exact=is_same_oracle())


def encoding_exceptions():
    check("encoding_exceptions.py", "src/types/gen/encoding_exceptions.def", prints=True,
          reads=["src/base/text/encoding_name.c"])


tap.run(catalog, types, extracted_views_mean_the_same, settings, encoding_exceptions)
