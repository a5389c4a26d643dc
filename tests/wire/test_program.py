"""The program over the wire: every kind of message, bad ones, cancelling, many idle connections, how it starts, stops and dies.

    tests/wire/test_program.py PROGRAM
"""
import contextlib
import os
import pathlib
import random
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

import server
import tap
from answers import value, wait_for_session, wait_for_value, wait_until
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
shared = None  # the server that most cases use


class Raw:
    """A connection as bytes. `letters` of a reply are its message types: "TDCZ"."""

    def __init__(self, s, user="postgres"):
        self.sock = socket.create_connection((s.host, s.port), 30)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.sock.makefile("rb")
        if user:
            self.packet(struct.pack("!i", 196608) + b"user\0" + user.encode() + b"\0database\0postgres\0\0")
            assert self.reply().endswith("KZ")

    def packet(self, body):
        self.sock.sendall(struct.pack("!i", len(body) + 4) + body)

    def send(self, kind, body=b""):
        self.sock.sendall(kind + struct.pack("!i", len(body) + 4) + body)

    def reply(self, until=b"Z"):
        """Reads to the message `until`, or to the end ('!')."""
        letters, self.rows, self.sqlstate, self.tags = "", [], None, []
        while True:
            head = self.file.read(5)
            if len(head) < 5:
                return letters + "!"
            body = self.file.read(struct.unpack("!i", head[1:])[0] - 4)
            kind = head[:1]
            letters += kind.decode()
            if kind == b"E":
                self.sqlstate = next(p[1:].decode() for p in body.split(b"\0") if p[:1] == b"C")
            elif kind == b"K":
                self.key = body
            elif kind == b"D":
                self.rows.append(body)
            elif kind == b"C":
                self.tags.append(body[:-1].decode())
            if kind == until:
                return letters

    def close(self):
        self.file.close()
        self.sock.close()


def expect(what, is_so):
    assert what == is_so, f"expected {is_so!r}, got {what!r}"


def expect_error(sqlstate, call):
    try:
        call()
    except PgError as e:
        expect(e.sqlstate, sqlstate)
        return
    raise AssertionError(f"no error, expected {sqlstate}")


def run(*args, **more):
    return subprocess.run([PROGRAM, *args], capture_output=True, text=True, timeout=120, check=False, stdin=subprocess.DEVNULL, **more)


# ---- the protocol ----

def simple_queries():
    c = Raw(shared)
    c.send(b"Q", b"select 1; select 'a' as x, null as y\0")
    expect(c.reply(), "TDCTDCZ")
    expect(c.rows[1], b"\0\2\0\0\0\1a\xff\xff\xff\xff")
    c.send(b"Q", b"\0")
    expect(c.reply(), "IZ")
    c.send(b"Q", b"select 1; select 1/0; select 2\0")
    expect(c.reply(), "TDCTEZ")
    expect(c.sqlstate, "22012")
    c.send(b"X")
    expect(c.reply(), "!")


def extended_queries():
    c = Raw(shared)
    c.send(b"P", b"s\0select $1::int4 + 1 as n, $2::text as t\0\0\0")
    c.send(b"D", b"Ss\0")
    c.send(b"B", b"\0s\0\0\1\0\0\0\2\0\0\0\00241\0\0\0\2xy\0\2\0\1\0\0")
    c.send(b"D", b"P\0")
    c.send(b"E", b"\0\0\0\0\0")
    c.send(b"S")
    expect(c.reply(), "1tT2TDCZ")
    expect(c.rows, [b"\0\2\0\0\0\4\0\0\0\x2a\0\0\0\2xy"])
    c.send(b"P", b"\0values (1), (2), (3), (4), (5)\0\0\0")
    c.send(b"B", b"p\0\0\0\0\0\0\0\0")
    for _ in range(3):
        c.send(b"E", b"p\0\0\0\0\2")
    c.send(b"C", b"Pp\0")
    c.send(b"S")
    expect(c.reply(), "12DDsDDsDC3Z")
    c.send(b"P", b"\0select nosuch\0\0\0")
    c.send(b"B", b"\0\0\0\0\0\0\0\0")
    c.send(b"S")
    expect(c.reply(), "EZ")
    expect(c.sqlstate, "42703")
    c.send(b"F", b"\0\0\0\1\0\0\0\0\0\0")
    expect(c.reply(), "EZ")
    expect(c.sqlstate, "42883")
    c.close()


