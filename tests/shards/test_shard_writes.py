"""Changes of distributed and reference tables in three groups do what those of ordinary tables do.

    tests/shards/test_shard_writes.py PROGRAM [all]

Each case runs its statements in two schemas, one with placements and one without, and compares all that a
client sees. `all` adds the slow cases.
"""
import contextlib
import re
import sys
import threading

import tap
from shard_twins import SMALL, outcome, twins
from shards import Shards


def rows_return_in_the_order_of_the_input() -> None:
    with twins(db, "ordered") as t:
        t.run("""create table a (id bigserial primary key, n numeric(8, 2) default 1.5 check (n > 0), note text,
                 twice numeric generated always as (n * 2) stored) with (distributed_by = 'id')""")
        assert "Route" in str(t.spread.query("explain insert into a default values")[0].rows)
        for setting in ("reset debug_execution", SMALL):
            t.run(setting)
            t.run("insert into a default values returning *")
            t.run("insert into a (note) values ('x'), ('y'), (repeat('z', 20000)), (null) returning id, md5(note), "
                  "twice")
            t.run("insert into a (n) select g from generate_series(1, 40) g returning n, id, currval('a_id_seq'), 1")
            t.run("insert into a (id, n) select g, g from generate_series(60, 1, -1) g on conflict (id) "
                  "do update set n = a.n + excluded.n where a.id % 3 > 0 returning id, twice, xmax = 0")
            t.run("select setval('a_id_seq', 100 + max(id)) from a")
            t.run("with w as (insert into a (note) select 'w' from probe returning id) select count(*), max(id) from w")
            t.run("with unread as (insert into a (note) values ('u')) select 1")
            t.run("insert into a (n) values (3) returning (select count(*) from probe where k < n)")
        t.run("reset debug_execution")
        assert len(t.run("insert into a (n) select g from generate_series(1, 5000) g returning n, id")) == 5000
        t.fails("23514", "insert into a (id, n) values (-1, 1), (-2, -1), (-3, 1)")
        t.fails("23505", "insert into a (id) values (-1), (-2), (1)")
        t.fails("23502", "insert into a (id) values (null)")
        t.same("a")


def an_insert_does_not_read_its_own_rows() -> None:
    with twins(db, "own") as t:
        t.run("create table a (k int, v int) with (distributed_by = 'k'); insert into a select k, k from probe; "
              "" + SMALL)
        for source, is_routed in (("k, v + 1", False), ("v + 1, k", True)):
            sql = f"insert into a select {source} from a"
            assert ("Route" in str(t.spread.query("explain " + sql)[0].rows)) == is_routed
            t.run(sql)
        t.run("insert into a (v) values (7); insert into a default values")
        t.run("create table b with (distributed_by = 'v') as select * from a")
        t.run("create table c with (reference) as select * from a where v < 9")
        t.same("a")
        t.run("select * from b where v = 7 order by 1")
        t.same_copies("c")


def an_expression_of_a_large_table_is_estimated() -> None:
    with twins(db, "large") as t:
        t.run("create table a (k int, v int) with (distributed_by = 'k'); insert into a select g, g from "
              "generate_series(1, 5000) g; delete from a where v in (select min(v) from a group by v % 7)")
        assert t.run("select min(v) from a") == [[b"8"]]


def policies_judge_rows_in_the_groups() -> None:
    with twins(db, "secured") as t:
        t.spread.query("create role writer")
        t.run("""create table allowed (k int); insert into allowed values (1), (2), (3), (4);
                 create table a (k int primary key) with (distributed_by = 'k'); alter table a enable row level
                     security;
                 create policy p on a using (k in (select k from allowed)); grant all on a, allowed to writer;
                 do $$begin execute format('grant usage on schema %I to writer', current_schema); end$$; set role
                     writer""")
        t.run("insert into a values (4), (3), (2), (1) returning k")
        for k in range(5, 11):
            t.fails("42501", f"insert into a values ({k})")


