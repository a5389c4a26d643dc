"""read_parquet, and COPY in the format parquet. tests/clients/parquet_peers.py has written the files in parquet/.

    tests/wire/test_parquet.py PROGRAM
"""
import os
import pathlib
import re
import subprocess
import sys

import tap
import web
from server import Server
from pgwire import PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
SAMPLES = ROOT / "tests/wire/parquet"
NUMBERS = """SELECT i, i % 7 AS k, nullif('name ' || i % 50, 'name 3') AS name, (i / 8.0 - 500)::numeric(9,3) AS price,
    date '2020-01-01' + i / 100 AS day, CASE WHEN i = 77 THEN 'NaN' ELSE i::float8 END AS f, ARRAY[i, NULL] AS a,
    nullif(i, i / 3 * 3)::text AS t FROM generate_series(1, 20000) i"""


def rows(sql, data=None, on=None):
    return ["|".join("" if v is None else v.decode() for v in row) for row in (on or db).query(sql, data)[-1].rows]


def fails(sqlstate, sql, *words, data=None, on=None):
    try:
        rows(sql, data, on)
    except PgError as e:
        assert e.sqlstate == sqlstate and all(word in str(e.fields) for word in words), (sql, e.fields)
    else:
        raise AssertionError(sql)


def write(name, query, options=""):
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    db.query(f"COPY ({query}) TO '{folder / name}' (FORMAT parquet {options})")
    return f"read_parquet('{folder / name}')"


def bytes_of(query, options=""):
    return b"".join(row[0] for row in db.query(f"COPY ({query}) TO STDOUT (FORMAT parquet {options})")[0].rows)


def parts_read(sql):
    return sum(map(int, re.findall(r"Parts Read: (\d+)", "\n".join(rows("EXPLAIN ANALYZE " + sql)))))


def files_of_other_writers_are_read():
    for name in "dictionary", "delta", "split":
        assert (rows(f"SELECT to_json(t) FROM read_parquet('{SAMPLES}/{name}.parquet') t") ==
                (SAMPLES / "rows.jsonl").read_text(encoding="utf-8").splitlines())
    assert rows(f"SELECT v FROM read_parquet('{SAMPLES}/variant.parquet') OFFSET 7 LIMIT 3") == [
        '"2024-02-29"', "[1, null]", '{"a": 1, "b": {"c": ["x"]}}']


def every_type_comes_back():
    db.query("CREATE TYPE mood AS ENUM ('sad'); CREATE TYPE pair AS (a int, b date); CREATE DOMAIN small AS int2")
    db.query("SET datestyle = 'SQL, DMY'; SET intervalstyle = sql_standard")
    for number, (kind, *values) in enumerate([
            ("bool", "t", "f"), ("small", "-32768"), ("int8", "-9223372036854775808"), ("oid", "4294967295"),
            ("float4", "-0", "NaN"), ("numeric", "1.50", "NaN", "1e200"), ("numeric(38,2)", "-1e35"),
            ("numeric(3,-2)", "99900"), ("numeric(2,5)", "0.00099"), ("numeric(50,1)", "1e48"), ("char(3)", "ä"),
            ("varchar(2)", "ää", ""), ("bytea", "\\x00ff"), ("name", "n"), ('"char"', "\\377"),
            ("date", "infinity", "-infinity", "4714-11-24 BC", "5874897-12-31"), ("time(2)", "24:00"),
            ("timestamp(3)", "-infinity", "4714-11-24 BC"), ("timestamptz", "infinity", "2024-02-03 04:05:06.789012"),
            ("interval", "-1 mon +2 days -0.000001 s"), ("timetz", "01:02+03"), ("uuid", "f" * 32), ("mood", "sad"),
            ("json", '{"b": 1,  "a": 2}', "null"), ("jsonb", '{"a": 1.0}', "null"), ("pair", "(1,2024-02-03)"),
            ("inet", "::1"), ("int4range", "[1,5)"), ("bit(3)", "101"), ("money", "1.5"), ("point", "(0.1,2)"),
            ("box", "(1,1),(0,0)"), ("int2vector", "1 2")]):
        db.query(f"CREATE TEMP TABLE a (v {kind}, l {kind}[]); CREATE TEMP TABLE b (LIKE a); "
                 "INSERT INTO a VALUES (NULL, '{}'), " + ", ".join(f"('{v}', NULL)" for v in values))
        if kind != "int2vector":
            db.query("INSERT INTO a SELECT NULL, array_agg(v) FROM a")
        codec = ("snappy", "zstd", "gzip", "lz4", "brotli", "none")[number % 6]
        db.query("COPY b FROM STDIN (FORMAT parquet)", bytes_of("TABLE a", f", COMPRESSION {codec}"))
        assert rows("SELECT a FROM a") == rows("SELECT b FROM b"), kind
        db.query("DROP TABLE a, b")
    db.query("RESET datestyle; RESET intervalstyle")
    for value in "'NaN'::numeric(5,2)", "'{{1},{2}}'::int[]", "'[0:0]={1}'::int[]", "timestamp '294276-01-01'":
        fails("22000", f"COPY (SELECT {value} AS odd) TO STDOUT (FORMAT parquet)", "odd")
    assert rows("SELECT * FROM " + write("none", "SELECT 1, 2 WHERE false")) == []
    long = write("long", "SELECT repeat(i::text, 700000) AS t FROM generate_series(1, 5) i")
    assert rows(f"SELECT sum(length(t)), max(right(t, 2)) FROM {long}") == ["3500000|55"]


