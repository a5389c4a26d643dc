"""rustdb_undo. test_past_histories.py compares the undo of random transactions with a model.

    tests/wire/test_undo.py PROGRAM
"""
import concurrent.futures
import os
import sys

import server
import tap
from answers import expect, fails, one, rows, start_blocked
from pgwire import Connection, PgError

PROGRAM = os.path.abspath(sys.argv[1])
KEPT = "with (history = '1 day')"


def fresh(schema: str) -> Connection:
    c = SERVER.connect()
    c.query(f"create schema {schema}; grant usage on schema {schema} to public; set search_path = {schema}")
    c.query(f"create table t (k int primary key, v text) {KEPT}")
    c.query("insert into t values (1, 'one'), (2, 'two'), (3, 'three')")
    return c


def commit(c: Connection, statements: str) -> str:
    return one(c, f"{statements}; select txid_current()")


def undo(xid: str, dry_run: bool = False) -> str:
    return f"select * from rustdb_undo({xid}, {dry_run})"


def it_applies_the_inverse_changes() -> None:
    c = fresh("inverse")
    xid = commit(c, "update t set k = 5, v = 'five' where k = 1; delete from t where k = 2; "
                    "insert into t values (4, 'four')")
    steps = ('t|delete|{"k": 4}|', 't|insert|{"k": 2}|', 't|update|{"k": 1}|')
    expect(c, "begin read only; " + undo(xid, True), *steps)
    fails(c, undo(xid), "25006")
    expect(c, "rollback; begin; " + undo(xid), *steps)
    expect(c, "rollback; select k from t order by k", "3", "4", "5")
    again = commit(c, f"select count(*) from rustdb_undo({xid})")
    expect(c, "table t order by k", "1|one", "2|two", "3|three")
    expect(c, f"select class, xid from rustdb_audit where object = 'transaction {xid}' order by seq desc limit 1",
           f"admin|{again}")
    fails(c, undo(xid), "55000", f"transaction {again} has changed")
    expect(c, undo(again) + "; select k from t order by k", "3", "4", "5")
    expect(c, undo(commit(c, "truncate t")) + "; select count(*) from t", "3")


def conflicts_are_listed_and_change_nothing() -> None:
    c = fresh("conflicts")
    xid = commit(c, "update t set v = 'x' where k = 1; delete from t where k > 1")
    first, second = commit(c, "update t set v = 'y'"), commit(c, "insert into t values (2, 'new'); "
                                                                 "update t set v = 'z'")
    assert sorted(rows(c, undo(xid, True))) == ['t|insert|{"k": 2}|' + second, 't|insert|{"k": 3}|',
                                                't|update|{"k": 1}|' + first]
    fails(c, undo(xid), "55000", first)
    expect(c, "table t order by k", "1|z", "2|z")


def what_cannot_be_undone_is_refused() -> None:
    c = fresh("refusals")
    c.query(f"create table keyless (k int) {KEPT}; create table plain (k int primary key)")
    c.query(f"create table lax (k int primary key deferrable) {KEPT}")
    for statements, words in (("insert into keyless values (1)", "no primary key"), ("insert into lax values (1)",
                                                                                     "deferrable"),
                              ("insert into plain values (1)", "no changes"),
                              ("delete from plain; delete from t where k = 3", "no history"),
                              ("alter table t add a int; update t set a = 1", "altered")):
        xid = commit(c, statements)
        fails(c, undo(xid), "55000", words)
        fails(c, undo(xid, True), "55000", words)
    for xid in ("0", "-1", "9000000000000", "txid_current()"):
        fails(c, undo(xid), "55000", "no changes")
    xid = commit(c, "delete from t")
    c.query("alter table t alter a type bigint")
    try:
        c.query(undo(xid))
        raise AssertionError("undone across a rewrite")
    except PgError as e:
        assert e.sqlstate in ("55000", "72000"), e.fields