def copy_names_the_line_that_fails() -> None:
    with twins(db, "copied") as t:
        t.run("create table a (k int primary key, v int check (v > 0), n serial) with (distributed_by = 'k')")
        lines = [f"{i}\t{i}\n".encode() for i in range(1, 4301)]
        for setting in ("off", "on"):
            t.run(f"set force_parallel_mode = {setting}")
            for number, line, sqlstate in ((7, b"7\t0\n", "23514"), (2049, b"2049\t0\n", "23514"), (2050, b"1\t1\n",
                                                                                                    "23505"),
                                           (4298, b"4298\t0\n", "23514"), (4300, b"x\t1\n", "22P02")):
                error = t.fails(sqlstate, "copy a (k, v) from stdin where k <> 3", b"".join([*lines[:number - 1],
                                                                                             line, *lines[number:]]))
                assert re.match(rf"COPY a, line {number}\b", error["W"]), error
        t.run("select setval('a_n_seq', 1); copy a (k, v) from stdin", b"".join(lines))
        t.run("copy a from stdin", b"")
        t.same("a")
        assert sorted(t.spread.query("copy a to stdout")[0].rows) == sorted(t.plain.query("copy a to stdout")[0].rows)


def only_an_update_changes_the_key() -> None:
    with twins(db, "keyed") as t:
        t.run("""create table a (k numeric unique, v int) with (distributed_by = 'k'); insert into a select k, k
                     from probe;
                 create function shift() returns trigger language plpgsql as $$begin new.k := new.k + (new.v <
                     0)::int; return new; end$$""")
        t.run("update a set k = k * 1.0, v = 2")
        for k in range(1, 7):
            t.refuses(f"insert into a values ({k}) on conflict (k) do update set k = -1", "distribution key")
        t.run("create trigger s before insert or update on a for each row execute function shift()")
        t.run("insert into a select k + 100, 1 from probe; update a set v = 3")
        for k in range(1, 7):
            t.refuses(f"insert into a values (-{k}, -1)", "distribution key")
            t.refuses(f"update a set v = -1 where k = {k}", "distribution key")
        t.same("a")


def all_copies_of_a_reference_table_agree() -> None:
    with twins(db, "copies") as t:
        t.run("""create table keyed (id int primary key, gone int, u int unique, long text, r float8 default 1) with
                     (reference);
                 alter table keyed drop gone; create table loose (a int, b text) with (reference);
                 create table late (a int unique deferrable) with (reference);
                 create function long(n int) returns text language sql as
                     $$select string_agg(md5(g::text), '') from generate_series(1, case n when 4 then 300 else n
                     end) g$$""")
        steps = ["insert into keyed select g, nullif(g, 3), long(g) from generate_series(1, 9) g",
                 "update keyed set r = r + 1", "update keyed set id = id + 100, long = long || 'x' where id % 2 = 0",
                 "insert into keyed values (1), (20) on conflict (id) do update set u = -1", "delete from keyed "
                 "where id = 5",
                 "merge into keyed using probe on id = k when matched and k < 4 then delete when matched then update "
                 "set r = k "
                 "when not matched and k = 2 then insert values (k)",
                 "insert into loose select g / 2, long(g / 2) from generate_series(1, 14) g",
                 "insert into loose select * from loose", "update loose set a = a + 1", "delete from loose where a = 3",
                 "delete from loose where ctid = (select min(ctid) from loose where a = 1)",
                 "insert into late values (1), (2), (3)", "update late set a = 4 - a + 1"]
        for ending in ("rollback", "commit"):
            t.run("begin")
            for step in steps:
                t.run(step)
                t.same_copies(re.findall(r"keyed|loose|late", step)[0])
            t.run("savepoint s; delete from keyed; delete from loose; rollback to s")
            t.run(ending)
        t.fails("23505", "insert into keyed values (50), (20)")
        t.run("with u as (update keyed set r = -1) select k, sum(r) from probe, keyed where r + k > 0 group by 1 "
              "order by 1")
        t.run("copy loose from stdin", b"".join(f"{i}\t{'x' * 4000}\n".encode() for i in range(100, 400)))
        t.run("update loose set a = a + 1, b = 'short' where a >= 100; delete from loose where a > 110")
        for table in ("keyed", "loose", "late"):
            t.same_copies(table)


