"""pgBadger reads the log of one workload in each of PostgreSQL's formats."""
import contextlib
import json
import pathlib
import subprocess
import tempfile

import psycopg
from sessions import blocked_session, connect, value, wait_until

PREFIX = "%m [%p]: [%l-1] user=%u,db=%d,app=%a,client=%h "
SETTINGS = {"log_line_prefix": PREFIX, "log_connections": "on", "log_disconnections": "on", "log_lock_waits": "on",
            "log_temp_files": "0", "deadlock_timeout": "10ms", "log_filename": "workload.log"}
FORMATS = {"stderr": "stderr", "csvlog": "csv", "jsonlog": "jsonlog"}


def log_of(admin, destination):
    name = value(admin, f"select pg_current_logfile('{destination}')")
    return pathlib.Path(value(admin, "show data_directory"), name)


def work(admin):
    with connect(user="shop", dbname="postgres", application_name="till") as c:
        for i in range(20):
            c.execute(f"insert into item values ({i}, 'a \"b\", c')")
            c.execute(f"select note\n  from item\n where id = {i}")
        c.execute("update item set note = 'x' where id < 5")
        c.execute("delete from item where id = 19")
        for wrong in "insert into item values (1)", "select 1 / 0", "select * from missing":
            with contextlib.suppress(psycopg.Error):
                c.execute(wrong)
        c.execute("set work_mem = '64kB'")
        c.execute("select md5(i::text) from generate_series(1, 200000) i order by 1 offset 199999")
    with contextlib.suppress(psycopg.Error):
        connect(user="shop", dbname="nowhere")
    with blocked_session(admin, "item"):
        wait_until(lambda: "still waiting" in log_of(admin, "stderr").read_text(encoding="utf-8"))
    admin.execute("checkpoint")
    for destination in FORMATS:
        wait_until(lambda d=destination: "checkpoint complete" in log_of(admin, d).read_text(encoding="utf-8")
                   and log_of(admin, d).read_text(encoding="utf-8").count("disconnection: ") >= 3)


def report(path, *options):
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.run(["pgbadger", "--quiet", "--pid-dir", scratch, "-x", "json", "-o", f"{scratch}/report.json",
                        *options, path], check=True)
        return json.loads(pathlib.Path(scratch, "report.json").read_text(encoding="utf-8"))


def show(label, r):
    def part(name):
        return r[name].get("postgres", {})
    for query, facts in sorted(part("normalyzed_info").items()):
        if "count" in facts and "waiting" not in query:
            print(label, "query:", facts["count"], " ".join(query.split()))
    for error, facts in sorted(part("error_info").items()):
        if not error.startswith("LOG"):
            print(label, "error:", facts["count"], error)
    print(label, "connections of shop:", part("connection_info")["user"]["shop"] > 0)
    print(label, "sessions of shop:", part("session_info")["user"]["shop"]["count"])
    print(label, "lock waits:", {mode: facts["count"] for mode, facts in part("lock_info").items()})
    print(label, "temporary files:", part("tempfile_info")["count"] > 0, part("tempfile_info")["size"] > 10**6)
    print(label, "checkpoint:", r["checkpoint_info"]["wbuffer"] > 0, sorted(r["checkpoint_info"]))


with connect() as session:
    session.execute("create user shop; create table item (id int primary key, note text); grant all on item to shop;"
                    "alter user shop set log_min_duration_statement = 0")
    for name, setting in SETTINGS.items():
        session.execute(f"alter system set {name} = '{setting}'")
    session.execute("select pg_reload_conf()")
    wait_until(lambda: value(session, "select pg_current_logfile('jsonlog')") == "log/workload.json")
    work(session)
    show("detected", report(log_of(session, "stderr")))
    for name, word in FORMATS.items():
        show(name, report(log_of(session, name), "-f", word, *(["--prefix", PREFIX] if name == "stderr" else [])))
