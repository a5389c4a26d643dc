"""COPY of files that are not quite right: hints, warnings, HEADER n and ON_ERROR ignore.

    tests/wire/test_copy_files.py PROGRAM
"""
import gzip
import sys

import tap
from server import Server
from pgwire import PgError


class Load:
    """One COPY into a new table: its error, its notices and the rows afterwards."""

    def __init__(self, options, data, columns="item text, price numeric", where=""):
        self.notices, self.error = [], {}
        db.on_notice = None
        db.query(f"DROP TABLE IF EXISTS t; CREATE TEMPORARY TABLE t ({columns})")
        db.on_notice = self.notices.append
        try:
            db.query(f"COPY t FROM STDIN ({options}) {where}", data.encode() if isinstance(data, str) else data)
        except PgError as e:
            self.error = e.fields
        self.rows = [tuple(v and v.decode() for v in row) for row in db.query("SELECT * FROM t")[0].rows]
        self.messages = [notice["M"] for notice in self.notices]


def an_error_names_its_cause():
    for options, data, sqlstate, cause in [
            ("FORMAT csv", "tea,1\nrösti,2\n".encode("cp1252"), "22021", "ENCODING 'WIN1252'"),
            ("FORMAT csv, ENCODING 'EUC_JP'", b"r\xf6sti,2\n", "22021", "does not seem to be in EUC_JP"),
            ("FORMAT csv", "tea,1\r\n".encode("utf-16"), "22021", "UTF-16"),
            ("FORMAT csv, ENCODING 'LATIN1'", "tea,1\n".encode("utf-16-be"), "22021", "UTF-16"),
            ("FORMAT csv", gzip.compress(b"tea,1\n", mtime=0), "22021", "gzip"),
            ("FORMAT csv", "tea,1\nt\0a,1\n", "22021", "zero byte"),
            ("FORMAT csv, HEADER match", "\ufeffitem,price\n", "22P04", "byte order mark"),
            ("FORMAT csv", 'tea,1\npipe 3",2\nrice,3\n', "22P04", "middle of a field on line 2"),
            ("FORMAT csv", "tea,1\n\n", "22P04", "line is empty"),
            ("FORMAT csv", "tea;1\n", "22P04", "DELIMITER ';'"),
            ("FORMAT csv", "tea\t1\n", "22P04", "DELIMITER E'\\t'"),
            ("FORMAT text", '"tea, green",1\n', "22P04", "FORMAT csv, DELIMITER ','"),
            ("FORMAT csv, DELIMITER ';'", "tea;1,5\n", "22P02", "decimal comma"),
            ("FORMAT csv", "tea,1,5\n", "22P04", "decimal comma"),
            ("FORMAT csv", "tea,1,\n", "22P04", "ends with the delimiter"),
            ("FORMAT csv, HEADER", "Prices\r\n\r\nof May\r\nItem,Price\r\ntea,1\r\n", "22P04", "HEADER 4 "),
            ("FORMAT csv", "Prices,\n,\nitem,price\ntea,1\n", "22P02", "HEADER 3 "),
            ("FORMAT csv", "Prices\n\ntea,1\n", "22P04", "skip them with HEADER 2,"),
            ("FORMAT text", 'tea\t"1"\n', "22P02", "FORMAT csv"),
            ("FORMAT text", "tea\t\n", "22P02", "NULL ''"),
            ("FORMAT csv", 'tea,""\n', "22P02", "FORCE_NULL")]:
        load = Load(options, data)
        assert load.error.get("C") == sqlstate and cause in load.error.get("H", ""), (data, load.error)
        assert load.rows == []


def an_error_without_a_likely_cause_has_no_hint():
    for data in "tea,x\n", "tea,1\nrice\n", "tea,1\nrice,x,y\n":
        error = Load("FORMAT csv", data).error
        assert error and "H" not in error, error


