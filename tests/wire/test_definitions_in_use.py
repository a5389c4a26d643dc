"""Definitions that would change what a function reads or writes behind its back are refused.

    tests/wire/test_definitions_in_use.py PROGRAM
"""
import sys

import server
import tap
from answers import expect, fails
from pgwire import Connection


def fresh(schema: str) -> Connection:
    c = SERVER.connect()
    c.query(f"create schema {schema}; set search_path = {schema}")
    return c


def an_atomic_body_keeps_the_meaning_of_its_names() -> None:
    c = fresh("atomic")
    c.query("""create table t (a int, "Odd" int, unused int); insert into t values (1, 1); create domain d as int;
               create table log (first int, second int); create function one() returns int return 1;
               create procedure bump(step int) begin atomic
                   update t set a = a + step * one(), "Odd" = 2::d; insert into log values (1, 2); end;
               create table read (r int); create function reader() returns int begin atomic table read; end""")
    for change in ("table t rename to u", "table t rename a to b", 'table t rename "Odd" to even',
                   "table t rename unused to step", "table t set schema public", "schema atomic rename to other",
                   "domain d rename to e", "domain d set schema public", "table t add step int"):
        c.query(f"begin; alter {change}; set local search_path = atomic, other; call bump(5)")
        expect(c, "table log", "1|2")
        c.query("rollback")
    fails(c, "alter table t drop a", "2BP01")
    fails(c, "alter table log drop first", "2BP01")
    c.query("alter table t rename unused to spare; alter table t drop spare; alter table t add more int")
    c.query("alter table read rename r to s; alter table read rename to read_too; select reader()")
    c.query("alter function one rename to two; alter function two set schema public")
    c.query("create function one() returns int return 100")
    expect(c, "call bump(5); table t", "6|2|")
    c.query("create procedure joined() begin atomic insert into log select 1, 2 from t natural join log; end")
    expect(c, "alter table t add second int; call joined(); select count(*) from log", "2")
    c.query("drop procedure joined; alter table t drop a cascade; alter table t rename to u")
    fails(c, "call bump(5)", "42883")


def a_function_does_not_read_half_a_table() -> None:
    c = fresh("half")
    c.query("""create table t (k int primary key, v int); insert into t values (1, 1), (2, 2), (3, 3);
               create function total() returns int language plpgsql as 'begin return (select count(*) from t); end'""")
    fails(c, "alter table t alter v type bigint using total()", "55006")
    expect(c, "alter table t add n int default total(); select distinct n, total() from t", "3|3")


def a_function_does_not_use_half_an_index() -> None:
    c = fresh("index")
    c.query("""create table t (k int, v int); insert into t values (1, 1), (2, 2), (3, 3); set enable_seqscan = off;
               create function found(int) returns int immutable language plpgsql as
                   'begin return (select count(*) from t where k = $1); end';
               create index on t (found(k)); create index on t (k)""")
    for rebuild in "alter table t alter v type bigint using +v", "reindex table t", "cluster t using t_k_idx":
        expect(c, rebuild + "; select count(*) from t where found(k) = 1", "3")
    c.query("drop index t_k_idx, t_found_idx; create index on t (k, found(k))")
    expect(c, "select count(*) from t where k > 0 and found(k) = 1", "3")


with server.Server(sys.argv[1]) as SERVER:
    tap.run(an_atomic_body_keeps_the_meaning_of_its_names, a_function_does_not_read_half_a_table,
            a_function_does_not_use_half_an_index)
