#!/usr/bin/python3
"""Directories that earlier releases wrote open whole. Speaks TAP.

    tests/wire/test_upgrade.py build/rustdb

They lie beside the source tree, in ../shared/compat/RELEASE, as NAME.tar.zst, with queries.sql and its output
NAME.expected. Without them the test is skipped.
"""
import difflib
import pathlib
import subprocess
import sys
import tempfile
import traceback

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
from server import Server  # noqa: E402

# The built-in rows of the catalogs that define objects. A user's objects have OIDs from 16384 on.
BUILTINS = {table: f"SELECT t::text FROM {table} t WHERE {column} < 16384 ORDER BY 1" for table, column in (
    ("pg_attribute", "attrelid"), ("pg_cast", "oid"), ("pg_class", "oid"), ("pg_depend", "objid"),
    ("pg_description", "objoid"), ("pg_init_privs", "objoid"), ("pg_operator", "oid"), ("pg_proc", "oid"),
    ("pg_rewrite", "oid"), ("pg_type", "oid"))}


def rows(connection, query):
    return [[value and value.decode() for value in row] for row in connection.query(query)[0].rows]


def builtins(connection):
    return {table: rows(connection, f"SELECT md5(string_agg(r, '')) FROM ({query}) q(r)")
            for table, query in BUILTINS.items()}


def has_what_a_new_directory_has(server, new):
    for (database,) in rows(server.connect(), "SELECT datname FROM pg_database"):
        connection = server.connect(database=database)
        assert builtins(connection) == new, database
        history = rows(connection, "SELECT min(format), max(format) = rustdb_format_version() FROM rustdb_upgrades")
        assert history == [["2", "t"]], history
        without_triggers = rows(connection, "SELECT conname FROM pg_constraint c WHERE contype = 'f' "
                                "AND (SELECT count(*) FROM pg_trigger WHERE tgconstraint = c.oid) <> 4")
        assert not without_triggers, without_triggers
        connection.close()


def answers_as_before(server, archive):
    with open(archive.with_name("queries.sql"), "rb") as queries:
        done = subprocess.run(["psql", "-X", "-q", "-A", "-h", server.host, "-p", str(server.port), "-U", "postgres",
                               "-f", "-"], stdin=queries, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    expected = archive.with_name(archive.name.replace(".tar.zst", ".expected")).read_text(encoding="utf-8")
    differences = list(difflib.unified_diff(expected.splitlines(), done.stdout.decode().splitlines(), lineterm=""))
    assert not differences, "\n".join(differences[:60])


def can_be_captured(server):
    connection = server.connect()
    connection.query("CREATE TABLE captured WITH (history = '1 day') AS SELECT 1 AS a; UPDATE captured SET a = 2")
    assert rows(connection, "SELECT op FROM rustdb_changes('{captured}')") == [["schema"], ["insert"], ["update"]]
    connection.close()


def opens_whole(program, archive, new):
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        subprocess.run(["tar", "--zstd", "--no-same-owner", "-xf", archive, "-C", folder], check=True)
        with Server(program, data=folder) as server:
            log = server.log()
            assert "upgrading data directory" in log and "step to format 3" in log, log
            assert "stay as they were" not in log, log
            has_what_a_new_directory_has(server, new)
            answers_as_before(server, archive)
            can_be_captured(server)
            assert server.stop() == 0, server.log()
            done = subprocess.run([program, "check", server.data], capture_output=True, text=True, check=False)
            assert done.returncode == 0 and "upgrad" not in done.stdout + done.stderr, done


def main():
    program = sys.argv[1]
    archives = sorted((ROOT.parent / "shared" / "compat").glob("*/*.tar.zst"))
    if not archives:
        print("1..0 # SKIP there is no ../shared/compat")
        return 0
    with Server(program) as server:
        new = builtins(server.connect())
    print(f"1..{len(archives)}")
    failed = 0
    for number, archive in enumerate(archives, 1):
        name = f"{archive.parent.name}/{archive.name}"
        try:
            opens_whole(program, archive, new)
            print(f"ok {number} - {name}")
        except Exception:
            failed = 1
            print(f"not ok {number} - {name}")
            print("".join(f"# {line}\n" for line in traceback.format_exc().splitlines()), end="")
    return failed


if __name__ == "__main__":
    sys.exit(main())
