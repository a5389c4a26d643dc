#!/usr/bin/python3
"""The archive and the packages for Python and Node, installed outside the checkout, with the manual's examples.

    tests/lib/test_dist.py BUILD [all]

`all` also installs from a git URL, and runs Python's examples with conda-forge's pandas, polars and SQLAlchemy 2.
It runs the archive with conda-forge's glibc 2.34 too.
"""
import email
import importlib.util
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest.mock
import zipfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/clients"), str(ROOT / "tools/manual")]
import cluster  # noqa: E402
import conda  # noqa: E402
import links  # noqa: E402
import tap  # noqa: E402

BUILD = pathlib.Path(sys.argv[1]).resolve()
IS_ALL = sys.argv[2:] == ["all"]
MANUAL = "".join(page.read_text("utf-8") for page in sorted(ROOT.glob("docs/connect/PYTHON_*.md")))
EXAMPLES = re.findall(r"^```(python|js)\n(.*?)^```", MANUAL, re.MULTILINE | re.DOTALL)
# GEOS, PROJ and Arrow all format numbers with the streams of their libstdc++.
SPATIAL_BESIDE_ARROW = """
import rustdb
c = rustdb.connect(autocommit=True)
c.execute("create extension postgis")
c.df("select 1.5 as price").to_parquet("prices.parquet")
print(*c.execute("select ST_IsValidReason('POLYGON((0 0, 2 2, 2 0, 0 2, 0 0))'),"
                 " ST_X(ST_Transform(ST_Point(9, 0, 4326), 32632))::int").fetchone())
"""
os.environ["COMPRESSION"] = "0"


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=1800, **more)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def make(kind, source):
    return run(ROOT / "tools/package/dist.py", kind, source, TOP / "made")


def new_folder():
    return pathlib.Path(tempfile.mkdtemp(dir=TOP))


def the_archive_needs_only_glibc():
    for binary in FOLDER / "bin/rustdb", *(FOLDER / "lib").rglob("*.so*"):
        outside = {name for name, path in re.findall(r"(\S+) => (\S+)", run("ldd", binary))
                   if FOLDER not in pathlib.Path(path).resolve().parents}
        assert outside <= {"libc.so.6", "libm.so.6", "libresolv.so.2", "libdl.so.2", "libpthread.so.0"}, outside
        assert " UNIQUE " not in run("readelf", "--wide", "--dyn-syms", binary), f"{binary} shares symbols"
    doc = FOLDER / "share/doc/rustdb"
    assert all(list(doc.glob(f"licences/{name}*"))
               for name in ("libicu", "libssl", "tzdata", "rustdb-raft", "libgeos", "libproj", "proj-data"))
    assert not list(FOLDER.glob("lib/rustdb/libjbig*")), "it is under the GPL"
    assert not list(links.broken(list(doc.rglob("*.md"))))


def its_program_and_library_work_where_they_are_unpacked():
    work = new_folder()
    (work / "rustdb").symlink_to(FOLDER / "bin/rustdb")
    sql = ("select timestamptz '2024-07-01 12:00Z' at time zone 'US/Eastern', to_tsvector('german', 'Häuser'),"
           " 'a' < 'B' collate \"de-x-icu\", length(encrypt('a', 'b', 'bf'))")
    assert run(work / "rustdb", "shell", "--data", work / "d", "-Atqc", "create extension pgcrypto", "-c", sql) == (
        "2024-07-01 08:00:00|'haus':1|t|8")
    sql = "select ST_AsText(ST_Centroid(ST_Transform(ST_Point(9, 0, 4326), 32632)), 0)"
    assert run(work / "rustdb", "shell", "--data", work / "d", "-Atqc", "create extension postgis", "-c", sql,
               env=os.environ | {"PROJ_DATA": str(work)}) == "POINT(500000 0)"
    flags = run("pkg-config", "--cflags", "--libs", FOLDER / "lib/pkgconfig/rustdb.pc").split()
    run("gcc", ROOT / "examples/people.c", *flags, "-o", work / "people")
    assert "Ada" in run(work / "people", work / "d")
    with cluster.Cluster(work / "rustdb", size=1) as one:
        assert one.leader().rows("SELECT count(*) FROM rustdb_nodes") == [("1",)]


