#!/usr/bin/python3
"""Lets SQLsmith make random statements and looks for crashes, hangs and internal errors.

    tests/sql/sqlsmith.py PROGRAM [--seconds 600] [--clients 2] [--seed N] [--set NAME=VALUE] [--log sqlsmith.log]

SQLsmith calls whatever the catalogs list, and a statement with one thing that RustDB does not have fails as a whole. So it
connects to a relay, which shows it only the types, functions and operators that a trial found to work, takes TABLESAMPLE and
window functions out of its statements, puts values in place of many of its nulls and looks at the answers. What is found goes to
the log with its statement; a server that crashed is started again.
"""
import argparse
import collections
import itertools
import os
import random
import re
import shutil
import socket
import struct
import subprocess
import sys
import threading
import time

import server
from pgwire import PgError
from random_sql import VALUES

ANSWER_SECONDS = 120  # SQLsmith sets a statement_timeout of one second

TABLES = """
create table item (id int primary key, name text not null, price numeric, made timestamptz, kind varchar(10) default 'none', unique (name));
insert into item select i, 'item ' || i, case when i % 7 > 0 then i * 1.25 end, timestamptz '2020-01-01' + i * interval '5 hours',
  chr(97 + i % 5) from generate_series(1, 300) i;
create table sale (item int, day date, amount bigint, rate float8, paid bool, tags text[], codes int[], lasts interval,
  at time, raw bytea, small int2, half float4, padded char(5), key uuid, stamp timestamp);
insert into sale select case when i % 11 > 0 then i % 300 + 1 end, date '2021-01-01' + i % 40, i * 1000000007::bigint, i / 3.0, i % 3 = 0,
  array['a', null, 'b' || i % 4], case when i % 5 > 0 then array[i, i % 3] end, i * interval '1 hour', time '00:00' + i * interval '7 minutes',
  decode(lpad(to_hex(i), 4, '0'), 'hex'), i % 100, i / 7.0, 'p' || i % 9, lpad(i::text, 32, '0')::uuid, timestamp '1999-12-31' + i * interval '1 day'
  from generate_series(1, 500) i;
create index on sale (item, day);
create index on sale (amount);
create table nothing (a int, b text, c date);
"""
READ_BY_SQLSMITH = {
    "pg_type": "oid, typname, typnamespace, typdelim, typrelid, typelem, typarray, typtype",
    "pg_proc": "oid, proname, pronamespace, prorettype, proargtypes, proretset, prokind",
    "pg_operator": "oid, oprname, oprleft, oprright, oprresult",
}
# What stands for a pseudotype in a trial. SQLsmith knows the same.
CONCRETE = {"anyelement": "int4", "anynonarray": "int4", "anyarray": "int4[]", '"any"': "text", "anycompatible": "int4",
            "anycompatiblearray": "int4[]", "anycompatiblenonarray": "int4", "record": "record", "internal": "internal"}
# What these do to other sessions would look like a crash or a hang.
NOT_CALLED = re.compile("pg_(terminate_backend|cancel_backend|sleep.*|reload_conf|.*advisory.*)")
LITERALS = VALUES | {
    "_int4": VALUES["int4[]"], "_text": VALUES["text[]"], "_float8": ["{0.5,NaN}", "{}"], "_numeric": ["{1.5,NULL}"],
    "char": ["a", ""], "oid": ["0", "1259", "4294967295"], "oidvector": ["23 25", ""], "tid": ["(0,1)", "(4294967295,65535)"],
    "regclass": ["pg_class", "item", "0"], "regtype": ["int4", "0"], "regproc": ["now", "0"], "inet": ["10.0.0.1/8", "::1"], "cidr": ["10.0.0.0/8"],
    "timetz": ["12:00:00+02", "24:00:00-15:59"], "pg_lsn": ["0/0", "FFFFFFFF/FFFFFFFF"], "xid": ["3"], "xid8": ["3"], "cid": ["0"],
    "json": ["null", '{"a": [1, 2, {"b": null}]}', "[]"], "jsonb": ["null", '{"a": [1, 2, {"b": null}]}', "[]"],
}


def works(connection, sql):
    try:
        connection.query(sql)
        return True
    except PgError:
        return False


