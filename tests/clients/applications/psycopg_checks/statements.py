"""Statements in each way that psycopg sends them, with their descriptions and errors."""
import itertools

import psycopg

from .client import attempt, fields


def commands(c):
    c.prepare_threshold = 5
    for options in {"prepare": False}, {"binary": True}, {"prepare": True}:
        for query in ("", " ; ", "-- nothing", "select", "select 1; reset timezone; values (2), (3)", "show datestyle",
                      "create unlogged table bare ()", "insert into bare default values", "table bare",
                      "select 1 into made", "drop table if exists bare, made, absent", "notify nobody", "commit",
                      "insert into item select generate_series(1, 3)", "update item set note = id where id > 1",
                      "merge into item using (select 1) s (n) on n = id when matched then delete", "truncate item",
                      f"select /* {'.' * 2 ** 20} */ from pg_sleep(0)", "select pg_sleep(0), null, 'a'",
                      "set password_encryption = md5"):
            yield (query[:70], options), c.answer(query, **options)


def column_descriptions(c):
    for name in ("varchar(10485760)", "varchar(0)", "bpchar(7)", "char", "bit", "varbit(83886080)", "bit(83886080)",
                 "numeric(7)", "numeric(1,-1000)", "numeric(1000,1000)", "time(0)", "timetz(3)", "timestamptz(7)",
                 "interval(2)", "interval year", "varchar(5)[]", "numeric(4,1)[]", "float(24)", "positive[]"):
        yield name, c.answer(f"select null::{name}")
    c.execute("create view seen as select note, id from item")
    for query in ("select note, id + 1, id from item", "table seen", "select * from (select note from item) s",
                  "with w as (table item) table w", "table item union table item", "delete from item returning note",
                  "select * from item a join item b using (id)", "select coalesce(note, note), note::text from item"):
        result = c.execute(query).pgresult
        yield query, (c.shown(result), [(c.rows("select %s::oid::regclass", [result.ftable(i)]), result.ftablecol(i))
                                        for i in range(result.nfields)])


def parameter_descriptions(c):
    c.execute("create temp table typed (p positive, c code, ps positive[], m mood, j jsonb);"
              "create function pg_temp.half(positive) returns int language sql as 'select $1 / 2'")
    for query in ("select $1", "select $2", "select $1 + $2", "select $1 is null", "select concat($1, $2)",
                  "select format('%s', $1)", "select json_build_array($1)", "select row($1)", "select pg_typeof($1)",
                  "select count($1)", "select $1 = $2", "select $1::int, $1::text", "select $1::text, concat($1)",
                  "select array[null, $1]::inet[]", "select generate_series(1, $1) limit $2", "select lower($1)",
                  "select from item where id = any($1) and note = $2", "copy (select $1) to stdout", "set a.b = $1",
                  "declare d cursor for select $1::date", "explain select $1::int", "select $1::positive",
                  "select $1::positive, $1 + 1", "select $1::int, $1::positive", "select pg_temp.half($1)",
                  "insert into typed values ($1, $2, $3, $4, $5)", "update typed set c = $1 where p = $2",
                  "insert into typed (p) values ($1), ($2)", "insert into typed (p) select $1"):
        parsed = c.shown(c.pgconn.prepare(b"", query.encode()))
        described = c.pgconn.describe_prepared(b"")
        types = [c.type_name(described.param_type(i)) for i in range(described.nparams)]
        yield query, (parsed, types, c.shown(described))
    for oid, name in sorted(c.type_names.items(), key=lambda entry: entry[1]):
        for value in (b"1", b"0", b"1234", None) if name in ("positive", "code") else ():
            yield (name, value), c.shown(c.pgconn.exec_params(b"select $1, pg_typeof($1)", [value], [oid]))


def prepared_statements(c):
    listed = "select name, statement, parameter_types, from_sql from pg_prepared_statements order by prepare_time"
    c.prepare_threshold, c.prepared_max = 1, 3
    for value in None, 1, 2 ** 20, 1.5, "a", [True]:
        yield value, ([c.rows("select %s", [value]) for _ in range(3)], c.rows(listed, prepare=False))
    for change in "create index on item (note)", "alter table item add more int", "discard plans", "deallocate all":
        c.rows("table item", prepare=True)
        c.pgconn.exec_(change.encode())
        yield change, c.answer("table item", prepare=True)
    c.prepared_max = 100
    for turn in range(3):
        with c.transaction(force_rollback=True):
            c.execute("create type brief as enum ('a')", prepare=True)
            yield turn, c.rows("select %s::brief[]", [["a"]], prepare=True)


def server_cursors(c):
    for scrollable, hold, binary in itertools.product((None, True, False), (False, True), (False, True)):
        with c.cursor('a "b"', scrollable=scrollable, withhold=hold, binary=binary) as cursor:
            c.execute("begin")
            cursor.execute("select n, %s::varchar(4) from generate_series(1, %s::int) n", ["x", 9])
            seen = [c.shown(cursor.pgresult), cursor.fetchmany(2), cursor.scroll(2), cursor.fetchone(),
                    c.rows("select name, statement, is_holdable, is_binary from pg_cursors"),
                    attempt(cursor.scroll, -3), attempt(cursor.fetchone), attempt(cursor.scroll, 7, "absolute")]
            c.commit()
            yield (scrollable, hold, binary), (seen, attempt(cursor.fetchall))
            if scrollable is False and hold:
                c.execute('declare "a ""b""" cursor with hold for select')  # psycopg closes what the failure removed
    for query in "", "select", "delete from item", "select 1; select 2", "select 1 / 0", "table item for update":
        with c.transaction(force_rollback=True), c.cursor("c") as cursor:
            yield query, attempt(lambda: cursor.execute(query).fetchall())
    with c.transaction(), c.cursor("declared") as cursor:
        c.execute("declare declared binary cursor for values (1), (2)")
        yield "declared in SQL", (c.answer("fetch declared"), attempt(cursor.fetchall))


