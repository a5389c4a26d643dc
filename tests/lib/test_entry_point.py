"""The container's entry point, outside a container: as a plain user, with folders and ports of the test's own.

    tests/lib/test_entry_point.py PROGRAM
"""
import contextlib
import gzip
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

import tap
from answers import wait_until
from server import free_port

ROOT = pathlib.Path(__file__).resolve().parents[2]
READY = "database system is ready to accept connections"
PLAIN_USER = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}
TOP = tempfile.TemporaryDirectory(prefix="rustdb-test-")
BIN = pathlib.Path(TOP.name)  # That user may be unable to enter the checkout.
BIN.chmod(0o755)
for source in *(ROOT / "packages/image").glob("*.sh"), *pathlib.Path(sys.argv[1]).parent.glob("rustdb-raft.so"):
    shutil.copy(source, BIN)
shutil.copy(sys.argv[1], BIN / "rustdb")


class Container:
    def __init__(self, **variables):
        self.folder, self.port = pathlib.Path(tempfile.mkdtemp(dir=BIN)), str(free_port())
        self.folder.chmod(0o777)
        self.data, self.scripts, self.log = self.folder / "data", self.folder / "scripts", self.folder / "log"
        self.scripts.mkdir()
        self.environment = {"PATH": f"{BIN}:/usr/bin:/bin", "PGDATA": self.data, "PGPORT": self.port,
                            "HOME": self.folder, "RUSTDB_RUN_DIR": self.folder, "RUSTDB_INIT_DIR": self.scripts,
                            **variables}

    def run(self, *command, **variables):
        return subprocess.run(command, env=self.environment | variables, cwd=self.folder, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=200, **PLAIN_USER)

    def refusal(self, *arguments, **variables):
        done = self.run("docker-entrypoint.sh", "-h", "127.0.0.1", *arguments, **variables)
        assert done.returncode != 0, done.stdout
        return done.stdout

    @contextlib.contextmanager
    def running(self, *arguments):
        with self.log.open("w") as log, subprocess.Popen(
                ["docker-entrypoint.sh", "postgres", "-h", "127.0.0.1", *arguments], env=self.environment,
                cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **PLAIN_USER) as process:
            try:
                deadline = time.monotonic() + 200
                while self.run("rustdb-health.sh").returncode != 0:
                    assert process.poll() is None and time.monotonic() < deadline, self.log.read_text()
                    time.sleep(0.2)
                yield
            finally:
                process.terminate()
            assert process.wait(100) == 0 and "stopped" in self.log.read_text()

    def ask(self, sql, user="postgres", database="postgres", **variables):
        return self.run("psql", "-XAtw", "-h", "127.0.0.1", "-U", user, "-c", sql, PGDATABASE=database,
                        **variables).stdout.strip()


def the_first_start_follows_variables_and_scripts_and_later_ones_do_not():
    user, database, password = "o'hara \"x\"", "my shop; --", "p$a ss'\\"
    c = Container(POSTGRES_USER=user, POSTGRES_DB=database, TZ="Europe/Oslo",
                  POSTGRES_INITDB_ARGS="--data-checksums -E UTF8 --auth-host=md5")
    (c.folder / "secret").write_text(password + "\n")
    c.environment["POSTGRES_PASSWORD_FILE"] = c.folder / "secret"
    (c.scripts / "1.sql").write_text("create table t(n serial, s text); insert into t(s) values ('B')")
    (c.scripts / "2.sql.gz").write_bytes(gzip.compress(b"insert into t(s) values ('a')"))
    (c.scripts / "3.sh").write_text("""cd /; docker_process_sql -c "insert into t(s) values ('c')"
                                       rustdb-health.sh && exit 1; pg_isready -h 127.0.0.1 && exit 1; true""")
    (c.scripts / "4.sh").write_text("""#!/bin/sh\npsql -d "$POSTGRES_DB" -c "insert into t(s) values ('D')" """)
    (c.scripts / "4.sh").chmod(0o755)
    (c.scripts / "README").write_text("no script")
    query = "select string_agg(s, '' order by n), string_agg(s, '' order by s), current_setting('work_mem') from t"
    for lines, arguments, work_mem in (2, ["-c", "work_mem=7MB"], "7MB"), (1, ["--work-mem=9MB", "-N", "33"], "9MB"):
        with c.running(*arguments):
            assert c.ask(query, user, database, PGPASSWORD=password) == f"BacD|aBcD|{work_mem}"
            assert c.ask("show timezone", user, PGPASSWORD=password) == "Europe/Oslo"
            assert "authentication failed" in c.ask(query, user, database, PGPASSWORD="wrong")
        assert c.log.read_text().count(READY) == lines and password not in c.log.read_text()
        del c.environment["POSTGRES_PASSWORD_FILE" if lines == 2 else "TZ"]
    assert (c.data / "pg_hba.conf").read_text().endswith("host all all all scram-sha-256\n")


