"""check_postgres gives a verdict for each of its actions that needs only a connection to one server."""
import os
import re
import subprocess

from sessions import blocked_session, connect, sql_of_manual

ACTIONS = [
    "archive_ready", "archive_ready --lsfunc=ready_files", "autovac_freeze", "backends",
    "backends --warning=2 --critical=50", "bloat", "commitratio --warning=1%", "connection",
    "custom_query --query=select(3)result --warning=2", "database_size --warning=1TB", "database_size --warning=1kB",
    "dbstats", "disabled_triggers", "disk_space --warning=100% --critical=100%", "hitratio --warning=1%",
    "index_size --warning=1GB", "indexes_size --warning=1GB", "relation_size --warning=1GB",
    "table_size --warning=1kB --include=item", "total_relation_size --warning=1GB", "last_analyze --include=item",
    "last_vacuum --include=item", "last_autoanalyze --include=locked", "last_autovacuum --include=locked", "locks",
    "locks --critical=waiting=1", "prepared_txns", "query_runtime --queryname=every_item --warning=1000",
    "query_time --warning=1000", "replication_slots --warning=1GB", "sequence",
    "settings_checksum --warning=0123456789abcdef0123456789abcdef", "timesync --warning=600 --critical=900",
    "txn_idle --warning=1000", "txn_idle --warning=+1", "txn_time --warning=1000", "txn_wraparound",
    "version --warning=15", "wal_files --warning=1000", "wal_files --warning=1 --critical=1000",
]
WHILE_BLOCKED = ("backends", "locks", "query_time", "txn_idle", "txn_time")


def check(action):
    name, *options = action.split(" ")
    done = subprocess.run(["check_postgres", "--no-check_postgresrc", f"--action={name}", "-H", os.environ["PGHOST"],
                           "-p", os.environ["PGPORT"], "-u", "postgres", "--dbname=postgres", *options],
                          text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    verdict = re.match(r"POSTGRES_\w+ (\w+):", done.stdout)
    problem = re.search(r"ERROR:.*|\?", done.stdout)
    print(f"{action}: {done.returncode}", verdict[1] if verdict else "", problem[0] if problem else "")


with connect() as admin:
    admin.execute("create table item (id serial primary key, note text); create table locked (id int);"
                  "insert into item (note) select 'note' from generate_series(1, 1000);"
                  "create view every_item as select * from item;"
                  "create sequence nearly_used maxvalue 100 start 99; select nextval('nearly_used')")
    admin.execute("create table filler as select repeat(md5(i::text), 30) from generate_series(1, 40000) i")
    admin.execute(sql_of_manual("Counting WAL files"))
    admin.execute("vacuum analyze item")
    admin.execute("select pg_stat_force_next_flush()")
    for line in ACTIONS:
        if not line.startswith(WHILE_BLOCKED):
            check(line)
    with blocked_session(admin, "locked"):
        for line in ACTIONS:
            if line.startswith(WHILE_BLOCKED):
                check(line)
