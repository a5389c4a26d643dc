"""The automatic ANALYZE lets purge go on, also with the rows of its own sample.

    tests/wire/test_analyze_beside_purge.py PROGRAM
"""
import sys

import tap
from answers import one, wait_until
from server import Server


def sampled_rows_are_purged_and_their_pages_reused():
    with Server(sys.argv[1], "--set", "autovacuum_naptime=1s") as server:
        c = server.connect()

        def until(sql):
            wait_until(lambda: one(c, sql) == "t", sql)

        c.query("""create table t (n int, body text); alter table t alter body set storage external;
                   create sequence reached; create sequence allowed; select setval('allowed', 1);
                   create function pause(n int) returns int language plpgsql as $$ begin
                       perform setval('public.reached', n);
                       while n >= (select last_value from public.allowed) loop perform pg_sleep(0.01); end loop;
                       return n; end $$;
                   create function paused(n int) returns int immutable language plpgsql
                       as 'begin return public.pause(n); end';
                   create statistics s on (paused(n)) from t;
                   insert into t select g, repeat('x', 1000) from generate_series(1, 300) g""")
        until("select is_called from reached")
        c.query("delete from t where n > 2")
        c.query("select setval('allowed', 2)")
        until("select n_tup_del > 0 and n_dead_tup = 0 from pg_stat_user_tables where relname = 't'")
        c.query("insert into t select 3, repeat('y', 400000); select setval('allowed', 1000)")
        until("select autoanalyze_count > 0 from pg_stat_user_tables where relname = 't'")
        assert not server.has_warned(), server.log()


tap.run(sampled_rows_are_purged_and_their_pages_reused)
