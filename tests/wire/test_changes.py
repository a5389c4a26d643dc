"""The event store through SQL: what is captured on every path, who may see it, and when it goes.

    tests/wire/test_changes.py PROGRAM
"""
import concurrent.futures
import json
import subprocess
import sys
import urllib.request

import tap
from answers import cells, value, wait_until
from server import Server
from pgwire import Connection, PgError

HISTORY = "with (history = '1 day')"


def state_of(c: Connection, sql: str) -> str:
    try:
        c.query(sql)
        return ""
    except PgError as e:
        return str(e.sqlstate)


def events(c: Connection, sql: str, tables: str, data: bytes | None = None) -> list[str]:
    """The changes that `sql` makes, each as 'table op old new' with the rows' values alone."""
    def shown(op: str, row: str | None) -> str:
        if row is None:
            return "-"
        parsed = json.loads(row)
        if op == "schema":
            return "rewritten" if parsed["rewritten"] else "kept"
        return ",".join(str(v) for _, v in sorted(parsed.items()))

    after = value(c, "select last_lsn from rustdb_event_store")
    c.query(sql, data)
    found = cells(c, f"select table_name, op, old, new from rustdb_changes('{{{tables}}}', '{after}')")
    return [f"{table} {op} {shown(op, old)} {shown(op, new)}" for table, op, old, new in found]


def every_way_of_writing_is_captured() -> None:
    c = server.connect()
    c.query(f"create table w (a int primary key, b text) {HISTORY}")
    for sql, expected in [
        ("insert into w values (1, 'x'), (2, null)", ["insert - 1,x", "insert - 2,None"]),
        ("update w set b = 'y' where a = 1", ["update 1,x 1,y"]),
        ("update w set a = 3 where a = 2", ["update 2,None 3,None"]),
        ("update w set b = b where a = 1", ["update 1,y 1,y"]),
        ("insert into w values (1, 'z'), (4, 'n') on conflict (a) do update set b = excluded.b",
         ["update 1,y 1,z", "insert - 4,n"]),
        ("insert into w values (1, 'no') on conflict do nothing", []),
        ("merge into w using (values (1), (3), (5)) s(k) on a = k when matched and k = 1 then update set b = 'm' "
         "when matched then delete when not matched then insert values (k, 'm')",
         ["update 1,z 1,m", "delete 3,None -", "insert - 5,m"]),
        ("with gone as (delete from w where a = 5 returning a) insert into w select a + 1, 'c' from gone",
         ["delete 5,m -", "insert - 6,c"]),
        ("create view wv as select * from w; update wv set b = 'v' where a = 6", ["update 6,c 6,v"]),
        ("select * from w for update", []),
        ("truncate w", ["truncate - -"]),
    ]:
        assert sorted(events(c, sql, "w")) == sorted("w " + e for e in expected), sql
    copied = events(c, "copy w from stdin", "w", "".join(f"{i}\tline\n" for i in range(20000)).encode())
    assert copied == [f"w insert - {i},line" for i in range(20000)]
    assert cells(c, "select min(seq), max(seq), count(distinct xid), min(role) from rustdb_changes('{w}') "
                 "where new->>'b' = 'line'") == [
        ["1", "20000", "1", "postgres"]]
    c.query(f"create table made {HISTORY} as select 7 as a")
    assert cells(c, "select op, new->>'a' from rustdb_changes('{made}')") == [["schema", None], ["insert", "7"]]


def a_prepared_statement_learns_of_history() -> None:
    c = server.connect()
    c.query("create table late (a int primary key, b int); insert into late values (1, 0); "
            "prepare up as update late set b = b + 1")
    c.query("execute up; execute up")
    assert state_of(c, "select * from rustdb_changes('{late}')") == "55000"
    before = value(c, "select last_lsn from rustdb_event_store")
    server.connect().query("alter table late set (history = '1 hour')")
    assert events(c, "execute up", "late") == ["late update 1,2 1,3"]
    assert cells(c,
                 "select op, new->>'rewritten' from rustdb_changes('{late}')") == [["schema", "true"], ["update", None]]
    assert state_of(c, f"select * from rustdb_changes('{{late}}', '{before}')") == "72000"
    assert state_of(c, "select * from rustdb_changes('{late}', 'FFFF/0')") == "72000"
    c.query("alter table late reset (history)")
    assert state_of(c, "select * from rustdb_changes('{late}')") == "55000"


