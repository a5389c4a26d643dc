"""What the tests of `rustdb migrate` share. The program is the test's first argument; run the cases `with ours`."""
import contextlib
import itertools
import json
import pathlib
import subprocess
import sys
import time

import oracle
import server
from answers import cells

PROGRAM = sys.argv[1]
numbers = itertools.count()
ours = server.Server(PROGRAM, "--set", "wal_retrieve_retry_interval=200ms", "--set", "log_statement=ddl")
RULES = pathlib.Path(ours.folder, "rules.conf")  # PostgreSQL logs in as another user of the operating system
TRUST = "local all all trust\nhost all all 127.0.0.1/32 trust\n"
RULES.write_text(TRUST, encoding="utf-8")
ours.options += ("--set", f"hba_file={RULES}")


def migrate(*arguments, ok=True):
    """The events that it prints."""
    done = subprocess.run([PROGRAM, "migrate", *arguments, "--json"], capture_output=True, text=True, timeout=3600,
                          check=False)
    events = [json.loads(line) for line in done.stdout.splitlines()]
    said = "\n".join(str(e) for e in events if e["event"] != "progress" and e.get("severity") != "note") + done.stderr
    assert done.returncode == (0 if ok else 1) and events[-1]["ok"] == ok, (arguments[0], done.returncode, said)
    return events


def findings(events, severity="error"):
    return {e["object"]: e["problem"] for e in events if e.get("severity") == severity}


def facts(events):
    return {e["name"]: e["value"] for e in events if e["event"] == "fact"}


def dump(address, *options):
    text = subprocess.run(["pg_dump", *options, address], capture_output=True, text=True, check=True).stdout
    return [line for line in text.splitlines() if not line.startswith("\\")]


class Move:
    """A new database in PostgreSQL, and its target of another name."""

    def __init__(self, sql="", options=""):
        self.name = f"d{next(numbers)}"
        oracle.connect().query(f"create database {self.name} {options}")
        self.there = oracle.connect(self.name)
        self.there.query(sql)
        self.source = oracle.address(self.name)
        self.target = f"postgresql://postgres@127.0.0.1:{ours.port}/new_{self.name}"

    def here(self, **more):
        return ours.connect(database=f"new_{self.name}", **more)

    def arguments(self, step):
        return [step, "--from", self.source] + (["--to", self.target] if step != "check" else [])

    def run(self, step, *options, ok=True):
        return migrate(*self.arguments(step), *options, ok=ok)

    def traces(self):
        return cells(self.there, "select slot_name from pg_replication_slots where database = current_database()"
                                 " and not temporary union all select pubname from pg_publication")

    def is_equal(self, sql):
        with contextlib.closing(self.here(TimeZone="UTC")) as here:
            return sorted(cells(here, sql), key=str) == sorted(cells(self.there, sql), key=str)


def interrupt(x, step, rng, victim, activity=None, options=()):
    """Kills one of the three while the step runs, soon after it has begun this activity, or else some early one."""
    with subprocess.Popen([PROGRAM, "migrate", *x.arguments(step), "--json", "--jobs", "2", *options],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as command:
        for line in itertools.islice(command.stdout, None if activity else rng.randint(1, 5)):
            if activity and activity in line:
                break
        time.sleep(rng.random() / 5)
        if victim == "source":
            oracle.crash()
        elif victim == "target":
            ours.kill()
            ours.start()
        command.kill()


class Direction:
    """A move that has been started, or one whose way back is open."""

    def __init__(self, sql, is_back):
        self.move = Move(sql)
        self.run, self.is_back = self.move.run, is_back
        self.run("start")
        if is_back:
            self.run("finish", "--way-back")
        self.sender, self.receiver = (self.move.here(), self.move.there)[::1 if is_back else -1]
        self.last_step = "back" if is_back else "finish"

    def start(self, *options, ok=True):
        return self.run("start", "--wait", "300", *options, ok=ok)


def both_directions(sql):
    return (Direction(sql, is_back) for is_back in (False, True))