def queries_answer_as_over_a_table():
    for parallel in "on", "off":
        db.query(f"SET force_parallel_mode = {parallel}")
        for sql in [
                *(f"SELECT count(*), sum(i), max(name), min(a), max(t) FROM @ x WHERE {where}" for where in (
                    "true", "false", "i IN (4500, 19999)", "name = 'name 7' AND k <> 2", "name IS NULL", "f > 1e9",
                    "name <> 'name 1'", "price > 3", "price < -499", "price >= -2", "f = 'NaN'", "a IS NOT NULL",
                    "t LIKE '1999%'", "t > '9990' OR k = 1", "day > now() - interval '1 day'", "i = (SELECT 5)",
                    "i NOT IN (SELECT k FROM @ y)", "i < 40 AND price < (SELECT avg(price) FROM @ y WHERE y.k = x.k)")),
                "SELECT count(*) FROM @ x", "SELECT name, count(*) FROM @ x GROUP BY 1 ORDER BY 1",
                *(f"SELECT * FROM @ x ORDER BY {key}, i LIMIT 3" for key in ("price DESC", "f DESC", "t", "name DESC")),
                "SELECT x.t, y FROM @ x LEFT JOIN @ y ON y.i = x.i * 5000 WHERE x.i < 7 ORDER BY x.i",
                "SELECT i, (SELECT count(*) FROM @ y WHERE y.k = x.i) FROM @ x WHERE i < 9 ORDER BY 1"]:
            assert rows(sql.replace("@", numbers)) == rows(sql.replace("@", "numbers")), sql


def only_the_row_groups_that_can_match_are_read():
    db.query(f"PREPARE one AS SELECT t FROM {numbers} WHERE i = $1")
    assert parts_read(f"SELECT * FROM {numbers}") == 4
    assert parts_read(f"SELECT * FROM {numbers} WHERE i BETWEEN 5000 AND 5001") == 2
    assert parts_read(f"SELECT * FROM {numbers} WHERE day > current_date") == 0
    assert parts_read(f"SELECT * FROM {numbers} WHERE name LIKE 'other%'") == 0
    assert parts_read("EXECUTE one(7)") == 1 and rows("EXECUTE one(19999)") == ["19999"]
    assert parts_read(f"SELECT * FROM {numbers} JOIN (VALUES (3), (9)) v(i) USING (i)") == 1


