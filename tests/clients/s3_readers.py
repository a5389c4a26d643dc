#!/usr/bin/python3
"""read_parquet, read_csv, read_json and COPY FROM on s3:// addresses, against SeaweedFS.

    tests/clients/s3_readers.py BUILD_FOLDER
"""
import pathlib
import sys

import seaweed
import tap
from server import Server
from pgwire import PgError

BUILD = pathlib.Path(sys.argv[1])


def put(key, query, options="FORMAT parquet"):
    data = b"".join(row[0] for row in db.query(f"COPY ({query}) TO STDOUT ({options})")[0].rows)
    assert service.request("PUT", f"/vault/{key}", data) is not None


def answer(sql):
    try:
        return b"|".join(db.query(sql)[-1].rows[0]).decode()
    except PgError as e:
        assert seaweed.SECRET not in str(e.fields) and "s3://" in str(e), e
        return e.sqlstate


def objects_folders_and_patterns_are_read():
    for year in 2023, 2024:
        put(f"sales/year%3D{year}/a.parquet", "SELECT i, md5(i::text) FROM generate_series(1, 80000) i")
    put("sales/_SUCCESS", "SELECT 1", "FORMAT csv")
    put("sales-other", "SELECT 1", "FORMAT csv")
    db.query("SET force_parallel_mode = on")
    for path in ("sales", "sales/", "sales/*/*.parquet", "**/a.parquet", "sales/year=2024/a.parquet",
                 "sales/year=2024/*"):
        sql = f"SELECT count(*), max(i) FROM read_parquet('s3://vault/{path}') WHERE year = 2024 AND md5 <> ''"
        assert answer(sql) == "80000|80000", path
    assert answer("CREATE TABLE t (i int, md5 text); COPY t FROM 's3://vault/sales' (FORMAT parquet); "
                  "SELECT count(*) FROM t WHERE md5 = md5(i::text)") == "160000"


def text_is_read():
    put("a.csv", "SELECT i, repeat('x', 999) FROM generate_series(1, 3000) i", "FORMAT csv, HEADER")
    put("a.json", "SELECT json_build_object('i', 7)", "FORMAT text")
    assert answer("SELECT sum(i) FROM read_csv('s3://vault/*.csv')") == "4501500"
    assert answer("SELECT i FROM read_json('s3://vault/a.json')") == "7"


def missing_and_replaced_objects_are_errors():
    for address in "vault/missing", "vault/missing/*", "no-bucket/a":
        assert answer(f"SELECT * FROM read_parquet('s3://{address}')") == "58P01", address
    put("one", "SELECT 1")
    db.query("BEGIN; DECLARE c CURSOR FOR SELECT * FROM read_parquet('s3://vault/one')")
    put("one", "SELECT 2")
    assert answer("FETCH c") == "58030"
    assert answer("ROLLBACK; SELECT * FROM read_parquet('s3://vault/one')") == "2"


with seaweed.Service(seaweed.program(BUILD / "seaweedfs")) as service:
    service.use()
    with Server(BUILD / "rustdb") as server:
        db = server.connect()
        tap.run(objects_folders_and_patterns_are_read, text_is_read, missing_and_replaced_objects_are_errors)