def portals_take_turns():
    """Each goes on where it stands and as it began, whatever ran in between."""
    c = Raw(shared)
    c.send(b"Q", b"create table turns as select g as n from generate_series(1, 4000) g\0")
    c.reply()
    for name, sql in ((b"a", b"select n from turns order by n"), (b"b", b"select 10 / (3 - n) from turns order by n"), (b"u", b"update turns set n = n + 10000")):
        c.send(b"P", name + b"\0" + sql + b"\0\0\0")
        c.send(b"B", name + b"\0" + name + b"\0\0\0\0\0\0\0")
    for name, rows in ((b"a", 1), (b"b", 2), (b"u", 0), (b"a", 2), (b"a", 3990), (b"b", 1), (b"a", 1)):
        c.send(b"E", name + b"\0" + struct.pack("!i", rows))
    c.send(b"S")
    expect(c.reply(), "12" * 3 + "Ds" + "DDs" + "C" + "DDs" + "D" * 3990 + "s" + "EZ")
    expect((c.sqlstate, c.rows[4][6:], c.rows[-1][6:]), ("22012", b"3", b"3993"))
    c.send(b"Q", b"select min(n) from turns; drop table turns\0")
    c.reply()
    expect(c.rows[0][6:], b"1")
    c.close()


def encryption_is_declined():
    c = Raw(shared, user=None)
    for code in (80877103, 80877104):
        c.packet(struct.pack("!i", code))
        expect(c.file.read(1), b"N")
    c.packet(struct.pack("!i", 196608) + b"user\0postgres\0\0")
    assert c.reply().endswith("KZ")
    c.close()


def settings_come_with_the_connection():
    c = shared.connect(options="-c work_mem=128kB -c app.who=me\\ too", application_name="wire test")
    expect(c.query("show work_mem")[0].rows, [[b"128kB"]])
    expect(c.query("show app.who")[0].rows, [[b"me too"]])
    expect(c.parameters["application_name"], "wire test")
    expect(c.parameters["server_encoding"], "UTF8")
    c.close()
    expect_error("42704", lambda: shared.connect(options="-c nosuch=1"))
    expect_error("28000", lambda: shared.connect(user="nosuch"))
    expect_error("3D000", lambda: shared.connect(database="nosuch"))


def await_sleep(s):
    """Returns when a session of the server is inside pg_sleep."""
    with contextlib.closing(s.connect()) as observer:
        wait_for_session(observer, "wait_event = 'PgSleep'")


def statements_can_be_cancelled():
    c = Raw(shared)
    c.send(b"Q", b"select pg_sleep(60)\0")
    await_sleep(shared)
    k = Raw(shared, user=None)
    k.packet(struct.pack("!i", 80877102) + c.key)
    expect(k.reply(), "!")
    assert c.reply().endswith("EZ")
    expect(c.sqlstate, "57014")
    c.send(b"Q", b"set statement_timeout = 50; select pg_sleep(60)\0")
    assert c.reply().endswith("EZ")
    expect(c.sqlstate, "57014")
    c.close()


def bad_bytes_do_no_harm():
    rng = random.Random(1)
    for number in range(300):
        c = Raw(shared, user="postgres" if number % 2 else None)
        noise = bytes(rng.randrange(256) for _ in range(rng.randrange(1, 400)))
        try:
            if number % 2:
                c.send(rng.choice([b"Q", b"P", b"B", b"D", b"E", b"C", b"d", b"c", b"f", b"F", b"p", b"?"]), noise)
                c.sock.sendall(b"S\0\0\0\4X\0\0\0\4")
            else:
                c.sock.sendall(noise)
            c.sock.shutdown(socket.SHUT_WR)
            c.file.read()
        except OSError:
            pass  # closed by the server
        c.close()
    c = Raw(shared)  # claims a gigabyte and sends nothing of it
    c.sock.sendall(b"Q" + struct.pack("!i", 0x3ffffff0) + b"select")
    other = shared.connect()
    expect(other.query("select 1")[0].rows, [[b"1"]])
    other.close()
    c.close()
    c = Raw(shared)
    c.send(b"Q", b"select '\xff\xfe'\0")
    expect(c.reply(), "EZ")
    expect(c.sqlstate, "22021")
    c.close()


