"""The extension amcheck on sound relations. test_damage.py plants damage for it.

    tests/wire/test_amcheck.py PROGRAM
"""
import concurrent.futures
import json
import sys

import server
import tap
from answers import cells
from streams import refusal


def check(table: str) -> None:
    assert cells(root, f"select bt_index_check(indexrelid, true) from pg_index where indrelid = '{table}'::regclass")
    assert not cells(root, f"select * from verify_heapam('{table}', check_toast => true)")


def writers_cause_no_findings() -> None:
    fill = """insert into t select i, i % 7, repeat(md5(i::text), case i % 50 when 0 then 900 else 1 end)
              from generate_series(1, 600) i on conflict do nothing"""
    root.query(f"""create table t (gone int, id int primary key, n int, body text); alter table t drop gone;
                   alter table t alter body set storage external; create index on t (n) include (id);
                   create index on t (md5(body) desc) where n > 2; {fill}""")

    def write() -> None:
        c = ours.connect()
        for sql in 5 * ["update t set n = n + 1, body = body || 'x'", "delete from t where id > 40", "vacuum t",
                        f"begin; {fill}; rollback", fill, "vacuum freeze t"]:
            c.query(sql)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        while not writer.done():
            check("t")
        writer.result()
    check("t")
    check("pg_class")


def repeated_keys_cost_no_more_pages_than_distinct_ones() -> None:
    root.query("""create table job as select i as id, i % 2 as state, null::int as owner
                  from generate_series(1, 12000) i;
                  create index by_id on job (id); create index by_state on job (state);
                  create index by_owner on job (owner)""")

    def pages(index: str) -> int:
        (plan,) = root.query(f"explain (analyze, buffers, format json) select bt_index_check('{index}', true)")[0].rows
        return int(json.loads(plan[0])[0]["Plan"]["Shared Hit Blocks"])
    counts = [pages(index) for index in ("by_id", "by_state", "by_owner")]
    assert 0 < max(counts) < 1.1 * counts[0], counts
    for skip in "all-visible", "all-frozen":
        assert not cells(root, f"select * from verify_heapam('job', skip => '{skip}')")


def execute_is_the_only_privilege_needed() -> None:
    root.query("create table secret (id int primary key); create user watcher")
    watcher = ours.connect("watcher")
    for call in "bt_index_check('secret_pkey')", "bt_index_parent_check('secret_pkey')", "verify_heapam('secret')":
        assert "42501" in refusal(watcher.query, f"select {call}")
    root.query("create user monitor in role pg_monitor")
    assert "42501" in refusal(ours.connect("monitor").query, "select bt_index_check('secret_pkey')")
    root.query("grant execute on function bt_index_check(regclass) to watcher")
    watcher.query("select bt_index_check('secret_pkey')")


def functions_of_an_index_run_as_their_owner() -> None:
    root.query("create user app; create schema authorization app")
    ours.connect("app").query("""
        create function who(int) returns text immutable language plpgsql as 'begin return current_user; end';
        create table own as select 1 n; create index on own (who(n))""")
    check("app.own")


def the_caller_does_not_choose_what_their_names_mean() -> None:
    root.query("""create function path(int) returns bool immutable language plpgsql
            as $$begin return 'public' = any(current_schemas(false)); end$$;
        set search_path = pg_catalog; create table public.paths as select 1 n;
        create index on public.paths (public.path(n)); reset search_path""")
    root.query("select bt_index_check('paths_path_idx', true)")


def bad_arguments_are_refused() -> None:
    root.query("""create table b as select 1 n; create index hashed on b using hash (n); create view v as table b;
                  create table p (n int primary key) partition by list (n)""")
    for sqlstate, calls in {
        "42809": ["bt_index_check('b')", "bt_index_check('p_pkey')", "verify_heapam('v')", "verify_heapam('hashed')"],
        "0A000": ["bt_index_check('hashed')"],
        "22023": ["verify_heapam(null)", "verify_heapam('b', startblock => -1)", "verify_heapam('b', endblock => 99)",
                  "verify_heapam('b', skip => 'some')"],
        "42P01": ["bt_index_check(1)", "verify_heapam(1)"],
    }.items():
        for call in calls:
            assert sqlstate in refusal(root.query, f"select {call}"), call


with server.Server(sys.argv[1]) as ours:
    root = ours.connect()
    root.query("create extension amcheck")
    tap.run(writers_cause_no_findings, repeated_keys_cost_no_more_pages_than_distinct_ones,
            execute_is_the_only_privilege_needed, functions_of_an_index_run_as_their_owner,
            the_caller_does_not_choose_what_their_names_mean, bad_arguments_are_refused)