def a_doubtful_load_keeps_its_result_and_warns():
    load = Load("FORMAT csv", "\ufefftea,1\n")
    assert load.rows == [("\ufefftea", "1")] and load.messages == ["the first value begins with a byte order mark"]
    load = Load("FORMAT csv", 'a 1",1\nb 2",2\nc,3\nd 4",4\ne 5",5\n')
    assert load.rows == [("a 1,1\nb 2", "2"), ("c", "3"), ("d 4,4\ne 5", "5")]
    assert load.messages == ["a stray quote joins line 1 with the next", "stray quotes have joined lines in 2 rows"]
    load = Load("FORMAT csv, HEADER", "item;price\ntea;1,25\n")
    assert load.rows == [("tea;1", "25")] and "DELIMITER ';'" in load.notices[0]["D"]
    load = Load("FORMAT csv, ENCODING 'WIN1252'", "rösti,1\n")
    assert load.rows == [("rÃ¶sti", "1")] and load.messages == ["the input looks like UTF-8 but is read as WIN1252"]


def a_clean_load_says_nothing():
    for options, data in [("FORMAT csv, HEADER", '\ufeffitem,price\n"two\nlines, ""quoted""\nmore",1\n "a\nb",2\n'),
                          ("FORMAT csv, ESCAPE '\\'", '"a\\"\nb",1\n'),
                          ("FORMAT csv, ENCODING 'WIN1252'", b"r\xf6sti,1\n"),
                          ("FORMAT csv, HEADER, ON_ERROR ignore", "Prices\ntea,1\n")]:
        load = Load(options, data)
        assert load.rows and not load.error and not load.notices, (data, load.error, load.notices)


def a_view_counts_the_rows_that_its_trigger_skips():
    db.query("""CREATE VIEW v AS SELECT 1 AS i;
                CREATE FUNCTION large() RETURNS trigger LANGUAGE plpgsql AS
                    'BEGIN RETURN CASE WHEN NEW.i > 1 THEN NEW END; END';
                CREATE TRIGGER large INSTEAD OF INSERT ON v FOR EACH ROW EXECUTE FUNCTION large()""")
    assert db.query("COPY v FROM STDIN", b"1\n2\n3\n")[0].tag == "COPY 3"
    assert db.query("INSERT INTO v VALUES (1), (2), (3)")[0].tag == "INSERT 0 2"


def header_skips_so_many_lines():
    data = "Prices\n\nitem,price\ntea,1\n"
    assert Load("FORMAT csv, HEADER 3", data).rows == Load("FORMAT csv, HEADER '3'", data).rows == [("tea", "1")]
    assert Load("HEADER 0", "tea\t1\n").rows == [("tea", "1")]
    load = Load("FORMAT csv, HEADER 9", data)
    assert not load.rows and not load.error
    assert Load("FORMAT csv, HEADER 3", data + "rice,x\n").error["W"].startswith("COPY t, line 5,")


def on_error_ignore_leaves_out_rows_with_bad_values():
    data = "a,1\n,x\nlong,2\nb,\nc,1e9\nd,4\n"
    columns = "item varchar(2), price numeric(3)"
    load = Load("FORMAT csv, ON_ERROR ignore", data, columns)
    assert load.rows == [("a", "1"), ("b", None), ("d", "4")]
    assert load.messages == ["3 rows were skipped due to data type incompatibility"]
    load = Load("FORMAT csv, ON_ERROR ignore, LOG_VERBOSITY verbose", "a,1\nb,x\n")
    assert load.messages == ['skipping row due to data type incompatibility at line 2 for column "price": "x"',
                             "1 row was skipped due to data type incompatibility"]
    assert Load("FORMAT csv, ON_ERROR ignore, LOG_VERBOSITY silent", data, columns).messages == []
    assert len(Load("FORMAT csv, ON_ERROR ignore, REJECT_LIMIT 3", data, columns).rows) == 3
    load = Load("FORMAT csv, ON_ERROR ignore, REJECT_LIMIT 2", data, columns)
    assert not load.rows and load.error["M"] == (
        "skipped more than REJECT_LIMIT (2) rows due to data type incompatibility")
    assert Load("FORMAT csv, ON_ERROR stop", data, columns).error["C"] == "22P02"


