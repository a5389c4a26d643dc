"""Plays the permutations of a specification on a server and writes down what happens.

After each move the player waits until the server has come to rest: every step that was sent has ended, or pg_blocking_pids() says that it is blocked.
Only then are results written, in an order that does not depend on which answer came first. The clock serves only to give up on a server that hangs.
"""
import concurrent.futures
import contextlib
import os
import re
import time

from pgwire import PgError
from spec import parse_move

PATIENCE_SECONDS = 60
POLL_SECONDS_MIN, POLL_SECONDS_MAX = 0.001, 0.02
IMPOSSIBLE = "cannot start, its session is still waiting"


class Stuck(Exception):
    pass


def polls(what):
    """Growing pauses for a loop that waits for a state; raises Stuck when the loop goes on for too long."""
    deadline, pause = time.monotonic() + PATIENCE_SECONDS, POLL_SECONDS_MIN
    while time.monotonic() < deadline:
        yield pause
        pause = min(pause * 1.5, POLL_SECONDS_MAX)
    raise Stuck(f"gave up waiting for {what}")


def format_result(result):
    rows = " ".join("(" + ", ".join("NULL" if v is None else v.decode().replace("\n", "\\n") for v in row) + ")" for row in result.rows)
    if result.tag.startswith(("SELECT", "FETCH", "SHOW")) and result.columns:
        return rows or "no rows"
    return f"{result.tag} {rows}".strip()


class Session:
    """A connection, and a thread that waits for its answers."""

    def __init__(self, name, connection):
        self.name, self.connection = name, connection
        self.thread = concurrent.futures.ThreadPoolExecutor(1)
        self.notices, self.notifications = [], []
        connection.on_notice = self.notices.append
        connection.on_notification = lambda *notification: self.notifications.append(notification)
        self.lost = False

    def execute(self, sql):
        """The Results, or the exception."""
        try:
            return self.connection.query(sql)
        except PgError as e:
            self.lost |= e.fields.get("S") != "ERROR"
            return e
        except ConnectionError as e:
            self.lost = True
            return e

    def close(self):
        self.connection.interrupt()
        self.thread.shutdown()
        self.connection.drop()


