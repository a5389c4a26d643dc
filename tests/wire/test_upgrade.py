#!/usr/bin/python3
"""Directories that earlier releases wrote open whole, and their dumps load into RustDB and into PostgreSQL. Speaks TAP.

    tests/wire/test_upgrade.py build/rustdb [checks]

They lie beside the source tree, in ../shared/compat/RELEASE. Without them the test is skipped. With `checks` it runs
the check.py that each release before the last has there, in place of its own cases.
"""
import contextlib
import difflib
import fcntl
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import tap
from cluster import Cluster, wait_until
from protocols import sqlstate
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
FORMAT_2, FORMAT_3, FORMAT_4, FORMAT_5, FORMAT_6, FORMAT_7 = (
    ROOT.parent / "shared/compat" / name
    for name in ("a8aeede", "2bcce3b2", "3061e359", "ba6d4697", "d39cd759", "9611c84cf"))
STORED_PEERS = [f"127.0.0.1:{port}" for port in (26971, 26972, 26973)]

# What a dump has that only RustDB knows, and that whoever moves to PostgreSQL takes out.
OWN_FEATURES = re.compile("|".join((r"\sWITH \((history|incremental|distributed_by|reference)=[^)]*\)",
                                    r"GRANT pg_(readonly|regular|developer|administrator) TO .*",
                                    r"ALTER ROLE \w+ SET (statement_firewall|role_\w+) .*")))

# The built-in rows of the catalogs that define objects. A user's objects have OIDs from 16384 on.
BUILTINS = {table: f"SELECT t::text FROM {table} t WHERE {column} < 16384 ORDER BY 1" for table, column in (
    ("pg_attribute", "attrelid"), ("pg_cast", "oid"), ("pg_class", "oid"), ("pg_depend", "objid"),
    ("pg_description", "objoid"), ("pg_init_privs", "objoid"), ("pg_operator", "oid"), ("pg_proc", "oid"),
    ("pg_rewrite", "oid"), ("pg_type", "oid"))}
# An upgrade removes no comment, and this function is newer than the release from which the build takes the comments.
BUILTINS["pg_description"] = BUILTINS["pg_description"].replace(
    "WHERE", "WHERE objoid <> 'binary_upgrade_set_next_attribute_versions'::regproc AND")
KEPT = """SELECT current_setting('compatibility_level'), current_setting('code_privileges'),
                 current_setting('cluster_move_sessions'), current_setting('cluster_session_wait')"""


def rows(connection, query):
    return [[value and value.decode() for value in row] for row in connection.query(query)[0].rows]


def builtins(connection):
    connection.query("SET search_path = pg_catalog")  # a function of an extension may have the name of a built-in one
    return [f"{table} {row}" for table, query in BUILTINS.items() for row, in rows(connection, query)]


def run(*command, text=None):
    done = subprocess.run(command, input=text, capture_output=True, encoding="utf-8", check=False,
                          env=os.environ | {"PGUSER": "postgres", "PGTZ": "UTC"})
    assert done.returncode == 0, f"{command[0]}: {(done.stdout + done.stderr)[-3000:]}"
    return done


def at(server):
    return "-h", server.host, "-p", str(server.port)


def assert_same(wanted, got):
    differences = [line[:200] for line in difflib.unified_diff(wanted, got, lineterm="", n=0)]
    assert not differences, "\n".join(differences[:60])


def has_what_a_new_directory_has(server, first_format):
    assert "former dependencies" not in server.log(), server.log()
    for (database,) in rows(server.connect(), "SELECT datname FROM pg_database"):
        connection = server.connect(database=database)
        assert_same(NEW_BUILTINS, builtins(connection))
        history = rows(connection, "SELECT min(format), max(format) = rustdb_format_version() FROM rustdb_upgrades")
        assert history == [[str(first_format), "t"]], history
        assert rows(connection, KEPT) == [["0.3", "auto", "off", "-1"]]
        ages = rows(connection, "SELECT DISTINCT age(relfrozenxid), mxid_age(relminmxid) "
                    "FROM pg_class WHERE relkind = 'r'")
        assert ages == [["0", "0"]], ages
        without_triggers = rows(connection, "SELECT conname FROM pg_constraint c WHERE contype = 'f' "
                                "AND (SELECT count(*) FROM pg_trigger WHERE tgconstraint = c.oid) <> 4")
        assert first_format > 2 or not without_triggers, without_triggers
        connection.close()