def on_error_ignore_covers_domains_but_not_constraints_or_the_format():
    db.query("CREATE DOMAIN positive AS numeric(5, 1) NOT NULL CHECK (VALUE > 0 AND now() > '2000-01-01');"
             "CREATE DOMAIN code AS varchar(3) CHECK (VALUE ~ '^[a-z]+$'); CREATE TYPE pair AS (c code, n int)")
    for where in "", "WHERE price < 9":
        load = Load("FORMAT csv, ON_ERROR ignore", "a,1,{x}\nb,-1,\nc,,\nD,2,\ne,3,{X}\nf,4,\n",
                    "item code, price positive, more code[]", where)
        assert load.rows == [("a", "1.0", "{x}"), ("f", "4.0", None)], (load.rows, load.error)
    assert Load("ON_ERROR ignore", "(A,1)\n(b,2)\n", "p pair").rows == [("(b,2)",)]
    assert Load("FORMAT csv, ON_ERROR ignore", "a,1\nb\n").error["C"] == "22P04"
    error = Load("ON_ERROR ignore", "1\nx\n-1\n", "n int CHECK (n > 0)").error
    assert (error["C"], error["W"]) == ("23514", 'COPY t, line 3: "-1"')
    db.query("CREATE TABLE seen (n int PRIMARY KEY);"
             "CREATE FUNCTION see(int) RETURNS bool LANGUAGE sql AS 'INSERT INTO seen VALUES ($1) RETURNING true';"
             "CREATE DOMAIN unseen AS int CHECK (see(VALUE))")
    assert Load("ON_ERROR ignore", "1\n1\n", "n unseen").error["C"] == "23505"


def on_error_ignore_over_many_chunks():
    data = "".join(f",{n}\n" if n % 3 == 0 else f",x{n}\n" if n % 3 == 1 else f"item {n:020},{n}\n"
                   for n in range(9000))
    load = Load("FORMAT csv, ON_ERROR ignore, LOG_VERBOSITY verbose", data)
    assert load.rows == [(f"item {n:020}" if n % 3 else None, str(n)) for n in range(9000) if n % 3 != 1]
    assert load.messages[-1].startswith("3000 rows were") and len(load.messages) == 3001


def a_marker_stands_for_the_default():
    db.query("CREATE DOMAIN digit AS int DEFAULT 7 CHECK (VALUE < 10)")
    columns = "id serial, item text NOT NULL DEFAULT 'none', n digit, note text"
    load = Load("FORMAT csv, DEFAULT 'D'", 'D,D,D,a\n5,"D",1,"D"\nD,x,,\n', columns)
    assert load.rows == [("1", "none", "7", "a"), ("5", "D", "1", "D"), ("2", "x", None, None)], load.error
    load = Load(r"DEFAULT '\D', ON_ERROR ignore", "1\t\\D\t11\ta\n2\t\\\\D\t\\D\tb\n3\t\\D\t2\tc\n", columns,
                "WHERE n = 7")
    assert load.rows == [("2", "\\D", "7", "b")], load.error
    assert Load("FORMAT csv, DEFAULT 'D'", "1,a,1,D\n", columns).error["C"] == "22P04"
    assert len(Load("DEFAULT 'D'", "D\n9\n" * 3000, "n digit").rows) == 6000
    for options, sqlstate in [("FORMAT binary, DEFAULT 'D'", "42601"), ("DEFAULT 'D', NULL 'D'", "0A000"),
                              ("FORMAT csv, DEFAULT 'a,b'", "0A000")]:
        assert Load(options, "").error["C"] == sqlstate, options


def a_star_forces_all_columns():
    assert Load("FORMAT csv, FORCE_NULL *", '"",""\n').rows == [(None, None)]
    assert Load("FORMAT csv, NULL 'N', FORCE_NOT_NULL *", "N,N\n", "a text, b text").rows == [("N", "N")]


def a_materialized_view_and_a_merge_are_copied_out():
    db.query("CREATE MATERIALIZED VIEW kept AS SELECT 1 AS n; CREATE TABLE merged (n int)")
    assert db.query("COPY kept TO STDOUT")[0].tag == "COPY 1"
    assert db.query("COPY (MERGE INTO merged USING kept ON false WHEN NOT MATCHED THEN INSERT VALUES (2) "
                    "RETURNING merge_action()) TO STDOUT")[0].tag == "COPY 1"


