#!/usr/bin/python3
"""Nothing is accepted and ignored: every parameter works, is harmless and listed, or has its values refused.

    tests/wire/test_setting_classes.py PROGRAM
"""
import os
import pathlib
import re
import subprocess
import sys

import setting_classes
import settings_doc
import tap
from answers import value as one
from pgwire import PgError
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
SETTINGS = {s["name"]: s for s in settings_doc.read()}
LIMITED = setting_classes.limited()


def sqlstate(call):
    try:
        call()
    except PgError as error:
        return error.sqlstate
    return None


def every_parameter_has_a_class():
    harmless = setting_classes.harmless()
    inert = {name for name, s in SETTINGS.items() if s["inert"]}
    unclassified = inert - set(harmless) - set(LIMITED)
    assert not unclassified, f"make them work, or list them in limited.def or setting_classes.py: {unclassified}"
    assert len(harmless) == len(set(harmless)) and set(harmless) <= inert - set(LIMITED), set(harmless) - inert


def a_parameter_that_works_is_read():
    source = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "src").rglob("*.c"))
    read = set(re.findall(r'\bSETTING_(\w+)', source)) | set(re.findall(r'"(\w+)"', source))
    unread = [name for name, s in SETTINGS.items()
              if not s["inert"] and s["context"] != "INTERNAL" and name.replace(".", "_") not in read
              and name not in LIMITED]
    assert not unread, unread


def other_values(name):
    setting = SETTINGS[name]
    values = {"BOOL": "on,off", "ENUM": setting["words"]}.get(setting["type"], "other").split(",")
    return [value for value in values if value not in LIMITED[name][0]]


def values_that_cannot_be_honoured_are_refused():
    with Server(PROGRAM) as server:
        connection = server.connect()
        in_file = []
        for name, (accepted, _) in LIMITED.items():
            assert other_values(name), name
            if SETTINGS[name]["context"] in ("USER", "SUSET"):
                for value in accepted:
                    connection.query(f"SET {name} = '{value}'")
                for value in other_values(name):
                    for command in "SET", "ALTER ROLE postgres SET":
                        assert sqlstate(lambda: connection.query(f"{command} {name} = '{value}'")) == "0A000", name
                continue
            in_file.append(name)
        before = [one(connection, f"SHOW {name}") for name in in_file]
        lines = "".join(f"{name} = '{other_values(name)[0]}'\n" for name in in_file)
        pathlib.Path(server.data, "rustdb.conf").write_text(lines, encoding="ascii")
        connection.query("SELECT pg_reload_conf()")
        assert in_file and before == [one(connection, f"SHOW {name}") for name in in_file]
        assert all(f'setting "{name}" to' in server.log() for name in in_file), server.log()
        connection.query("SET session_preload_libraries = auto_explain, 'PLpgSQL'")
        assert sqlstate(lambda: connection.query("SET session_preload_libraries = auto_explain, audit")) == "0A000"
        assert one(connection, "SET lc_monetary = 'en_US.UTF-8'; SELECT to_char(12, 'FML99')") == "$12"
        assert one(connection, "RESET lc_monetary; SELECT to_char(12, 'FML99')") == " 12"


def a_role_is_set_at_login():
    who = "SELECT session_user || ' ' || current_user || ' ' || current_setting('is_superuser')"
    with Server(PROGRAM) as server:
        admin = server.connect()
        admin.query("CREATE ROLE keeper; CREATE ROLE guest; CREATE ROLE app LOGIN IN ROLE keeper, guest;"
                    "ALTER ROLE app SET role = keeper")
        app = server.connect(user="app")
        assert one(app, who) == "app keeper off"
        assert one(app, "CREATE TEMP TABLE t (); SELECT tableowner FROM pg_tables WHERE tablename = 't'") == "keeper"
        assert one(app, "SET ROLE NONE;" + who) == "app app off"
        assert one(app, "RESET ROLE; RESET ALL;" + who) == "app keeper off"
        assert one(server.connect(user="app", options="-c role=guest"), who) == "app guest off"
        assert one(server.connect(user="app", role="none"), who) == "app app off"
        assert one(server.connect(options="-c role=guest -c log_duration=on"), who) == "postgres guest off"
        assert sqlstate(lambda: server.connect(user="app", options="-c role=postgres")) == "42501"
        assert sqlstate(lambda: server.connect(user="app", role="nobody")) == "22023"
        # A stored role gives no more than SET ROLE would at that moment.
        admin.query("REVOKE keeper FROM app; ALTER DATABASE postgres SET role = postgres")
        assert one(server.connect(user="app"), who) == "app app off"


