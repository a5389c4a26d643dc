#!/usr/bin/python3
"""Runs sqllogictest files against a server that speaks PostgreSQL's protocol, or in this process.

    tools/slt.py [options] FILE-OR-FOLDER ...
    tools/slt.py --library build/librustdb.so --data DIR FILE-OR-FOLDER ...

Each file runs in a database of its own, created and dropped here. Records as described in
https://www.sqlite.org/sqllogictest, with PostgreSQL's SQLSTATE after `statement error`, and our additions: type U (text
exactly), B (boolean as t or f), `connection NAME` (the next record runs on a second connection), .gz files.
After `connection NAME waits` the record must come to wait for another connection's lock; the file goes on meanwhile, and the answer
is looked at before the next record of that connection, or at the end of the file.
For `onlyif` and `skipif` both servers are postgresql, and ours is rustdb too.
Records listed in a KNOWN_PG15.tsv above the file (script, line, reason) are left out, and those of --known.
Ends with the line `N passed, N failed, N skipped`; the status is 0 only when something ran and nothing failed.
"""
import argparse
import gzip
import hashlib
import os
import re
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from pgwire import Connection, PgError  # noqa: E402
import in_process  # noqa: E402

CUT = 20  # failures shown per file


class Record:
    def __init__(self, line, lines):
        self.line, self.lines = line, lines


def read_records(path):
    """Yields records: blocks of lines between blank ones, without comment lines."""
    opener = gzip.open if path.endswith(".gz") else open
    with opener(path, "rt", encoding="utf-8", newline="\n") as f:
        start, block = 0, []
        for number, text in enumerate(f, 1):
            text = text.rstrip("\r\n")
            if text.strip() == "":
                if block:
                    yield Record(start, block)
                block = []
            elif block or not text.startswith("#"):
                if not block:
                    start = number
                block.append(text)
        if block:
            yield Record(start, block)


def show(value, kind):
    """A value as the file writes it."""
    if value is None:
        return "NULL"
    text = value.decode("utf-8", "surrogateescape")
    if kind == "I":
        try:
            return str(int(text))
        except ValueError:
            try:
                return str(int(float(text)))
            except ValueError:
                return {"t": "1"}.get(text, "0")  # as C's atoi reads a text
    if kind == "R":
        try:
            return f"{float(text):.3f}"
        except ValueError:
            return text
    if kind == "B":
        return text
    if kind == "U":
        return (text.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r").replace("\t", "\\t")
                or "(empty)")
    return "".join(c if " " <= c <= "~" else "@" for c in text) or "(empty)"


class Waiting:
    """Work on a connection that waits for a lock of another one. Made once it does, or once the work has ended without."""

    QUESTION = "SELECT cardinality(pg_blocking_pids({})) > 0"

    def __init__(self, connection, watcher, work, question=QUESTION):
        self.value, self.error, self.has_waited = None, None, False
        self.thread = threading.Thread(target=self.run, args=(work,), daemon=True)
        self.thread.start()
        while self.thread.is_alive() and not self.has_waited:
            answer = watcher.query(question.format(connection.pid))
            self.has_waited = answer[0].rows[0][0] == b"t"
            self.thread.join(0.01)

    def run(self, work):
        try:
            self.value = work()
        except Exception as e:  # belongs to who asks for the result
            self.error = e

    def result(self):
        self.thread.join()
        if self.error is not None:
            raise self.error
        return self.value


