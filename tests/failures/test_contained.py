"""A failed assertion in PL/pgSQL, COPY, a file reader, a vector search or a protocol ends one session.

    tests/failures/test_contained.py PROGRAM      (see planted.py)
"""
import contextlib
import functools
import http.client
import itertools
import subprocess
from collections.abc import Callable
from typing import Any

from answers import wait_until
from planted import FaultyServer
import tap
import web
from grpc_client import Client, Failure
from pgwire import PgError

SCHEMA = """
create table mark (n int); create table t (n int, note text); insert into t values (1, 'a'), (2, 'b');
create extension vector;
create table spot as select i, array[i % 23, i / 23]::vector(2) as v from generate_series(1, 500) i;
create index on spot using hnsw (v vector_l2_ops);
create function each_n() returns setof int language plpgsql security definer set work_mem = '1MB' as $$
    declare r record; c cursor for select n from t; k int;
    begin
        open c; fetch c into k;
        for r in select * from t limit 2 loop
            begin insert into mark values (r.n); return next r.n + k; exception when others then null; end;
        end loop;
        close c;
    end $$;
create function fired() returns trigger language plpgsql as $$ begin perform each_n(); return new; end $$;
create table watched (n int); create trigger fired after insert on watched for each row execute function fired()"""
NEAREST = "set enable_seqscan = off; set enable_sort = off; select i from spot order by v <-> '[3,3]' limit 2"
UNDONE = "begin; insert into mark values (1); select * from t; rollback"


def fail_at_each_call(function: str, client: Callable[[], object]) -> None:
    """The client's transaction must be gone each time, and another connection must notice nothing."""
    noticed = 0
    for call in itertools.count(1):
        s.plant(function, call)
        try:
            client()
        except PgError as error:
            assert (error.fields["S"], error.sqlstate) == ("FATAL", "XX000") and s.has_met_fault(), error
            noticed += 1
        except (OSError, http.client.HTTPException, Failure, web.Refused):
            assert s.has_met_fault()
            noticed += 1
        was_met = s.has_met_fault()
        s.plant(function, 0)
        assert "PANIC" not in s.log(), (function, call, s.log()[-1500:])
        assert other.query("begin; lock mark, t; select count(*) from mark; commit")[2].rows == [[b"0"]]
        if not was_met:
            break
    assert noticed > 0 and f"in {function}." in s.log(), function


def in_transaction(sql: str, data: bytes | None = None, connect: Callable[[], Any] | None = None) -> None:
    connection = (connect or s.connect)()
    try:
        connection.query("begin; insert into mark values (1)")
        connection.query(sql, data)
    finally:
        with contextlib.suppress(OSError):
            connection.close()


def plpgsql() -> None:
    for function, sql in itertools.product(("pl_site", "pl_assign_row"), (
            "select each_n()", "insert into watched values (1)", "do $$ begin execute 'select each_n()'; end $$")):
        fail_at_each_call(function, functools.partial(in_transaction, sql))


def copy() -> None:
    for threads in ("off", "on; set debug_execution = small_vectors"):
        sql = f"set force_parallel_mode = {threads}; copy t from stdin"
        fail_at_each_call("copy_line_fields", functools.partial(in_transaction, sql, b"3\tc\n" * 14))


def file_readers() -> None:
    path = f"{s.folder}/t"
    other.query(f"copy t to '{path}.parquet' (format parquet); copy t to '{path}.csv' (format csv, header)")
    for function, sql in (("thrift_binary", f"select * from read_parquet('{path}.parquet')"),
                          ("thrift_binary", f"copy t from '{path}.parquet' (format parquet)"),
                          ("file_table_next", f"select * from read_csv('{path}.csv')")):
        fail_at_each_call(function, functools.partial(in_transaction, sql))


def vector_search() -> None:
    fail_at_each_call("stored_codes", lambda: in_transaction(NEAREST))
    other.query("insert into spot values (0, '[3,3.1]')")
    assert s.sql(NEAREST) == ["72", "0"]


def postgresql_protocol() -> None:
    for function in ("wire_next", "outq_commit"):
        fail_at_each_call(function, lambda: in_transaction("table t; copy t to stdout; copy t from stdin", b"3\tc\n"))


def websocket() -> None:
    for function in ("connection_read_socket", "wire_next"):
        fail_at_each_call(function, lambda: in_transaction("table t", connect=lambda: web.websocket(s)))


def http_requests() -> None:
    for function in ("http_out", "link_next_output", "outq_commit"):
        fail_at_each_call(function, lambda: web.query(s, UNDONE))
        fail_at_each_call(function, lambda: web.request(s, "GET", "/health"))
    assert web.query(s, "select 1").status == 200


def grpc_calls() -> None:
    def call() -> None:
        with Client(s, options=[("grpc.use_local_subchannel_pool", 1)]) as client:
            client.query("table t")

    for function in ("frame_read", "http_out", "link_next_output"):
        fail_at_each_call(function, call)


def nothing_is_left_behind() -> None:
    wait_until(lambda: b"\nrustdb_active_connections 1\n" in web.request(s, "GET", "/metrics").body)
    assert s.stop() == 0, s.log()[-2000:]
    subprocess.run([s.program, "check", s.data], capture_output=True, check=True)


def the_shared_directory_of_a_vector_index_ends_the_server() -> None:
    s.stop()
    s.start().plant("stored_list_ids")
    with contextlib.suppress(ConnectionError):
        s.sql(NEAREST)
    assert s.process.wait(60) != 0 and "PANIC" in s.log()


with FaultyServer() as s:
    other = s.connect(lock_timeout=60000)
    other.query(SCHEMA)
    tap.run(plpgsql, copy, file_readers, vector_search, postgresql_protocol, websocket, http_requests, grpc_calls,
            nothing_is_left_behind, the_shared_directory_of_a_vector_index_ends_the_server)
