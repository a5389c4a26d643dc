"""Which schema changes read no row, and that those which resemble them still check every row.

    tests/wire/test_instant_ddl.py PROGRAM
"""
import sys

import tap
from answers import value
from damage import Directory
from pgwire import PgError

INSTANT, READS = "instant", "reads"
# A rewrite counts no scan, but gives the table another file.
SCANS = """select array_agg((pg_stat_get_xact_numscans(r), pg_stat_get_xact_tuples_fetched(r),
    pg_relation_filenode(r))) from unnest(array[to_regclass('t'), to_regclass('child')]) r"""
NOT_NULL = "alter table t alter a set not null"


def attach(key: str, bound: str) -> str:
    return f"create table p (like t) partition by {key}; alter table p attach partition t for values {bound}"


def default(key: str, bound: str) -> str:
    return (f"create table p (like t) partition by {key}; alter table p attach partition t default;"
            f"create table q partition of p for values {bound}")


def retype(to: str) -> str:
    return f"alter table t alter a type {to}"


RANGE, LIST = attach("range (a)", "from (0) to (10)"), attach("list (a)", "in (1, 2, 3)")
BESIDE = default("range (a)", "from (0) to (10)")
CHILD = "create table child (a {} references t (a)); insert into child select a from t;"
PARENT = "create table r (id int primary key);"