class Player:
    def __init__(self, spec, connect):
        self.spec, self.connect = spec, connect
        self.control = Session("check", connect())
        self.sessions = {}
        self.pending = {}  # name of a step: the future of its answer, in the order in which they were sent
        self.unwatched = set()  # those of them that were started with &
        self.lines = []
        statements = [step.sql for step in spec.steps.values()] + sum(spec.sessions.values(), [])
        self.listens = any("listen" in sql.lower() for sql in statements)

    def close(self):
        for session in [self.control, *self.sessions.values()]:
            session.close()

    def ask(self, sql):
        return self.control.connection.query(self.expand(sql))[-1].rows

    def expand(self, sql):
        return re.sub(r"\$pid\((\w+)\)", lambda m: str(self.sessions[m[1]].connection.pid), sql)

    def session_of(self, step):
        return self.sessions[self.spec.steps[step].session]

    def name_of(self, pid):
        return next((s.name for s in self.sessions.values() if s.connection.pid == pid), "N")

    def format_message(self, fields):
        """An error or a notice, without the numbers that change from run to run."""
        text = f"{fields['S']} {fields['C']}: {fields['M']}"
        if fields["C"] != "40001":  # whose DETAIL names a step of PostgreSQL's own algorithm
            text += "".join(f"\n{label}: {fields[code]}" for code, label in (("D", "DETAIL"), ("H", "HINT")) if code in fields)
        text = re.sub(r"\b([Pp]rocess|PID) (\d+)", lambda m: f"{m[1]} {self.name_of(int(m[2]))}", text)
        return re.sub(r"\b(transaction |relation |database |object |OID |tuple \(|advisory lock \[)[\d/]+", r"\1N", text)

    def report(self, label, session, answer):
        if isinstance(answer, PgError):
            text = self.format_message(answer.fields)
        elif isinstance(answer, ConnectionError):
            text = "connection lost"
        else:
            text = "; ".join(map(format_result, answer))
        first, *more = "\n".join([text, *map(self.format_message, session.notices)]).split("\n")
        session.notices.clear()
        self.lines += [f"{label}: {first}", *(f"    {line}" for line in more)]

    def report_notifications(self):
        """A round trip makes an idle session receive whatever was committed before it."""
        busy = set(map(self.session_of, self.pending))
        for session in self.sessions.values():
            if session in busy:
                continue
            if session.connection.status == "I" and not session.lost:
                session.execute("")
            self.lines += [f"  {session.name} is notified by {self.name_of(pid)}: {channel} {payload!r}" for pid, channel, payload in session.notifications]
            session.notifications.clear()

    def settle(self):
        """Waits until each watched step has ended or is blocked, and returns those that have ended.

        The sessions are looked at one after the other, and one may release another meanwhile. So the same picture must be seen twice."""
        watched, before = [step for step in self.pending if step not in self.unwatched], None
        for pause in polls(f"{', '.join(watched)} to end or to block"):
            concurrent.futures.wait([self.pending[step] for step in watched], pause)
            blockers = {step: self.ask(f"SELECT pg_blocking_pids({self.session_of(step).connection.pid})")[0][0]
                        for step in watched if not self.pending[step].done()}
            if not blockers or (blockers == before and b"{}" not in blockers.values()):
                return [step for step in watched if step not in blockers]
            before = blockers

    def wait_for(self, step):
        if concurrent.futures.wait([self.pending[step]], PATIENCE_SECONDS).not_done:
            raise Stuck(f"gave up waiting for {step} to end")
        self.unwatched.discard(step)

    def start(self, step):
        session = self.session_of(step)
        self.pending[step] = session.thread.submit(session.execute, self.expand(self.spec.steps[step].sql))

    def repeat_until_true(self, step):
        for pause in polls(f"{step} to return true"):
            self.start(step)
            self.wait_for(step)
            answer = self.pending[step].result()
            if isinstance(answer, Exception) or answer[-1].rows == [[b"t"]]:
                return
            time.sleep(pause)

    def move(self, how, step):
        """False if the move is impossible."""
        if how != "await" and self.session_of(step) in map(self.session_of, self.pending):
            self.lines.append(f"{step}: {IMPOSSIBLE}")
            return False
        if how == "until":
            self.repeat_until_true(step)
        elif how != "await":
            self.start(step)
        if how == "&":
            self.unwatched.add(step)
        elif how in ("!", "await") and step in self.pending:
            self.wait_for(step)

        ended = self.settle()
        if how != "await" and step in ended:
            ended.remove(step)
            self.report(step, self.session_of(step), self.pending.pop(step).result())
        elif how != "await":
            self.lines.append(f"{step}: {'started' if how == '&' else 'waits'}")
        for other in ended:
            self.report(f"  {other} ends", self.session_of(other), self.pending.pop(other).result())
        if self.listens:
            self.report_notifications()
        return True

    def set_up(self, level):
        for name in self.spec.sessions:
            if name not in self.sessions or self.sessions[name].lost:
                self.sessions[name] = Session(name, self.connect(application_name=name))
        for sql in self.spec.setup:
            self.ask(sql)
        for name, session in self.sessions.items():
            for sql in [f"SET default_transaction_isolation = '{level}'", *self.spec.sessions[name]]:
                session.connection.query(self.expand(sql))
            session.notices.clear()
            session.notifications.clear()

    def reset_sessions(self):
        """Leaves no statement running, no transaction open or prepared and no lock held."""
        for step in self.pending:
            session = self.session_of(step)
            self.ask(f"SELECT pg_terminate_backend({session.connection.pid})")
            self.wait_for(step)
            session.lost = True
        self.pending.clear()
        for session in self.sessions.values():
            if session.connection.status != "I":
                session.execute("ROLLBACK")
            session.execute("DISCARD ALL")
        for session in self.sessions.values():
            if session.lost:
                session.close()
                for pause in polls(f"session {session.name} to go"):
                    if not self.ask(f"SELECT 1 FROM pg_stat_activity WHERE pid = {session.connection.pid}"):
                        break
                    time.sleep(pause)
        for (gid,) in self.ask("SELECT quote_literal(gid) FROM pg_prepared_xacts WHERE database = current_database()"):
            self.ask(f"ROLLBACK PREPARED {gid.decode()}")

    def play(self, permutation, level):
        """Returns the lines of the results, and how many moves were possible."""
        self.lines, made = [], 0
        self.set_up(level)
        words = permutation.split()
        while made < len(words) and self.move(*parse_move(words[made])):
            made += 1
        self.lines += [f"  {step} never ends" for step in self.pending]
        self.reset_sessions()
        self.control.notices.clear()
        for sql in self.spec.checks:
            self.report("check", self.control, self.control.execute(sql))
        for sql in [*self.spec.teardown, "DROP SCHEMA public CASCADE; CREATE SCHEMA public"]:
            self.ask(sql)
        return self.lines, made

    def play_all(self):
        results, dead_ends = {}, {}  # level: the last beginning that turned out impossible; interleavings that share one follow each other
        for permutation in self.spec.permutations():
            words = permutation.split()
            for level in self.spec.levels:
                if level in dead_ends and words[:len(dead_ends[level])] == dead_ends[level]:
                    continue
                try:
                    lines, made = self.play(permutation, level)
                except (Stuck, PgError, OSError) as e:
                    raise Stuck("\n".join([f"== {permutation} [{level}]", *self.lines, str(e)])) from e
                if made == len(words) or self.spec.listed:
                    results[permutation, level] = lines
                else:
                    dead_ends[level] = words[:made + 1]
        return results


def play(spec, connect):
    """{(permutation, level): lines}, from a database of its own. connect(**parameters) makes a Connection."""
    database = f"isolation_{os.getpid()}_{re.sub(r'[^a-z0-9]', '_', spec.name)}"[:63]
    with contextlib.closing(connect()) as admin:
        admin.query(f"CREATE DATABASE {database}")
        with contextlib.closing(Player(spec, lambda **more: connect(database=database, timeout=2 * PATIENCE_SECONDS, **more))) as player:
            results = player.play_all()
        admin.query(f"DROP DATABASE {database} WITH (FORCE)")
    return results