def random_message(rng):
    queries = [b"select 1", b"select * from pg_class", b"begin", b"commit", b"rollback", b"select 1/0", b"insert into noise values (1)",
               b"create table if not exists noise (a int)", b"copy noise from stdin", b"copy noise to stdout", b"", b"select $1::int",
               b"values (1), (2), (3)", b"savepoint a", b"rollback to a", b"drop table if exists noise", b"discard all",
               b"update noise set a = a + 1", b"prepare p as select 1", b"execute p", b"select repeat('x', 100000)"]
    names = [b"", b"a", b"b"]
    kind = rng.choice("QQPPBBDDEECSSSHdcfF")
    body = b""
    if kind == "Q":
        body = b";".join(rng.choice(queries) for _ in range(rng.randrange(1, 4))) + b"\0"
    elif kind == "P":
        body = rng.choice(names) + b"\0" + rng.choice(queries) + b"\0\0\0"
    elif kind == "B":
        values = rng.choice([b"\0\0", b"\0\1\0\0\0\0011", b"\0\1\xff\xff\xff\xff", b"\0\1\0\0\0\4abcd"])
        body = rng.choice(names) + b"\0" + rng.choice(names) + b"\0\0\0" + values + rng.choice([b"\0\0", b"\0\1\0\1"])
    elif kind in "DC":
        body = rng.choice([b"S", b"P", b"Z"]) + rng.choice(names) + b"\0"
    elif kind == "E":
        body = rng.choice(names) + b"\0" + struct.pack("!i", rng.choice([0, 1, 2, -1]))
    elif kind == "d":
        body = rng.choice([b"1\n", b"x\n", b"\\.\n"])
    elif kind == "f":
        body = b"no\0"
    if rng.random() < 0.02:
        body = body[:rng.randrange(len(body) + 1)]
    return kind.encode() + struct.pack("!i", len(body) + 4) + body