class Runner:
    IS_WAITING = Waiting.QUESTION

    def __init__(self, options):
        self.options = options
        self.passed = self.failed = self.skipped = self.queries = 0
        self.labels = {}
        self.engine = in_process.Engine(options.library, options.data) if options.library else None

    def connect(self, database):
        o = self.options
        if self.engine:
            return self.engine.connect(o.user, database)
        return Connection(host=o.host, port=o.port, user=o.user, database=database, password=o.password)

    # ---- one file ----

    def run_file(self, path, known):
        self.watcher = self.connect(self.options.database)
        ours = self.watcher.query("SELECT 1 FROM pg_settings WHERE name = 'undo_memory'")[0].rows
        self.engines = {"postgresql", "rustdb"} if ours else {"postgresql"}
        name = f"slt_{os.getpid()}"
        self.watcher.query(f"DROP DATABASE IF EXISTS {name}")
        self.watcher.query(f"CREATE DATABASE {name} LOCALE 'C'")
        self.connections, self.waiting = {"": self.connect(name)}, {}
        self.database, self.labels, self.shown = name, {}, 0
        before = self.failed
        try:
            for record in read_records(path):
                if not self.run_record(path, record, known):
                    break
            for c in self.connections.keys() - self.waiting.keys():
                self.connections.pop(c).close()  # gives back what others wait for
            for c in list(self.waiting):
                self.end_waiting(path, c)
        except ConnectionError as e:
            self.fail(path, record.line, f"connection lost: {e}")
        for c in self.connections.values():
            c.close()
        self.drop(self.watcher, name)
        self.watcher.close()
        return self.failed == before

    @staticmethod
    def drop(admin, name):
        for attempt in range(50):
            try:
                admin.query(f"DROP DATABASE IF EXISTS {name}")
                return
            except PgError:
                if attempt == 49:
                    raise
                time.sleep(0.1)

    def fail(self, path, line, text):
        self.failed += 1
        self.shown += 1
        if self.shown <= CUT:
            print(f"{path}:{line}: {text}", flush=True)

    # ---- one record ----

    def run_record(self, path, record, known):
        """False: the file ends here."""
        lines, connection, waits = list(record.lines), "", False
        while lines:
            words = lines[0].split()
            if words[0] == "skipif" and words[1] in self.engines or words[0] == "onlyif" and words[1] not in self.engines:
                return True
            if words[0] == "connection":
                connection, waits = words[1], words[2:] == ["waits"]
            elif words[0] == "halt":
                return False
            elif words[0] in ("skipif", "onlyif", "hash-threshold"):
                pass
            else:
                break
            lines.pop(0)
        if not lines:
            return True
        if record.line in known or any(record.line + i in known for i in range(len(record.lines))):
            self.skipped += 1
            return True
        if lines[0].startswith("query"):
            self.queries += 1
            changes = re.search(r"\b(returning|nextval|setval|fetch)\b", " ".join(lines), re.I)  # what later records depend on
            if (self.queries - 1) % self.options.stride != 0 and not changes:
                return True
        self.end_waiting(path, connection)
        c = self.connection(connection)
        if waits:
            waiting = Waiting(c, self.watcher, lambda: self.execute(lines, c), self.IS_WAITING)
            self.waiting[connection] = record.line, waiting
            if not waiting.has_waited:
                self.fail(path, record.line, "did not wait for a lock")
        else:
            self.judge(path, record.line, self.execute(lines, c))
        return True

    def end_waiting(self, path, connection):
        if connection in self.waiting:
            line, waiting = self.waiting.pop(connection)
            self.judge(path, line, waiting.result())

    def judge(self, path, line, problem):
        if problem:
            self.fail(path, line, problem)
        else:
            self.passed += 1

    def connection(self, name):
        if name not in self.connections:
            self.connections[name] = self.connect(self.database)
        return self.connections[name]

    def execute(self, lines, connection):
        words = lines[0].split()
        if words[0] == "statement":
            return self.statement(words, "\n".join(lines[1:]), connection)
        if words[0] == "query":
            at = next((i for i, text in enumerate(lines) if text.rstrip() == "----"), len(lines))
            return self.query(words, "\n".join(lines[1:at]), lines[at + 1:], connection)
        return f"unknown record: {lines[0]}"

    @staticmethod
    def statement(words, sql, connection):
        try:
            results = connection.query(sql)
        except PgError as e:
            if words[1] != "error":
                return str(e)
            return f"expected {words[2]}, got {e}" if len(words) > 2 and words[2] != e.sqlstate else None
        if words[1] == "error":
            return "expected an error, got none"
        if words[1] == "count":
            count = results[-1].tag.split()[-1]
            return f"expected {words[2]} rows, got {count}" if count != words[2] else None
        return None

    def query(self, words, sql, expected, connection):
        types = words[1] if len(words) > 1 else ""
        sort = words[2] if len(words) > 2 else "nosort"
        label = words[3] if len(words) > 3 else None
        try:
            result = connection.query(sql)[-1]
        except PgError as e:
            return str(e)
        if result.rows and len(result.rows[0]) != len(types):
            return f"expected {len(types)} columns, got {len(result.rows[0])}"
        rows = [[show(v, types[i]) for i, v in enumerate(row)] for row in result.rows]
        if sort == "rowsort":
            rows.sort()
        values = [v for row in rows for v in row]
        if sort == "valuesort":
            values.sort()
        if label is not None:
            digest = hashlib.md5("\n".join(values).encode("utf-8", "surrogateescape")).hexdigest()
            if self.labels.setdefault(label, digest) != digest:
                return f"result differs from that of label {label}"
        return self.compare(values, expected)

    @staticmethod
    def compare(values, expected):
        if len(expected) == 1 and " values hashing to " in expected[0]:
            count, digest = expected[0].split(" values hashing to ")
            got = hashlib.md5("".join(v + "\n" for v in values).encode("utf-8", "surrogateescape")).hexdigest()
            if int(count) != len(values) or digest != got:
                return f"expected {expected[0]}, got {len(values)} values hashing to {got}"
            return None
        if values == expected:
            return None
        for i in range(max(len(values), len(expected))):
            got = values[i] if i < len(values) else "(nothing)"
            want = expected[i] if i < len(expected) else "(nothing)"
            if got != want:
                return f"value {i + 1} of {len(values)}: expected {want!r}, got {got!r}"
        return None