def answers_as_before(server, expected):
    with open(expected.with_name("queries.sql"), "rb") as queries:
        done = subprocess.run(["psql", "-X", "-q", "-A", *at(server), "-U", "postgres", "-f", "-"], stdin=queries,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert_same(expected.read_text(encoding="utf-8").splitlines(), done.stdout.decode().splitlines())


def can_be_captured(server):
    connection = server.connect()
    connection.query("CREATE TABLE captured WITH (history = '1 day') AS SELECT 1 AS a; UPDATE captured SET a = 2")
    assert rows(connection, "SELECT op FROM rustdb_changes('{captured}')") == [["schema"], ["insert"], ["update"]]
    connection.close()


def lines_of(dump):
    """In no order, since that of rows is none, and without what each run of pg_dump makes up."""
    return sorted(line for line in dump.split("\n") if not re.match(r"--|\\(un)?restrict|$", line))


def data_of(dump):
    return sorted(line for block in re.findall(r"(?ms)^COPY .*?^\\\.$", dump) for line in block.split("\n"))


def its_dump_loads(server, target=None):
    """Into `target` or a new server, and into PostgreSQL."""
    dump = run("pg_dumpall", *at(server)).stdout
    script = dump.replace("CREATE ROLE postgres;\n", "")
    load = "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-o", "/dev/null", "-f", "-"
    assert data_of(dump)
    with contextlib.nullcontext(target) if target else Server(PROGRAM) as restored:
        run(*load, *at(restored), text=script)
        assert_same(lines_of(dump), lines_of(run("pg_dumpall", *at(restored)).stdout))
    portable = OWN_FEATURES.sub("", script)
    again = run(ROOT / "tools/oracle.sh", "sh", "-c", " ".join(load) + " && pg_dumpall", text=portable)
    assert_same(data_of(dump), data_of(again.stdout))


def format_2(name):
    def opens_whole():
        with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
            run("tar", "--zstd", "--no-same-owner", "-xf", FORMAT_2 / f"{name}.tar.zst", "-C", folder)
            with Server(PROGRAM, data=folder) as server:
                log = server.log()
                assert all(line in log for line in ("upgrading data", "step to format 3", "step to format 4")), log
                assert "stay as they were" not in log, log
                has_what_a_new_directory_has(server, 2)
                answers_as_before(server, FORMAT_2 / f"{name}.expected")
                its_dump_loads(server)
                can_be_captured(server)
                assert server.stop() == 0, server.log()
                done = run(PROGRAM, "check", server.data)
                assert "upgrad" not in done.stdout + done.stderr, done
    opens_whole.__name__ = f"format_2_{name}_opens_whole"
    return opens_whole


@contextlib.contextmanager
def unpacked(*names, release=FORMAT_3):
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        run("tar", "-I", "zstd --long=30", "--no-same-owner", "-xf", release / "stored.tar.zst", "-C", folder, *names)
        yield pathlib.Path(folder)


@contextlib.contextmanager
def stored_ports(release=FORMAT_3):
    """The stored nodes keep their addresses, so two runs of this test take turns."""
    with open(release / "check.py", "rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def upgraded_dump_loads(folder, *options):
    with Server(PROGRAM, *options, data=folder, locale=None) as server:
        assert "stay as they were" not in server.log(), server.log()
        has_what_a_new_directory_has(server, 3)
        for gid, in rows(server.connect(), "SELECT gid FROM pg_prepared_xacts"):
            server.connect().query(f"COMMIT PREPARED '{gid}'")
        its_dump_loads(server)


def format_3_routines_without_arguments_keep_their_index_entries():
    with unpacked("clean") as folder:
        (folder / "clean").rename(folder / "data")
        with Server(PROGRAM, data=folder, locale=None) as server:
            connection = server.connect()
            connection.query("CREATE FUNCTION other() RETURNS int RETURN 1")
            done = subprocess.run(["psql", "-X", *at(server), "-U", "postgres", "-c",
                                   "ALTER FUNCTION other RENAME TO stamp"], capture_output=True, text=True, check=False)
            assert "already exists" in done.stderr, done
            connection.close()
            assert server.stop() == 0, server.log()
            run(PROGRAM, "check", server.data)


def format_3_roles_replicate_under_the_firewall_until_they_learn_a_command() -> None:
    with unpacked("clean") as folder:
        (folder / "clean").rename(folder / "data")
        with Server(PROGRAM, data=folder, locale=None) as server:
            root = server.connect()
            (old,), = rows(root, "SELECT min(role::text) FROM rustdb_allowed_statements")
            root.query(f"ALTER ROLE {old} REPLICATION PASSWORD NULL; CREATE USER newer REPLICATION")
            drop = "DROP_REPLICATION_SLOT missing"
            for role, mode, command, state in (
                    ("newer", "enforce", drop, "42501"), (old, "enforce", drop, "42704"),
                    (old, "learn", "IDENTIFY_SYSTEM", ""), (old, "enforce", drop, "42501")):
                root.query(f"ALTER ROLE {role} SET statement_firewall = {mode}")
                assert sqlstate(server.connect(role, replication="true"), command) == state, (role, mode)


def format_3(name, *options):
    def is_dumped():
        with unpacked(name) as folder:
            (folder / name).rename(folder / "data")
            upgraded_dump_loads(folder, *options)
    is_dumped.__name__ = f"format_3_{name}_is_dumped"
    return is_dumped


def format_3_backup_is_dumped():
    with unpacked("backup", "archive") as folder:
        run(PROGRAM, "restore", "--backup", folder / "backup", "--archive", folder / "archive",
            "--data", folder / "data")
        upgraded_dump_loads(folder, "--set", "archive_directory=")


def format_3_cluster_is_dumped():
    with stored_ports(), unpacked("cluster") as folder, contextlib.ExitStack() as stack:
        nodes = []
        for number, address in enumerate(STORED_PEERS, 1):
            nodes.append(Server(PROGRAM, "--cluster", address, "--set", "cluster_election_timeout=3s", locale=None))
            (folder / f"cluster/node{number}").rename(nodes[-1].data)
            stack.push(nodes[-1]).launch()
        for query in "SELECT 1 WHERE rustdb_format_version() > 3", "SELECT rustdb_cluster_wait()", "TABLE purchase":
            wait_until(lambda: rows(nodes[0].connect(), query), query)
        has_what_a_new_directory_has(nodes[0], 3)
        with Cluster(PROGRAM, size=1) as target:
            its_dump_loads(nodes[0], target.leader())


def an_upgrade_keeps_the_defaults_of_its_release():
    for release, kept in (FORMAT_4, ["0.3", "author", "off", "-1"]), (FORMAT_5, ["0.4", "author", "on", "30s"]):
        with unpacked("clean", release=release) as folder:
            (folder / "clean").rename(folder / "data")
            root_file = (folder / "data/catalog.root").read_bytes()
            with Server(PROGRAM, "--set", "archive_directory=", data=folder, locale=None) as server:
                assert "code_privileges = author" in server.log(), server.log()
                server.kill()
                (folder / "data/catalog.root").write_bytes(root_file)  # as if the upgrade had not ended
                connection = server.start().connect()
                assert rows(connection, KEPT) == [kept]
                for change, level in ("SET compatibility_level = '0.5'", "0.5"), ("RESET compatibility_level", kept[0]):
                    connection.query(f"ALTER SYSTEM {change}")
                    connection.query("SELECT pg_reload_conf()")
                    wait_until(lambda c=connection, level=level: rows(c, KEPT)[0][0] == level, change)


def in_an_upgraded_directory_only_log_format_selects_postgresqls():
    with unpacked("clean", release=FORMAT_6) as folder:
        (folder / "clean").rename(folder / "data")
        options = ("--set", "archive_directory=", "--set", "log_line_prefix=prefix ", "--set", "logging_collector=on",
                   "--set", "log_filename=server.log")
        for more, shown in ((), "text"), ((), "text"), (("--set", "log_format=postgresql"), "postgresql"):
            with Server(PROGRAM, *options, *more, data=folder, locale=None) as server:
                assert rows(server.connect(), "SHOW log_format") == [[shown]]
                assert ("prefix LOG:  " in server.log()) == (folder / "data/log/server.log").exists() == bool(more)


def a_directory_of_format_6_gets_the_newer_statistics_from_analyze():
    newer = """SELECT count(*) FILTER (WHERE relkind = 'i') > 0,
                      count(*) FILTER (WHERE 4 IN (stakind1, stakind2, stakind3, stakind4)) > 0
               FROM pg_statistic JOIN pg_class c ON c.oid = starelid"""
    with unpacked("clean", release=FORMAT_6) as folder:
        (folder / "clean").rename(folder / "data")
        with Server(PROGRAM, "--set", "archive_directory=", "--set", "autovacuum=off", data=folder,
                    locale=None) as server:
            connection = server.connect()
            assert rows(connection, newer) == [["f", "f"]]
            connection.query("ANALYZE")
            assert rows(connection, newer) == [["t", "t"]]


def an_upgrade_makes_checks_depend_on_their_columns():
    counts = """SELECT count(*) > 0, count(*) FILTER (WHERE n <> cardinality(conkey))
                FROM pg_constraint c, LATERAL (SELECT count(*) AS n FROM pg_depend WHERE classid = c.tableoid
                    AND objid = c.oid AND refobjid = conrelid AND refobjsubid > 0 AND deptype = 'n') d
                WHERE contype = 'c' AND conrelid <> 0"""
    with unpacked("clean", release=FORMAT_6) as folder:
        (folder / "clean").rename(folder / "data")
        with Server(PROGRAM, "--set", "archive_directory=", data=folder, locale=None) as server:
            assert rows(server.connect(), counts) == [["t", "0"]]


def shared_dependencies(connection):
    return sorted(rows(connection, """SELECT refobjid::regrole, deptype, pg_describe_object(classid, objid, objsubid)
        FROM pg_shdepend WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())"""))


def an_upgrade_fills_pg_shdepend():
    """The check compares all rows with the catalogs. The server is killed once, and transactions are prepared."""
    for release in FORMAT_3, FORMAT_4, FORMAT_5, FORMAT_6:
        with unpacked("killed", release=release) as folder:
            (folder / "killed").rename(folder / "data")
            with Server(PROGRAM, "--set", "archive_directory=", data=folder, locale=None) as server:
                server.kill()
                connection = server.start().connect()
                connection.query("CREATE ROLE newcomer; CREATE TABLE newcomers (); GRANT ALL ON newcomers TO newcomer")
                assert sqlstate(connection, "DROP ROLE newcomer") == "2BP01"
                for gid, database in rows(connection, "SELECT gid, database FROM pg_prepared_xacts"):
                    server.connect(database=database).query(f"COMMIT PREPARED '{gid}'")
                connection.query("DROP OWNED BY newcomer; DROP ROLE newcomer")
                listed = shared_dependencies(connection)
                for role, table in rows(connection, """SELECT relowner::regrole, oid::regclass FROM pg_class
                                                       WHERE relowner >= 16384 AND relkind = 'r'"""):
                    assert [role, "o", f"table {table}"] in listed, (release, listed)
                for role in {row[0] for row in listed}:
                    assert sqlstate(connection, f"DROP ROLE {role}") == "2BP01"
                print(f"# {release.name}: {len(listed)} rows")
                assert server.stop() == 0, server.log()
                run(PROGRAM, "check", server.data)


def an_extension_of_format_6_gets_its_newer_functions():
    members = """SELECT pg_describe_object(classid, objid, 0) FROM pg_depend JOIN pg_extension x ON x.oid = refobjid
                 WHERE extname = 'postgis' AND deptype = 'e' AND classid = 'pg_proc'::regclass ORDER BY 1"""
    call = "SELECT ST_NumGeometries(ST_Split('LINESTRING(0 0,2 0)', 'POINT(1 0)')), DropGeometryTable('none') > ''"
    with unpacked("clean", release=FORMAT_6) as folder:
        (folder / "clean").rename(folder / "data")
        with Server(PROGRAM, "--set", "archive_directory=", data=folder, locale=None) as server:
            old = server.connect()
            assert sqlstate(old, call) == "0A000"
            old.query("BEGIN; ALTER EXTENSION postgis UPDATE; ROLLBACK")
            assert sqlstate(old, call) == "0A000"
            for _ in range(2):
                old.query("ALTER EXTENSION postgis UPDATE")
            assert rows(old, call) == [["2", "t"]]
            old.query("CREATE VIEW hull AS SELECT ST_ConcaveHull('POINT(1 2)', 1)")
            old.query("CREATE DATABASE restored TEMPLATE template0")
            dump = run("pg_dump", *at(server), "--schema-only", "postgres").stdout
            run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", *at(server), "restored", text=dump)
            assert rows(server.connect(database="restored"), members) == rows(old, members)


def passes_its_own_check(release):
    with stored_ports(release):
        done = subprocess.run([sys.executable, release / "check.py", PROGRAM], capture_output=True, text=True,
                              check=False, env=os.environ | {"RUSTDB_CHECKOUT": str(ROOT)})
    print("#", done.stdout.splitlines()[-1])
    assert done.returncode == 0, "\n".join(line for line in done.stdout.splitlines() if not line.startswith("ok"))


def format_3_passes_its_own_check():
    passes_its_own_check(FORMAT_3)


def format_4_passes_its_own_check():
    passes_its_own_check(FORMAT_4)


def format_5_passes_its_own_check():
    passes_its_own_check(FORMAT_5)


def format_6_passes_its_own_check():
    passes_its_own_check(FORMAT_6)


def format_7_passes_its_own_check():
    passes_its_own_check(FORMAT_7)


if not FORMAT_2.exists():
    print("1..0 # SKIP there is no ../shared/compat")
    sys.exit(0)
if sys.argv[2:] == ["checks"]:
    tap.run(format_3_passes_its_own_check, format_4_passes_its_own_check, format_5_passes_its_own_check,
            format_6_passes_its_own_check)
with Server(PROGRAM) as fresh:
    NEW_BUILTINS = builtins(fresh.connect())
tap.run(format_2("clean"), format_2("killed"), format_3("clean"), format_3("killed"),
        format_3("encrypted", "--key-file", str(FORMAT_3 / "test.key")), format_3_backup_is_dumped,
        format_3_routines_without_arguments_keep_their_index_entries, format_3_cluster_is_dumped,
        format_3_roles_replicate_under_the_firewall_until_they_learn_a_command,
        an_upgrade_keeps_the_defaults_of_its_release, a_directory_of_format_6_gets_the_newer_statistics_from_analyze,
        in_an_upgraded_directory_only_log_format_selects_postgresqls,
        an_upgrade_makes_checks_depend_on_their_columns,
        format_7_passes_its_own_check, an_upgrade_fills_pg_shdepend, an_extension_of_format_6_gets_its_newer_functions)