def random_conversations():
    def talk(seed):
        rng = random.Random(seed)
        while time.monotonic() < end:
            c = Raw(shared)
            c.sock.settimeout(0.02)
            try:
                for _ in range(rng.randrange(1, 60)):
                    c.sock.sendall(b"".join(random_message(rng) for _ in range(rng.randrange(1, 8))))
                    if rng.random() < 0.6:
                        try:
                            c.sock.recv(1 << 20)
                        except socket.timeout:
                            pass
            except OSError:
                pass  # closed by the server
            c.close()

    end = time.monotonic() + 5
    threads = [threading.Thread(target=talk, args=(seed,)) for seed in range(8)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    c = shared.connect()
    wait_for_value(lambda: value(c, "select count(*) from pg_stat_activity"), "1")


def long_values_go_both_ways():
    c = shared.connect()
    text = "x" * (16 << 20)
    expect(c.query(f"select length('{text}'), '{text}'")[0].rows, [[str(len(text)).encode(), text.encode()]])
    c.close()


def long_lists():
    """More than an array constructor takes."""
    values = ",".join(map(str, range(70_000)))
    c = shared.connect()
    for condition, count in ((f"g IN ({values})", b"69999"), (f"g NOT IN ({values})", b"10001")):
        expect(c.query(f"SELECT count(*) FROM generate_series(1, 80000) g WHERE {condition}")[0].rows, [[count]])
    any_of = " OR ".join(f"g = {i}" for i in range(70_000))
    expect(c.query(f"SELECT count(*) FROM generate_series(1, 2) g WHERE {any_of}")[0].rows, [[b"2"]])
    c.close()


def two_hundred_idle_connections():
    def memory():
        pages = int(pathlib.Path(f"/proc/{shared.process.pid}/statm").read_text().split()[1])
        return pages * os.sysconf("SC_PAGE_SIZE")
    idle = [shared.connect() for _ in range(200)]
    for c in idle:
        c.query("select 1")
    before = memory()
    idle += [shared.connect() for _ in range(400)]
    for c in idle:
        c.query("select 1")
    wait_until(lambda: (memory() - before) / 400 < 32 * 1024, "idle connections to give back their memory")
    for c in idle:
        expect(c.query("select 2")[0].rows, [[b"2"]])
        c.close()


def too_many_connections():
    with server.Server(PROGRAM, "--set", "max_connections=5", "--set", "superuser_reserved_connections=2") as s:
        admin = s.connect()
        wait_for_value(lambda: value(admin, "select count(*) from pg_stat_activity"), "1")  # Server.start has left
        admin.query("create role app login")
        users = [s.connect(user="app") for _ in range(2)]
        expect_error("53300", lambda: s.connect(user="app"))
        users += [s.connect(), s.connect()]
        expect_error("53300", s.connect)


def passwords():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create role app login password 'of app'")
        c.query("alter role postgres password 'secret'")
        c.close()
        expect_error("28P01", lambda: s.connect(password="guess"))
        expect_error("28P01", lambda: s.connect(user="nosuch", password="guess"))
        s.connect(password="secret").close()
        s.connect(user="app", password="of app").close()
        s.host, host = s.folder, s.host  # the Unix socket lets the server's own user in
        s.connect().close()
        s.host = host
        done = run("shell", "--port", str(s.port), "-c", "select 1 as a", env={**os.environ, "PGPASSWORD": "secret"})
        expect((done.returncode, done.stdout), (0, " a \n---\n 1\n(1 row)\n\n"))


def host_rules():
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as rules:
        rules.write("host all postgres 127.0.0.1/32 trust\nhost all app 127.0.0.1/32 reject\n")
        rules.flush()
        with server.Server(PROGRAM, "--set", f"hba_file={rules.name}") as s:
            s.connect().query("create role app login; create role other login")
            expect_error("28000", lambda: s.connect(user="app"))
            expect_error("28000", lambda: s.connect(user="other"))
            rules.write("host all other 127.0.0.1/32 trust\n")
            rules.flush()
            s.connect().query("select pg_reload_conf()")  # does all that SIGHUP does
            wait_until(lambda: "host rules were read again" in s.log())
            s.connect(user="other").close()
            rules.write("nonsense\n")
            rules.flush()
            s.process.send_signal(signal.SIGHUP)
            wait_until(lambda: "line 4" in s.log(), "the reason in the log")
            s.connect(user="other").close()  # the old rules stay


# ---- the program ----

def command_lines():
    done = run("shell", "-v", "AUTOCOMMIT=off", "--port", "1", "-c", "select 1")
    assert done.returncode != 0 and "AUTOCOMMIT" in done.stderr, done.stderr
    for args in (["nosuch"], [], ["serve"], ["serve", "--nosuch"], ["serve", "--data"], ["serve", "--data", "a", "--data", "b"],
                 ["shell", "--port", "x"], ["shell", "--data", "a", "--host", "b"], ["check"], ["stress", "a", "b"]):
        done = run(*args)
        expect((args, done.returncode, done.stderr.count("\n")), (args, 2, 1))
    for args in (["--help"], ["--version"], ["serve", "--help"], ["shell", "--help"], ["check", "--help"], ["stress", "--help"]):
        done = run(*args)
        assert done.returncode == 0 and done.stdout and not done.stderr, args


def what_cannot_start_says_so():
    with tempfile.TemporaryDirectory() as folder:
        foreign = pathlib.Path(folder, "foreign")
        foreign.mkdir()
        (foreign / "letter.txt").write_text("dear")
        port = str(server.free_port())
        cases = [
            ["serve", "--data", str(foreign), "--port", port],
            ["serve", "--data", f"{folder}/a", "--port", "70000"],
            ["serve", "--data", f"{folder}/a", "--port", port, "--set", "work_mem=lots"],
            ["serve", "--data", f"{folder}/a", "--port", port, "--set", "nosuch=1"],
            ["serve", "--data", f"{folder}/a", "--port", port, "--password-file", "/nosuch"],
            ["serve", "--data", f"{folder}/b", "--port", str(shared.port), "--set", "log_min_messages=error"],
            ["serve", "--data", shared.data, "--port", port, "--set", "log_min_messages=error"],
            ["check", shared.data],
            ["check", f"{folder}/nosuch"],
            ["shell", "--data", str(foreign), "-c", "select 1"],
            ["shell", "--port", port, "-c", "select 1"],
            ["stress", str(foreign)],
        ]
        for args in cases:
            done = run(*args)
            assert done.returncode in (1, 2) and done.stderr.count("\n") == 1, (args, done)
        expect(os.listdir(foreign), ["letter.txt"])
        assert not os.path.exists(f"{folder}/a")
        assert not os.path.exists(f"{folder}/b")  # a port that is taken is noticed before anything is made
    c = shared.connect()
    expect(c.query("select 1")[0].rows, [[b"1"]])
    c.close()


def the_shell_makes_a_directory():
    with tempfile.TemporaryDirectory() as folder:
        told = f'Made a new database directory "{folder}/new".\n'
        for wanted in (told, ""):
            done = run("shell", "--data", f"{folder}/new", "-Atc", "create table if not exists t (a int)", "-qtA", "-c", "select count(*) from t")
            assert done.returncode == 0 and done.stdout.endswith("0\n") and done.stderr.startswith(wanted), done


def another_format_is_refused():
    with server.Server(PROGRAM) as s:
        s.connect().query("create table t (a int); insert into t values (1)")
        s.process.send_signal(signal.SIGINT)
        expect(s.process.wait(30), 0)
        version = pathlib.Path(s.data, "rustdb.version")
        ours = version.read_text(encoding="ascii")
        for other, wanted in (("99\n", "format version 99, this program reads versions 2 to "), ("", "names no format version (Restore")):
            version.write_text(other, encoding="ascii")
            for args in (["serve", "--data", s.data], ["check", s.data], ["shell", "--data", s.data, "-c", "select 1"]):
                done = run(*args)
                assert done.returncode == 1 and wanted in done.stderr, done
        version.write_text(ours, encoding="ascii")
        s.start()
        expect(s.connect().query("select a from t")[0].rows, [[b"1"]])


def the_shell():
    port = ["--port", str(shared.port)]
    done = run("shell", *port, "-c", "select 1 as a, 'two' as b union all select 3, null", "-c", "select")
    expect(done.stdout, " a |  b  \n---+-----\n 1 | two\n 3 | \n(2 rows)\n\n--\n(1 row)\n\n")
    done = run("shell", *port, "-c", "select 1,\n nosuch")
    expect((done.returncode, done.stderr), (1, 'ERROR:  column "nosuch" does not exist\nLINE 2:  nosuch\n         ^\n'))
    with tempfile.NamedTemporaryFile("w", suffix=".sql") as f:
        f.write("select $$a;b$$ as x; -- no; end\nselect (\n1) as y\n;\n\\timing\n\\timing\nselect 'last' as z")
        f.flush()
        done = run("shell", *port, "-f", f.name)
    expect([line for line in done.stdout.splitlines() if line.startswith(" ")], ["  x  ", " a;b", " y ", " 1", "  z   ", " last"])


def the_shell_minds_where_it_writes():
    shell = ["shell", "--port", str(shared.port)]
    for rows in (1, 50000):
        done = run(*shell, "--csv", "-c", "\\o /dev/full", "-c", f"select generate_series(1, {rows})")
        assert done.returncode == 1 and "could not write the result" in done.stderr, done
    with tempfile.TemporaryDirectory() as home:
        done = run(*shell, "--csv", "-c", "\\copy (select 'select 7 as n') to '~/x.sql'", "-c", "\\i ~/x.sql", env={**os.environ, "HOME": home})
        expect(done.stdout, "COPY 1\nn\n7\n")
    done = run(*shell, "-c", "select '日本', nmae", env={**os.environ, "LC_ALL": "C.UTF-8"})
    expect(done.stderr.splitlines()[2], " " * len("LINE 1: select '....', ") + "^")


def a_stop_lets_statements_finish():
    with server.Server(PROGRAM) as s:
        s.connect().query("create table t (a int)")
        idle, busy = Raw(s), Raw(s)
        busy.send(b"Q", b"copy t from stdin\0")  # it runs until its data end
        expect(busy.reply(b"G"), "G")
        s.process.send_signal(signal.SIGTERM)
        expect(idle.reply(), "E!")
        expect(idle.sqlstate, "57P01")
        expect_error("57P03", s.connect)
        busy.send(b"d", b"1\n")
        busy.send(b"c")
        expect(busy.reply(), "CZ")
        expect(busy.reply(), "E!")
        expect(s.process.wait(30), 0)


def a_second_signal_does_not_wait():
    with server.Server(PROGRAM) as s:
        busy = Raw(s)
        busy.send(b"Q", b"select pg_sleep(60)\0")
        idle = Raw(s)
        await_sleep(s)
        s.process.send_signal(signal.SIGTERM)
        expect(idle.reply(), "E!")  # two pending signals would count as one
        s.process.send_signal(signal.SIGTERM)
        assert busy.reply().endswith("E!")
        expect(busy.sqlstate, "57P01")
        expect(s.process.wait(30), 0)


def acknowledged_commits_survive_a_kill():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create table t (worker int4, n int4, primary key (worker, n))")
        c.close()
        last = [0] * 4

        def insert(worker):
            connection = s.connect()
            try:
                while True:
                    connection.query(f"insert into t values ({worker}, {last[worker] + 1})")
                    last[worker] += 1
            except (OSError, ConnectionError):
                pass  # it was killed

        for _ in range(3):
            threads = [threading.Thread(target=insert, args=(w,)) for w in range(4)]
            goals = [n + 50 for n in last]
            for t in threads:
                t.start()
            wait_until(lambda: all(n >= goal for n, goal in zip(last, goals)), "commits of each worker")
            s.kill()
            for t in threads:
                t.join()
            s.start()
            c = s.connect()
            for worker in range(4):
                rows = c.query(f"select count(*), max(n) from t where worker = {worker}")[0].rows[0]
                found = int(rows[0])
                assert found == int(rows[1] or 0) and found in (last[worker], last[worker] + 1), (worker, rows, last)
                last[worker] = found
            c.close()
        expect(s.stop(), 0)
        done = run("check", s.data)
        assert done.returncode == 0 and "all is well" in done.stdout, done


def reload_reads_the_configuration():
    with server.Server(PROGRAM) as s:
        with open(os.path.join(s.data, "rustdb.conf"), "a", encoding="utf-8") as f:
            f.write("\nwork_mem = '3MB'\n")
        s.process.send_signal(signal.SIGHUP)
        c = s.connect()
        wait_for_value(lambda: value(c, "show work_mem"), "3MB")


def stress_on_real_files():
    with tempfile.TemporaryDirectory() as folder:
        done = run("stress", f"{folder}/s", "--seconds", "2")
        assert done.returncode == 0 and "rows compared" in done.stdout, done
        expect(os.listdir(f"{folder}/s"), ["wal"])


def nobody_connects_as_another_role():
    """A role in the start-up packet, or stored for one who logs in, makes nobody a superuser."""
    admin = shared.connect()
    admin.query("create role plain login")
    for name in ("role", "session_authorization"):
        try:
            shared.connect(user="plain", **{name: "postgres"}).close()
            raise AssertionError(f"{name} was taken from the start-up packet")
        except PgError as e:
            assert e.sqlstate == ("42501" if name == "role" else "55P02"), e
    admin.query("alter role plain set role = 'postgres'")
    c = shared.connect(user="plain")
    assert c.query("select current_user, current_setting('is_superuser')")[-1].rows == [[b"plain", b"off"]]
    c.close()
    admin.query("drop role plain")
    admin.close()


def names_of_stored_types_are_not_for_clients():
    """Stored expressions name types by OID; said by a client, that would get by the checks of a domain and make enums without a label."""
    c = shared.connect()
    c.query("create domain small as int check (value < 10); create type mood as enum ('sad', 'well'); create type pair as (s small, m mood)")
    small, mood, pair = (int(c.query(f"select '{name}'::regtype::oid")[0].rows[0][0]) for name in ("small", "mood", "pair"))
    for expression in (f"1::pg_catalog.\"#{small}\"", f"'07'::pg_catalog.\"={mood}\"", f"'(50,07)'::pg_catalog.\"={pair}\""):
        expect_error("42704", lambda e=expression: c.query(f"select {e}"))
        expect_error("42704", lambda e=expression: c.query(f"create table wrong (a int default ({e} is null)::int)"))
    c.query("create table t (m mood default 'well', check (m <> 'sad')); create table copy (like t including all); insert into copy default values")
    c.query("alter table copy alter m type mood using m")  # stored text is read again
    expect(c.query("select * from copy")[0].rows, [[b"well"]])
    c.query("drop table t, copy; drop type pair, mood; drop domain small")
    c.close()


def errors_tell_what_may_be_read():
    """The columns that the role may read, and those that it has given itself; as PostgreSQL."""
    admin = shared.connect()
    admin.query("create role teller login; create table told (a int primary key, b text not null, s text default 'secret', n int check (n < 100))")
    admin.query("create table child (t int references told); insert into told (a, b, n) values (1, 'one', 1), (2, 'two', 2); insert into child values (1)")
    admin.query("grant insert, update, delete, select (a) on told to teller")
    c = shared.connect(user="teller")
    for sql, detail in (
        ("insert into told (a, b, n) values (3, 'x', 300)", "Failing row contains (a, b, n) = (3, x, 300)."),
        ("update told set n = 200 where a = 1", "Failing row contains (a, n) = (1, 200)."),
        ("update told set a = 2 where a = 1", "Key (a)=(2) already exists."),
        ("delete from told where a = 1", 'Key (a)=(1) is still referenced from table "child".'),
    ):
        try:
            c.query(sql)
            raise AssertionError(f"no error: {sql}")
        except PgError as e:
            expect(e.fields.get("D"), detail)
    c.close()
    admin.query("drop table child, told; drop role teller")
    admin.close()


def a_role_is_kept_by_other_databases():
    admin = shared.connect()
    admin.query("create role heir")
    admin.query("create database elsewhere")
    there = shared.connect(database="elsewhere")
    there.query("alter default privileges grant select on tables to heir")
    try:
        admin.query("drop role heir")
        raise AssertionError("it was dropped")
    except PgError as e:
        expect((e.sqlstate, e.fields["D"]), ("2BP01", "1 object in database elsewhere"))
    there.query("alter default privileges revoke select on tables from heir")
    there.close()
    admin.query("drop role heir")
    # Privileges of the system's own tables belong to the administrator, not to his name.
    admin.query("create role other superuser login")
    other = shared.connect(user="other")
    other.query("alter role postgres rename to boss")
    other.query("create role postgres")
    expect(other.query("select has_table_privilege('postgres', 'pg_authid', 'select'), relacl from pg_class where relname = 'pg_authid'")[0].rows,
           [[b"f", b"{boss=arwdDxt/boss}"]])
    other.query("drop role postgres")
    other.query("alter role boss rename to postgres")
    other.close()
    admin.query("drop role other")
    admin.query("drop database elsewhere")
    admin.close()


def main():
    global shared
    with server.Server(PROGRAM) as s:
        shared = s
        tap.run(
            simple_queries, extended_queries, portals_take_turns, encryption_is_declined, settings_come_with_the_connection, statements_can_be_cancelled,
            nobody_connects_as_another_role, a_role_is_kept_by_other_databases, bad_bytes_do_no_harm, random_conversations, long_values_go_both_ways, long_lists, two_hundred_idle_connections, too_many_connections, passwords, host_rules,
            command_lines, what_cannot_start_says_so, the_shell_makes_a_directory, another_format_is_refused, the_shell, a_stop_lets_statements_finish, a_second_signal_does_not_wait,
            the_shell_minds_where_it_writes, names_of_stored_types_are_not_for_clients, errors_tell_what_may_be_read,
            acknowledged_commits_survive_a_kill, reload_reads_the_configuration, stress_on_real_files,
        )


main()