def read_known(table, names):
    with open(table, encoding="utf-8") as f:
        rows = [line.split("\t") for line in f if not line.startswith("#")]
    return {int(r[1]) for r in rows if r[0] in names}


def find_known(path, own=None):
    """Lines to leave out, from the nearest KNOWN_PG15.tsv above the file and from the table `own` next to it."""
    known = read_known(own, {"/".join(os.path.abspath(path).split("/")[-n:]) for n in range(1, 9)}) if own else set()
    folder = os.path.dirname(os.path.abspath(path))
    while folder != "/":
        table = os.path.join(folder, "KNOWN_PG15.tsv")
        if os.path.exists(table):
            script = os.path.relpath(os.path.abspath(path), folder)
            known |= read_known(table, {script, script.removesuffix(".gz")})
            break
        folder = os.path.dirname(folder)
    return known


def find_files(arguments):
    for a in arguments:
        if os.path.isdir(a):
            for folder, _, names in sorted(os.walk(a)):
                for n in sorted(names):
                    if n.endswith((".slt", ".test", ".slt.gz", ".test.gz")):
                        yield os.path.join(folder, n)
        else:
            yield a


def main():
    p = argparse.ArgumentParser(description="Runs sqllogictest files over PostgreSQL's protocol.")
    p.add_argument("files", nargs="+", help="files or folders of .slt, .test, and .gz of them")
    p.add_argument("--host", default="127.0.0.1", help="address, or a folder with a Unix socket (default 127.0.0.1)")
    p.add_argument("--port", type=int, default=5432)
    p.add_argument("--user", default="postgres")
    p.add_argument("--password", default=None)
    p.add_argument("--database", default="postgres", help="to connect to for CREATE DATABASE (default postgres)")
    p.add_argument("--library", help="librustdb.so: no server, the files run in this process")
    p.add_argument("--data", help="with --library: the data directory")
    p.add_argument("--known", help="a table of more records to leave out: end of the file's path, line, reason")
    p.add_argument("--stride", type=int, default=1, help="run each N-th query only, and all that changes something")
    p.add_argument("--quiet", action="store_true", help="only failures and the last line")
    options = p.parse_args()
    runner = Runner(options)
    for path in find_files(options.files):
        start = time.monotonic()
        ok = runner.run_file(path, find_known(path, options.known))
        if not options.quiet:
            print(f"{'ok    ' if ok else 'FAILED'} {path} {time.monotonic() - start:.1f}s", flush=True)
    if runner.engine:
        runner.engine.close()
    print(f"{runner.passed} passed, {runner.failed} failed, {runner.skipped} skipped")
    return 0 if runner.passed > 0 and runner.failed == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