def triggers_and_cascades_stay_off_and_constraints_hold() -> None:
    c = fresh("constraints")
    c.query(f"""create table child (id int primary key, k int references t on delete cascade on update cascade, u int
                    unique) {KEPT};
                create function refuse() returns trigger language plpgsql as 'begin raise exception ''fired''; end'""")
    c.query("insert into child values (1, 1, 1), (2, 2, 2)")
    cascaded = commit(c, "delete from t where k = 1; update t set k = 7 where k = 2")
    c.query("""create trigger for_rows before insert or update or delete on t for each row execute function refuse();
               create trigger for_statements after insert or update or delete on child execute function refuse()""")
    expect(c, undo(cascaded) + "; select id, k, v from child join t using (k) order by id", "1|1|one", "2|2|two")
    c.query("drop function refuse cascade")
    inserted = commit(c, "insert into t values (4, 'four')")
    c.query("insert into child values (4, 4, 4)")
    fails(c, undo(inserted), "23503")
    orphaned = commit(c, "delete from child where id = 4")
    c.query("delete from t where k = 4")
    fails(c, undo(orphaned), "23503")
    swapped = commit(c, "update child set u = 0 where id = 1; update child set u = 1 where id = 2; "
                        "update child set u = 2 where id = 1")
    expect(c, undo(swapped) + "; select u from child order by id", "1", "2")
    freed = commit(c, "delete from child where id = 1")
    c.query("insert into child values (9, 3, 1)")
    fails(c, undo(freed), "23505")


def values_come_back_exactly() -> None:
    c = fresh("exact")
    c.query(f"""create type mood as enum ('sad', 'glad'); create type pair as (a int, b mood);
                create domain positive as int check (value > 0);
                create table "odd ""name" (id int generated always as identity, m mood, n numeric(6, 2), twice
                    numeric generated always as (n * 2) stored,
                    p pair, d positive, j json, a mood[], c char(4), f float4, long text, gone int, primary key (id,
                    m)) {KEPT};
                create view odd as select id, m, n, twice, p, d, j, a, c, f, md5(long) from "odd ""name";
                insert into "odd ""name" (m, n, p, d, j, a, c, f, long) select 'glad', 1.5, (1, 'sad')::pair, 1,
                    '{{ }}', '{{sad,NULL}}', 'c', 0.1,
                    string_agg(md5(i::text), '') from generate_series(1, 900) i""")
    before = rows(c, "table odd")
    updated = commit(c, """update "odd ""name" set m = 'sad', n = 2, p = null, d = 2, j = '{}', a = '{}', c = 'd',
                               f = 0, long = ''""")
    expect(c, undo(updated), '"odd ""name"|update|{"m": "glad", "id": 1}|')
    expect(c, "table odd", *before)
    deleted = commit(c, "delete from odd")
    c.query("""alter table "odd ""name" drop gone, add added int default 5;
               alter type mood rename value 'glad' to 'happy'""")
    expect(c, undo(deleted) + "; table odd", *(row.replace("glad", "happy") for row in before))
    expect(c, 'select added from "odd ""name"', "5")


def a_new_attribute_ends_the_past_of_stored_values() -> None:
    c = fresh("attributes")
    c.query(f"create type pair as (a int); create table u (k int primary key, p pair) {KEPT}")
    c.query("insert into u values (1, row(1)), (2, row(2))")
    then = one(c, "select last_lsn from rustdb_event_store")
    deleted = commit(c, "delete from u where k = 1")
    grown = commit(c, "alter type pair add attribute b text")
    fails(c, undo(deleted), "55000", "rewritten")
    fails(c, undo(grown), "55000")
    fails(c, f"set as_of = '{then}'; table u", "72000")
    expect(c, f"select op, new ->> 'rewritten' from rustdb_changes('{{u}}', '{then}')", "delete|", "schema|true")
    expect(c, "table u", "2|(2,)")