def options_that_cannot_work_are_refused():
    for statement, sqlstate in [("FROM STDIN (HEADER -1)", "22023"), ("FROM STDIN (HEADER 1.5)", "42601"),
                                ("TO STDOUT (HEADER 2)", "0A000"), ("TO STDOUT (ON_ERROR ignore)", "22023"),
                                ("FROM STDIN (ON_ERROR maybe)", "22023"), ("FROM STDIN (REJECT_LIMIT 1)", "22023"),
                                ("FROM STDIN (ON_ERROR ignore, REJECT_LIMIT 0)", "22023"),
                                ("FROM STDIN (LOG_VERBOSITY loud)", "22023"),
                                ("FROM STDIN (FORMAT binary, ON_ERROR ignore)", "42601"),
                                ("TO STDOUT (FORMAT binary, ENCODING 'LATIN1')", "0A000"),
                                ("FROM STDIN (ENCODING 'UTF16')", "22023"), ("FROM STDIN (ENCODING johab)", "0A000")]:
        try:
            db.query(f"COPY t {statement}")
            raise AssertionError(statement)
        except PgError as e:
            assert e.sqlstate == sqlstate, (statement, e)


def an_error_ends_its_context_with_the_line():
    db.query("""CREATE FUNCTION not_3(i int) RETURNS int LANGUAGE plpgsql AS
                    'BEGIN IF i = 3 THEN RAISE ''three''; END IF; RETURN i; END';
                CREATE FUNCTION check_row() RETURNS trigger LANGUAGE plpgsql AS
                    'BEGIN PERFORM not_3(NEW.i); RETURN NEW; END';
                CREATE TABLE early (i int); CREATE TABLE late (i int); CREATE SEQUENCE two MAXVALUE 2;
                CREATE TABLE numbered (i int, n int DEFAULT nextval('two'));
                CREATE TRIGGER c BEFORE INSERT ON early FOR EACH ROW EXECUTE FUNCTION check_row();
                CREATE VIEW shown AS TABLE early;
                CREATE TRIGGER c INSTEAD OF INSERT ON shown FOR EACH ROW EXECUTE FUNCTION check_row();
                CREATE TRIGGER c AFTER INSERT ON late FOR EACH ROW EXECUTE FUNCTION check_row()""")

    def copy_lines(table):
        try:
            db.query(f"COPY {table} (i) FROM STDIN", b"1\n2\n3\n4\n")
        except PgError as e:
            return [line for line in e.fields["W"].split("\n") if line.startswith("COPY")]
        raise AssertionError(table)

    assert copy_lines("early") == ['COPY early, line 3: "3"']
    assert copy_lines("numbered") == ['COPY numbered, line 3: "3"']
    assert copy_lines("shown") == ['COPY shown, line 3: "3"']
    assert copy_lines("late") == []
    assert Load("FORMAT text", "1\n{\n", "j jsonb").error["W"] == 'JSON data, line 1: {\nCOPY t, line 2, column j: "{"'
    lines = Load("FORMAT text", "1\n2\n3\n", "i int CHECK (not_3(i) > 0)").error["W"].split("\n")
    assert len(lines) == 2 and "not_3" in lines[0] and lines[1] == 'COPY t, line 3: "3"', lines


def a_long_error_keeps_the_line():
    columns = "i int CONSTRAINT positive CHECK (i > 0), " + ", ".join(f"c{i} text" for i in range(80))
    rest = ("\t" + "é" * 40) * 80
    error = Load("FORMAT text", f"1{rest}\n0{rest}\n", columns).error
    assert error["W"].startswith('COPY t, line 2: "0') and error["D"].startswith("Failing row"), error
    assert (error["C"], error["t"], error["n"]) == ("23514", "t", "positive"), error


with Server(sys.argv[1]) as server:
    db = server.connect()
    tap.run(an_error_names_its_cause, an_error_without_a_likely_cause_has_no_hint,
            a_doubtful_load_keeps_its_result_and_warns, a_clean_load_says_nothing, header_skips_so_many_lines,
            on_error_ignore_leaves_out_rows_with_bad_values,
            on_error_ignore_covers_domains_but_not_constraints_or_the_format, on_error_ignore_over_many_chunks,
            a_marker_stands_for_the_default, a_star_forces_all_columns, a_materialized_view_and_a_merge_are_copied_out,
            options_that_cannot_work_are_refused, a_view_counts_the_rows_that_its_trigger_skips,
            an_error_ends_its_context_with_the_line, a_long_error_keeps_the_line)