def scripts_locales_and_zones_work_as_in_the_image_of_postgres():
    c = Container(POSTGRES_PASSWORD="x", TZ="Asia/Tokyo",
                  POSTGRES_INITDB_ARGS="--lc-collate=C --lc-ctype=de_DE.UTF-8 --locale=sv_SE.UTF-8")
    (c.folder / "secret").write_text("hush")
    c.environment["APP_PASSWORD_FILE"] = c.folder / "secret"
    (c.scripts / "1.sh").write_text("""set -u; file_env APP_PASSWORD; file_env APP_USER app; file_env ABSENT
        "${psql[@]}" <<<"create user $APP_USER password '$APP_PASSWORD'"
        sed -i '1i host all app all md5' "$PGDATA/pg_hba.conf" """)
    with c.running():
        assert c.ask("select 'Z' < 'a', upper(chr(228)) = chr(196)", "app", PGPASSWORD="hush") == "t|t"
        assert "authentication failed" in c.ask("select 1", "app", PGPASSWORD="wrong")
    c.environment["TZ"] = "Africa/Lagos"
    with c.running():
        assert c.ask("show timezone") == "Africa/Lagos"
        c.ask("alter system set timezone = 'America/Lima'")
    with c.running():
        assert c.ask("show timezone") == "America/Lima"


def what_cannot_work_is_refused_and_leaves_the_volume_usable():
    c = Container()
    assert "Set POSTGRES_PASSWORD" in c.refusal()
    c.environment["POSTGRES_PASSWORD"] = "x"
    assert "both POSTGRES_PASSWORD and" in c.refusal(POSTGRES_PASSWORD_FILE="/dev/null")
    assert "cannot be read" in c.refusal(POSTGRES_USER_FILE="/nonexistent")
    assert "line break" in c.refusal(POSTGRES_PASSWORD="a\nb")
    assert '"ident" is not supported' in c.refusal(POSTGRES_HOST_AUTH_METHOD="ident")
    assert "must be UTF8" in c.refusal(POSTGRES_INITDB_ARGS="--encoding=LATIN1")
    assert "needs a value" in c.refusal(POSTGRES_INITDB_ARGS="--locale")
    assert "postgresql.conf" in c.refusal("-c", "config_file=/etc/postgresql.conf")
    assert "no_such_setting" in c.refusal("-c", "no_such_setting=1")
    assert "needs RUSTDB_CLUSTER" in c.refusal(RUSTDB_JOIN="127.0.0.1:1"), list(c.data.iterdir())
    assert "is reserved" in c.refusal(POSTGRES_USER="pg_ada")
    with c.running():
        assert c.ask("select current_user") == "postgres"
    assert c.run("docker-entrypoint.sh", "echo", "a  b").stdout == "a  b\n"