def bounds_of_faulty_writers_rule_nothing_out():
    data = bytes_of("SELECT 5::numeric(30,2) AS d, 'e' AS t, 5 AS i")
    at = data.rindex(b"RustDB version") - 1
    for creator, wanted in ((b"parquet-cpp version 1.5.1", [1, 0, 0]), (b"parquet-mr version 1.9.0", [1, 1, 0]),
                            (b"parquet-cpp-arrow version 12.0.1", [0, 0, 0]), (b"parquet-mr version 1.12", [0, 0, 0])):
        footer_bytes = int.from_bytes(data[-8:-4], "little") + len(creator) - data[at]
        (folder / "old").write_bytes(data[:at] + bytes([len(creator)]) + creator + data[at + 1 + data[at]:-8]
                                     + footer_bytes.to_bytes(4, "little") + b"PAR1")
        read = [parts_read(f"SELECT * FROM read_parquet('{folder}/old') WHERE {c} = '1'") for c in "dti"]
        assert read == wanted, (creator, read)


def folders_and_patterns_make_one_table():
    write("set/year=2023/at=a%2Fb/1.parquet", "SELECT 1 AS id, 'x' AS old")
    write("set/year=2024/at=__HIVE_DEFAULT_PARTITION__/[2].parquet", "SELECT true AS new, 2 AS id")
    for name in "_SUCCESS", ".1.parquet":
        (folder / "set" / name).touch()
    (folder / "set/loop").symlink_to(folder / "set")
    for path in "set", "set/", "set/*/*/*", "set/**/*.parquet", "s?t/year=202[34]/**":
        assert rows(f"SELECT * FROM read_parquet('{folder}/{path}')") == ["1|x||2023|a/b", "2||t|2024|"], path
    every = f"read_parquet('{folder}/set', filename => true)"
    for where in "year > 2023", "at IS NULL", "new", "filename LIKE '%]%'":
        assert parts_read(f"SELECT * FROM {every} WHERE {where}") == 1
        path, = rows(f"SELECT filename FROM {every} WHERE {where}")
        assert rows(f"SELECT id FROM read_parquet('{path}')") == ["2"]
    assert rows(f"CREATE TEMP TABLE years (year int, id int8, at text); COPY years (year, id, at) FROM '{folder}/set' "
                "(FORMAT parquet); TABLE years") == ["2023|1|a/b", "2024|2|"]
    for name in "Year=1", "year=2":
        write(f"cases/{name}/a", "SELECT 1 AS id")
    assert rows(f"TRUNCATE years; COPY years (id, year) FROM '{folder}/cases' (FORMAT parquet); "
                "SELECT year FROM years") == ["1", "2"]
    assert rows(f"SELECT * FROM read_parquet('{folder}/cases') AS f (year int)") == ["1", "2"]
    write("set/other", "SELECT 'one' AS id")
    fails("42804", f"SELECT * FROM {every}", "set/other", "1.parquet")
    for kind, log, data in [("Delta", "_delta_log/0.json", "a"), ("Hudi", ".hoodie/hoodie.properties", "2026/01/a"),
                            ("Iceberg", "metadata/v1.metadata.json", "data/day=1/a"),
                            ("deep/Hudi", ".hoodie/hoodie.properties", "americas/brazil/recife/a"),
                            ("2026", "_delta_log/0.json", "a"), ("plain", "metadata/notes.txt", "a")]:
        write(f"{kind}/{data}.parquet", "SELECT 1 AS id")
        (folder / kind / log).parent.mkdir()
        (folder / kind / log).write_text("{}")
        assert rows(f"SELECT id FROM read_parquet('{folder}/{kind}/{data}.parquet')") == ["1"]
        for path in f"{kind}/**/*.parquet", f"{kind}/{data}*", f"{kind[:-1]}?/{data}.parquet", f"{kind}/{data}"[:-2]:
            if kind != "plain":
                fails("0A000", f"SELECT id FROM read_parquet('{folder}/{path}')", kind)
    assert rows(f"SELECT id FROM read_parquet('{folder}/plain/*.parquet')") == ["1"]
    for name in "-", ".u", "[u", "u", "à", "ü", "ж", "日":
        write(f"letters/{name}", f"SELECT '{name}' AS id")
    for pattern, names in [("?", "- u à ü ж 日"), ("[uü]", "u ü"), ("??", "[u"), ("[ü]*", "ü"), ("[а-я一-龥]", "ж 日"),
                           ("[!а-я-]", "u à ü 日"), ("[][:lower:]]", "u"), ("[*", "[u"), ("*u", "[u u"), (".?*", ".u")]:
        assert rows(f"SELECT id FROM read_parquet('{folder}/letters/{pattern}')") == names.split(), pattern
    os.mkfifo(folder / "pipe")
    for sqlstate, path in ("58P01", "missing"), ("58P01", "no/*"), ("42809", "pipe"), ("22023", "**/**"):
        fails(sqlstate, f"SELECT * FROM read_parquet('{folder}/{path}')", path)