def cascades_triggers_and_partitions() -> None:
    c = server.connect()
    c.query(f"""create table parent (a int primary key) {HISTORY};
        create table child (a int references parent on delete cascade on update set null) {HISTORY};
        create table trail (a int) {HISTORY};
        create function tens() returns trigger language plpgsql as $$ begin insert into trail values (new.a);
        new.a = new.a * 10; return new; end $$;
        create trigger tens before insert on parent for each row execute function tens();
        create table tree (a int, b text) partition by range (a) {HISTORY};
        create table low partition of tree for values from (0) to (10);
        create table high (b text, gone int, a int); alter table high drop gone;
        insert into high values ('before', 11)""")
    every = "parent,child,trail"
    assert events(c, "insert into parent values (1); insert into child values (10)", every) == [
        "trail insert - 1", "parent insert - 10", "child insert - 10"]
    assert events(c, "delete from parent", every) == ["parent delete 10 -", "child delete 10 -"]
    assert events(c, "truncate parent cascade", every) == ["parent truncate - -", "child truncate - -"]
    assert events(c, "alter table tree attach partition high for values from (10) to (20)", "tree") == [
        "tree schema - rewritten", "high schema - rewritten"]
    assert events(c, "insert into tree values (1, 'x'); insert into high values ('y', 12)",
                  "tree") == ["low insert - 1,x", "high insert - 12,y"]
    assert events(c, "update tree set a = 13 where a = 1", "tree") == ["low delete 1,x -", "high insert - 13,x"]
    assert events(c, "update tree set a = 2 where a = 13", "high") == ["high delete 13,x -"]
    assert events(c, "drop table low", "tree") == ["public.low schema rewritten -"]
    assert events(c, "alter table tree detach partition high; insert into high values ('after', 1)",
                  "tree") == ["tree schema - rewritten"]


def ddl_gives_one_event_and_no_rows() -> None:
    c = server.connect()
    c.query(f"create table d (a int primary key) {HISTORY}; insert into d values (1), (2)")
    for sql, expected in [
        ("alter table d add b int default 1, add c int", "kept"),
        ("alter table d add r float8 default random()", "rewritten"),
        ("alter table d alter b type text, drop r", "rewritten"),
        ("alter table d rename b to e", "kept"),
        ("alter table d replica identity full", "kept"),
        ("cluster d using d_pkey", "rewritten"),
        ("create index on d (c); analyze d; grant select on d to public; "
         "alter table d set (history = '2 days', fillfactor = 70)", None),
        ("begin; alter table d add x int; insert into d values (9); rollback", None),
    ]:
        assert events(c, sql, "d") == ([f"d schema - {expected}"] if expected else []), sql
    assert value(c, "select new from rustdb_changes('{d}') where op = 'insert' limit 1") == '{"a": 1}'
    assert events(c, "update d set c = 5 where a = 1", "d") == ["d update 1,None,1 1,5,1"]


def savepoints_and_two_phase_commit() -> None:
    c, other = server.connect(), server.connect()
    c.query(f"create table s (a int primary key) {HISTORY}")
    assert events(c, """begin; insert into s values (1); savepoint p; insert into s select generate_series(100, 20000);
        rollback to p; insert into s values (2); savepoint q; insert into s values (3); release q; commit""", "s") == [
        "s insert - 1", "s insert - 2", "s insert - 3"]
    assert events(c, """do $$ begin for i in 3..5 loop begin insert into s values (i + 10), (i);
        exception when unique_violation then null; end; end loop; end $$""",
                  "s") == [f"s insert - {a}" for a in (14, 4, 15, 5)]
    assert events(c, "begin; savepoint p; insert into s values (6); rollback to p; commit", "s") == []
    assert events(c, "begin; insert into s values (7); prepare transaction 'kept'", "s") == []
    assert events(c, "begin; insert into s values (8); prepare transaction 'undone'", "s") == []
    assert events(c, "insert into s values (9)", "s") == ["s insert - 9"]
    assert events(other, "commit prepared 'kept'", "s") == ["s insert - 7"]
    assert events(other, "rollback prepared 'undone'", "s") == []


