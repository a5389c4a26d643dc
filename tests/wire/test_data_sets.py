"""A folder of files has one schema, in queries, COPY and `rustdb import`.

    tests/wire/test_data_sets.py PROGRAM [SEEDS]
"""
import csv
import io
import itertools
import json
import pathlib
import random
import re
import subprocess
import sys

import tap
from server import Server
from pgwire import PgError

ROOT = pathlib.Path(__file__).resolve().parents[2]
SEEDS = int(sys.argv[2]) if len(sys.argv) > 2 else 150
SAMPLE = ROOT / "tests/wire/parquet/metadata.parquet"
VALUES = {  # The last value of each is rare, and changes how the others are read.
    "zip": ["10115", "80331", "01067"], "sales": ["1.234", "2.500", "1.234,5"], "price": ["7", "12", "0.5"],
    "day": ["03.04.2024", "05.06.2024", "03.25.2024"], "due": ["01/02/2024", "31/01/2024"], "late": ["", "true"],
    "seen": ["2024-01-31", "2024-02-01 10:00"], "score": ["5", "6", "absent"], "big": ["1", "9" * 25],
    "name": ["Ann", "bo", "Lee, Di", "'x'", " y", 'a "b"\nc'], "city": ["Köln", "Zürich", "Gießen", "a;b"]}
numbers = itertools.count()
notices = []


def folder(*parts):
    path = pathlib.Path(server.folder, f"set{next(numbers)}")
    path.mkdir()
    for i, part in enumerate(parts):
        (path / f"{i:02}").write_bytes(part.encode() if isinstance(part, str) else part)
    return path


def exported(*queries):
    path = folder()
    for i, query in enumerate(queries):
        db.query(f"COPY (SELECT {query}) TO '{path}/{i:02}' (FORMAT parquet, ROW_GROUP_SIZE 100)")
    return path


def answer(sql):
    """The rows, or the error as one text."""
    try:
        return ["|".join("~" if v is None else v.decode() for v in row) for row in db.query(sql)[-1].rows]
    except PgError as e:
        return " ".join(e.fields.get(field, "") for field in "CMDHW")


def read(*parts, options="{}", function="read_csv"):
    return answer(f"SELECT * FROM {function}('{folder(*parts)}', '{options}')")


def says(error, *words):
    assert isinstance(error, str) and all(word in error for word in words), error


