"""Any mix of NULLs takes little room, and filling a NULL leaves the row where it is."""
import contextlib
import subprocess
import sys

import server
import tap

ROWS = 2000
DIGEST = "select md5(string_agg(t::text, '' order by id)) from {} t"


def sometimes(percent, value, salt):
    return f"case when abs(hashint4(g * 1009 + {salt})) % 100 < {percent} then {value} end"


# The columns beside the key, and the bytes that a row takes in PostgreSQL 15.
SHAPES = {
    "subclasses": ([f"case when abs(hashint4(g)) % 8 = {i // 3} then 'x' || g end" for i in range(24)], 61),
    "falling shares": ([sometimes(95 // (1 + i), "md5(g::text)", i) for i in range(20)], 155),
    "all widths": ([sometimes(35, value, i) for i, value in enumerate(
        ["g > 9", "g::int2", "g", "g::int8", "md5(g::text)::uuid", "g / 8.0"] * 4)], 102),
    "far apart": ([sometimes(2, "g::int8", i) for i in range(150)], 86),
    "short strings": (["left(g::text, g % 3)"] * 20, 77),
    "uneven lengths": (["repeat('x', 1200 / (1 + abs(hashint4(g)) % 60))"], 131),
    "one after another": ([f"case when g / 200 = {i // 4} then g::int8 end" for i in range(40)], 77),
}


@contextlib.contextmanager
def session():
    """Gives a function that runs SQL and returns its first value. The directory is checked at the end."""
    with server.Server(sys.argv[1], "--set", "freeze_after=-1", "--set", "synchronous_commit=off") as s:
        with contextlib.closing(s.connect()) as c:
            yield lambda sql: next((row[0].decode() for row in c.query(sql)[-1].rows), None)
        s.stop()
        subprocess.run([s.program, "check", s.data], check=True, stdout=subprocess.DEVNULL)


def query(columns, rows=ROWS):
    values = ", ".join(f"{value} as c{i}" for i, value in enumerate(columns))
    return f"select g as id, {values} from generate_series(1, {rows}) g"


def any_mix_of_nulls_is_compact():
    with session() as run:
        for name, (columns, postgresql_bytes) in SHAPES.items():
            run(f"create table loaded as {query(columns)}; create table grown (like loaded)")
            run("do $$ declare r loaded; begin for r in table loaded loop "
                "insert into grown values (r.*); end loop; end $$")
            for table in "loaded", "grown":
                size = int(run(f"select pg_relation_size('{table}') - 16384"))  # the last page is partly empty
                assert size < 1.5 * postgresql_bytes * ROWS, (name, table, size / ROWS)
                assert run(DIGEST.format(table)) == run(DIGEST.format(f"({query(columns)})")), (name, table)
            run("drop table loaded, grown")


def moved_by(run, update):
    """The ctids stay in the statement, since updates would move all rows once one has been shown."""
    return int(run(f"with changed as ({update} returning id, ctid) "
                   "select count(*) from changed where (id, ctid) not in (select id, ctid from job)"))


def filling_a_null_moves_no_row():
    with session() as run:
        run("create table job (id int, name text, done timestamptz)")
        run(f"insert into job select g, md5(g::text) from generate_series(1, {ROWS}) g")
        assert moved_by(run, "update job set done = now()") == 0
        run("alter table job add seen bool")
        assert moved_by(run, "update job set seen = true") == 0


def a_table_learns_how_much_its_rows_grow():
    with session() as run:
        run("create table job (id int, name text, result text) with (autovacuum_enabled = off)")
        moved = []
        for first in range(0, 3000, 300):
            run(f"insert into job select g, md5(g::text) from generate_series({first}, {first + 299}) g")
            moved.append(moved_by(run, "update job set result = repeat(name, 4) where result is null"))
        assert moved[0] > 100 and sum(moved[5:]) < 150, moved
        assert int(run("select pg_relation_size('job')")) < 3000 * 250


def what_a_table_has_learnt_outlasts_ddl_and_a_load():
    load = f"insert into job select g, md5(g::text) from generate_series(1, {ROWS}) g"
    finish = "update job set started = now(), done = now() where done is null"
    with session() as run:
        run(f"create table job (id int, name text, started timestamptz, done timestamptz); {load}")
        at_first = moved_by(run, finish)
        for sql in ("analyze job", "alter table job alter id set not null"):
            run(sql)
            run(load)
            moved = moved_by(run, finish)
            assert moved <= at_first / 5, (sql, moved, at_first)


def sparse_columns_outlast_freezing_and_widening():
    columns = SHAPES["all widths"][0] + ["repeat('y', 300)"] + ["null::int"] * 40 + [sometimes(50, "g", 0)]
    source = f"({query(columns, 4500)} where g % 50 > 0)"
    filtered = "select sum(c65) || ' ' || count(c4) from {} t where c65 < 3000000000 and c2 > 99 and c0 is null"
    with session() as run:
        run(f"create table t as {query(columns, 4500)}; delete from t where id % 50 = 0")
        expected = [run(q.format(source)) for q in (DIGEST, filtered)]
        for change in ("alter table t alter c65 type bigint", "vacuum freeze t",
                       "begin; update t set c65 = null, c40 = 1, c24 = null where id % 20 = 1; rollback"):
            run(change)
            assert [run(q.format("t")) for q in (DIGEST, filtered)] == expected, change
            if "freeze" in change:
                assert run("select rustdb_disk_size('t') < 0.8 * pg_relation_size('t')") == "t"


tap.run(any_mix_of_nulls_is_compact, filling_a_null_moves_no_row, a_table_learns_how_much_its_rows_grow,
        what_a_table_has_learnt_outlasts_ddl_and_a_load, sparse_columns_outlast_freezing_and_widening)