def copy_matches_and_converts_columns():
    db.query("CREATE TEMP TABLE c (id serial, n int2 CHECK (n > 0), d date, j jsonb, p pair)")
    data = bytes_of("""SELECT '2024-02-03' AS d, 5::int8 AS "N", ARRAY[1.5::real] AS j, 0 AS extra""")
    fails("22P04", "COPY c FROM STDIN (FORMAT parquet)", '"id"', data=data)
    fails("22P04", "COPY c (d) FROM STDIN (FORMAT parquet, MATCH_BY position)", "4 columns", data=data)
    db.query("COPY c (n, d, j) FROM STDIN (FORMAT parquet)", data)
    db.query("COPY c (d, n, j, id) FROM STDIN (FORMAT parquet, MATCH_BY position) WHERE n = 5", data)
    fails("22P04", "COPY c FROM STDIN (FORMAT parquet)", '"more"', data=bytes_of("SELECT *, 1 AS more FROM c"))
    for sqlstate, value in ("22003", "70000"), ("23514", "0"), ("22P02", "1.5::real"):
        data = bytes_of(f"SELECT CASE i WHEN 3000 THEN {value} ELSE 1 END AS n FROM generate_series(1, 3001) i")
        fails(sqlstate, "COPY c (n) FROM STDIN (FORMAT parquet)", "line 3000", data=data)
    assert rows("TABLE c") == ["1|5|2024-02-03|[1.5]|", "0|5|2024-02-03|[1.5]|"]
    for sqlstate, rest in [("0A000", "TO STDOUT (HEADER"), ("0A000", "FROM STDIN (COMPRESSION zstd"),
                           ("22023", "TO STDOUT (COMPRESSION lzo"), ("22023", "TO STDOUT (ROW_GROUP_SIZE 0")]:
        fails(sqlstate, f"COPY c {rest}, FORMAT parquet)")


def damage_is_named_and_loads_nothing():
    whole = (folder / "numbers").read_bytes()
    late = len(whole) * 9 // 10
    db.query("CREATE TEMP TABLE nothing (LIKE numbers)")
    for sqlstate, data, cause in [("22P04", b"", "empty"), ("22P04", whole[:-9], "cut short"),
                                  ("22P04", whole[:99] + whole[late:], "beyond"),
                                  ("0A000", whole[:-4] + b"PARE", "encryption"),
                                  ("22P04", whole[:late] + bytes([whole[late] ^ 1]) + whole[late + 1:], "checksum")]:
        (folder / "bad").write_bytes(data)
        fails(sqlstate, f"COPY nothing FROM '{folder}/bad' (FORMAT parquet)", f"{folder}/bad", cause)
        fails(sqlstate, "COPY nothing FROM STDIN (FORMAT parquet)", cause, data=data)
    assert rows("TABLE nothing") == []
    assert rows(f"SELECT max(i) FROM read_parquet('{folder}/bad')") == ["20000"]  # the damage is in another column


def a_file_is_replaced_whole_or_not_at_all():
    read = write("own/a", "SELECT 1 AS a")
    (folder / "link").symlink_to(folder / "own/a")
    write("link", f"SELECT a + 1 AS a FROM {read}")
    fails("22012", f"COPY (SELECT 1 / (a - 2) FROM {read}) TO '{folder}/own/a' (FORMAT parquet)")
    db.query(f"COPY (SELECT * FROM {read}) TO '{folder}/own/a'")
    assert [path.read_text() for path in (folder / "own").iterdir()] == ["2\n"]
    fails("58P01", f"COPY numbers TO '{folder}/nowhere/a' (FORMAT parquet)", "nowhere/a")


