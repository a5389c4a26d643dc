"""read_csv and read_json. What they share with read_parquet is in test_parquet.py.

    tests/wire/test_read_text.py PROGRAM
"""
import gzip
import pathlib
import sys

import tap
from server import Server
from pgwire import PgError


def file(name, data):
    path = pathlib.Path(server.folder, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data.encode() if isinstance(data, str) else data)


def answer(sql):
    """The rows, or the error as one text. @ stands for the folder."""
    try:
        return [tuple(v if v is None else v.decode() for v in row)
                for row in db.query(sql.replace("@", server.folder))[-1].rows]
    except PgError as e:
        return " ".join(e.fields.get(field, "") for field in "CMHW")


def the_form_of_a_file_is_detected():
    file("a.csv.gz", gzip.compress('Preise\r\n\r\nWare;Preis;Tag\r\n"a\tb\n\\N";1,5;31.12.2024\r\nRösti;;1.2.2024\r\n'
                                   .encode("utf-16")))
    assert answer("SELECT tag + 1, preis * 2, ware FROM read_csv('@/a.csv.gz')") == [
        ("2025-01-01", "3.0", "a\tb\n\\N"), ("2024-02-02", None, "Rösti")]
    for text in '{"id": 1, "o": {"a": [2]}}\n{"ok": true, "id": 2}\n', '[{"id":1,"o":{"a":[2]}},\n{"ok":true,"id":2}]':
        file("a", text)
        assert answer("SELECT -id, o->'a', NOT ok FROM read_json('@/a')") == [("-1", "[2]", None), ("-2", None, "f")]


def options_settle_what_is_open():
    file("b", "01/02/2024|n/a\n03/04/2024|7\n")
    assert all(word in answer("SELECT * FROM read_csv('@/b')") for word in ('/b"', "--date-order", "second argument"))
    assert answer("""SELECT d, n + 1 FROM read_csv('@/b', '{"date-order": "mdy", "header": false, "null": ["n/a"],
        "columns": "d,n", "separator": "|", "skip": 0}')""") == [("2024-01-02", None), ("2024-03-04", "8")]
    for options in "[]", '{"colour": 1}', '{"header": "no"}', '{"skip": -1}', '{"null": [[]]}', '{"type": "a=int"}':
        assert answer(f"SELECT * FROM read_csv('@/b', '{options}')").startswith("22023"), options


def many_files_are_one_table():
    file("set/k=1/a.csv", "id,price,day\n" + "".join(f"{i},{i},\n" for i in range(20000)))
    file("set/k=2/b.csv", "day,price\n2024-01-31,0.5\n")
    for parallel in "on", "off":
        db.query(f"SET force_parallel_mode = {parallel}")
        assert answer("SELECT k, count(*) FROM read_csv('@/set') GROUP BY 1 ORDER BY 1") == [("1", "20000"), ("2", "1")]
        assert answer("SELECT sum(price), max(day) + 1 FROM read_csv('@/set')") == [("199990000.5", "2024-02-01")]
        assert answer("SELECT price FROM read_csv('@/set') WHERE id = 19998") == [("19998",)]
    file("set/k=3/c.csv", "id,price\nx7,1\n")
    assert answer("SELECT max(id) FROM read_csv('@/set')") == [("x7",)]
    assert answer("SELECT max(id) FROM read_csv('@/set') AS (id text)") == [("x7",)]
    assert answer("SELECT max(k) FROM read_csv('@/set') AS (k int)") == [("3",)]
    assert answer("SELECT * FROM read_csv('@/set/k=3') AS (other int)").startswith("42703")


def a_folder_gives_the_column_that_only_other_files_have():
    for name, text in ("k=1/a", "id,k\n1,7\n"), ("k=2/a", "id\n2\n"), ("k=3/a", "id,k\n3,\n"), ("z", "id\n4\n"):
        file(f"mixed/{name}", text)
    assert answer("SELECT * FROM read_csv('@/mixed')") == [("1", "7"), ("2", "2"), ("3", None), ("4", None)]
    assert answer("SELECT id FROM read_csv('@/mixed') WHERE k = 2") == [("2",)]


def conditions_on_text_select_as_in_a_table():
    words = ["", '""', "a", "ab", "b", "é", "a long word that ends in a", "a long word that ends in b"]
    file("words", "id,w\n" + "".join(f"{i},{words[i % len(words)]}\n" for i in range(3000)))
    assert answer("CREATE TEMP TABLE words AS SELECT * FROM read_csv('@/words')") == []
    for test in ("= 'a'", "<> 'ab'", "< 'ab'", "<= 'a long word that ends in a'", "> ''", ">= 'b'", "LIKE '%b'",
                 "NOT LIKE 'a%'", "IN ('é', 'a long word that ends in b')", "IS DISTINCT FROM 'a'"):
        sql = f"SELECT count(*), sum(id) FROM {{}} WHERE w {test}"
        (count, total), = answer(sql.format("words"))
        assert answer(sql.format("read_csv('@/words')")) == [(count, total)] and 0 < int(count) < 3000, test


def headings_with_one_name_do_not_mix():
    file("alike/a", '{"$type": "event", "type": "click", "ID": 1}')
    for text in '{"type": "view"}', '{"type": "view", "$type": "event"}':
        file("alike/b", text)
        for declared in "", "AS (type text)":
            assert answer(f"SELECT type FROM read_json('@/alike') {declared}")[:5] == "42702"
        assert answer("""SELECT type FROM read_json('@/alike', '{"keep-names": true}')""") == [("click",), ("view",)]
    file("alike/b", '{"id": 2, "$type": "event", "type": "view"}')
    assert answer("SELECT id, type_2 FROM read_json('@/alike')") == [("1", "click"), ("2", "view")]


def a_view_keeps_its_types_and_rounds_nothing():
    file("c", "code,n\nab,1\n")
    answer("""CREATE VIEW v AS SELECT * FROM read_csv('@/c', '{"header": true}')""")
    file("c", "n,new,code\n2,01/02/03,1.50\n")
    assert answer("TABLE v") == [("1.50", "2")]
    file("c", "code,n\nab,1.5\n")
    assert "line 2, column n" in answer("TABLE v")


def bad_files_and_other_roles_are_refused():
    file("cut.gz", gzip.compress(b"a,b\n1,2\n" * 99)[:-9])
    assert 'cut.gz": the gzip file is truncated' in answer("SELECT * FROM read_csv('@/cut.gz')")
    db.query("CREATE ROLE ann; SET ROLE ann")
    for function in "read_csv", "read_json":
        assert answer(f"SELECT * FROM {function}('@/cut.gz')").startswith("42501")


with Server(sys.argv[1]) as server:
    db = server.connect()
    tap.run(the_form_of_a_file_is_detected, options_settle_what_is_open, many_files_are_one_table,
            a_folder_gives_the_column_that_only_other_files_have, conditions_on_text_select_as_in_a_table,
            headings_with_one_name_do_not_mix, a_view_keeps_its_types_and_rounds_nothing,
            bad_files_and_other_roles_are_refused)