def writers_of_a_reference_table_take_turns() -> None:
    with twins(db, "turns") as t:
        t.run("""create table keyed (id int primary key, n int) with (reference); insert into keyed values (1, 0);
                 create table loose (n int) with (reference); insert into loose values (0), (0)""")
        step = "update keyed set n = n + 1, id = -id; update loose set n = n + 1"

        def count() -> None:
            with contextlib.closing(t.another()) as c:
                for _ in range(10):
                    c.query(step)
        threads = [threading.Thread(target=count) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        t.plain.query(";".join([step] * 30))
        t.same_copies("keyed")
        t.same_copies("loose")


def a_ctid_does_not_name_the_new_version_of_a_row() -> None:
    with twins(db, "places") as t:
        for table, key in (("keyed", "primary key"), ("loose", "")):
            t.run(f"""create table {table} (k int {key}, n int, pad text) with (distributed_by = 'k');
                      insert into {table} select g % 100, 0 from generate_series(1, 6) g""")
            for k in range(1, 7):
                update = f"update {table} set n = n + 1 where k = {k}"
                for ending in ("", "order by n limit 9"):
                    for where in (f"k = {k}", f"k + 0 = {k}"):
                        assert t.behind(update, lambda c: f"select n from {table} where {where} and ctid = '" + c.query(
                            f"select ctid from {table} where k = {k}")[0].rows[0][0].decode()
                            + f"' {ending} for update") == []
                assert len(t.behind(update, f"select k, n from {table} order by k limit 9 for update")) == 6


def a_row_that_leaves_its_page_or_key_is_locked_in_its_order() -> None:
    with twins(db, "leaving") as t:
        for table, key in (("keyed", ", primary key (k, id)"), ("loose", "")):
            t.run(f"""create table {table} (k int, id int, pad text {key}) with (distributed_by = 'k');
                      insert into {table} select g % 6, g, repeat('x', 100) from generate_series(1, 2000) g""")
            assert len(t.behind(f"update {table} set id = -id, pad = repeat('y', 1500) where id < 20",
                                f"select id, length(pad) from {table} order by id limit 30 for update")) == 30


def batches_are_deleted_by_ctid() -> None:
    with twins(db, "batches") as t:
        t.run("create table a (k int, v int) with (distributed_by = 'k'); create table places (p tid);"
              "insert into a select g % 50, g from generate_series(1, 400) g")
        t.run("""select count(*) from a where ctid >= '(0,0)'
                 and ctid < (select format('(%s,0)', pg_relation_size('a') / 16384)::tid)""")
        for sql in ("select count(distinct ctid) from a", "select count(*) from (select from a group by ctid) x",
                    "select max(n) from (select count(*) over (partition by ctid) n from a) x",
                    "with x as materialized (select ctid c from a) select count(*) from x join x y using (c)"):
            t.run(sql)
        t.run("create table h (v int); insert into h select generate_series(0, 400, 3)")
        for rows in ("a", "h left join a on a.v = h.v + 1 and a.v > 9", "(select ctid, v from a order by v limit 9) a"):
            for key in ("a.ctid", "a.ctid::text", "(a.v % 2, a.ctid)", "a.v % 2 || a.ctid::text"):
                t.run(f"select count(distinct {key}), min(a.ctid) is null from {rows}")
                for sql in (f"select {key} c, count(*) n from {rows} group by 1",
                            f"select distinct {key} c, 1 n from {rows}",
                            f"select distinct on ({key}) {key} c, a.v n from {rows} order by 1, 2",
                            f"select {key} c, count(*) over (partition by {key}) n from {rows}"):
                    t.run(f"select count(*), sum(n), max(c::text) is null from ({sql}) x")
        batch = "select ctid from a order by v limit 7"
        for sql in (f"delete from a where ctid in ({batch})", f"delete from a where ctid = any (array({batch}))",
                    f"with b as ({batch} for update skip locked) delete from a using b where a.ctid = b.ctid",
                    f"with b as materialized ({batch}) update a set v = v + 1000 from b where a.ctid = b.ctid",
                    f"delete from a where (tableoid, ctid) in ({batch.replace('ctid', 'tableoid, ctid')})",
                    f"merge into a using ({batch}) b on a.ctid = b.ctid when matched then delete"):
            t.run(sql)
            t.same("a")
        t.run("delete from a where ctid not in (select min(ctid) from a group by v % 7)")
        assert t.run("select count(distinct v % 7), count(*) from a") == [[b"7", b"7"]]
        for sql in ("delete from a where ctid::text in (select ctid::text from a limit 1)",
                    "delete from a where ctid in (select ctid from a union all select p from places)",
                    "delete from a where ctid in (select ctid from a limit 1) or ctid = '(0,1)'",
                    f"insert into places select ctid from a where ctid in ({batch})"):
            t.refuses(sql, "ctid")


# Each statement also casts a ctid, so it reads plain ones. {x} has the columns c, k and v; {on} is c, or c and k.
CTID_SOURCES = ("(select ctid c, k, v from a {where})", "(select ctid c, k, v, generate_series(1, 2) from a {where})",
                "(select ctid c, k, v from a {where} union all select null, null, null)", "kept",
                "(select ctid c, k, min(v) v from a {where} group by 1, 2)")
CTID_COMPARISONS = (
    "select {on} from {x} x group by {on}", "select distinct {on} from {x} x", "select distinct on ({on}) c from {x} x",
    "select c from {x} x group by grouping sets (({on}), ())", "select distinct md5(({on})::text) c from {x} x",
    "select {on} from {x} x union select {none}", "select {on} from {x} x except select {none}",
    "with recursive r as (select {on} from {x} x union select * from r) table r",
    "select unnest(array_agg(distinct ({on})::text)) c from {x} x",
    "select jsonb_object_keys(jsonb_object_agg(({on})::text, v)) c from {x} x where v > 0",
    "select distinct unnest(p) c from (select array_agg(({on})::text) p from {x} x) y",
    "select c from (select c, count(*) over (partition by {on}) n from {x} x) y where n < 3",
    "select distinct dense_rank() over (order by {on}), null c from {x} x",
    "select c from (select ({on})::text c, lag(({on})::text) over (order by {on}) b from {x} x) y where b <> c",
    "(select c from {x} x where c is not null order by {on} fetch first 1 row with ties)",
    "select {on} from kept intersect select {on} from kept",
    "select {on} from kept except all select {on} from kept where v % 2 = 0",
    "select c from kept x join kept y using ({on})",
    "select c from kept where ({on}) in (select {on} from kept where v % 2 = 0)",
    "select c from kept x where not exists (select from kept y where v % 2 = 0 and ({x_on}) = ({y_on}))",
    "select x.c from kept x, kept y where ({x_on}) is distinct from ({y_on})",
    "select x.c from kept x, kept y where case ({x_on})::text when ({y_on})::text then true end",
    "select c from kept where array_position(array(select ({on})::text from kept where v < 9), ({on})::text) > 0")


def equal_ctids_of_different_groups_never_meet() -> None:
    with twins(db, "equal_ctids") as t:
        t.run("create table a (k int, v int) with (distributed_by = 'k');"
              "insert into a select g % 20, g from generate_series(1, 60) g")
        failures = []
        for where, on in (("", "c"), ("", "c, k"), ("where k = 3", "c")):
            names = {"on": on, "none": re.sub(r"\w", "null", on), "x_on": re.sub(r"\b(?=\w)", "x.", on),
                     "y_on": re.sub(r"\b(?=\w)", "y.", on)}
            for form in sorted({form.format(x=x.format(where=where), **names)
                                for form in CTID_COMPARISONS for x in CTID_SOURCES}):
                kept = f"with kept as materialized (select ctid c, k, v from a {where})" if "kept" in form else ""
                sql = f"{kept} select count(*), max(c::text) is null from ({form}) z"
                spread, plain = outcome(t.spread, sql), outcome(t.plain, sql)
                assert isinstance(plain, tuple), (sql, plain)
                may_refuse = on == "c" and not where
                if spread != plain and not (may_refuse and "ctid does not identify" in str(spread)):
                    failures.append((sql, spread, plain))
        assert not failures, (len(failures), failures)
        kept = "with kept as materialized (select ctid c, k, v from a) "
        for sql in ("select ctid c from a order by ctid limit 9", "select ctid c from a union all select null",
                    "select c from (select ctid c, rank() over (order by ctid) n from a) x where n < 3",
                    "select distinct c from (select ctid c, generate_series(1, 2) from a) x",
                    "select ctid c from a order by ctid limit 50 for update",
                    "select ctid c from a tablesample bernoulli (100) group by 1",
                    "select max(ctid) c from a group by ctid < '(9,0)'",
                    "select unnest(array_agg(distinct ctid)) c from a group by k",
                    "select x.ctid c from a x join a y on x.k = y.k and x.ctid < y.ctid",
                    "select '(9,9)'::tid c except select ctid from a",
                    kept + "select c, row_number() over (order by c) from kept",
                    kept + "select distinct c from kept where k = 3",
                    "select c from probe p, lateral (select distinct md5(ctid::text) c from a where k = p.k) x",
                    kept + "select unnest(array_agg(distinct c)) c from kept group by k",
                    kept + "select x.c, format('%s %s', x.c, y.c) from kept x join kept y using (v)"):
            t.run(f"select count(*), max(c::text) is null from ({sql}) z")
        t.refuses("select distinct c from probe p, lateral (select md5(ctid::text) c from a where k = p.k limit 9) x",
                  "ctid does not identify")


def page_numbers_and_lists_of_ctids_span_groups() -> None:
    with twins(db, "ctid_pages") as t:
        t.run("create table a (k int) with (distributed_by = 'k'); insert into a select generate_series(1, 60)")
        t.run("select (ctid::text::point)[0]::bigint / 10, count(*) from a group by 1")
        t.run("select max((ctid::text::point)[0]::int) - min((ctid::text::point)[0]::int) from a")
        t.run("select cardinality(array_append(array_agg(ctid), min(ctid))) from a")
        t.refuses("select distinct (ctid::text::point)[0], (ctid::text::point)[1] from a", "ctid does not identify")


def nested_conditions_beside_a_ctid_are_planned_quickly() -> None:
    with twins(db, "ctid_depth") as t:
        value = "k"
        for _ in range(40):
            value = f"case when {value} = 1 and k > 0 then 1 else 2 end"
        t.run(f"set statement_timeout = '20s'; select max(ctid::text) is null, sum({value}) from probe")


JOINED = """create table plans (code int primary key, price int) with (reference);
    create table notes (k int, note text);
    create table tenants (k int, plan int, partner int) with (distributed_by = 'k');
    create table partners (id int primary key, rank int) with (distributed_by = 'id');
    insert into plans select k, k from probe; insert into notes select k, 'a' from probe;
    insert into tenants select nullif(k, 24), k, 25 - k from probe; insert into partners select k, k from probe;
    create view priced as select k, price * 2 as twice from tenants join plans on code = plan"""


def joined_rows_are_locked_in_their_own_groups() -> None:
    with twins(db, "joined") as t, contextlib.closing(t.another()) as other:
        t.run(JOINED)
        four = "tenants t join plans on code = plan join partners on id = partner join notes n on n.k = plan"
        for k in range(1, 5):
            t.run(f"select k, price from tenants join plans on code = plan where k = {k} for update")
        for sql in (f"select * from {four} order by code",
                    f"select t, rank + price from {four} order by id limit 5 offset 2",
                    "select * from priced where twice > 6 order by twice"):
            assert t.run(sql + " for update")
        t.run(f"select count(*) from (select * from {four} for share) l where price < 9")
        t.refuses(f"select from {four} order by code fetch first row with ties for update", "WITH TIES")
        t.spread.query(f"begin; select from {four} order by code limit 2 for update")
        for table, column, locked in (("tenants", "plan", (1, 2)), ("plans", "code", (1, 2)), ("notes", "k", (1, 2)),
                                      ("partners", "id", (23, 24))):
            free = other.query(f"select {column} from {table} for update skip locked")[0].rows
            assert {int(row[0]) for row in free} == set(range(1, 25)) - set(locked), table
        assert other.query(f"select code from {four} order by code limit 1 for update skip locked")[0].rows == [[b"3"]]
        assert outcome(other, f"select from {four} for update nowait")["C"] == "55P03"
        t.spread.query("commit")


def joined_rows_that_have_changed_are_tested_again() -> None:
    with twins(db, "again") as t:
        t.run(JOINED)
        for change in ("update plans set price = price + 7 where code % 2 = 0", "delete from plans where code = 3",
                       "update tenants set plan = plan + 1 where k % 5 = 0",
                       "update partners set rank = -rank where id > 20"):
            for sql in ("select k, price, rank from tenants join plans on code = plan join partners on id = partner "
                        "where price < 25 and rank > 0 order by code, k for update",
                        "select * from priced where twice < 60 order by k for update",
                        "select t.k, price, note from tenants t join plans on code = plan left join notes n on "
                        "n.k = price order by t.k for update of t, plans"):
                assert t.behind(change, sql)


FAMILY = """create table kinds (id int primary key) with (reference);
    create table sorts (id int primary key, kind int references kinds on delete cascade on update cascade) with
                     (reference);
    create table parents (k int primary key, sort int references sorts on delete cascade on update cascade,
                          kind int references kinds deferrable) with (distributed_by = 'k');
    create table children (k int references parents on delete cascade deferrable, n int) with (distributed_by = 'k');
    create table local (sort int references sorts on delete set null on update cascade);
    insert into kinds values (1), (2), (3); insert into sorts select id, id from kinds; insert into local select id
                     from sorts;
    insert into parents select k, k % 2 + 1 from probe; insert into children select k, k from probe"""


def foreign_keys_hold_in_every_group() -> None:
    with twins(db, "family") as t:
        t.run(FAMILY)
        for k in range(101, 107):
            t.fails("23503", f"insert into children values ({k})")
            t.fails("23503", f"insert into parents values ({k}, 9)")
            t.run(f"with p as (insert into parents values ({k}, 7), (-{k}, 7)), "
                  f"s as (insert into sorts values (7, 1) on conflict do nothing) insert into children values ({k})")
            t.run(f"update parents set kind = 3 where k = {k}")
            t.fails("23503", "delete from kinds where id = 3")
            t.run(f"update parents set kind = null where k = {k}")
        t.fails("23503", "insert into local values (9)")
        t.run("update sorts set id = id + 10 where id < 3")
        t.same("parents")
        t.run("delete from kinds where id = 2")
        t.run("delete from parents where k % 4 = 0")
        for table in ("parents", "children", "local"):
            t.same(table)
        t.same_copies("sorts")
        t.run("""create table owners (id int primary key) with (reference); insert into owners values (1), (2);
                 create table owned (k int, id int references owners on delete cascade) with (distributed_by = 'k');
                 create index on owned (id)""")
        for k in range(1, 7):
            t.fails("23503", f"with d as (delete from owners where id = 1) insert into owned values ({k}, 1)")
        t.run("""with d as (delete from owners where id = 1 returning id)
                 insert into owned select k, id from d, generate_series(1, 9) k""")
        assert t.run("select count(*) from owned") == [[b"0"]]


def deferred_keys_are_checked_in_every_group() -> None:
    with twins(db, "deferred") as t:
        t.run(FAMILY)
        for k in range(101, 107):
            t.run(f"begin; set constraints all deferred; insert into children values ({k})")
            t.fails("23503", "commit")
            t.run(f"begin; set constraints all deferred; savepoint s; insert into children values ({k}); rollback to s")
            t.run(f"insert into children values ({k})")
            t.fails("23503", "set constraints children_k_fkey immediate")
            t.run(f"rollback to s; insert into children values ({k}); insert into parents values ({k}, 1, 3); commit")
            t.run("begin; set constraints all deferred; delete from kinds where id = 3")
            t.fails("23503", "commit")
            t.run("begin; set constraints all deferred; delete from kinds where id = 3; insert into kinds values "
                  "(3); commit")
            t.run(f"delete from parents where k = {k}")
        t.same("children")


def a_caught_error_loses_no_check() -> None:
    with twins(db, "caught") as t:
        t.run(FAMILY + """; create function catch() returns trigger language plpgsql as $$begin
                 begin insert into children select k, 0 from parents; perform 1 / 0; exception when division_by_zero
                     then null; end;
                 return old; end$$;
                 create trigger c before delete on sorts for each row execute function catch()""")
        t.run("delete from sorts")
        assert t.run("select count(*) from parents") == [[b"0"]]


def triggers_fire_once() -> None:
    with twins(db, "fired") as t:
        t.run("""create table log (n serial, what text); create table rates (rate int) with (reference);
                 create table a (k int primary key, v int) with (distributed_by = 'k');
                 create table history (k int, v int) with (distributed_by = 'k');
                 create function note() returns trigger language plpgsql as $$begin
                     insert into log (what) select concat_ws(' ', tg_table_name, tg_when, tg_op, count(*)) from a;
                     return null; end$$;
                 create function keep() returns trigger language plpgsql as $$begin
                     insert into history select new.k, new.v * rate from rates; return null; end$$;
                 create trigger b before insert or update of v or delete on a execute function note();
                 create trigger a after insert or update or delete on a execute function note();
                 create trigger r after insert or update on a for each row execute function keep();
                 create trigger r after insert on rates for each row execute function note(); insert into rates
                     values (2);""" + SMALL)
        t.run("insert into a select 25 - k, k from probe")
        t.run("insert into a select k + 100, 1 from probe where false")
        t.run("insert into a select k, 1 from probe on conflict (k) do update set v = 5")
        t.run("copy a from stdin", b"31\t1\n32\t1\n33\t1\n34\t1\n35\t1\n")
        t.run("update a set v = v + 1; update a set v = 0 where k = 2; delete from a where k > 20")
        t.run("merge into a using probe p on a.k = p.k when matched then update set v = 9 when not matched then "
              "insert values (p.k, 8)")
        for table in ("log", "history", "a"):
            t.same(table)
        t.run("create or replace function keep() returns trigger language plpgsql as $$begin update rates set rate = "
              "3; return null; end$$")
        t.run("insert into a select k + 100, 1 from probe")
        t.same_copies("rates")
        t.refuses("create trigger t after insert on history referencing new table as n execute function note(); "
                  "insert into history values (1, 1)", "transition tables")


def counters_see_the_rows_of_all_groups() -> None:
    with twins(db, "counted") as t:
        t.run("create table a (k int) with (distributed_by = 'k'); insert into a select 25 - k from probe; delete "
              "from a where k < 11")
        assert t.run("select n_tup_ins, n_tup_del from pg_stat_user_tables where relid = 'a'::regclass") == [[b"24",
                                                                                                              b"10"]]


def a_merge_counts_each_action_in_every_group() -> None:
    with twins(db, "merged") as t:
        t.run("create table a (k int, v int) with (distributed_by = 'k');"
              "insert into a select k, 0 from probe where k < 19")
        counts = "select n_tup_ins, n_tup_upd, n_tup_del from pg_stat_{}_tables where relid = 'a'::regclass"
        merge = """merge into a using probe p on a.k = p.k when matched and p.k % 6 = 0 then delete
                   when matched and p.k % 6 = 1 then do nothing when matched then update set v = 1
                   when not matched then insert values (p.k, 2)"""
        t.run("begin")
        assert t.compare(merge, None)[0] == "MERGE 21"
        assert t.run(counts.format("xact_user")) == [[b"6", b"12", b"3"]]
        t.run("commit")
        assert t.run(counts.format("user")) == [[b"24", b"12", b"3"]]


def analyze_counts_the_rows_of_all_groups() -> None:
    with twins(db, "analysed") as t:
        t.run("""create table a (k int, v int primary key) with (distributed_by = 'v');
                 insert into a select 1, generate_series(1, 2000); analyze a""")
        sizes = "select reltuples, pg_stat_get_live_tuples('a'::regclass) from pg_class where oid = '{}'::regclass"
        assert t.run(sizes.format("a")) == t.run(sizes.format("a_pkey")) == [[b"2000", b"2000"]]
        t.run("delete from a where v > 1500")
        assert t.run(sizes.format("a")) == [[b"2000", b"1500"]]
        estimate = t.spread.query("explain select * from a")[0].rows[0][0].decode()
        assert 1500 < int(re.search(r"rows=(\d+)", estimate)[1]) < 2600, estimate
        t.spread.query("""create table skewed with (distributed_by = 'k') as select k from generate_series(1, 900), (
                              select min(v) k from a, rustdb_shards
                              where group_id = 2 and shard = rustdb_shard_of('a', v)) one; analyze skewed""")
        assert b"rows=900 " in t.spread.query("explain table skewed")[0].rows[0][0]


def analyze_describes_the_values_of_all_groups() -> None:
    exact = """select attname, null_frac, avg_width, n_distinct, histogram_bounds,
                      array(select v || ' ' || f from unnest(most_common_vals::text::text[], most_common_freqs) u(v, f)
                            order by 1) from pg_stats where schemaname = current_schema order by 1"""
    with twins(db, "described") as t:
        t.run("""create table a (gone int, k int, id int, n numeric(8, 2), v text, j json) with (distributed_by = 'k');
                 alter table a drop gone; insert into a select nullif(g % 60, 7), g, g % 9 / 4.0,
                     case g % 50 when 0 then repeat(md5(g::text), 400) else md5((g % 60)::text) end, '{}'
                     from generate_series(1, 3000) g; analyze a""")
        assert len(t.run(exact)) == 5
        t.run("""alter table a rename to kept; create table a (k int, id int) with (distributed_by = 'k');
                 insert into a select case when g % 2 = 0 then 5 else g % 200 end, g from generate_series(1, 40000) g;
                 set default_statistics_target = 20; analyze a""")
        of = "select {} from pg_stats where schemaname = current_schema and tablename = 'a' and attname = '{}'"
        assert t.run(of.format("n_distinct, (most_common_vals::text::int[])[1], most_common_freqs[1]::numeric(2, 1)",
                               "k")) == [[b"100", b"5", b"0.5"]]
        assert t.run(of.format("n_distinct, correlation > 0.99", "id")) == [[b"-1", b"t"]]
        for key, rows in (5, 20200), (9, 200), (11, 200), (13, 200):
            line = t.spread.query(f"explain select * from a where k = {key}")[0].rows[0][0].decode()
            assert rows / 2 < int(re.search(r"rows=(\d+)", line)[1]) < rows * 2, (key, line)


def statistics_objects_describe_the_rows_of_all_groups() -> None:
    found = """select statistics_name, n_distinct::text, dependencies::text, most_common_vals::text,
                      most_common_freqs::text from pg_stats_ext where schemaname = current_schema order by 1"""
    with twins(db, "joint") as t:
        t.run("""create table a (gone int, k int, n int, v text, long text) with (distributed_by = 'k');
                 alter table a drop gone; alter table a alter n type bigint;
                 create function tail(text) returns text immutable language plpgsql as 'begin return right($1, 1); end';
                 create statistics of_columns on k, n, v from a; create statistics mixed on k, (n % 4) from a;
                 create statistics of_long_values on tail(long) from a;
                 insert into a select g % 30, nullif(g % 6, 1), case g % 50 when 0 then repeat(md5(g::text), 400)
                     else md5((g % 7)::text) end, repeat('x', 20000) || g % 5 from generate_series(1, 3000) g;
                 analyze a""")
        objects = t.run(found)
        assert len(objects) == 3 and objects[0][1] == b'{"2, -1": 30}', objects[0]


def contents_and_indexed_expressions_are_described_for_all_groups() -> None:
    found = """select tablename, attname, n_distinct, most_common_elems::text, most_common_elem_freqs,
                      elem_count_histogram
               from pg_stats where schemaname = current_schema order by 1, 2"""

    def estimate(t, condition):
        line = t.spread.query(f"explain select * from a where {condition}")[0].rows[0][0].decode()
        return int(re.search(r"rows=(\d+)", line)[1])

    with twins(db, "contents") as t:
        t.run("""create table a (k int, long text, v text[], r int4range, p point) with (distributed_by = 'k');
                 create index of_tail on a (right(long, 1)); create index of_few on a ((k % 3)) where k < 10;
                 insert into a select g % 30, repeat('x', 2000) || g % 5,
                     array['v' || g % 4, repeat('y', 1000), md5('')],
                     int4range(g, g + 100), point(g % 30, g / 30) from generate_series(1, 3000) g; analyze a""")
        assert len(t.run(found)) == 7
        for condition, rows in ("right(long, 1) = '2'", 600), ("v @> '{v1}'", 750), ("r @> 500", 100), \
                ("p <@ box '(-1,-1),(99,49.5)'", 1500):
            assert rows / 1.5 < 3000 * estimate(t, condition) / estimate(t, "true") < rows * 1.5, condition


def readers_of_events_do_not_answer_from_one_group() -> None:
    with twins(db, "events") as t:
        t.refuses("set as_of = '-1 ms'; select * from probe", "probe")


with Shards(sys.argv[1], "--set", "autovacuum=off") as db:
    slow = [copy_names_the_line_that_fails, writers_of_a_reference_table_take_turns] if sys.argv[2:] == ["all"] else []
    tap.run(rows_return_in_the_order_of_the_input, an_insert_does_not_read_its_own_rows,
            an_expression_of_a_large_table_is_estimated, contents_and_indexed_expressions_are_described_for_all_groups,
            policies_judge_rows_in_the_groups,
            only_an_update_changes_the_key, all_copies_of_a_reference_table_agree, foreign_keys_hold_in_every_group,
            deferred_keys_are_checked_in_every_group, a_caught_error_loses_no_check, triggers_fire_once,
            a_ctid_does_not_name_the_new_version_of_a_row, a_row_that_leaves_its_page_or_key_is_locked_in_its_order,
            batches_are_deleted_by_ctid, equal_ctids_of_different_groups_never_meet,
            page_numbers_and_lists_of_ctids_span_groups, nested_conditions_beside_a_ctid_are_planned_quickly,
            joined_rows_are_locked_in_their_own_groups, joined_rows_that_have_changed_are_tested_again,
            a_merge_counts_each_action_in_every_group,
            analyze_counts_the_rows_of_all_groups, analyze_describes_the_values_of_all_groups,
            statistics_objects_describe_the_rows_of_all_groups,
            counters_see_the_rows_of_all_groups, readers_of_events_do_not_answer_from_one_group, *slow)
