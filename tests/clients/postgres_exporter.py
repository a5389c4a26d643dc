#!/usr/bin/python3
"""Debian's prometheus-postgres-exporter reads the server that the variables PG* name, without an error."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import types

import web
from server import free_port

PROGRAM = "prometheus-postgres-exporter"
QUERIES = """
pg_stat_statements:
  query: select sum(calls) as calls from pg_stat_statements
  metrics:
    - calls: {usage: COUNTER, description: Executions}
"""
EXPECTED = ("pg_stat_database_xact_commit", "pg_stat_bgwriter_checkpoints_timed_total", "pg_locks_count",
            "pg_stat_activity_count", "pg_database_size_bytes", "pg_settings_max_connections",
            "pg_settings_pg_stat_statements_max", "pg_stat_statements_calls")


def scrape(exporter):
    for _ in range(600):
        try:
            return web.request(exporter, "GET", "/metrics", user=None).body.decode()
        except ConnectionError:
            time.sleep(0.1)
    sys.exit("the exporter did not start")


def main():
    if shutil.which(PROGRAM) is None:
        sys.exit(f"{PROGRAM} is missing: tools/install-deps.sh test")
    exporter = types.SimpleNamespace(host="127.0.0.1", port=free_port())
    source = f"postgresql://postgres@{os.environ['PGHOST']}:{os.environ['PGPORT']}/postgres"
    with tempfile.NamedTemporaryFile("w") as queries:
        print(QUERIES, file=queries, flush=True)
        process = subprocess.Popen(
            [PROGRAM, f"--web.listen-address={exporter.host}:{exporter.port}", f"--extend.query-path={queries.name}"],
            env={**os.environ, "DATA_SOURCE_NAME": source}, stderr=subprocess.PIPE, text=True)
        try:
            text = scrape(exporter)
        finally:
            process.kill()
            log = process.communicate()[1]
    assert "\npg_up 1\n" in text and "\npg_exporter_last_scrape_error 0\n" in text, log
    assert [line for line in log.splitlines() if "level=error" in line and "config" not in line] == []
    assert [name for name in EXPECTED if not re.search(f"^{name}[ {{]", text, re.MULTILINE)] == []
    print(len(re.findall("^pg_", text, re.MULTILINE)), "series")


if __name__ == "__main__":
    main()