def the_old_row_is_the_one_that_was_replaced() -> None:
    c = server.connect()
    c.query(f"create table counter (id int primary key, n int) {HISTORY}; insert into counter values (1, 0)")
    ways = ["update counter set n = n + 1",
            "insert into counter values (1, 0) on conflict (id) do update set n = counter.n + 1",
            "merge into counter using (select 1 as k) s on id = k when matched then update set n = n + 1"]

    def count(way: str) -> None:
        own = server.connect()
        for _ in range(100):
            own.query(way)

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(count, ways * 2))
    assert cells(c, "select old->>'n', new->>'n' from rustdb_changes('{counter}') where op = 'update'") == [
        [str(i), str(i + 1)] for i in range(600)]


def values_are_those_of_to_jsonb() -> None:
    c = server.connect()
    c.query(f"""create type mood as enum ('sad', 'glad'); create type pair as (x int, y text);
        create domain positive as int check (value > 0);
        create table v (k int, b bool, s int2, f float8, n numeric, fixed numeric(30, 3), t text, by bytea,
            at timestamptz, i interval, u uuid, j json, jb jsonb, a int[], m mood, ms mood[], p pair, d positive,
            r int4range, ip inet, g int generated always as (k * 2) stored) {HISTORY};
        insert into v values (1, true, -2, 1.5, 1e40, 1.25, (select string_agg(md5(g::text), '')
            from generate_series(1, 9000) g), '\\x00ff',
            '2020-01-02 03:04+00', '1 mon 2 s', gen_random_uuid(), '{{"a": [1]}}', '[null]',
            '{{{{1,2}},{{3,null}}}}', 'sad', '{{glad}}', (1, 'y'), 3,
            '[1,5)', '::1');
        insert into v (k) values (2); update v set k = k + 2""")
    assert value(c, "select count(*) from v join rustdb_changes('{v}') "
                 "on new = to_jsonb(v) and old = new || jsonb_build_object('k', k - 2, 'g', g - 4)") == "2"
    c.query("alter type mood rename value 'sad' to 'blue'; drop type mood, pair cascade; "
            "insert into v (j) values ('\"\\u0000\"')")
    assert cells(c, "select new->>'m', new->>'ms', new->>'p' from rustdb_changes('{v}') "
                 "where op = 'insert' and new->>'k' = '1'") == [["sad", "{glad}", "(1,y)"]]
    assert value(c,
                 "select new->>'j' from rustdb_changes('{v}') where op = 'insert' and new->>'k' is null") == '"\\u0000"'


def privileges_and_policies_apply() -> None:
    c = server.connect()
    c.query(f"""create role ann login; create table members (name text, team int);
        insert into members values ('ann', 1); grant select on members to ann;
        create table notes (team int, note text) partition by list (team) {HISTORY};
        create table all_notes partition of notes default;
        insert into notes values (1, 'a'), (2, 'b'); update notes set team = 3 - team;
        update notes set note = 'c' where team = 1""")
    ann = server.connect(user="ann")
    read = "select op, old->>'note', new->>'note' from rustdb_changes('{notes}') where op <> 'schema'"
    assert state_of(ann, read) == "42501"
    c.query("grant select (team) on notes to ann")
    assert state_of(ann, read) == "42501"
    c.query("grant select on notes to ann")
    assert len(cells(ann, read)) == 5 and state_of(ann, "select * from rustdb_changes('{all_notes}')") == "42501"
    c.query("alter table notes enable row level security")
    assert cells(ann, read) == []
    c.query("create policy own on notes for select using (team in (select team from members m "
            "where name = current_user and m.team = notes.team))")
    assert cells(ann, read) == [["insert", None, "a"], ["delete", "a", None], ["insert", None, "b"],
                                ["update", "b", "c"]]
    c.query("create function is_c(notes) returns bool language plpgsql as 'begin return $1.note = ''c''; end';"
            "create policy narrow on notes as restrictive using (is_c(notes))")
    assert cells(ann, read) == [["insert", None, "c"]] and len(cells(c, read)) == 5
    assert state_of(ann, "set row_security = off; " + read) == "42501"
    for table in ("rdb_event", "pg_catalog.rdb_commit", "rdb_description"):
        assert state_of(c, f"select * from {table}") == "42P01"
    assert state_of(ann, "alter table notes reset (history)") == "42501"
    c.query(f"""create table signed (a int) {HISTORY};
        create function sign() returns void security definer language sql as 'insert into signed values (1)'""")
    ann.query("select sign()")
    assert cells(c, "select role from rustdb_changes('{signed}') where op = 'insert'") == [["ann"]]