def show_what_works(connection):
    """Makes known.pg_type, pg_proc, pg_operator and tables, which the relay puts in place of the catalogs."""
    types = {}
    for oid, name, kind in connection.query("select oid, quote_ident(typname), typtype from pg_type")[0].rows:
        name = name.decode()
        if name in CONCRETE or (kind != b"p" and works(connection, f"select cast(null as pg_catalog.{name}) where false")):
            types[oid] = CONCRETE.get(name, f"pg_catalog.{name}")

    def null(oid):
        return f"cast(null as {types[oid]})"

    procs = []
    for oid, name, arguments, result in connection.query(
            "select oid, quote_ident(proname), array_to_string(proargtypes::oid[], ' '), prorettype from pg_proc where prokind <> 'w'")[0].rows:
        arguments = arguments.split()
        if {*arguments, result} <= types.keys() and not NOT_CALLED.fullmatch(name.decode()):
            if works(connection, f"select pg_catalog.{name.decode()}({', '.join(map(null, arguments))}) where false"):
                procs.append(oid)
    operators = []
    for oid, name, *sides in connection.query("select oid, oprname, oprleft, oprright, oprresult from pg_operator where oprleft <> 0")[0].rows:
        if set(sides) <= types.keys() and works(connection, f"select {null(sides[0])} {name.decode()} {null(sides[1])} where false"):
            operators.append(oid)
    connection.query("create schema known")
    for (table, columns), oids in zip(READ_BY_SQLSMITH.items(), (types, procs, operators)):
        connection.query(f"create table known.{table} as select {columns} from pg_catalog.{table} "
                         f"where oid in ({', '.join(o.decode() for o in oids)}); create unique index on known.{table} (oid)")
    connection.query("""
        create table known.tables as select * from information_schema.tables where table_schema <> 'known' and not exists (
          select from pg_attribute join pg_class c on c.oid = attrelid join pg_namespace n on n.oid = relnamespace
          where relname = table_name and nspname = table_schema and atttypid not in (select oid from known.pg_type))""")
    return len(types), len(procs), len(operators)


def generated(sql):
    """Those that read the catalogs are of one line."""
    return b"\n" in sql


def other_end(sql, at, step):
    """The parenthesis that belongs to the one at `at`."""
    depth = 0
    while True:
        depth += {b"(": step, b")": -step}.get(sql[at:at + 1], 0)
        if depth == 0:
            return at
        at += step


def rewrite(sql):
    """What RustDB gets to see. A window function becomes an aggregate over a table; the filter binds it to that table."""
    if not generated(sql):
        if sql.startswith(b"select attname"):
            sql += b" order by attnum"  # its INSERTs name no columns
        return re.sub(rb"\bfrom (?:pg_catalog\.|information_schema\.)?(pg_type|pg_proc|pg_operator|tables)\b", rb"from known.\1", sql)
    while over := re.search(rb"\) over (\()", sql):
        arguments = other_end(sql, over.start(), -1)
        name = re.search(rb"[\w.]+$", sql[:arguments]).start()
        sql = (sql[:name] + b"(select " + sql[name:over.start()] + b") filter (where thing.id < 9) from public.item as thing)" +
               sql[other_end(sql, over.start(1), 1) + 1:])
    sql = re.sub(rb"\btablesample \w+ \([\d.]+\)", b"", sql)
    rng = random.Random(sql)

    def value(null):
        values = LITERALS.get(null[2].decode(), ())
        return b"cast('%s' as %s)" % (rng.choice(values).encode(), null[1]) if values and rng.random() < 0.7 else null[0]

    return re.sub(rb"\bcast\(null as (\"?(\w+)\"?)\)", value, sql)