def a_rewrite_by_the_own_transaction_counts() -> None:
    c = fresh("own_rewrite")
    xid = commit(c, "delete from t where k = 1")
    c.query("begin; savepoint s; alter table t alter v type text using upper(v)")
    fails(c, undo(xid), "55000", "has rewritten")
    c.query(f"rollback to s; alter table t add n int; {undo(xid)}; commit")
    expect(c, "select v from t where k = 1", "one")


def it_has_the_rights_of_the_caller() -> None:
    c = fresh("rights")
    c.query(f"""create role clerk; create table p (k int primary key, owner name, v int) partition by range (k) {KEPT};
                create table low partition of p for values from (0) to (10); create table high partition of p default;
                alter table p enable row level security; create policy sees on p for select using (owner =
                    current_user or k = 3);
                create policy changes on p using (owner = current_user)""")
    c.query("insert into p values (1, 'clerk', 0), (2, 'postgres', 0), (3, 'postgres', 0)")
    own, hidden, visible = (commit(c, f"update p set v = 1 where k = {k}") for k in (1, 2, 3))
    fails(c, "set role clerk; " + undo(own, True), "42501")
    c.query("grant select on p to clerk")
    fails(c, "set role clerk; " + undo(own), "42501")
    c.query("grant update (v), insert, delete on p to clerk; set role clerk")
    expect(c, undo(own), 'low|update|{"k": 1}|')
    fails(c, undo(hidden, True), "42501", "row-level security")
    fails(c, undo(visible), "42501", "row-level security")
    moved = commit(c, "reset role; update p set k = 11 where k = 1")
    expect(c, "set role clerk; " + undo(moved), 'high|delete|{"k": 11}|', 'low|insert|{"k": 1}|')
    expect(c, "reset role; select k, v from p order by k", "1|0", "2|1", "3|1")


def a_concurrent_writer_is_not_overwritten() -> None:
    c, other = fresh("racing"), SERVER.connect()
    other.query("set search_path = racing")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for undone, rival in (("update t set v = 'x' where k = 1", "update t set v = 'rival' where k = 1"),
                              ("update t set v = 'x' where k = 2", "delete from t where k = 2"),
                              ("delete from t where k = 3", "insert into t values (3, 'rival')")):
            xid = commit(c, undone)
            rival_xid = commit(other, "begin; " + rival)
            waiting = start_blocked(pool, c, undo(xid), other)
            other.query("commit")
            error = waiting.exception()
            assert isinstance(error, PgError) and error.sqlstate == "55000" and rival_xid in error.fields["M"], error
        xid = commit(c, "update t set v = 'x'")
        other.query("begin; delete from t")
        waiting = start_blocked(pool, c, undo(xid), other)
        other.query("rollback")
        waiting.result()
    expect(c, "table t order by k", "1|rival", "3|rival")


def a_large_transaction_spills() -> None:
    c = fresh("large")
    c.query("insert into t select i, md5(i::text) from generate_series(4, 5000) i; set work_mem = '64kB'")
    digest = "select md5(string_agg(t::text, '' order by k)) from t"
    before = one(c, digest)
    xid = commit(c, "delete from t where k % 2 = 0; update t set v = null")
    later = commit(c, "insert into t values (5002, 'later')")
    expect(c, f"select count(*), count(conflict_xid) from rustdb_undo({xid}, true)", "5000|0")
    expect(c, f"{undo(later)}; select count(*) from rustdb_undo({xid}); {digest}", before)


with server.Server(PROGRAM) as SERVER:
    tap.run(it_applies_the_inverse_changes, conflicts_are_listed_and_change_nothing, what_cannot_be_undone_is_refused,
            triggers_and_cascades_stay_off_and_constraints_hold, values_come_back_exactly,
            a_new_attribute_ends_the_past_of_stored_values, a_rewrite_by_the_own_transaction_counts,
            it_has_the_rights_of_the_caller,
            a_concurrent_writer_is_not_overwritten, a_large_transaction_spills)