def a_parent_does_not_show_the_columns_of_its_child() -> None:
    c = server.connect()
    c.query(f"""create role eve login; create table people (name text, gone int, town text) {HISTORY};
        alter table people drop gone; create table staff (salary int, town text, name text);
        alter table staff inherit people; grant select on people to eve;
        insert into staff values (9000, 'Ulm', 'Bo'); update staff set town = 'Hof'""")
    c.query("alter table people rename town to city")
    eve = server.connect(user="eve")
    read = "select old, new from rustdb_changes('{people}') where op = 'update'"
    inherited = [['{"name": "Bo", "town": "Ulm"}', '{"name": "Bo", "town": "Hof"}']]
    assert cells(eve, read) == inherited
    assert value(c, "select new->>'salary' from rustdb_changes('{people,staff}') where op = 'insert'") == "9000"
    c.query("drop table staff")
    assert cells(eve, read) == inherited


def only_the_owner_sees_dropped_columns() -> None:
    c = server.connect()
    c.query(f"""create role keeper login; create role later login; create type card as (kind text, pin text);
        create type wallet as (cards card[]);
        create table client (id int primary key, tax text, w wallet) partition by list (id) {HISTORY};
        create table client_1 partition of client for values in (1);
        create table client_2 partition of client for values in (2);
        create table client_3 partition of client for values in (3);
        create table plain (id int primary key, tax text) {HISTORY}; alter table client owner to keeper""")
    c.query("insert into client select g, 'secret', row(array[('visa', 'hidden')::card])::wallet "
            "from generate_series(1, 3) g; insert into plain values (1, 'secret'); update plain set id = 2")
    c.query("drop table client_2; alter table client detach partition client_3")
    c.query("alter table client drop tax; alter table client add tax text; alter table plain drop tax;"
            "alter table plain add tax text; alter type card drop attribute pin")
    c.query("insert into client values (1, row(array[row('new')::card]), 'open') on conflict (id) "
            "do update set tax = 'open', w = excluded.w; grant select on client, client_1, plain to later")
    later = server.connect(user="later")
    read = "select string_agg(concat(old, new), ' ') from rustdb_changes('{%s}') where op <> 'schema'"
    for table in ("client", "client_1", "plain"):
        seen = value(later, read % table)
        assert "secret" not in seen and "hidden" not in seen and '"id": 1' in seen, seen
    assert all(word in value(later, read % "client") for word in ('"id": 2', '"id": 3', '"open"', '"new"'))
    owned = value(server.connect(user="keeper"), read % "client")
    assert owned.count("secret") == owned.count("hidden") == 3, owned


def a_revoke_stops_an_open_cursor() -> None:
    c = server.connect()
    c.query(f"create role bob login; create table r (a int) {HISTORY}; grant select on r to bob; "
            "insert into r select generate_series(1, 20000)")
    c.query("insert into r values (0)")
    bob = server.connect(user="bob")
    bob.query("begin; declare k no scroll cursor for select * from rustdb_changes('{r}'); fetch 1 k")
    c.query("revoke select on r from bob")
    assert state_of(bob, "fetch all k") == "42501"


def bad_options_are_refused() -> None:
    c = server.connect()
    for window in ("'soon'", "'0 s'", "'-1 day'", "'2000 years'"):
        assert state_of(c, f"create table bad (a int) with (history = {window})") == "22023"
    assert state_of(c, "create table bad (a int) with (history)") == "22023"
    assert state_of(c, f"create temp table bad (a int) {HISTORY}") == "0A000"
    assert state_of(c, f"create materialized view bad {HISTORY} as select 1") == "0A000"
    assert state_of(c, "select * from rustdb_changes(null)") == "22004"
    assert state_of(c, "select * from rustdb_changes('{null}')") == "22004"
    assert state_of(c, "select * from rustdb_changes('{999999}')") == "42P01"
    assert state_of(c, "select * from rustdb_changes('{pg_class}')") == "55000"
    assert cells(c, "select * from rustdb_changes('{}')") == []