def each_execution_sees_the_files_of_its_time():
    read = write("now", "SELECT 1 AS a, 'x' AS b")
    db.query(f"""PREPARE now AS SELECT a FROM {read}; CREATE VIEW now AS SELECT * FROM {read} r (first);
        CREATE MATERIALIZED VIEW kept AS TABLE now;
        CREATE FUNCTION in_sql() RETURNS int BEGIN ATOMIC SELECT a FROM {read}; END;
        CREATE FUNCTION in_pl() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT a FROM {read}); END $$""")
    db.query("BEGIN")
    for a in "234":
        write("now", f"SELECT 'y' AS b, 0 AS c, {a} AS a")
        assert rows("EXECUTE now") == rows("SELECT in_sql()") == rows("SELECT in_pl()") == [a]
        assert rows("TABLE now") == rows("REFRESH MATERIALIZED VIEW kept; TABLE kept") == [f"{a}|y"]
    db.query(f"DECLARE late CURSOR FOR SELECT * FROM {read}")
    write("now", "SELECT 5 AS a")
    fails("58030", "FETCH late", "changed")
    db.query("ROLLBACK")
    fails("42703", "TABLE now", '"b"')
    (folder / "now").unlink()
    text, = rows("SELECT pg_get_viewdef('now')")
    assert rows(f"CREATE VIEW restored AS {text} SELECT pg_get_viewdef('restored')") == [text]
    db.query(f"CREATE MATERIALIZED VIEW restored_kept AS {text.rstrip(';')} WITH NO DATA")
    for sql in (f"SELECT {numbers}", "PREPARE p AS SELECT * FROM read_parquet($1)",
                f"SELECT * FROM {numbers} WITH ORDINALITY", "SELECT * FROM numbers, read_parquet(name)",
                "SELECT * FROM read_parquet('other://a')",
                f"CREATE MATERIALIZED VIEW m WITH (incremental) AS SELECT i FROM numbers JOIN {numbers} USING (i)"):
        fails("0A000", sql)


def reading_takes_the_role_for_files():
    count = f"SELECT count(*) FROM {numbers} AS (i int)"
    db.query(f"""CREATE ROLE ann LOGIN; GRANT ALL ON SCHEMA public TO ann; CREATE VIEW shown AS {count};
        GRANT SELECT ON shown TO ann; CREATE FUNCTION lent() RETURNS int8 SECURITY DEFINER RETURN ({count})""")
    ann = server.connect("ann")
    for sql in (count, f"EXPLAIN {count}", f"PREPARE p AS {count}", "TABLE shown",
                f"SELECT * FROM read_parquet('{folder}/missing')", f"CREATE VIEW v AS SELECT * FROM {numbers}",
                f"COPY numbers FROM '{folder}/numbers' (FORMAT parquet)"):
        fails("42501", sql, "pg_read_server_files", on=ann)
    assert rows("SELECT lent()", on=ann) == ["20000"]
    ann.query(f"""SET check_function_bodies = off; CREATE VIEW hers AS {count};
        CREATE FUNCTION inlined() RETURNS SETOF int8 STABLE LANGUAGE sql AS $$ {count} $$;
        CREATE FUNCTION run(sql text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN EXECUTE sql; END $$""")
    for sql in ("TABLE hers", "SELECT * FROM inlined()", f"SELECT run($${count}$$)",
                f"SELECT run($$CREATE VIEW v AS SELECT * FROM {numbers}$$)"):
        fails("42501", f"SET LOCAL code_privileges = author; {sql}", "code_privileges")
    db.query("GRANT pg_read_server_files TO ann")
    assert rows(f"PREPARE p AS {count}; EXECUTE p", on=ann) == rows("TABLE hers") == ["20000"]
    db.query("REVOKE pg_read_server_files FROM ann")
    fails("42501", "EXECUTE p", on=ann)