def it_runs_with_glibc_2_34():
    """The programs get that release's loader, which binds all symbols at the start."""
    programs = conda.environment(BUILD / "conda-glibc", f"sysroot_linux-{os.uname().machine.removeprefix('x86_')}=2.34")
    if programs is None or os.confstr("CS_GNU_LIBC_VERSION") != "glibc 2.36":
        raise tap.Skip("needs micromamba and Debian 12")
    (loader,) = programs.parent.glob("*-conda-linux-gnu/sysroot/lib64/ld-linux*")
    work = new_folder()
    old = shutil.copytree(FOLDER, work / "old")
    private, program = old / "lib/rustdb", old / "bin/rustdb"
    for name in "libc.so.6", "libdl.so.2", "libm.so.6", "libresolv.so.2":
        (private / name).symlink_to(loader.with_name(name))
    # jemalloc cannot be loaded late, and the program has it.
    binaries = [path for path in (old / "lib").rglob("*.so*")
                if not path.is_symlink() and ".abi3" not in path.name and "jemalloc" not in path.name]
    run("gcc", ROOT / "tests/lib/glibc/probe.c", private / "libgcc_s-rustdb.so.1",
        private / "libcompat-rustdb.so", "-Wl,--no-as-needed", "-lm", f"-Wl,-rpath,{private}", "-o", work / "probe")
    for binary in program, work / "probe":
        run("patchelf", "--set-interpreter", loader, binary)
    with unittest.mock.patch.dict(os.environ, LD_BIND_NOW="1"):
        assert run(work / "probe", *binaries) == "2.34"
        with cluster.Cluster(program, size=1) as one:
            one.leader().rows("CREATE TABLE p AS SELECT point(i, i) FROM generate_series(1, 2000) i")
            one.leader().rows("CREATE INDEX ON p USING gist (point)")  # Its search calls hypot.
            one.leader().rows("CREATE EXTENSION pgcrypto")
            assert one.leader().rows("SELECT length(crypt('a', gen_salt('bf')))") == [("60",)]
            nearest = "SELECT point::text FROM p ORDER BY point <-> '(7,7.2)' LIMIT 2"
            assert "Index" in str(one.leader().rows(f"EXPLAIN {nearest}"))
            assert one.leader().rows(nearest) == [("(7,7)",), ("(8,8)",)]


def a_killed_program_leaves_no_server(work, *command):
    """The command prints the id of a server that it has started, and waits."""
    (work / "tmp").mkdir()
    with subprocess.Popen(command, cwd=work, env={**os.environ, "TMPDIR": str(work / "tmp")},
                          stdout=subprocess.PIPE) as process:
        status = pathlib.Path(f"/proc/{int(process.stdout.readline())}/cmdline")
        assert b"--temporary" in status.read_bytes()
        process.send_signal(signal.SIGKILL)
    deadline = time.monotonic() + 100
    while subprocess.run(["grep", "-qs", "temporary", status], check=False).returncode == 0:
        assert time.monotonic() < deadline
        time.sleep(0.02)
    assert not list((work / "tmp").iterdir())


def try_python(base, source, has_all):
    work = new_folder()
    run(base, "-m", "venv", "--system-site-packages", work / "venv")
    python = work / "venv/bin/python"
    run(python, "-m", "pip", "install", "--no-index", "--disable-pip-version-check", source)
    assert run(work / "venv/bin/rustdb", "--version") == f"rustdb {VERSION}"
    for text in (text for language, text in EXAMPLES if language == "python"):
        lacking = "pandas" in text or ("sqlalchemy" in text and importlib.util.find_spec("sqlalchemy") is None)
        if has_all or not lacking:
            (work / "test_example.py").write_text(text, encoding="utf-8")
            run(python, *(["-m", "pytest"] if "import pytest" in text else []), "test_example.py", cwd=work)
    if has_all:
        for first in "rustdb", "pandas":
            printed = run(python, "-c", f"import {first}\n{SPATIAL_BESIDE_ARROW}", cwd=work)
            assert printed == "Self-intersection[1 1] 500000"
    a_killed_program_leaves_no_server(
        work, python, "-c", "import rustdb, time; print(rustdb.start().pid, flush=True); time.sleep(200)")


