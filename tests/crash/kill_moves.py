#!/usr/bin/python3
"""Moves the schemas of real applications into RustDB and back, under writes, DDL, random settings and kills.

    tests/crash/kill_moves.py PROGRAM

pg_dump judges whether the two sides are equal. RDB_SEED repeats the choices of a run, RDB_CASE picks schemas, and
RDB_SCHEMAS names their folder (../shared/corpus/schemas).
"""
import collections
import contextlib
import os
import pathlib
import random
import subprocess
import sys
import threading

TESTS = pathlib.Path(__file__).resolve().parents[1]
SCHEMAS = pathlib.Path(os.environ.get("RDB_SCHEMAS", TESTS.parents[1] / "shared/corpus/schemas"))
if not SCHEMAS.is_dir():
    print(f"1..0 # SKIP {SCHEMAS} is missing")
    sys.exit(0)
import oracle  # noqa: E402
import sample_rows  # noqa: E402
import tap  # noqa: E402
from answers import cells  # noqa: E402
from moves import Move, dump, findings, interrupt, ours  # noqa: E402
from pgwire import PgError  # noqa: E402

SEED = int(os.environ.get("RDB_SEED", random.randrange(10 ** 6)))
SETTINGS = {"timezone": ("Asia/Tokyo", "America/St_Johns"), "datestyle": ("German", "SQL, DMY"),
            "intervalstyle": ("sql_standard", "iso_8601"), "extra_float_digits": ("-3", "0"),
            "bytea_output": ("escape",), "standard_conforming_strings": ("off",),
            "default_transaction_isolation": ("repeatable read",),
            "lock_timeout": ("1min",), "xmloption": ("document",), "app.region": ("north",)}
LEDGER = """create table public.ledger (id serial, part int, at timestamptz default now(),
        share float8 default random(), span interval default '-1 day 2 hours', primary key (id, part))
        partition by list (part);
    create table public.ledger_0 partition of public.ledger for values in (0)"""


@contextlib.contextmanager
def writing(connect):
    """Writes to the ledger, and connects again after each kill."""
    stop = threading.Event()

    def write():
        while not stop.wait(0.2):
            with contextlib.suppress(OSError, PgError), contextlib.closing(connect()) as c:
                while not stop.wait(0.05):
                    c.query("insert into public.ledger (part) select coalesce(max(part), 0) from public.ledger;"
                            "update public.ledger set share = random() where id = lastval() / 2")
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def change_schema(rng, n, sender, receiver):
    """New objects are left to the migration, and a new column is added on both sides."""
    sender.query(f"create table public.ledger_{n} partition of public.ledger for values in ({n});"
                 f"insert into public.ledger (part) values ({n})")
    sender.query(f"create table public.tenant_{n} (id serial {rng.choice(('primary key', ''))}, name text unique);"
                 f"insert into public.tenant_{n} (name) values ('a'), ('b')")
    if rng.random() < 0.5:
        sender.query(f"create view public.recent_{n} as select id from public.ledger where at > '2024-02-01 00:00+00'")
    if rng.random() < 0.5:
        for c in receiver, sender:
            c.query(f"alter table public.ledger add extra_{n} int default {n}")


def dumped_rows(address):
    lines, table = collections.Counter(), ""
    for line in dump(address, "--data-only", "-N", "rustdb_migrate"):
        table = line if line.startswith("COPY ") else table
        lines["" if line.startswith(("SELECT pg_catalog.", "SET ")) else table, line] += line[:2] not in ("", "--")
    return lines


def dumped_schema(address):
    """After a restore into PostgreSQL, which words some expressions anew."""
    copy = Move()
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", copy.source], text=True, stdout=subprocess.DEVNULL,
                   check=True, input="\n".join(dump(address, "--schema-only", "-N", "rustdb_migrate")))
    return collections.Counter(dump(copy.source, "--schema-only"))


def assert_equal(x, dumped):
    there, here = dumped(x.source), dumped(x.target)
    assert +there == +here, (list(there - here)[:5], list(here - there)[:5])


def move_in_and_back(path):
    x, rng = Move(), random.Random(f"{SEED} {path.name}")

    def there():
        return oracle.connect(x.name)

    def step(name, *options, kill_at=()):
        interrupt(x, name, rng, rng.choice(("command", "source", "target")), rng.choice((None, *kill_at)), options)
        return x.run(name, "--wait", "300", *options)

    def live(n, sender, receiver, tables):
        sample_rows.insert(sender(), tables, 2 * n)
        sample_rows.change(sender(), tables)
        change_schema(rng, n, sender(), receiver())
        step("start", kill_at=("it is new", "copying rows", "waiting"))
        step("verify", kill_at=("comparing rows",))

    text = subprocess.run(["zstd", "-dcf", path], capture_output=True, check=True).stdout
    subprocess.run(["psql", "-X", "-q", x.source], input=text, capture_output=True, check=True)
    tables = sample_rows.tables(x.there)
    sample_rows.insert(x.there, tables, 0)
    sample_rows.remove_orphans(x.there)
    x.there.query(LEDGER)
    for name in rng.sample(sorted(SETTINGS), 4):
        x.there.query(f"alter database {x.name} set {name} = '{rng.choice(SETTINGS[name])}'")
    with writing(there):
        step("start", kill_at=("publishing", "copying rows", "building indexes", "checking foreign keys"))
        live(1, there, x.here, tables)
    interrupt(x, "finish", rng, "command", None, ["--way-back"])
    warned = findings(x.run("finish", "--way-back"), "warning")
    assert_equal(x, dumped_rows)
    with writing(x.here):
        live(2, x.here, there, [t for t in tables if "no key" not in warned.get(f"TABLE {t.name}", "")])
    before = dumped_rows(x.target)
    step("back", kill_at=("comparing rows", "ending"))
    # A crash makes the target's sequences skip values that nobody has drawn, and it may come after the step's end.
    if +dumped_rows(x.source) != +before:
        assert_equal(x, dumped_rows)
    assert_equal(x, dumped_schema)
    x.there = there()
    assert sum(bool(cells(x.there, f"select from only {t.name} limit 1")) for t in tables) >= len(tables) * 0.75
    assert x.traces() == []


def case_of(path):
    def case():
        move_in_and_back(path)
    case.__name__ = path.name
    return case


print(f"# seed {SEED}")
for sql in "alter system set wal_retrieve_retry_interval = '200ms'", "select pg_reload_conf()":
    oracle.connect().query(sql)
with ours:
    tap.run(*map(case_of, sorted(SCHEMAS.glob("*.sql*"))))