def the_importer_takes_parquet():
    def run(path, table, *options):
        return subprocess.run([sys.argv[1], "import", path, "--table", table, "-h", server.host, "-p", str(server.port),
                               *options], capture_output=True, text=True, check=False)

    sample = SAMPLES / "delta.parquet"
    exact, finer = sample.with_name("metadata.parquet"), folder / "finer.parquet"  # It has a duration of 90,000 ns.
    finer.write_bytes(exact.read_bytes().replace((90000).to_bytes(8, "little"), (90001).to_bytes(8, "little")))
    assert run(exact, "whole_microseconds").returncode == 0 and "nanoseconds" in str(run(finer, "finer").stderr)
    assert run(sample, "imported").returncode == 0
    assert web.request(server, "POST", "/import?table=imported", sample.read_bytes()).status == 200
    assert rows("SELECT to_json(t) FROM imported t") == 2 * rows(f"SELECT to_json(t) FROM read_parquet('{sample}') t")
    write("prices", """SELECT 1.25::float8 AS "Unit Price", '31.12.2024' AS day, ARRAY[1] AS l, 0 AS more""")
    options = ["--type", "unit_price=numeric(3,1)", "--type", "day=date", "--type", "l=jsonb", "--ignore", "more"]
    assert "would be rounded" in run(folder / "prices", "prices", *options).stderr
    assert "no use for --skip" in run(folder / "prices", "prices", "--skip", "1").stderr
    assert run(folder / "prices", "prices", *options, "--coerce").returncode == 0
    assert rows("TABLE prices") == ["1.3|2024-12-31|[1]"]
    (folder / "half").write_bytes(sample.read_bytes()[:5000])
    said = run(folder / "half", "half").stderr
    assert "cut short" in said and str(folder / "half") in said, said
    assert rows("SELECT to_regclass('half')") == [""]


def statistics_outlast_the_pricing_of_a_join():
    sql = """SELECT count(*) FROM {0} a JOIN {0} b USING (i) WHERE a.i < 9 AND b.price = (
        SELECT min(c.price) FROM {0} c, {0} d, {0} e, {0} f
        WHERE c.i = a.i AND c.k = d.i AND d.k = e.i AND e.k = f.i AND f.name = 'name 1')"""
    assert rows(sql.format(numbers)) == ["2"]


def shards_and_a_locale():
    with Server(sys.argv[1], "--set", "debug_groups=2", locale="en_US.UTF-8") as other:
        c = other.connect()
        c.query(f"CREATE TABLE d AS SELECT * FROM {numbers} LIMIT 0")
        c.query("SELECT rustdb_distribute('d', 'i')")
        c.query(f"COPY d FROM '{folder}/numbers' (FORMAT parquet); INSERT INTO d SELECT * FROM {numbers} WHERE i < 4")
        c.query(f"DELETE FROM d WHERE i = 9 AND i IN (SELECT i FROM {numbers})")
        c.query(f"COPY d TO '{folder}/d' (FORMAT parquet)")
        assert rows(f"SELECT count(*) FROM d JOIN read_parquet('{folder}/d') USING (i)", on=c) == ["20008"]
        c.query(f"""CREATE FUNCTION peek() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM FROM {numbers} LIMIT 1;
            RETURN NEW; END $$; CREATE TRIGGER peek BEFORE INSERT ON d FOR EACH ROW EXECUTE FUNCTION peek()""")
        fails("0A000", "INSERT INTO d SELECT generate_series(1, 40)", "cannot read files", on=c)
        words = write("words", "VALUES ('a'), ('C'), ('b')", ", ROW_GROUP_SIZE 1")
        assert rows(f"SELECT * FROM {words} WHERE column1 > 'a' ORDER BY 1", on=c) == ["b", "C"]


with Server(sys.argv[1]) as server:
    db, folder = server.connect(timezone="UTC"), pathlib.Path(server.folder, "files")
    db.query(f"CREATE TABLE numbers AS {NUMBERS}")
    numbers = write("numbers", NUMBERS, ", ROW_GROUP_SIZE 5000")
    tap.run(files_of_other_writers_are_read, every_type_comes_back, queries_answer_as_over_a_table,
            only_the_row_groups_that_can_match_are_read, folders_and_patterns_make_one_table,
            copy_matches_and_converts_columns, damage_is_named_and_loads_nothing,
            a_file_is_replaced_whole_or_not_at_all, each_execution_sees_the_files_of_its_time,
            reading_takes_the_role_for_files, the_importer_takes_parquet,
            bounds_of_faulty_writers_rule_nothing_out, statistics_outlast_the_pricing_of_a_join, shards_and_a_locale)
