"""What the tests of `rustdb record` and `rustdb replay` share. The program is the test's first argument."""
import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile

import psycopg2
import server

PROGRAM = os.path.abspath(sys.argv[1])
SHOP = """
create table item (id serial primary key, code uuid default gen_random_uuid(), name text, kind int,
                   made timestamptz default now());
insert into item (code, name, kind, made)
    select md5(i::text)::uuid, 'item ' || i, i % 3, '2020-01-01 00:00:00.5+00' from generate_series(1, 30) i;
create table part (item_id int references item, amount int);
create function twice(int) returns int immutable language sql as 'select 2 * $1';
"""
scratch = tempfile.TemporaryDirectory(prefix="rustdb-test-")
numbers = itertools.count()


def new_file():
    return pathlib.Path(scratch.name, f"file{next(numbers)}")


def run(address, *statements):
    """Returns the rows of the last statement."""
    with contextlib.closing(psycopg2.connect(address)) as connection:
        connection.autocommit = True
        cursor = connection.cursor()
        for sql in statements:
            cursor.execute(sql)
        return cursor.fetchall() if cursor.description else None


def new_database(address, sql=SHOP):
    name = f"d{next(numbers)}"
    run(address, f"create database {name}")
    run(f"{address} dbname={name}", sql)
    return f"{address} dbname={name}"


class Recording:
    """Clients connect to `address` within a with block."""

    def __init__(self, to, *options, file=None, status=0, **popen):
        self.file, self.port, self.status = file or new_file(), server.free_port(), status
        self.address = f"{to} host=127.0.0.1 port={self.port} sslmode=prefer"
        self.process = subprocess.Popen([PROGRAM, "record", "--port", str(self.port), "--to", to, *options, self.file],
                                        stderr=subprocess.PIPE, text=True, **popen)

    def __enter__(self):
        assert "recording on" in (line := self.process.stderr.readline()), line
        return self

    def __exit__(self, kind, *_):
        self.process.terminate()
        said = self.process.communicate(timeout=60)[1]
        assert kind or self.process.returncode == self.status, said


def record(address, *statements):
    with Recording(address) as recording:
        run(recording.address, *statements)
    return recording.file


def replay_text(file, source, target, *options, status=0):
    done = subprocess.run([PROGRAM, "replay", file, "--from", source, "--to", target, *options],
                          capture_output=True, text=True, timeout=200, check=False)
    assert done.returncode == status, f"status {done.returncode}\n{done.stdout[:3000]}{done.stderr}"
    return done.stdout or done.stderr


def replay(*arguments, status=0):
    return json.loads(replay_text(*arguments, "--json", status=status))


def counts(numbers_by_name):
    return {name: n for name, n in numbers_by_name.items() if n}


def shape(report, text):
    (found,) = (s for s in report["shapes"] if text in s["statement"])
    return found


def shop_application(address):
    """Sends back the values that the server has made. It leaves three parts, each with the amount 32."""
    with contextlib.closing(psycopg2.connect(address)) as connection:
        c = connection.cursor()
        for name in ("it's", 'a "b",\nc', None):
            c.execute("insert into item (name) values (%s) returning id, code, made", [name])
            number, code, made = c.fetchone()
            c.execute("insert into part (amount, item_id) values (31, %s)", [number])
            connection.commit()
            c.execute("update part set amount = amount + 1 from item where id = item_id and code = %s and made = %s",
                      [code, made])
            c.execute("select row_to_json(i) from (select code, made from item where id = %s) i", [number])
            connection.commit()
        c.execute("select now(), extract(epoch from now()), now() - min(made) from item")
        c.execute("select oid, version() from pg_class where relname = 'item'")
