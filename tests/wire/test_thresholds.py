"""Under debug_threshold_divisor small tables take the paths of large ones, and give the same answers.

    tests/wire/test_thresholds.py PROGRAM
"""
import pathlib
import re
import sys

import tap
import web
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
SCHEMA = """
create table t (id int primary key, kind int, note text);
insert into t select i, i * 7 % 11, 'note ' || i % 90 from generate_series(1, 600) i;
create table few as select * from t where id <= 60;
create table parts (like t) partition by hash (id);
create table part0 partition of parts for values with (modulus 2, remainder 0);
create table part1 partition of parts for values with (modulus 2, remainder 1);
insert into parts select * from t;
analyze"""
QUERIES = {
    "op_hashed_window": "select id, sum(id) over (partition by kind) from t",
    "group_cache": "select kind, count(*) from parts group by kind",
    "member_scan_not_kept": "select * from parts",
    "plan_first_of_each": "select distinct on (kind) kind, id from t order by kind, note, id",
    "keyed_scan_lookup": "select id, (select max(b.id) from few b where b.note = a.note) from few a",
    "loop_changes_to_sorted": "select a.id, b.id from few a join few b on b.id between a.id and a.id + 1",
    "limit_fetches_late": "select id, kind from parts order by -id limit 3",
    "runtime_top_bound": "select kind from t order by kind limit 3",
}


def path_counts() -> dict[str, float]:
    """Empty in a build without slow checks."""
    text = web.request(server, "GET", "/metrics", user=None).body.decode()
    return {name: float(n) for name, n in re.findall(r'^rustdb_code_path_runs_total{path="(\w+)"} (.*)', text, re.M)}


def small_tables_reach_the_paths() -> None:
    c = server.connect()
    c.query(SCHEMA + "; set max_parallel_workers_per_gather = 0")
    for path, query in QUERIES.items():
        before = path_counts()
        usual = c.query(f"set debug_threshold_divisor = 1; {query}")[-1].rows
        between = path_counts()
        scaled = c.query(f"set debug_threshold_divisor = 1000; {query}")[-1].rows
        assert usual and sorted(usual) == sorted(scaled), path
        assert not before or before[path] == between[path] < path_counts()[path], path


def every_listed_path_is_counted_somewhere() -> None:
    listed = (ROOT / "src/base/testing/code_paths.def").read_text()
    source = "".join(path.read_text() for path in (ROOT / "src").rglob("*.c"))
    assert set(re.findall(r"^PATH\((\w+)", listed, re.M)) == set(re.findall(r"COUNT_PATH(?:_IF)?\(\s*(\w+)", source))
    assert set(re.findall(r"^OPERATOR\((\w+)", listed, re.M)) == set(re.findall(r"OpClass op_(\w+) =", source))


def workers_search_vectors_under_the_sessions_settings() -> None:
    c = server.connect()
    c.query("""create extension vector;
        create table spot as select i as id, array[i % 37, i / 37]::vector(2) as v from generate_series(1, 1500) i;
        create index on spot using hnsw (v vector_l2_ops); analyze spot""")
    c.query("set force_parallel_mode = on; set enable_sort = off; set enable_seqscan = off")
    query = """select count(*), sum(b.id) from spot a, lateral (select id from spot order by v <-> a.v limit 1) b
        where a.id % 10 = 0"""
    before = path_counts()
    assert c.query(query)[-1].rows == c.query("select 150, 113250")[-1].rows
    for path in ("nearest_vectors", "parallel_groups_by_leader"):
        assert not before or path_counts()[path] > before[path], path


with Server(sys.argv[1]) as server:
    tap.run(small_tables_reach_the_paths, every_listed_path_is_counted_somewhere,
            workers_search_vectors_under_the_sessions_settings)
