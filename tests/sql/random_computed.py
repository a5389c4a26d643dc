#!/usr/bin/python3
"""Random statements over large computed values, on PostgreSQL 15 and on a RustDB that is sized for 256 MB.

    tools/oracle.sh tests/sql/random_computed.py PROGRAM [--seed N] [--queries N] [--use WORD] [--set NAME=VALUE ...]

A statement combines what computes a value, the sizes of the values, and their use. Together the values are larger than
the server's memory. RustDB must complete each statement that PostgreSQL completes in 100 MB, with the same rows, and
must stay within 256 MB. Speaks TAP, one test a statement.
"""
import argparse
import contextlib
import hashlib
import os
import pathlib
import random
import re
import sys
import tempfile
import time

import psycopg2

import server

CONTAINER_MB, POSTGRES_MB_MAX, SECONDS_MAX = 256, 100, 180
SCHEMA = """
drop schema if exists large cascade; create schema large; set search_path = large;
create table t (id int primary key, k int, size int);
create table piece (id int primary key, body text);
insert into piece select i, repeat(md5(i::text), 32) from generate_series(1, 9000) i;
create table sink (id int primary key, v text);
create table parts (id int, v text) partition by hash (id);
create table parts0 partition of parts for values with (modulus 2, remainder 0);
create table parts1 partition of parts for values with (modulus 2, remainder 1);
create function by_plpgsql(id int, size int) returns text language plpgsql stable
  as $$ begin return repeat(md5(id::text), size * 32); end $$;
create function by_volatile(id int, size int) returns text language plpgsql
  as $$ begin return repeat(md5(id::text), size * 32); end $$;
create function by_sql(key int, size int) returns text language sql stable
  as $$ select key || string_agg(body, '' order by id) from piece where id <= size $$;
create function twice(v text) returns setof text language plpgsql as $$ begin return next v; return next 'x'; end $$;
create function size_of(v text) returns int language plpgsql as $$ begin return octet_length(v); end $$"""

# The number of rows of t, and the kilobytes of each row's value.
SIZES = [(3000, "80"), (240, "1000"), (36, "6000"), (9000, "case when i > 7800 then 200 else 1 end"),
         (4000, "case when i % 50 = 0 then 3000 else 1 end"), (2200, "i / 10")]
