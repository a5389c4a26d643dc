#!/usr/bin/python3
"""What Describe tells typed drivers about parameters and result columns, and how their binary values are read.

    tests/wire/test_describe.py PROGRAM
"""
import struct
import sys

import server
import tap
from answers import value
from pgwire import PgError

SCHEMA = """
    create domain positive as int check (value > 0);
    create domain digit as positive check (value < 10);
    create domain price as numeric(6, 2);
    create domain document as jsonb;
    create domain path3 as int[] check (cardinality(value) = 3);
    create type pair as (x int, y int);
    create domain ordered as pair check ((value).x < (value).y);
    create table item (id int primary key, n positive, p price, ns positive[], o ordered);
    create function twice(positive) returns int language sql as 'select $1 * 2';
    create role reader; grant select (id) on item to reader"""


def describe(db, sql, name=""):
    """Returns the names of the parameters' types, and the table and number of each column; None for NoData."""
    db._send(b"P", f"{name}\0{sql}".encode() + bytes(3))
    db._send(b"D", f"S{name}\0".encode())
    db._send(b"S", b"")
    replies = dict(iter(db._receive, (b"Z", b"I")))
    assert b"E" not in replies, replies
    types = [value(db, f"select {oid}::regtype") for oid, in struct.iter_unpack("!I", replies[b"t"][2:])]
    origins, rest = [], replies.get(b"T", b"")[2:]
    while rest:
        rest = rest.split(b"\0", 1)[1]
        table, number = struct.unpack("!Ih", rest[:6])
        origins.append((value(db, f"select {table}::regclass"), number))
        rest = rest[18:]
    return types, origins if b"T" in replies else None


def run_binary(db, name, *values):
    data = b"".join(struct.pack("!i", len(v)) + v for v in values)
    db._send(b"B", f"\0{name}\0".encode() + struct.pack("!HHH", 1, 1, len(values)) + data + bytes(2))
    db._send(b"D", b"P\0")
    db._send(b"E", bytes(5))
    db._send(b"S", b"")
    try:
        return db.read_results()[-1].tag
    except PgError as error:
        return error.sqlstate


def a_parameter_has_the_domain_of_its_first_use():
    db = node.connect()
    for sql, types in [
        ("select $1::positive, $2::digit, $3::int", ["positive", "digit", "integer"]),
        ("select $1::path3, $2::positive[], $3::ordered, $4::pair", ["path3", "positive[]", "ordered", "pair"]),
        ("insert into item values ($1, $2, $3, $4, $5)", ["integer", "positive", "price", "positive[]", "ordered"]),
        ("update item set n = $1 where n = $2", ["positive", "integer"]),
        ("update item set n = $1 where id = $1", ["integer"]),
        ("select twice($1), $2::int::positive", ["positive", "integer"]),
        ("select $1::document", ["document"]),
        ("explain update item set p = $1", ["price"]),
    ]:
        assert describe(db, sql)[0] == types, sql
    db.query("prepare p as update item set n = $1")
    assert value(db, "select parameter_types from pg_prepared_statements") == "{positive}"


def described_values_are_read_and_checked():
    db = node.connect()
    element = int(value(db, "select 'positive'::regtype::oid"))
    describe(db, "insert into item (id, n, ns) values ($1, $2, $3)", "add")

    def add(key, n, in_array):
        array = struct.pack("!iiIiiii", 1, 0, element, 1, 1, 4, in_array)
        return run_binary(db, "add", struct.pack("!i", key), struct.pack("!i", n), array)

    assert [add(1, 5, 6), add(2, 0, 6), add(3, 5, 0)] == ["INSERT 0 1", "23514", "23514"]
    db.query("alter table item add later int")
    assert add(4, 7, 8) == "INSERT 0 1"
    assert value(db, "select string_agg(n || ns::text, ' ' order by id) from item") == "5{6} 7{8}"


def a_binary_network_with_host_bits_is_refused_as_binary():
    db = node.connect()
    describe(db, "select $1::cidr", "network")
    answers = [run_binary(db, "network", bytes([2, bits, 1, 4, 10, 0, 0, 1])) for bits in (32, 8, 33)]
    assert answers == ["SELECT 1", "22P03", "22P03"]


def an_earlier_level_has_the_base_type():
    db = node.connect()
    for level, name in ("0.5", "integer"), ("0.6", "positive"), ("0.5", "integer"):
        db.query(f"set compatibility_level = '{level}'")
        assert describe(db, "select $1::positive")[0] == [name]


def rows_without_columns_are_described_as_rows():
    db = node.connect()
    db.query("create table bare (); prepare nothing as select from item")
    for sql in "select", "select from item where id = $1", "table bare", "execute nothing":
        assert describe(db, sql)[1] == [], sql
    for sql in "insert into bare default values", "select into copied from item":
        assert describe(db, sql)[1] is None, sql


def columns_of_a_with_query_name_their_table():
    db = node.connect()
    none = ("-", 0)
    for sql, origins in [
        ("with c (a, b, d) as (select n, id, id + 1 from item) select * from c", [("item", 2), ("item", 1), none]),
        ("with c as materialized (select n from item) select c.n, d.n from c, c d", [("item", 2)] * 2),
        ("with c as (delete from item returning p) select p from c", [("item", 3)]),
        ("with c as (select id from item union select 1) select id from c", [none]),
        ("with recursive c as (select id from item union select id from c) select id from c", [none]),
    ]:
        assert describe(db, sql)[1] == origins, sql
    db.query("create view counted as with c as (select n from item) select count(n) from c;"
             "grant select on counted to reader; set role reader")
    db.query("select * from counted; with c as (select id from item) select c, id from c")


with server.Server(sys.argv[1]) as node:
    node.connect().query(SCHEMA)
    tap.run(a_parameter_has_the_domain_of_its_first_use, described_values_are_read_and_checked,
            a_binary_network_with_host_bits_is_refused_as_binary, an_earlier_level_has_the_base_type,
            rows_without_columns_are_described_as_rows, columns_of_a_with_query_name_their_table)