def skip_locked_does_not_wait():
    with Server(PROGRAM) as server:
        holder, other = server.connect(), server.connect()
        notices = []
        other.on_notice = notices.append
        holder.query("CREATE TABLE held (a int); CREATE TABLE free AS SELECT 1 AS a")
        holder.query("BEGIN; LOCK held")
        other.query("SET lock_timeout = '10s'")
        commands = ["ANALYZE (SKIP_LOCKED) held, free", "ANALYZE (SKIP_LOCKED)", "VACUUM (SKIP_LOCKED) held",
                    "VACUUM (SKIP_LOCKED)"]
        for command in commands:
            other.query(command)
        assert [n["M"] for n in notices] == [f'skipping {command.split()[0].lower()} of "held" --- lock not available'
                                             for command in commands], notices
        assert one(other, "SELECT reltuples FROM pg_class WHERE relname = 'free'") == "1"


def a_dump_with_disabled_triggers_restores():
    """Two tables reference each other, so their rows cannot be loaded in any order."""
    with Server(PROGRAM) as server:
        connection = server.connect()
        client = ["-h", server.host, "-p", str(server.port), "-U", "postgres"]
        connection.query("CREATE TABLE hen (id int PRIMARY KEY, egg int);"
                         "CREATE TABLE egg (id int PRIMARY KEY, hen int REFERENCES hen);"
                         "INSERT INTO hen VALUES (1, 2); INSERT INTO egg VALUES (2, 1);"
                         "ALTER TABLE hen ADD FOREIGN KEY (egg) REFERENCES egg")
        dump = subprocess.run(["pg_dump", *client, "--data-only", "--disable-triggers"], capture_output=True,
                              check=True)
        connection.query("TRUNCATE hen, egg")
        subprocess.run(["psql", "-X", *client, "-v", "ON_ERROR_STOP=1"], input=dump.stdout, capture_output=True,
                       check=True)
        assert one(connection, "SELECT count(*) FROM hen JOIN egg ON egg.id = hen.egg") == "1"
        assert sqlstate(lambda: connection.query("DELETE FROM hen")) == "23503"


def a_trigger_is_switched_by_name():
    with Server(PROGRAM) as server:
        connection = server.connect()
        connection.query("CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (p int REFERENCES p)")
        name = one(connection, "SELECT tgname FROM pg_trigger WHERE tgfoid = '\"RI_FKey_check_ins\"'::regproc")
        for how, checked_in in (("DISABLE", []), ("ENABLE REPLICA", ["replica"]), ("ENABLE", ["origin"]),
                                ("ENABLE ALWAYS", ["origin", "replica"])):
            connection.query(f'ALTER TABLE c {how} TRIGGER "{name}"')
            for role in "origin", "replica":
                connection.query(f"SET session_replication_role = {role}")
                refused = sqlstate(lambda: connection.query("INSERT INTO c VALUES (1)")) == "23503"
                assert refused == (role in checked_in), (how, role)
        server.kill()
        connection = server.start().connect(options="-c session_replication_role=replica")
        assert sqlstate(lambda: connection.query("INSERT INTO c VALUES (1)")) == "23503"
        connection.query("UPDATE c SET p = 2")


tap.run(every_parameter_has_a_class, a_parameter_that_works_is_read, values_that_cannot_be_honoured_are_refused,
        a_role_is_set_at_login, skip_locked_does_not_wait, a_dump_with_disabled_triggers_restores,
        a_trigger_is_switched_by_name)