VALUES = [
    "repeat(md5(t.id::text), t.size * 32)", "rpad(t.id::text, t.size * 1024, 'xy')", "by_plpgsql(t.id, t.size)",
    "by_volatile(t.id, t.size)", "by_sql(t.id, t.size)",
    "(select t.id || string_agg(p.body, '' order by p.id) from piece p where p.id <= t.size)",
    "(select json_agg(p order by p.id) from piece p where p.id between t.k and t.k + t.size)::text",
    "array(select p.body from piece p where p.id between t.k and t.k + t.size order by p.id)::text",
    "array_fill(repeat(md5(t.id::text), 32), array[t.size])::text",
    "jsonb_build_object('id', t.id, 'v', repeat('ab', t.size * 512))::text",
    "row(t.id, repeat('ab', t.size * 512))::text", "convert_from(repeat(t.k || 'a', t.size * 512)::bytea, 'utf8')",
    "case when t.id % 7 = 0 then null when random() < 2 then repeat(t.k || 'b', t.size * 512) end",
    "coalesce(nullif(t.id::text, t.id::text), by_plpgsql(t.id, t.size)) || (random() * 0)::int",
]
# {v} is the value of a row of t, and {rows} is t with that value as its column v.
USES = {
    "select": "select id, {v} from t",
    "digest": "select id, md5({v}) from t",
    "filter": "select id from t where octet_length({v}) % 3 = 0",
    "filter_or": "select id from t where k = 0 or (k < 9 and {v} like '%b_')",
    "argument": "select id, size_of({v}) from t",
    "sum": "select sum(octet_length({v})), count(*) from t",
    "max": "select k, md5(max({v})) from t group by k",
    "count_distinct": "select count(distinct {v}) from t",
    "group_by": "select md5(v), count(*) from {rows} group by v",
    "group_by_value": "select count(*) from t group by {v}",
    "distinct": "select md5(v) from (select distinct v from {rows}) d",
    "union": "select md5(v) from (select v from {rows} union select 'x') u",
    "sort_by": "select md5(string_agg(id::text, ',')) from (select id from t order by {v}, id) s",
    "sort_with": "select id, md5(v) from (select * from {rows} order by k, id offset 0) s",
    "top": "select id, md5(v) from (select * from {rows} order by v desc, id limit 3) s",
    "materialized": "with m as materialized (select * from {rows}) select id, md5(v) from m "
                    "union all select count(*), '' from m",
    "join_build": "select p.id, md5(r.v) from piece p join {rows} on r.id = p.id + 1",
    "join_key": "select count(*) from t join piece p on p.body = {v}",
    "join_condition": "select count(*) from t join piece p on p.id = t.k and octet_length({v}) > p.id",
    "lateral": "select t.id, md5(l.v) from t, lateral (select {v} v offset 0) l",
    "in": "select count(*) from t where {v} in (select body from piece)",
    "in_large": "select count(*) from piece where id < 9 and body not in (select coalesce({v}, '') from t)",
    "window": "select id, md5(lag({v}) over (order by id)) from t",
    "window_whole": "select id, count({v}) over (partition by k) from t",
    "window_with": "select row_number() over (order by k, id), md5(v) from {rows}",
    "set_argument": "select id, md5(twice({v})) from t",
    "set_lateral": "select id, md5(x) from t, twice({v}) x",
    "set_beside": "select id, generate_series(1, 1), md5({v}) from t",
    "set_result": "create function all_rows() returns setof text language plpgsql as $f$ begin "
                  "return query select {v} from t; end $f$; select md5(v) from all_rows() v",
    "loop": "do $d$ declare r record; begin for r in select id, {v} v from t loop "
            "insert into sink values (r.id, md5(r.v)); end loop; end $d$; table sink",
    "insert": "insert into sink select id, {v} from t; select id, md5(v) from sink",
    "insert_parts": "insert into parts select id, {v} from t; select id, md5(v) from parts",
    "update": "insert into sink select id from t; update sink set v = {v} from t where t.id = sink.id; "
              "select id, md5(v) from sink",
    "upsert": "insert into sink select id from t where k = 1; insert into sink select id, {v} from t "
              "on conflict (id) do update set v = excluded.v; select id, md5(v) from sink",
    "merge": "insert into sink select id from t where k = 1; merge into sink using t on t.id = sink.id "
             "when matched then update set v = {v} when not matched then insert values (t.id, {v}); "
             "select id, md5(v) from sink",
    "returning": "with u as (update t set k = k returning id, {v} v) select id, md5(v) from u",
    "create": "create table made as select id, {v} v from t; select id, md5(v) from made",
    "cursor": "declare c scroll cursor for select {v} from t; move forward all in c; select 1",
    # One value is repeated for each row.
    "repeat_cross": "select p.id, substr(m.v, p.id, 9) from piece p, {one} where p.id < 3000",
    "repeat_hash": "select p.id, substr(m.v || p.id, 3, 9) from piece p join {one} on m.k = p.id % 30",
    "repeat_sorted": "select id, md5(v) from (select p.id, m.v from piece p, {one} where p.id * m.size < 240000 "
                     "order by p.body offset 0) s",
    "repeat_subquery": "select (select substr(m.v, q.id, 9) from piece q where q.id = p.id) from piece p, {one}",
    "repeat_set": "select substr(v, g, 9) from (select v, generate_series(1, 3000) g from {one} offset 0) s",
    "repeat_window": "select md5(string_agg(body, '') over (order by id)) from piece where id < 800",
}
SETTINGS = ["enable_hashjoin = off", "enable_nestloop = off", "enable_hashagg = off", "enable_sort = off",
            "force_parallel_mode = on", "work_mem = '4MB'"]


class Digest:
    """A file for COPY whose digest does not depend on the order of the rows."""

    def __init__(self):
        self.rows, self.total = 0, 0

    def write(self, row):
        self.rows += 1
        self.total += int.from_bytes(hashlib.md5(row).digest(), "big")