class Search:
    """The server, the relay before it, and what was found."""

    def __init__(self, srv, log):
        self.server, self.log = srv, log
        self.lock = threading.Lock()  # guards what follows
        self.answers, self.found = collections.Counter(), collections.Counter()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            threading.Thread(target=self.relay, args=(client,), daemon=True).start()

    def report(self, what, sql):
        """Each kind once on the terminal; all of them in the log."""
        with self.lock:
            kind = re.sub(r"\d+|\"[^\"]*\"", "#", what)
            self.found[kind] += 1
            if self.found[kind] == 1:
                print(f"FOUND {what}", flush=True)
            with open(self.log, "a", encoding="utf-8") as f:
                f.write(f"-- {what}\n{sql.decode('utf-8', 'replace')};\n\n")

    def relay(self, client):
        """Request by request: SQLsmith sends only simple queries."""
        try:
            remote = socket.create_connection((self.server.host, self.server.port), ANSWER_SECONDS)
        except ConnectionRefusedError:  # the server is being started again; SQLsmith tries again too
            return client.close()
        with client, remote:
            for s in client, remote:
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            requests, answers = client.makefile("rb"), remote.makefile("rb")
            head, sql = requests.read(4), b""
            message = head + requests.read(struct.unpack("!i", head)[0] - 4)
            while True:
                try:
                    remote.sendall(message)
                    answer = self.answer(answers, sql)
                except TimeoutError:
                    return self.report(f"no answer in {ANSWER_SECONDS} s", sql)
                except (OSError, struct.error):
                    return self.report("the connection broke", sql)
                try:
                    client.sendall(answer)
                    head = requests.read(5)
                    sql = rewrite(requests.read(struct.unpack("!i", head[1:])[0] - 4)[:-1])
                except (OSError, struct.error):  # SQLsmith was stopped
                    return None
                if head[:1] == b"X":
                    return None
                message = head[:1] + struct.pack("!i", len(sql) + 5) + sql + b"\0"

    def answer(self, answers, sql):
        """Reads and returns all messages up to ReadyForQuery."""
        messages, kind, outcome = [], b"", "ok"
        while kind != b"Z":
            head = answers.read(5)
            kind, body = head[:1], answers.read(struct.unpack("!i", head[1:])[0] - 4)
            messages += head, body
            if kind == b"E":
                fields = {part[:1]: part[1:].decode("utf-8", "replace") for part in body.split(b"\0") if part}
                outcome = f"{fields[b'C']}: {fields[b'M']}"
                if outcome.startswith("XX"):
                    self.report(outcome, sql)
        if generated(sql):
            with self.lock:
                self.answers[outcome] += 1
        return b"".join(messages)


def last_words(log):
    lines = [line for line in log.splitlines() if "STATEMENT" not in line and " ERROR " not in line]
    return "\n".join(lines[-30:])


def start_smith(port, seed):
    """Every other one uses the catalogs' tables too."""
    target = f"host=127.0.0.1 port={port} user=postgres dbname=postgres sslmode=disable gssencmode=disable"
    return subprocess.Popen(["sqlsmith", f"--target={target}", f"--seed={seed}", *["--exclude-catalog"][:seed % 2]],
                            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    p.add_argument("program")
    p.add_argument("--seconds", type=float, default=600)
    p.add_argument("--clients", type=int, default=2)
    p.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    p.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    p.add_argument("--log", default="sqlsmith.log")
    options = p.parse_args()
    if shutil.which("sqlsmith") is None:
        sys.exit("sqlsmith is missing: apt-get install --no-install-recommends sqlsmith")
    with server.Server(options.program, *(word for pair in options.set for word in ("--set", pair))) as srv:
        c = srv.connect()
        c.query(TABLES)
        print("seed %d; %d types, %d functions, %d operators" % (options.seed, *show_what_works(c)), flush=True)
        c.close()
        search = Search(srv, options.log)
        seeds = itertools.count(options.seed)
        smiths = [start_smith(search.port, next(seeds)) for _ in range(options.clients)]
        end = time.monotonic() + options.seconds
        try:
            while time.monotonic() < end:
                time.sleep(0.2)
                if srv.process.poll() is not None:
                    search.report(f"the server ended with {srv.process.returncode}", last_words(srv.log()).encode())
                    srv.start()
                for i, smith in enumerate(smiths):
                    if smith.poll() is not None:
                        print(f"sqlsmith ended with {smith.returncode}: another one goes on", flush=True)
                        smiths[i] = start_smith(search.port, next(seeds))
        finally:
            for smith in smiths:
                smith.kill()
                smith.wait()
    print(f"{sum(search.answers.values())} statements, the most common answers:")
    for answer, count in search.answers.most_common(12):
        print(f"{count:8} {answer}")
    for kind, count in search.found.most_common():
        print(f"{count} x {kind}")
    print(f"see {os.path.abspath(options.log)}" if search.found else "nothing was found")
    return bool(search.found)


if __name__ == "__main__":
    sys.exit(main())