def a_volume_of_postgres_is_refused():
    for version in "data/PG_VERSION", "data/pgdata/PG_VERSION", "18/docker/PG_VERSION":
        c = Container(POSTGRES_PASSWORD="x")
        (c.folder / version).parent.mkdir(parents=True)
        (c.folder / version).write_text("15\n")
        before = sorted(c.folder.rglob("*"))
        refusal = c.refusal()
        assert "PostgreSQL's files" in refusal and "CONTAINER.md" in refusal, refusal
        assert sorted(c.folder.rglob("*")) == before


def a_failed_script_is_not_forgotten():
    c = Container(POSTGRES_HOST_AUTH_METHOD="trust")
    (c.scripts / "1.sql").write_text("create table t(); select 1 / 0; create table u()")
    assert "division by zero" in c.refusal()
    assert "did not finish" in c.refusal()
    (c.data / "rustdb.unfinished").unlink()
    with c.running():
        assert c.ask("select to_regclass('t'), to_regclass('u')") == "t|"
    assert (c.data / "pg_hba.conf").read_text().endswith("host all all all trust\n")


def a_node_joins_by_its_variables():
    first = Container(POSTGRES_PASSWORD="x", RUSTDB_CLUSTER=f"127.0.0.1:{free_port()}")
    second = Container(POSTGRES_PASSWORD="x", RUSTDB_CLUSTER=f"127.0.0.1:{free_port()}",
                       RUSTDB_JOIN=f"127.0.0.1:{first.port}")
    (first.scripts / "1.sql").write_text("create table t as select 7")
    with first.running():
        assert "not confirmed" in first.ask("insert into t values (8)")  # it might have lost its volume
        with second.running():
            assert second.ask("select *, (select count(*) from rustdb_nodes) from t") == "7|2"
            edited = first.run("sed", "-i", "1i host all ann all reject", first.data / "pg_hba.conf")
            assert edited.returncode == 0 and first.ask("select pg_reload_conf()") == "t"
            wait_until(lambda: "rejects" in second.ask("", "ann", PGOPTIONS="-ccluster_route=local"), "the rule")


def a_proxy_needs_the_password():
    def over_http(login):
        return c.run("curl", "-s", "--noproxy", "*", "-u", login, "-d", "select 6 * 7",
                     f"127.0.0.1:{c.port}/query").stdout

    c = Container(POSTGRES_PASSWORD="x")
    for _ in range(2):
        with c.running():
            assert c.ask("select 1") == "1" and "28P01" in over_http("postgres:") and "42" in over_http("postgres:x")
            if PLAIN_USER:
                other = subprocess.run(["psql", "-Xw", "-h", "127.0.0.1", "-p", c.port, "-U", "postgres", "-c", ""],
                                       capture_output=True, text=True, user=1, cwd="/", env={"PATH": "/usr/bin"})
                assert "no password supplied" in other.stderr, other.stderr
        (c.data / "pg_hba.conf").write_text(  # as the image of release 0.6 has written it
            "local all all trust\nhost all all 127.0.0.1/32 trust\nhost all all all scram-sha-256\n")


def a_backup_keeps_the_host_rules():
    c, restored = Container(POSTGRES_PASSWORD="x"), Container()
    (c.scripts / "1.sh").write_text("""sed -i '1i host all ann all reject' "$PGDATA/pg_hba.conf" """)
    with c.running():
        done = c.run("pg_basebackup", "-h", c.folder, "-U", "postgres", "-c", "fast", "-D", restored.data)
        assert done.returncode == 0, done.stdout
    with restored.running():
        assert "rejects" in restored.ask("select 1", "ann")


with TOP:
    tap.run(the_first_start_follows_variables_and_scripts_and_later_ones_do_not,
            scripts_locales_and_zones_work_as_in_the_image_of_postgres,
            what_cannot_work_is_refused_and_leaves_the_volume_usable, a_volume_of_postgres_is_refused,
            a_failed_script_is_not_forgotten, a_node_joins_by_its_variables, a_proxy_needs_the_password,
            a_backup_keeps_the_host_rules)
