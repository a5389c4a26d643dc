"""An error in a routine says where it is: in the client's statement, or in an internal query.

    tests/wire/test_error_positions.py PROGRAM

The expected fields are those that PostgreSQL 15 sends.
"""
import sys

import tap
import web
from pgwire import PgError
from server import Server


def fields_of(sql):
    try:
        c.query(sql)
    except PgError as e:
        return e.fields
    raise AssertionError(f"no error: {sql}")


def place_of(sql):
    """The internal query, and its text from the internal position on."""
    fields = fields_of(sql)
    assert "P" not in fields and "SQL statement \"" not in fields.get("W", ""), fields
    return fields["q"], fields["q"][int(fields["p"]) - 1:]


def statements_and_expressions_of_plpgsql():
    assert place_of("do $$ begin update t set a = 'é' || b; end $$") == ("update t set a = 'é' || b", "b")
    assert place_of("do $$ begin execute 'select 1 form t t'; end $$") == ("select 1 form t t", "t t")
    assert place_of("do $$ declare n int; begin n := n; if n + m > 0 then end if; end $$") == ("n + m > 0", "m > 0")
    assert place_of("do $$ begin if exists (table u) then end if; end $$") == ("exists (table u)", "u)")


def the_innermost_query_is_named():
    c.query("create function inner_one() returns void language plpgsql as $$ begin delete from u; end $$")
    fields = fields_of("do $$ begin perform inner_one(); end $$")
    assert (fields["q"], fields["p"]) == ("delete from u", "13"), fields
    assert 'SQL statement "SELECT inner_one()"' in fields["W"], fields


def a_caught_error_keeps_its_place():
    block = "do $$ begin delete from u; exception when undefined_table then raise; end $$"
    assert place_of(block) == ("delete from u", "u")


def the_body_of_an_sql_function():
    c.query("create table gone (a int); create function f() returns void language sql as 'select 1; delete from gone'")
    c.query("drop table gone")
    assert place_of("select f()") == ("select 1; delete from gone", "gone")


def syntax_errors_in_create_function():
    for body, rest in [("begin perform 'é'; retrun 1; end", "retrun 1; end$$"),
                       ("declare n int; begin select 'é' into n from where a; end", "where a; end$$"),
                       ("begin if 'é' + * 2 then end if; end", "* 2 then end if; end$$"),
                       ("begin loop end if; end", "if; end$$")]:
        sql = f"create function g() returns void language plpgsql as $${body}$$"
        assert sql[int(fields_of(sql)["P"]) - 1:] == rest, body


def passwords_and_long_texts_stay_out():
    for query in ["create role r password ''secret'' nothing at all", f"select {'1 + ' * 2000} m"]:
        fields = fields_of(f"do $$ begin execute '{query}'; end $$")
        assert not {"P", "p", "q"} & fields.keys() and "secret" not in str(fields), fields
    assert fields["W"].startswith('SQL statement "'), fields


def the_log_and_http_have_the_statement_in_the_context():
    block = "do $$ begin execute 'select ' || 'missing'; end $$"
    assert web.query(server, block).json()["where"].startswith('SQL statement "select missing"\nPL/pgSQL function')
    assert 'CONTEXT: SQL statement "select missing"' in server.log()


with Server(sys.argv[1]) as server:
    c = server.connect()
    c.query("create table t (a text)")
    tap.run(statements_and_expressions_of_plpgsql, the_innermost_query_is_named, a_caught_error_keeps_its_place,
            the_body_of_an_sql_function, syntax_errors_in_create_function, passwords_and_long_texts_stay_out,
            the_log_and_http_have_the_statement_in_the_context)