def run_import(path, *options):
    return subprocess.run([sys.argv[1], "import", path, "-h", server.host, "-p", str(server.port), *options],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


def cut_file(rng):
    """The function that reads it, a file, its parts, and whether each part names its columns."""
    def line(fields):
        text = io.StringIO()
        csv.writer(text, delimiter=separator, lineterminator="\r\n", quoting=quoting).writerow(fields)
        return text.getvalue()

    separator, quoting = rng.choice(",;\t|"), rng.choice([csv.QUOTE_MINIMAL, csv.QUOTE_MINIMAL, csv.QUOTE_ALL])
    names, layout = rng.sample(list(VALUES), rng.randint(2, 5)), rng.choice(["each", "each", "first", "none", "json"])
    rows = [[VALUES[name][-1] if rng.random() < .1 else rng.choice(VALUES[name][:-1]) for name in names]
            for _ in range(rng.randint(1, 25))]
    lines = [json.dumps({k: v for k, v in zip(names, row) if v}) + "\n" if layout == "json" else line(row)
             for row in rows]
    head = rng.choice(["", "", "Report\r\n\r\n"]) + line(names) if layout in ("each", "first") else ""
    cuts = [0, *sorted(rng.choices(range(len(rows) + 1), k=rng.randint(1, 6))), len(rows)]
    parts = [head * (layout == "each" or i == 0) + "".join(lines[cuts[i]:cuts[i + 1]]) for i in range(len(cuts) - 1)]
    parts.insert(rng.randint(0, len(parts)), "")
    encoding = rng.choice(["utf-8", "utf-8", "utf-16", "cp1252"])
    return ("read_json" if layout == "json" else "read_csv", (head + "".join(lines)).encode(encoding),
            [part.encode(encoding) for part in parts], layout in ("each", "json"))


def a_file_that_is_cut_at_any_rows_reads_as_before():
    same = asked = 0
    for seed in range(SEEDS):
        function, whole, parts, are_named = cut_file(random.Random(seed))
        joined, cut = (answer(f"SELECT to_json(t) FROM {function}('{folder(*files)}') t") for files in ([whole], parts))
        if isinstance(joined, str):
            assert not joined.startswith("22P02") or isinstance(cut, str), (seed, parts, joined, cut)
        elif isinstance(cut, str) and not are_named and re.search(r'/\d\d": .*could be', cut):
            asked += 1  # A part without a header may begin with a row that looks like one.
        else:
            assert cut == joined, (seed, parts, joined, cut)
            same += 1
    print(f"# {same} the same, {asked} asked")
    assert same > SEEDS // 2 and asked < SEEDS // 25


def files_of_other_programs_keep_their_form():
    assert read("item,price\npen,1.5\n", "Prices\n\nPrice;Item\n2,25;ink\n".encode("utf-16"), "PRICE|item\n",
                "item\tprice\tday\nmap\t3\t31.01.2024\n") == ["pen|1.5|~", "ink|2.25|~", "map|3|2024-01-31"]
    assert read("a|'x'|6\n", "a|y|5\nb|z|5\n")[0] == "a|'x'|6"
    assert read("a,1.5\n", "b;2,05\n") == ["a|1.5", "b|2.05"]
    assert read("id,mass\n,kg\n1,5\n", "id,mass\n,kg\n", "id,mass\n,mg\n2,6\n") == ["1|5", "2|6"]
    assert read("id\n1\n", "id,more\n2,3\n", options='{"ignore": "more"}') == ["1", "2"]
    assert read('{"a": 1, "b": 2}', "[]", "{}", '{"b": 4, "a": 3}', options='{"columns": "x,y"}',
                function="read_json") == ["1|2", "~|~", "3|4"]


def a_doubt_names_its_file():
    says(read("day,n\n2024-01-31,1\n", "day,n\n01/02/2024,2\n", "day,n\n"), 'line 2 of "', '/01"', "--date-order")
    says(read("day;n\n03.04.2024;1\n", "day,n\n03.25.2024,2\n"), '/00"', "--date-order")
    parts = "who,points\nann,2\n", "cy,absent\ndi,4\n"
    says(read(*parts), '/01"', "new names", "--header")
    assert read(*parts, options='{"header": true}') == ["ann|2|~|~", "~|~|di|4"]
    says(read("a,b\n1,2\n", "b,a\n3,4\n", "5,6\n"), '/02"', "headers of the files before differ")
    says(read("a,b\n1,2\n", "3,4,5\n"), '/01"', "is no header")
    assert read("id\n1\n", "id\n(2)\n") == ["1", "(2)"]
    says(notices[-1]["M"], "column id: line 2", '/01" has "(2)"')
    says(read("", "\n"), "no data")


def a_word_that_makes_a_column_text_is_named_with_its_option():
    for word, value, count in (("NA", "950", 1), ("NA", "1.5", 5000), ("\\N", "true", 9), ("NaN", "2024-01-31", 9),
                               ("s.o.", "7", 1), ("#NUM!", "7", 9), ("..", "7", 9)):
        words, values = f"a,{word}\n" * count, f"b,{value}\n" * 2
        for parts in [words + values], [values, words]:
            path = folder(*("name,mass\n" + part for part in parts))
            query = f"SELECT DISTINCT pg_typeof(mass) FROM read_csv('{path}', '%s')"
            notices.clear()
            assert answer(query % "{}") == ["text"]
            option = re.fullmatch("column mass is text.*'(.*)'.*", notices[-1]["M"])[1]
            notices.clear()
            assert answer(query % option) in (["bigint"], ["numeric"], ["boolean"], ["date"]) and not notices
            says(run_import(path), f"--null '{word}'")
    assert read("country,n\nNA,1\nDE,2\n") == ["NA|1", "DE|2"]
    assert read("name,n\na,NA\nb,2\n", options='{"all-text": true}') == ["a|NA", "b|2"] and not notices
    assert read('{"n": 1}\n{"n": "NA"}\n', function="read_json") == ["1", "NA"] and notices


def consecutive_numbers_are_not_data_in_silence():
    for text in ("shop,1,2,3\na,10.5,2.5,7\nb,3,4.5,9\n", ",0,1,2\n0,57,31,20\n1,8,44,90\n", "03,02,01\n70,5,30\n",
                 "1,2,3,4,5,6\n2,2,1,0,3,1\n", "shop,1.0,2.0,3.0\na,70.0,5.0,30.0\n", "lag,-1,0,1\na,70,5,30\n"):
        says(read(text), "--header")
        notices.clear()
        assert len(read(text, options='{"header": false}')) == text.count("\n") and not notices
        assert len(answer(f"SET LOCAL compatibility_level = '0.4'; SELECT * FROM read_csv('{folder(text)}')")) < 4
        says(notices[-1]["M"], "line 1", "--header")
    for text, is_doubtful in ("a,1,2,3\nb,5,1,4\n", True), ("a,1,2\nb,9.5,30\n", True), ("1,2,3\n40,41,42\n", False):
        notices.clear()
        assert len(read(text)) == 2 and bool(notices) == is_doubtful
    for top, skip in ("Sum of sales,Column Labels,,", 1), (",sales,sales,sales", 1), ("Sales,,,\n,,,", 2):
        text = top + "\nshop,1,2,3\na,70,5,30\n"
        notices.clear()
        assert len(read(text, options='{"header": true}')) == 2
        says(notices.pop()["M"], f"--skip {skip} --header")
        assert read(text, options=f'{{"skip": {skip}, "header": true}}') == ["a|70|5|30"] and not notices
    assert len(read("shop,x,y,z\na,1,2,3\nb,70,5,30\n")) == 2 and not notices
    assert read("a,b,c\n50,9,70\n", "1,2,3\n50,9,70\n") == ["50|9|70", "1|2|3", "50|9|70"]


def a_header_with_new_names_is_no_row():
    for first, second in ("a,b", "c,d"), ("2022,2023", "2024,2025"):
        assert read(f"{first}\n1,2\n", f"{second}\n3,4\n") == ["1|2|~|~", "~|~|3|4"]
    assert read("a\n1\n", "a\n2\n", "b\n3\n") == ["1|~", "2|~", "~|3"]
    assert read("a,b\n1,2\n", "2024,2025\n3,4\n") == ["1|2", "2024|2025", "3|4"]


def files_that_leave_no_doubt_may_contradict_each_other():
    assert read("k;v\na;1.25\n", "k;v\nb;2,5\nc;3\n") == ["a|1.25", "b|2.5", "c|3"]
    assert read("k;v\na;1.25\n", "k;v\nb;192.168.100\n") == ["a|1.25", "b|192.168.100"]
    path = folder("day\n31/01/2024\n", "day\n01/31/2024\n")
    assert answer(f"SELECT * FROM read_csv('{path}')") == ["2024-01-31"] * 2
    assert answer(f"SELECT * FROM read_csv('{path}') AS (day date)") == ["2024-01-31"] * 2
    (path / "02").write_text("day\n01/02/2024\n")
    assert answer(f"SELECT * FROM read_csv('{path}')") == ["31/01/2024", "01/31/2024", "01/02/2024"]
    says(notices[-1]["M"], str(path), "another order")
    says(answer(f"SELECT * FROM read_csv('{path}') AS (day date)"), '/00"', '/01"', "order of day and month")


def a_folder_is_imported():
    path = folder("name,zip\nAnn,10115\n", "", "zip;n;name\n\n01067;7;Bo\n")
    says(run_import(f"{path}/"), "2 rows, 3 columns", f'line 3 of "{path}/02"', f"UTF-8: {path}/00 and 1 more")
    assert answer(f"TABLE {path.name}") == ["Ann|10115|~", "Bo|01067|7"]
    db.query("CREATE TABLE few (n int CHECK (n < 7), name text, zip text)")
    says(run_import(path, "--table", "few"), "line 3", f"{path}/02; nothing was loaded")
    says(run_import(exported("1", "2")), "read_parquet")
    (path / "k=1").mkdir()
    (path / "00").rename(path / "k=1/00")
    says(run_import(path), 'column "k"')


def parquet_types_widen():
    for wide, *columns in [
            ("bigint", "i::int2", "i * 9999", "i * 9999999999"), ("double precision", "i::int8", "i / 3::float8"),
            ("double precision", "(i / 3.0)::real", "i::int2"),
            ("numeric(6,3)", "(i / 2.0)::numeric(4,1)", "(i / 800.0)::numeric(4,3)"),
            ("numeric(24,5)", "i::int8", "(i / 8.0)::numeric(20,4)", "i::numeric(9,5)"),
            ("numeric(68,30)", "i::numeric(38,0)", "(i / 7.0)::numeric(38,30)"),
            ("numeric", "i / 4::float8", "i::numeric(5,1)", "(i * 1.5)::text"),
            ("timestamp", "date '2000-01-01' + i", "timestamp '2000-01-01' + i * interval '7 hours'"),
            ("text", "NULL::float8", "i::text", "to_json(i)"), ("integer", "NULL::text", "i"),
            ("numeric(11,1)[]", "ARRAY[i, NULL]", "'{}'::text[]", "ARRAY[i::numeric(4,1)]")]:
        for i in "n - 150", "nullif(n / 20 - 7, 2)":  # without and with dictionaries
            rest = f"AS v FROM (SELECT {i} AS i FROM generate_series(0, 299) n) s"
            files = f"read_parquet('{exported(*(f'{column} {rest}' for column in columns))}')"
            db.query("CREATE TEMP TABLE w AS " + " UNION ALL ".join(f"SELECT ({c})::{wide} {rest}" for c in columns))
            tests = [f"v {op} '{value}'" for op in ("=", "<", ">=")
                     for value in answer("SELECT v FROM w WHERE v IS NOT NULL")[::140]]
            for test in "true", "v IS NULL", *tests:
                sql = f"SELECT v, pg_typeof(v) FROM @ WHERE {test}"
                assert sorted(answer(sql.replace("@", files))) == sorted(answer(sql.replace("@", "w"))), (wide, test)
            db.query("DROP TABLE w")
    path = exported("1 AS v", "2.5::numeric(3,1) AS v")
    says(str(answer(f"EXPLAIN ANALYZE SELECT * FROM read_parquet('{path}') WHERE v > 2")), "Parts Read: 1")


def no_value_changes_in_silence():
    for first, second, kind, words, rows in [
            ("9007199254740993", "2::float8", "int8", ['/00"', "would change"], ["9007199254740993", "2"]),
            ("'007'", "1.5", "text", ['/00"', "would change"], ["007", "1.5"]),
            ("true", "0", "bool", ['/00"', '/01"', "42804"], ["t", "f"]),
            ("timestamp '2024-01-01'", "timestamptz '2024-01-02'", "date", ["42804"], ["2024-01-01", "2024-01-02"])]:
        path = exported(f"{first} AS v", f'{second} AS "V"')
        says(answer(f"SELECT * FROM read_parquet('{path}')"), *words, "column definition list")
        assert answer(f"SELECT * FROM read_parquet('{path}') AS (v {kind})") == rows
        assert answer(f"CREATE TEMP TABLE c (v {kind}) ON COMMIT DROP; COPY c FROM '{path}' (FORMAT parquet); "
                      "TABLE c") == rows
    path = exported("'{}'::int[] AS v", "1 AS v")
    says(answer(f"SELECT * FROM read_parquet('{path}')"), "42804")


def names_differ_in_case_only_where_both_are_used():
    path = exported("1 AS fee", '2 AS "Fee"')
    assert answer(f"SELECT fee FROM read_parquet('{path}')") == ["1", "2"]
    assert answer(f"""SELECT * FROM read_parquet('{path}') AS ("Fee" int)""") == ["1", "2"]
    assert answer(f"""SELECT * FROM read_parquet('{path}') AS (fee int, "Fee" int)""") == ["1|~", "~|2"]
    path = exported("1 AS fee", '2 AS "Fee"', '3 AS "Fee", 4 AS fee')
    assert answer(f"SELECT * FROM read_parquet('{path}')") == ["1|~", "~|2", "4|3"]


def the_metadata_of_arrow_and_pandas_is_read():
    assert answer(f"SELECT * FROM read_parquet('{SAMPLE}') WHERE took > '1 min' AND id < 100") == [
        '00:01:30|{00:00:00.09}|{"a": 1, "b": "00:00:00.00009"}|1970-01-01 00:01:30+00|97']
    path = exported("0.5 AS id")
    (path / "01").write_bytes(SAMPLE.read_bytes())
    assert answer(f"SELECT id FROM read_parquet('{path}')") == ["0.5", "103.0", "100.0", "97.0"]
    for columns, row in ("took interval, @, id int", "(00:01:30,%,97)"), ("took int8, @", '(90,%+00")'):
        db.query(f"CREATE TABLE m ({columns.replace('@', 'laps interval[], pair jsonb, at timestamptz')})")
        for match in "name", "position":
            db.query(f"COPY m FROM '{SAMPLE}' (FORMAT parquet, MATCH_BY {match})")
        says(run_import(SAMPLE, "--table", "m"), "Appended")
        assert answer(f"SELECT count(*) FROM m WHERE m::text LIKE '{row}'") == ["3"]
        db.query("DROP TABLE m")
    assert answer(f"SET LOCAL TimeZone = 'Asia/Tokyo'; "
                  f"SELECT max(at) FROM read_parquet('{SAMPLE}') AS (at timestamp)") == ["1970-01-01 00:01:30"]
    path = folder(SAMPLE.read_bytes().replace(b'"name": "id"', b'"name": "AT"'))
    assert answer(f"SELECT * FROM read_parquet('{path}')")[-1].endswith("+00")
    for old, new in (b'"stop": 94', b'"stop": 90'), (b'"name": "id"', b'"name": null'), (b'"start":', b'"start";'):
        says(answer(f"SELECT id FROM read_parquet('{folder(SAMPLE.read_bytes().replace(old, new))}')"), "42703")


def exports_have_numbers():
    def export(late, options=""):
        query = (f"SELECT v, ARRAY[v, NULL] AS a, i FROM generate_series(1, 450) i, "
                 f"LATERAL (SELECT CASE i WHEN 333 THEN '{late}' ELSE nullif(i - 9, 5) * 0.5 END AS v) s")
        notices.clear()
        db.query(f"COPY ({query}) TO '{path}' (FORMAT parquet, ROW_GROUP_SIZE 100 {options})")
        assert (answer(f"SELECT trim_scale(v::numeric), trim_scale(a[1]::numeric), i FROM read_parquet('{path}')") ==
                answer(f"SELECT trim_scale(v), trim_scale(v), i FROM ({query}) q")), late
        return answer(f"SELECT pg_typeof(v), v FROM read_parquet('{path}') WHERE i = 1")[0], len(notices)

    path = folder() / "out"
    assert export("-0.125") == ("numeric|-4.000", 0)
    assert export("-" + "9" * 37) == ("numeric|-4.0", 0)
    for late in "9" * 38, "NaN", "-Infinity", "1e100", "1e-100":
        assert export(late) == ("numeric|-4.0", 2), late
    assert export("0.125", ", NUMERIC_AS text") == ("text|-4.0", 0)
    for limit in "0", "4kB":
        db.query(f"SET temp_file_limit = '{limit}'")
        assert export("0.125") == ("numeric|-4.0", 2)
    db.query("RESET temp_file_limit")


def a_load_restores_the_scale_of_each_value():
    query = """v, CASE i % 5 WHEN 0 THEN NULL WHEN 1 THEN '{}' ELSE ARRAY[v, NULL, 1.0] END AS a, i
        FROM generate_series(1, %d) i, round(nullif(i % @, 3) / -7.0, i % 4) v"""
    db.query("CREATE TABLE scaled (v numeric, a numeric[], i int)")
    for distinct, n, options in ("5", 40000, "COMPRESSION none"), ("9999", 900, "ROW_GROUP_SIZE 200"):
        select, path = "SELECT " + query.replace("@", distinct).replace("%d", str(n)), folder() / "out"
        db.query(f"TRUNCATE scaled; COPY ({select}) TO '{path}' (FORMAT parquet, {options});"
                 f"COPY scaled FROM '{path}' (FORMAT parquet)")
        assert answer("TABLE scaled ORDER BY i") == answer(select)
        assert (answer(f"SELECT * FROM read_parquet('{path}') AS (v numeric, a numeric[], i int) WHERE i > {n} - 9")
                == answer(select)[-9:])
    db.query("TRUNCATE scaled")
    says(run_import(path, "--table", "scaled"), "Appended")
    assert answer("TABLE scaled ORDER BY i") == answer(select)
    path = exported("1.5::text::numeric AS v", "2.25::text::numeric AS v", "3 AS v")
    assert answer(f"SELECT * FROM read_parquet('{path}') AS (v numeric)") == ["1.5", "2.25", "3"]


def level_0_3_has_its_own_defaults():
    db.query("SET compatibility_level = '0.3'; ALTER DATABASE postgres SET compatibility_level FROM CURRENT")
    assert answer(f"SELECT pg_typeof(v) FROM read_parquet('{exported('sum(9.5) / 3 AS v')}')") == ["text"]
    says(answer(f"SELECT id FROM read_parquet('{SAMPLE}')"), "42703")
    assert answer(f"SELECT min(id) FROM read_parquet('{SAMPLE}') AS (id int8)") == ["97"]
    says(run_import(SAMPLE, "--table", "unindexed"), "Created")
    says(answer("SELECT id FROM unindexed"), "42703")
    assert len(read("part,stock\nbolt,4\nSubtotal,4\n")) == 2
    says(read("part,stock\nbolt,4\nTotal,4\n"), "looks like a total")
    db.query("RESET compatibility_level; ALTER DATABASE postgres RESET ALL")


with Server(sys.argv[1]) as server:
    db = server.connect(timezone="UTC", on_notice=notices.append)
    tap.run(a_file_that_is_cut_at_any_rows_reads_as_before, files_of_other_programs_keep_their_form,
            a_header_with_new_names_is_no_row, files_that_leave_no_doubt_may_contradict_each_other,
            a_word_that_makes_a_column_text_is_named_with_its_option, consecutive_numbers_are_not_data_in_silence,
            a_doubt_names_its_file, a_folder_is_imported, parquet_types_widen, no_value_changes_in_silence,
            names_differ_in_case_only_where_both_are_used, the_metadata_of_arrow_and_pandas_is_read,
            exports_have_numbers, a_load_restores_the_scale_of_each_value, level_0_3_has_its_own_defaults)
