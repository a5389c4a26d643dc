"""Collations inside rows, arrays and jsonb, on one group and across shards. The answers are PostgreSQL 18's.

    tests/wire/test_nested_collations.py PROGRAM
"""
import subprocess
import sys

import server
import tap
from pgwire import PgError

SCHEMA = """
    create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    create type pair as (name text, n int);
    create type raw_pair as (name text collate "C", n int);
    create type ci_pair as (name text collate ci, n int);
    create domain checked as raw_pair;
    create table plain (id int primary key, s text, c text collate "C", i text collate ci, j jsonb, p pair, cp raw_pair,
                        ip ci_pair);
    insert into plain select id, s, s, s, to_jsonb(s), (s, 1)::pair, (s, 1)::raw_pair, (s, 1)::ci_pair
        from unnest('{apple,Banana,cherry,Date,APPLE}'::text[]) with ordinality u (s, id);
    create table sharded (like plain) with (distributed_by = 'id');
    insert into sharded table plain"""
TABLES = "plain", "sharded"
BY_LOCALE, BY_BYTES = "1 5 2 3 4", "5 2 4 1 3"


def answer(sql: str) -> str:
    try:
        return " ".join(v.decode() for row in c.query(sql)[-1].rows for v in row)
    except PgError as e:
        return str(e.sqlstate)


def expect(sql: str, wanted: str) -> None:
    got = answer(sql)
    assert got == wanted, f"{sql}: {got!r}, not {wanted!r}"


def sorts_and_comparisons_agree() -> None:
    by_locale = ["(s, id)", "p", "j", "row(row(s), c)", "array[p]", "array[j]", "row(j)", "row(array[s])",
                 "row(c, 1)::pair", "jsonb_build_object(s, 1)"]
    by_bytes = ["(c, id)", "cp", "row(row(1, c), s)", "array[cp]", "array[row(c)]", "row(c::name)", "cp::checked",
                "row(s, 1)::raw_pair", 'row(s collate "C")', "case when id > 0 then row(c) end"]
    for table in TABLES:
        for key, wanted in [(key, BY_LOCALE) for key in by_locale] + [(key, BY_BYTES) for key in by_bytes]:
            keyed = f"with k as materialized (select id, {key} v from {table})"
            expect(f"select id from {table} order by {key}", wanted)
            expect(f"select string_agg(id::text, ' ' order by {key}) from {table}", wanted)
            expect(f"{keyed} select id from k order by (select count(*) from k y where y.v < k.v)", wanted)
            expect(f"{keyed} select id from (select id, rank() over (order by v) r from k) q order by r", wanted)


def extremes_and_set_operations_follow() -> None:
    for table in TABLES:
        expect(f"select max(array[p]), max(array[cp]), max(array[j])::text like '%Date%' from {table}",
               '{"(Date,1)"} {"(cherry,1)"} t')
        expect(f"select row(c) from {table} where id < 3 union select row(c) from plain where id = 2 order by 1",
               "(Banana) (apple)")
    expect("""select '"a"'::jsonb < '"B"', greatest('"a"'::jsonb, '"B"'), jsonb_path_match('"a"', '$ < "B"')""",
           't "B" f')


def a_nondeterministic_field_decides_equality() -> None:
    for table in TABLES:
        expect(f"select count(distinct ip), count(distinct row(i)), count(distinct p) from {table}", "4 4 5")
        expect(f"select count(*) from {table} group by row(row(i)) order by 1", "1 1 1 2")
        expect(f"select id from {table} where ip in (select ip from plain where id = 1) order by 1", "1 5")
        for method in "hashjoin", "mergejoin":
            expect(f"set local enable_nestloop = off; set local enable_{method} = off; "
                   f"select count(*) from {table} x join plain y using (ip)", "7")
    expect("create table once (k ci_pair primary key); insert into once select ip from plain", "23505")


def indexes_and_partitions_have_the_same_order() -> None:
    for column, bound in ("j", """'"b"'"""), ("p", "row('b'::text, 1)"):
        c.query(f"create index by_{column} on plain ({column})")
        query = f"select id from plain where {column} > {bound} order by {column}"
        expect(f"set local enable_seqscan = off; {query}", "2 3 4")
        assert f"by_{column}" in answer(f"set local enable_seqscan = off; explain {query}")
    c.query("""create table parted (j jsonb) partition by range (j);
               create table low partition of parted for values from ('"a"') to ('"C"');
               create table high partition of parted for values from ('"C"') to ('"z"');
               insert into parted select j from plain""")
    expect("""select tableoid::regclass, j from parted where j > '"b"' order by j""",
           'low "Banana" high "cherry" high "Date"')


def an_added_attribute_brings_its_collation() -> None:
    c.query("""alter type pair add attribute z text collate "C"; update plain set p = ('q', 1, s)::pair""")
    expect("set local enable_seqscan = off; select id from plain where p > ('q', 1, '')::pair order by p", BY_BYTES)


def the_directory_is_sound() -> None:
    s.stop()
    done = subprocess.run([sys.argv[1], "check", s.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


with server.Server(sys.argv[1], "--set", "debug_groups=3", locale="en_US.UTF-8") as s:
    c = s.connect()
    c.query(SCHEMA)
    tap.run(sorts_and_comparisons_agree, extremes_and_set_operations_follow, a_nondeterministic_field_decides_equality,
            indexes_and_partitions_have_the_same_order, an_added_attribute_brings_its_collation, the_directory_is_sound)
