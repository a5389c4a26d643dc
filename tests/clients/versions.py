#!/usr/bin/python3
"""Under each postgres_version, that version's psql and pg_dump work, and the dump restores into that PostgreSQL.

    tests/clients/versions.py PROGRAM [FOLDER]

Speaks TAP. The programs of 16 to 18 come from conda-forge. They stay in FOLDER, if one is given;
the user postgres must be able to read it.
"""
import difflib
import functools
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import conda

import server
import tap

HERE = pathlib.Path(__file__).resolve().parent
LOAD_AND_DUMP = "psql -Xq -v ON_ERROR_STOP=1 -o /dev/null && pg_dumpall --no-role-passwords"
DESCRIBE = "psql -Xq -f psql_commands.sql 2>&1"


def shell(version, command, script="", wrapper=(), **env):
    programs = "/usr/lib/postgresql/15/bin"
    if version != 15:
        programs = conda.environment(FOLDER / f"pg{version}", f"postgresql={version}")
    if programs is None:
        raise tap.Skip("micromamba is missing")
    env.update(PATH=f"{programs}:{os.environ['PATH']}", RDB_ORACLE_BIN=str(programs), PGUSER="postgres", PGTZ="UTC")
    done = subprocess.run([*wrapper, "sh", "-c", command], input=script, capture_output=True, encoding="utf-8",
                          check=False, cwd=HERE, env={**os.environ, **env})
    assert done.returncode == 0, done.stderr
    return re.sub(r"(?m)^(-- Dumped|\\restrict|\\unrestrict|CREATE ROLE postgres;).*\n", "", done.stdout)


def on_rustdb(version, command, script=""):
    with server.Server(sys.argv[1], "--set", f"postgres_version={version}", "--set", "work_mem=4MB") as s:
        return shell(version, command, script, PGHOST=s.host, PGPORT=str(s.port))


on_postgresql = functools.partial(shell, wrapper=[HERE.parents[1] / "tools/oracle.sh"])


def assert_same(wanted, got):
    differences = difflib.unified_diff(wanted.splitlines(), got.splitlines(), lineterm="", n=1)
    assert wanted == got, "\n".join(list(differences)[:80])


def psql_describes(version):
    assert_same(on_postgresql(version, DESCRIBE), on_rustdb(version, DESCRIBE))


def the_dump_restores(version):
    names = ["dump_restore.sql", "versions.sql", *(["versions_18.sql"] if version >= 18 else [])]
    script = "".join((HERE / name).read_text(encoding="utf-8") for name in names)
    dump = on_rustdb(version, LOAD_AND_DUMP, script)
    assert_same(on_postgresql(version, LOAD_AND_DUMP, script), on_postgresql(version, LOAD_AND_DUMP, dump))
    assert_same(dump, on_rustdb(version, LOAD_AND_DUMP, dump))


def a_dump_of_postgresql_18_restores_and_dumps_equal():
    command = LOAD_AND_DUMP.replace("pg_dumpall --no-role-passwords", "pg_dump")
    dump = on_postgresql(18, command, (HERE / "versions_18.sql").read_text(encoding="utf-8"))
    assert_same(dump, on_rustdb(18, command, dump))


def under(version, check):
    test = functools.partial(check, version)
    test.__name__ = f"{check.__name__}_under_{version}"
    return test


with tempfile.TemporaryDirectory() as scratch:
    os.chmod(scratch, 0o755)
    FOLDER = pathlib.Path(sys.argv[2] if len(sys.argv) > 2 else scratch)
    tap.run(*(under(version, check) for version in range(15, 19) for check in (psql_describes, the_dump_restores)),
            a_dump_of_postgresql_18_restores_and_dumps_equal)