def databases_and_dumps_keep_the_window() -> None:
    c = server.connect()
    c.query("create database source")
    source = server.connect(database="source")
    source.query("create table t (a int) with (history = '3 days'); insert into t values (1)")
    source.close()
    login = ["-h", server.host, "-p", str(server.port), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *login, "source"], capture_output=True, check=True).stdout
    c.query("create database restored")
    subprocess.run(["psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", *login, "restored"], input=dump, capture_output=True,
                   check=True)
    c.query("create database copied template source")
    for name, known in (("restored", ["1", "2"]), ("copied", ["2"])):
        there = server.connect(database=name)
        there.query("insert into t values (2)")
        assert cells(there, "select kind, name, history from rustdb_event_holders") == [["history", "t", "3 days"]]
        assert [a for a, in cells(there, "select new->>'a' from rustdb_changes('{t}') where op = 'insert'")] == known
        there.close()
        c.query(f"drop database {name} with (force)")


def events_go_when_no_window_needs_them() -> None:
    with Server(sys.argv[1]) as own:
        c = own.connect()
        size = "select bytes from rustdb_event_store"
        c.query(f"create table lasting (a int) {HISTORY}; create table brief (a int) {HISTORY}")
        start = value(c, "select last_lsn from rustdb_event_store")
        for sql in ("insert into lasting values (1)", "insert into brief select generate_series(1, 30000)",
                    "insert into lasting values (2)"):
            c.query(sql)
        wait_until(lambda: int(value(c, size)) > 100000)
        c.query("alter table brief set (history = '1 ms')")
        wait_until(lambda: int(value(c, size)) < 2000)
        assert state_of(c, f"select * from rustdb_changes('{{brief}}', '{start}')") == "72000"
        assert value(c, f"select count(*) from rustdb_changes('{{lasting}}', '{start}')") == "2"
        c.query("alter table brief set (history = '1 day')")
        assert state_of(c, f"select * from rustdb_changes('{{brief}}', '{start}')") == "72000"
        c.query("drop table lasting, brief")
        wait_until(lambda: value(c, size) == "0")
        assert not own.has_warned() and own.stop() == 0
        assert subprocess.run([own.program, "check", own.data], capture_output=True, check=False).returncode == 0


def the_size_limit_shrinks_the_window() -> None:
    with Server(sys.argv[1], "--set", "max_event_store_size=1MB") as own:
        c = own.connect()
        c.query(f"create table big (a int, b text) {HISTORY}")
        start = value(c, "select last_lsn from rustdb_event_store")
        for i in range(12):
            c.query(f"insert into big select {i}, repeat('x', 200) from generate_series(1, 1000)")
        wait_until(lambda: value(c, f"select kept_after > '{start}' from rustdb_event_holders") == "t")
        wait_until(lambda: "event store has taken more than half" in own.log())

        def metric(name: str) -> float:
            text = urllib.request.urlopen(f"http://{own.host}:{own.port}/metrics", timeout=60).read().decode()
            return next(float(line.split()[1]) for line in text.splitlines() if line.startswith(name + " "))

        wait_until(lambda: metric("rustdb_event_transactions_total") == 13)
        wait_until(lambda: metric("rustdb_event_store_bytes") <= 2**20)
        assert state_of(c, f"select * from rustdb_changes('{{big}}', '{start}')") == "72000"
        kept = cells(c, "select new->>'a', count(*) from rustdb_changes('{big}') group by 1 order by min(lsn)")
        assert kept == [[str(i), "1000"] for i in range(8, 12)]


with Server(sys.argv[1]) as server:
    tap.run(every_way_of_writing_is_captured, a_prepared_statement_learns_of_history, cascades_triggers_and_partitions,
            ddl_gives_one_event_and_no_rows, savepoints_and_two_phase_commit, the_old_row_is_the_one_that_was_replaced,
            values_are_those_of_to_jsonb, privileges_and_policies_apply,
            a_parent_does_not_show_the_columns_of_its_child, only_the_owner_sees_dropped_columns,
            a_revoke_stops_an_open_cursor,
            bad_options_are_refused, databases_and_dumps_keep_the_window, events_go_when_no_window_needs_them,
            the_size_limit_shrinks_the_window)