def peak_mb(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10


def run(address, prelude, text, pid=None):
    """Returns the digest of the last statement's rows or the error, the peak of the process, and the seconds."""
    with contextlib.closing(psycopg2.connect(dbname="postgres", sslmode="disable", **address)) as connection:
        cursor, digest, start = connection.cursor(), Digest(), time.monotonic()
        before, _, last = text.rpartition("; ")
        try:
            cursor.execute(f"set search_path = large; set statement_timeout = '{SECONDS_MAX}s'; {prelude}; {before}")
            cursor.copy_expert(f"copy ({last}) to stdout", digest)
            answer = digest.rows, digest.total
        except psycopg2.Error as error:
            answer = f"{error.pgcode} {error.diag.message_primary}"
        return answer, peak_mb(pid or connection.get_backend_pid()), time.monotonic() - start


def draw(rng, uses):
    use, (count, size), value = rng.choice(uses), rng.choice(SIZES), rng.choice(VALUES)
    prelude = [f"insert into t select i, 1 + i % 10, {size} from generate_series(1, {count}) i",
               *["analyze t"] * rng.randrange(2), *(f"set {s}" for s in rng.sample(SETTINGS, rng.randrange(3)))]
    one = f"(select k, size, {value} v from (select * from t order by size desc, id limit 1) t offset 0) m"
    rows = f"(select id, k, {value} v from t offset 0) r"
    return use, "; ".join(prelude), USES[use].format(v=value, rows=rows, one=one)


@contextlib.contextmanager
def small_server(program, settings):
    with tempfile.TemporaryDirectory() as root:
        for name, text in {"proc/meminfo": "MemTotal: 67108864 kB\nMemAvailable: 60000000 kB",
                           "proc/self/cgroup": "0::/db", "cg/db/memory.max": CONTAINER_MB << 20,
                           "proc/self/mountinfo": "30 20 0:26 / /cg rw - cgroup2 cgroup2 rw"}.items():
            pathlib.Path(root, name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path(root, name).write_text(f"{text}\n", encoding="ascii")
        words = (word for setting in [f"debug_machine_root={root}", *settings] for word in ("--set", setting))
        with server.Server(program, *words) as s:
            yield s


def create_schema(address):
    with contextlib.closing(psycopg2.connect(dbname="postgres", sslmode="disable", **address)) as connection:
        connection.cursor().execute(f"{SCHEMA}; analyze piece")
        connection.commit()


def passes(number, use, prelude, text, postgres, options):
    limits = "set jit = off; set statement_timeout = '15s'"
    expected, postgres_mb, postgres_seconds = run(postgres, f"{limits}; {prelude}", text)
    if isinstance(expected, str) or postgres_mb > POSTGRES_MB_MAX:
        reason = expected if isinstance(expected, str) else f"{postgres_mb} MB"
        print(f"ok {number} - {use}: not judged, PostgreSQL has {reason}", flush=True)
        return True
    with small_server(options.program, options.set) as s:
        address = {"host": s.host, "port": s.port, "user": "postgres"}
        create_schema(address)
        answer, rustdb_mb, seconds = run(address, prelude, text, s.process.pid)
        is_sanitized = "asan" in pathlib.Path(f"/proc/{s.process.pid}/maps").read_text(encoding="utf-8")
    is_ok = answer == expected and (rustdb_mb <= CONTAINER_MB or is_sanitized)
    print(f"{'ok' if is_ok else 'not ok'} {number} - {use}: {rustdb_mb} MB and {seconds:.1f} s, "
          f"PostgreSQL {postgres_mb} MB and {postgres_seconds:.1f} s", flush=True)
    if not is_ok or seconds > 3 * postgres_seconds + 1:
        print(f"# {prelude}; {text}")
    if answer != expected:
        print(f"# {answer if isinstance(answer, str) else 'The rows differ.'}")
    return is_ok


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=10)
    parser.add_argument("--use", action="append", choices=USES, help="only these uses of the values")
    parser.add_argument("--set", action="append", default=[])
    options = parser.parse_args()
    if "PGHOST" not in os.environ:
        print("1..0 # SKIP no PostgreSQL: run under tools/oracle.sh")
        return 0
    print(f"1..{options.queries}")
    postgres = {"host": os.environ["PGHOST"], "port": os.environ["PGPORT"], "user": os.environ["PGUSER"]}
    create_schema(postgres)
    rng, uses = random.Random(options.seed), options.use or list(USES)
    rng.shuffle(uses)
    results = [passes(i + 1, *draw(rng, [uses[i % len(uses)]]), postgres, options) for i in range(options.queries)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