# The columns of t, its row, statements of which the last is measured, and the outcome or SQLSTATE.
PROOFS = [
    ("a int check (a is not null)", "1", NOT_NULL, INSTANT),
    ("a varchar(5) check (not (a is null or a = ''))", "'x'", NOT_NULL, INSTANT),
    ("a plain check (a is not null)", "1", NOT_NULL, INSTANT),
    ("a int check (a > 0)", "null", NOT_NULL, "23502"),
    ("a int, b int check (b is not null)", "null, 1", NOT_NULL, "23502"),
    ("a int, b int check (a is not null or b > 0)", "null, null", NOT_NULL, "23502"),
    ("a int check (a is not null or null)", "null", NOT_NULL, "23502"),
    ("a int", "null", "alter table t add check (a is not null) not valid;" + NOT_NULL, "23502"),
    ("a int check (a is not null) no inherit", "1",
     "create table child () inherits (t); insert into child values (null);" + NOT_NULL, "23502"),
    ("a int check (a is not null)", "1", "create unique index i on t (a); alter table t add primary key using index i",
     INSTANT),
    ("a int not null check (a >= 0) check (a < 10)", "1", RANGE, INSTANT),
    ("a bigint check (a is not null and a between 1 and 9)", "1", RANGE, INSTANT),
    ("a numeric(5, 1) not null check (0 < a and 9.5 >= a)", "1", RANGE, INSTANT),
    ("a smallint not null check (a in (0, 9))", "0", RANGE, INSTANT),
    ("a int check (a >= 0 and a < 10)", "null", RANGE, "23514"),
    ("a int not null check (a between 0 and 10)", "10", RANGE, "23514"),
    ("a int not null check (a >= 0 or a < 10)", "11", RANGE, "23514"),
    ("a int not null check (a >= 0 and a <> 10)", "11", RANGE, "23514"),
    ("a int not null check (a >= 0 and a < 4294967301)", "11", RANGE, "23514"),
    ("a int not null check (a < 10 and a::oid >= 0::oid)", "-1", RANGE, "23514"),
    ("a int not null check (a in (1, 3))", "1", LIST, INSTANT),
    ("a int not null check (a = 1 or a = 2)", "1", LIST, INSTANT),
    ("a int not null check (a in (1, null))", "7", LIST, "23514"),
    ("a int not null check (a in (1, 4))", "4", LIST, "23514"),
    ("a varchar(5) check (a in ('x', 'y'))", "null", attach("list (a)", "in ('x', 'y', null)"), INSTANT),
    ("a mood not null check (a = 'low')", "'low'", attach("list (a)", "in ('low', 'high')"), INSTANT),
    ("a bool not null check (a)", "true", attach("list (a)", "in (true)"), INSTANT),
    ("a text check (lower(a) is not null and lower(a) = 'x')", "'X'", attach("list (lower(a))", "in ('x')"), INSTANT),
    ("a text not null check (a >= 'a' collate \"en-x-icu\")", "'B'", attach("range (a)", "from ('a') to (maxvalue)"),
     "23514"),
    ("a timestamp not null check (a >= date '2020-01-01' and a < '2021-01-01')", "'2020-02-02'",
     attach("range (a)", "from ('2020-01-01') to ('2021-01-01')"), INSTANT),
    ("a timestamptz not null check (a >= date '2020-01-01')", "'2020-02-02'",
     attach("range (a)", "from ('2020-01-01') to (maxvalue)"), READS),
    ("a int not null check (a = 2), b int not null", "2, 0", attach("range (a, b)", "from (1, 5) to (3, 0)"), INSTANT),
    ("a int not null check (a = 1), b int not null", "1, 0", attach("range (a, b)", "from (1, 5) to (3, 0)"), "23514"),
    ("a int primary key check (a = 1), b int", "1",
     PARENT + "alter table t add foreign key (b) references r;"
     "create table p (a int primary key, b int references r) partition by list (a);"
     "alter table p attach partition t for values in (1)", INSTANT),
    ("a int check (a < 0 or a >= 10)", "null", BESIDE, INSTANT),
    ("a int check (a <= 0 or a >= 10)", "0", BESIDE, "23514"),
    ("a int check (a not in (1, 2))", "3", default("list (a)", "in (1, 2)"), INSTANT),
    ("a int check (a <> 1)", "null", default("list (a)", "in (1, null)"), "23514"),
    ("a int check (a > 20)", "21",
     BESIDE + "; alter table p detach partition t; alter table p attach partition t default", INSTANT),
]
NEW_COLUMNS = [
    ("a int", "1", PARENT + "alter table t add b int references r", INSTANT),
    ("a int", "1", PARENT + RANGE + "; alter table p add b int references r", INSTANT),
    ("a int", "1", PARENT + "alter table t add b int default 1 references r", "23503"),
    ("a int", "1", PARENT + "alter table t add b seven references r", "23503"),
    ("a int", "1", PARENT + "alter table t add b int generated always as identity references r", "23503"),
    ("a int", "1", PARENT + "alter table t add b int generated always as (a) stored references r", "23503"),
    ("a int", "1", "alter table t add b varchar(9) default null, add c timestamptz not null default now()", INSTANT),
    ("a int", "1", "alter table t add b seven not null, add c plain default 1", INSTANT),
    ("a int", "1", "alter table t add b int not null", "23502"),
]
TYPES = [
    ("a varchar(5) unique check (a <> '')", "'x'", CHILD.format("text") + retype("varchar(6)"), INSTANT),
    ("a varchar(5)", "'x'", "create index on t (a collate \"en-x-icu\");" + retype("text using a::text"), INSTANT),
    ("a varchar(5), exclude using hash (a with =)", "'x'", retype("varchar(9) using a::varchar(9)"), INSTANT),
    ("a varchar(5)", "'xyz'", retype("varchar(2)"), "22001"),
    ("a varchar(5)", "'xyz'", retype("text using a::varchar(2)"), READS),
    ("a text", "'xyz'", retype("varchar(2)"), "22001"),
    ("a text, b text", "'x', 'y'", retype("text using b"), READS),
    ("a text", "'x'", retype("text collate \"en-x-icu\""), INSTANT),
    ("a text unique", "'x'", retype("text collate \"en-x-icu\""), READS),
    ("a text check (a < 'a')", "'B'", retype("text collate \"en-x-icu\""), "23514"),
    ("a text", "'x'", retype("citext"), INSTANT),
    ("a text unique", "'x'), ('X'", retype("citext"), "23505"),
    ("a text unique", "'x'), ('x '", retype("bpchar"), "23505"),
    ("a char(2)", "'x'", retype("char(3)"), READS),
    ("a xml", "'<x/>'", retype("text"), INSTANT),
    ("a cidr unique", "'10.0.0.0/8'", retype("inet"), INSTANT),
    ("a int", "1", retype("oid"), INSTANT),
    ("a int unique", "-1", retype("oid"), READS),
    ("a int", "-1", retype("bigint using a::oid"), READS),
    ("a bit(2)", "'10'", retype("varbit"), INSTANT),
    ("a varbit(2) unique", "'10'", retype("varbit(3)"), INSTANT),
    ("a varchar(2)[]", "'{x}'", retype("varchar[]"), INSTANT),
    ("a varchar(2)[]", "'{x}'", retype("text[]"), READS),
    ("a time(1) unique", "'1:00'", retype("time(2)"), INSTANT),
    ("a time(3)", "'1:00'", retype("time(2)"), READS),
    ("a interval day unique", "'1 day'", retype("interval(2)"), INSTANT),
    ("a interval", "'1 day'", retype("interval hour"), READS),
    ("a timestamp unique", "'2020-01-01'", retype("timestamptz"), INSTANT),
    ("a timestamptz", "'2020-01-01'", retype("timestamp(6)"), INSTANT),
    ("a timestamp", "'2020-01-01'", retype("timestamptz(0)"), READS),
    ("a timestamp", "'2020-07-01'", "set local timezone = 'Europe/London';" + retype("timestamptz"), READS),
    ("a numeric(5, 2) unique", "1", retype("numeric(9, 2)"), INSTANT),
    ("a numeric(5, 2) unique check (a > 0)", "1", retype("numeric(38, 2)"), INSTANT),
    ("a numeric(50, 2)", "1", retype("numeric"), INSTANT),
    ("a numeric(5, 2)", "1", retype("numeric(9, 3)"), READS),
    ("a numeric(5, 2)", "100", retype("numeric(4, 2)"), "22003"),
    ("a int unique", "1", retype("plain"), INSTANT),
    ("a positive unique", "1", retype("int"), INSTANT),
    ("a int", "0", retype("positive"), "23514"),
    ("a int", "null", retype("required"), "23502"),
    ("a text", "'xyz'", retype("short"), "22001"),
    ("a short", "'x'", retype("varchar(3)"), INSTANT),
    ("a serial primary key check (a > 0)", "1", CHILD.format("int") + retype("bigint"), INSTANT),
    ("a int primary key", "1", CHILD.format("int") + "alter table child alter a type bigint using a::bigint", INSTANT),
    ("a int generated by default as identity, b text", "1",
     "create index on t (a, lower(b)) where a in (1, 2);" + retype("bigint"), INSTANT),
    ("a int check (a << 31 < 0)", "1", retype("bigint"), "23514"),
    ("a int", "1", "create index on t ((a << 31));" + retype("bigint"), READS),
    ("a int", "-1", "create index on t using hash (a);" + retype("bigint"), READS),
    ("a bigint", "1e10", retype("int"), "22003"),
]


