#!/usr/bin/python3
"""Many short statements: kept operators remember nothing of their last run, and batches of replies reach their clients.

    tests/wire/test_repeated.py PROGRAM
"""
import random
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

import tap
from pgwire import Connection, PgError
from server import Server

TABLES = """
create table t (k int primary key, v int, s text);
create table p (k int primary key, v int) partition by hash (k);
create table p0 partition of p for values with (modulus 2, remainder 0);
create table p1 partition of p for values with (modulus 2, remainder 1);
create table fired (n serial, what text);
create function note() returns trigger language plpgsql as $$
    begin insert into fired (what) values (tg_level || tg_op || coalesce(new::text, '')); return new; end $$;
create trigger each_row before insert or update on t for each row execute function note();
create trigger whole after insert or update or delete on t execute function note();
create function above(int) returns setof t language plpgsql as $$
    begin return query select * from t where k > $1 order by k; end $$;
"""
STATEMENTS = [
    "insert into t values ($1, $2, repeat('ab', $2 * 50)) on conflict (k) do update set v = t.v + $2, s = excluded.s "
    "where t.v % 3 <> $2 % 3 returning *, $2",
    "insert into t select k, nullif($2, 0) from unnest(array[$1, $2]) k on conflict do nothing returning *",
    "insert into t values ($1, 1), ($2, 2) on conflict (k) do update set v = (select count(*) from t) returning v",
    "insert into p values ($1, (select sum(v) from t)) on conflict (k) do update set v = (select $2) returning *",
    "with gone as (delete from t where k = (select min(k) from t where k > $1) returning *) select max(s) from gone",
    "with unread as (update t set v = $2 where k = $1) select v from t where k = $1",
    "with job as (select k from t where k > $1 order by k limit 1 for update skip locked) "
    "delete from t using job where t.k = job.k returning t.*",
    "with w as (select * from t where k < $1) select k from w union all select v from w where k > $2 order by 1",
    "with w as materialized (select k from t order by k) select * from w limit $1",
    "select k, (select max(s) from t b where b.k < a.k % 3 + $1) from t a order by 1",
    "select g, (select sum(v) from t where k % 2 = g % 2) from generate_series($1, 40) g",
    "select k from t where v > (select avg(v) from t) order by 1",
    "select k from p where k = (select max(k) from t where k < $1) for update",
    "select exists (select from t where k = $1), array(select k from t where k < $2 order by 1)",
    "select $1 > all (select v from t where k < $2), ($1, $2) < (select k, v from t where k = $1)",
    "select k, k in (select v from t where k > $1) from t order by 1",
    "select case when $1 > 5 then (select s from t where k >= $2 + 5) else 'a text that is not inline' end",
    "select (with w as materialized (select a.k + $1 x) select x from w) from t a order by 1",
    "select * from above($1) with ordinality limit $2",
    "select * from rows from (generate_series(1, $1), above($2), abs($2))",
    "select count(*), md5(string_agg(what, '' order by n)) from fired",
]


def answer(c, text):
    try:
        result = c.query(text)[-1]
        return result.rows, result.tag
    except PgError as e:
        return e.sqlstate


def kept_operators_answer_like_new_ones():
    kept, new = SERVER.connect(), SERVER.connect()
    for c, schema in (kept, "kept"), (new, "anew"):
        c.query(f"create schema {schema}; set search_path = {schema}; set synchronous_commit = off;"
                f"set plan_cache_mode = force_generic_plan; {TABLES}")
    for i, text in enumerate(STATEMENTS):
        kept.query(f"prepare s{i} (int, int) as {text}")
    draw, succeeded = random.Random(1), set()
    for _ in range(30):
        for i, text in enumerate(STATEMENTS):
            new.query(f"deallocate all; prepare s{i} (int, int) as {text}")
            call = f"execute s{i} ({draw.randrange(12)}, {draw.randrange(12)})"
            got, expected = answer(kept, call), answer(new, call)
            assert got == expected, (text, call, got, expected)
            if not isinstance(got, str):
                succeeded.add(i)
    assert len(succeeded) == len(STATEMENTS), succeeded


def rows_that_others_have_changed_are_looked_at_anew():
    clients, runs = 4, 60
    main = SERVER.connect()
    main.query("create table hot (k int primary key, v int); insert into hot values (0, 0), (1, 0), (2, 0)")

    def work(_):
        c = SERVER.connect()
        c.query("prepare s0 (int) as update hot set v = v + (select $1) where k = 0;"
                "prepare s1 (int) as insert into hot values (1, 0) on conflict (k) do update set v = hot.v + $1;"
                "prepare s2 (int) as with w as (select v + $1 v from hot where k = 2 for update) "
                "update hot set v = (select v from w) where k = 2")
        for statement in range(3):
            for n in range(runs):
                c.query(f"begin; execute s{statement} ({n})")
                c.query("commit")

    with ThreadPoolExecutor(clients) as pool:
        list(pool.map(work, range(clients)))
    sums = [int(row[0]) for row in main.query("select v from hot")[-1].rows]
    assert sums == [clients * sum(range(runs))] * 3, sums


def ask_all_at_once(port):
    """Short and long requests and replies, pipelines, commits, and clients that leave without their answer."""
    clients = [Connection(port=port, timeout=120) for _ in range(24)]
    clients[0].query("create table t (n int)")
    draw = random.Random(2)
    for turn in range(12):
        texts = [[f"{i}-{turn}-{k}" * draw.choice([1, 1, 1, 600, 5000]) for k in range(draw.choice([1, 1, 1, 3]))]
                 for i in range(len(clients))]
        for c, own in zip(clients, texts):
            for text in own:
                c.send_query(f"{draw.choice(['select', 'insert into t values (1) returning'])} '{text}'")
        clients.pop().drop()
        for c, own in zip(clients, texts):
            assert [c.read_results()[0].rows[0][0].decode() for _ in own] == own
    for c in clients:
        c.close()


def traced(*injection, io_uring="on"):
    """Each wait for events begins late, so that it finds several."""
    with tempfile.NamedTemporaryFile("r") as trace:
        with subprocess.Popen(["strace", "-f", "--seccomp-bpf", "-o", trace.name, "-e", "trace=/io_uring|epoll_p?wait",
                               "-e", "inject=/epoll_p?wait:delay_enter=3000", *injection, sys.argv[1], "serve",
                               "--temporary", "--port", "0", "--until-eof", "--set", f"io_uring={io_uring}"],
                              stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            ready = next(line for line in process.stderr if "ready for connections" in line)
            ask_all_at_once(int(re.search(r"port (\d+)", ready)[1]))
            _, log = process.communicate()
            assert process.returncode == 0, log
        return trace.read()


def batches_are_answered_with_and_without_io_uring():
    ask_all_at_once(SERVER.port)
    if shutil.which("strace") is None or subprocess.run(["strace", "true"], capture_output=True).returncode != 0:
        raise tap.Skip("strace is missing, or tracing is not allowed")
    assert "io_uring" not in traced(io_uring="off")
    traced("-e", "inject=io_uring_setup:error=EPERM")
    for first_refused in 3, 4:
        trace = traced("-e", f"inject=io_uring_enter:error=ENOMEM:when={first_refused}+")
        if re.search(r"io_uring_setup.* = \d+$", trace, re.M):
            assert re.search(r"io_uring_enter.* = \d+$", trace, re.M), trace


with Server(sys.argv[1]) as SERVER:
    tap.run(kept_operators_answer_like_new_ones, rows_that_others_have_changed_are_looked_at_anew,
            batches_are_answered_with_and_without_io_uring)