def streams(c):
    for query in "select", "select where false", "values (1), (2)", "select 1 / n from generate_series(-2, 2) n":
        yield query, attempt(list, c.cursor().stream(query, binary=True))


def copying(c):
    header, row = b"PGCOPY\n\xff\r\n\0" + bytes(8), b"\0\2\0\0\0\4\0\0\0\7\xff\xff\xff\xff"
    for form, data in [("text", text) for text in (b"", b"1\t\\N\n2\t\\x41\\n", b"1\ta\r\n\\.\r\n", b"1\n", b"x\ty\n",
                                                   b"1\ta\n1\tb\n", b"1\ta\tb\n", b"1\t\xff\n", b"1\t\xc3\xa4\n")] + \
                      [("csv", b'1,""\n2,\n3,"a\n""b"\n'), ("csv", b'1,"a'), ("binary", b"1\ta\n")] + \
                      [("binary", header + rest) for rest in (b"", row + b"\xff\xff", row, row[:7], b"\0\1",
                                                              b"\0\2\0\0\0\2\0\7" + row[-4:], b"\xff\xff\0")]:
        for pieces in [data], [bytes([byte]) for byte in data]:
            yield (form, data, len(pieces)), (c.copy_in(f"copy item from stdin (format {form})", *pieces),
                                              sorted(c.rows("delete from item returning *")))
    c.pgconn.exec_(b"copy item from stdin")
    c.pgconn.put_copy_data(b"1\ta\n")
    c.pgconn.put_copy_end(b"changed my mind")
    failure = psycopg.errors.Diagnostic(c.pgconn.get_result())
    yield "given up", (failure.sqlstate, failure.message_primary, c.pgconn.get_result(), c.rows("table item"))
    for source in "item", "(select)", "(values (1, null), (2, 'b'))", "(select repeat('ab', 2000000))", "absent":
        for form in "text", "csv, header", "binary":
            yield (source, form), c.copy_out(f"copy {source} to stdout (format {form})")
    yield "failing query", c.copy_out("copy (select 1 / n from generate_series(0, 2) n) to stdout")


def pipelines(c):
    insert = "insert into item values (1)"
    for steps in ([insert, "select absent", insert, None, "table item"], [insert, None, insert, None, "table item"],
                  ["begin", insert, insert, None, "select 1", None, "rollback"], [insert, "commit", insert],
                  ["select 1; select 2"], ["", None, None, ""], [insert, "vacuum item"],
                  ["vacuum item", insert, insert],
                  ["begin", "savepoint s", insert, "rollback to s", insert, "commit"], [insert, "savepoint s"],
                  ["create table fresh as select 1", "table fresh", "drop table fresh"], [insert, "begin", "rollback"]):
        c.pgconn.enter_pipeline_mode()
        for step in *steps, None:
            c.pgconn.pipeline_sync() if step is None else c.pgconn.send_query_params(step.encode(), None)
        results = [c.pgconn.get_result() or c.pgconn.get_result() for _ in range(len(steps) + 1)]
        c.pgconn.exit_pipeline_mode()
        yield steps, ([(one.status, c.shown(one)) for one in results], c.rows("delete from item returning id"))
    c.prepare_threshold = 2
    with c.pipeline(), c.cursor() as cursor:
        cursor.executemany("insert into item values (%s, %s) returning *", [(8 ** n, None) for n in range(9)],
                           returning=True)
        yield "before Sync", [(cursor.fetchall(), cursor.nextset()) for _ in range(9)]
        cursor.executemany("update item set note = %s where id = %s", [(n, n) for n in range(1000)])
    yield "many", c.rows("table item order by id")


def error_fields(c):
    c.execute("create table child (id int not null check (id < 9), item int references item initially deferred,"
              "during int4range, exclude using gist (during with &&))")
    for query in ("select 'ä', from", "select 'open", "select nte from item", "table absent", "select abs('a', 1)",
                  "insert into item values (1), (1)", "insert into item values (1, repeat('a', 21))",
                  "insert into child values (null)", "insert into child values (9)", "insert into child values (1, 5)",
                  "insert into child values (1, null, '(,)'), (2, null, '(,)')", "select 0::positive",
                  "select null::code", "select '{1'::int[]", "select '[1,'::json", "drop table item",
                  "do $$ begin execute 'table \"ö\"'; end $$", "set datestyle = odd",
                  "do $$ begin raise sqlstate 'ZZ123' using detail = 'd', column = 'c', datatype = 't'; end $$"):
        yield query, fields(psycopg.errors.Diagnostic(c.pgconn.exec_(query.encode())))


CHECKS = [commands, column_descriptions, parameter_descriptions, prepared_statements, server_cursors, streams, copying,
          pipelines, error_fields]