def outcome(columns: str, row: str, statements: str) -> str:
    before, _, measured = statements.rpartition(";")
    schema = value(c, "select 's' || nextval('public.schemas')")
    c.query(f"begin; create schema {schema}; set local search_path = {schema}, public;"
            f"create table t ({columns}); insert into t values ({row}); {before}")
    scans = value(c, SCANS)
    try:
        c.query(measured)
        return INSTANT if value(c, SCANS) == scans else READS
    except PgError as e:
        return str(e.sqlstate)
    finally:
        c.query("commit")


def check(cases: list[tuple[str, str, str, str]]) -> None:
    wrong = [f"{case}: {found}" for case in cases if (found := outcome(*case[:3])) != case[3]]
    assert not wrong, "\n".join(wrong)


def constraints_prove_what_rows_would() -> None:
    check(PROOFS)


def new_columns() -> None:
    check(NEW_COLUMNS)


def changes_of_type() -> None:
    check(TYPES)


def a_kept_partial_index_is_like_a_new_one() -> None:
    index = "unique index on {} (k) where a in (-1, 2) and v = 'x'"
    c.query(f"""create table whole (k int, a int, v varchar(3)) partition by list (k); create {index.format("whole")};
        create table early partition of whole for values in (1); alter table whole alter v type text;
        create table late (like whole); create {index.format("late")};
        alter table whole attach partition late default""")
    assert value(c, "select count(*) from pg_index where indrelid = 'late'::regclass") == "1"
    assert "(v = 'x'::text)" in value(c, "select pg_get_indexdef('whole_k_idx'::regclass)")
    c.query("alter table whole alter a type bigint; insert into whole values (1, 4294967295, 'x')")
    c.query("insert into whole values (1, -1, 'x'), (1, 2, 'x')"
            " on conflict (k) where a in (-1, 2) and v = 'x' do nothing")
    assert value(c, "select count(*) from whole where k = 1 and a in (-1, 4294967295) and v = 'x'") == "2"


def partitions_match_indexes_whose_text_changes_in_a_copy() -> None:
    c.query("""create table job (k int, state varchar(9)) partition by list (k);
        create index on job ((state in ('a', 'b'))) where state in ('new', 'due');
        create table job1 partition of job for values in (1); create table job2 (like job including indexes);
        create index on job2 ((state in ('a', 'b'))) where state in ('new', 'old');
        create table job3 (state varchar(9), k int);
        create index on job3 ((state in ('a', 'c'))) where state in ('new', 'due');
        alter table job attach partition job2 for values in (2); alter table job attach partition job3 default""")
    c.query("alter table job add exclude (k with =) where (k between 1 and 5 and state in ('new', 'due'))")
    counts = [value(c, f"select count(*) from pg_index where indrelid = 'job{n}'::regclass") for n in (1, 2, 3)]
    assert counts == ["2", "3", "3"], counts


def a_copy_of_a_check_or_generated_column_matches() -> None:
    test = "(k between 1 and 9 and k <> 5)"
    c.query(f"""create table base (k int constraint digit check {test}, g bool generated always as {test} stored);
        create table copied (like base including all); alter table copied inherit base;
        create table merged (constraint digit check {test}) inherits (base)""")
    assert value(c, "select sum(coninhcount) from pg_constraint where conname = 'digit'") == "2"


def the_kept_indexes_match_their_tables() -> None:
    server.stop()
    status, output = server.command("check")
    assert status == 0, output


with Directory(sys.argv[1], "--set", "timezone=UTC", "--set", "synchronous_commit=off") as server:
    c = server.start().connect()
    c.query("""create sequence schemas; create extension citext; create type mood as enum ('low', 'high');
        create domain plain int; create domain seven int default 7; create domain positive int check (value > 0);
        create domain required int not null; create domain short varchar(2)""")
    tap.run(constraints_prove_what_rows_would, new_columns, changes_of_type, a_kept_partial_index_is_like_a_new_one,
            partitions_match_indexes_whose_text_changes_in_a_copy, a_copy_of_a_check_or_generated_column_matches,
            the_kept_indexes_match_their_tables)