def try_node(source):
    if shutil.which("npm") is None:
        raise tap.Skip("npm is missing")
    work = new_folder()
    (work / "package.json").write_text("{}")
    run("npm", "install", "--offline", "--no-audit", "--no-fund", "--cache", work / "cache", source, cwd=work)
    manifest = json.loads((work / "node_modules/rustdb/package.json").read_text())
    assert (manifest["version"], manifest["libc"]) == (VERSION, ["glibc"]) and "LGPL" in manifest["license"]
    assert run(work / "node_modules/.bin/rustdb", "--version") == f"rustdb {VERSION}"
    for text in (text for language, text in EXAMPLES if language == "js"):
        (work / "example.mjs").write_text(text, encoding="utf-8")
        run("node", "example.mjs", cwd=work)
    run("node", shutil.copy(ROOT / "tests/lib/node_numbers.mjs", work), cwd=work)
    run("node", "--input-type=module", "-e", """import assert from 'node:assert'; import { start } from 'rustdb';
        await assert.rejects(start({ settings: { no_such: 1 } }), /no_such/);
        await assert.rejects(start({ base: '.' }), /not a RustDB data directory/);
        await assert.rejects((await start()).execute('select 1 / 0'), { code: '22012' });""", cwd=work)
    a_killed_program_leaves_no_server(
        work, "node", "-e", "require('rustdb').start().then((s) => console.log(`${s.pid}`)); setTimeout(() => 0, 2e5)")


def the_wheel_runs_the_examples():
    wheel = make("python", FOLDER)
    with zipfile.ZipFile(wheel) as package:
        metadata = email.message_from_bytes(package.read(f"rustdb-{VERSION}.dist-info/METADATA"))
        assert all(package.read(f"rustdb-{VERSION}.dist-info/licenses/{name}").decode()
                   for name in metadata.get_all("License-File"))
    if os.confstr("CS_GNU_LIBC_VERSION") == "glibc 2.36":  # Debian 12
        assert "-cp311-abi3-manylinux_2_34_" in wheel
        assert metadata["License-Expression"] == json.loads((ROOT / "package.json").read_text())["license"]
    try_python(sys.executable, wheel, False)


def the_package_for_npm_runs_the_examples():
    try_node(make("node", FOLDER))


def pip_installs_from_git_beside_other_builds_of_its_libraries():
    programs = conda.for_python_package(BUILD)
    if programs is None:
        raise tap.Skip("micromamba is missing")
    try_python(programs / "python", f"git+file://{ROOT}", True)
    for test in ROOT.glob("tests/lib/test_python*.py"):
        run(programs / "python", test, BUILD)


def npm_installs_from_git():
    try_node(f"git+file://{ROOT}")


with tempfile.TemporaryDirectory(prefix="rustdb-test-") as top:
    TOP = pathlib.Path(top).resolve()
    run("tar", "-xf", make("archive", BUILD), "-C", TOP)
    (FOLDER,) = TOP.glob("rustdb-*")
    VERSION = FOLDER.name.removeprefix("rustdb-")
    os.environ["RUSTDB_DIST"] = str(FOLDER)
    tap.run(the_archive_needs_only_glibc, its_program_and_library_work_where_they_are_unpacked,
            the_wheel_runs_the_examples, the_package_for_npm_runs_the_examples,
            *([pip_installs_from_git_beside_other_builds_of_its_libraries, npm_installs_from_git] if IS_ALL else []),
            *([it_runs_with_glibc_2_34] if IS_ALL else []))
