#!/usr/bin/python3
"""Damages one random sector of one file after a clean stop or a kill. Speaks TAP.

The server must give right answers or name the damage, `rustdb check` must find all that the server does, and
`rustdb repair` must leave a whole directory that has lost no more than it says.

    tests/crash/damage_sectors.py build/rustdb --seed 1000 --rounds 500
"""
import argparse
import collections
import os
import random
import sys
import traceback

from damage import PAGE, Directory
from pgwire import PgError

os.environ.pop("RDB_ENCRYPTION", None)  # the targets are found by reading the pages

SECTOR = 512
QUERIES = [
    "SELECT id, balance, owner FROM account ORDER BY id + 0",
    "SET enable_seqscan = off; SELECT id, balance, owner FROM account WHERE id > 0 ORDER BY id",
    "SET enable_seqscan = off; SELECT id, owner FROM account WHERE lower(owner) > '' ORDER BY lower(owner)",
    "SELECT id, source, target FROM transfer ORDER BY id",
    "SELECT id, md5(body) FROM document ORDER BY id",
]


def transfers(directory, numbers):
    directory.run(*(f"INSERT INTO transfer (source, target) VALUES ({n * 37}, {n * 11});"
                    f"UPDATE account SET balance = balance - 1 WHERE id = {n * 37};"
                    f"UPDATE account SET balance = balance + 1 WHERE id = {n * 11}" for n in numbers))


def populate(directory, killed):
    """Leaves the directory stopped or killed, and returns the right answers."""
    directory.start().run(
        "CREATE TABLE account (id int PRIMARY KEY, balance int CHECK (balance >= 0), owner text)",
        "CREATE INDEX ON account (lower(owner))",
        "CREATE TABLE transfer (id serial PRIMARY KEY, source int REFERENCES account, target int)",
        "CREATE TABLE document (id int, body text)",
        "ALTER TABLE document ALTER body SET STORAGE EXTERNAL",
        "INSERT INTO account SELECT i, 100, md5(i::text) FROM generate_series(1, 2500) i",
        "INSERT INTO document SELECT i, repeat(md5(i::text), 900) FROM generate_series(1, 4) i",
        "ALTER TABLE document ALTER body SET STORAGE EXTENDED",
        "INSERT INTO document VALUES (5, repeat(md5('5'), 900))")
    transfers(directory, range(1, 20))
    unfinished = directory.connect()
    unfinished.query("BEGIN; UPDATE account SET owner = 'nobody' || id WHERE id BETWEEN 2300 AND 2400;"
                     "DELETE FROM document WHERE id = 2; INSERT INTO document VALUES (9, repeat('y', 40000))")
    directory.run("CHECKPOINT")
    transfers(directory, range(20, 60))
    directory.run("DELETE FROM document WHERE id = 4")
    truth = answers(directory)
    if killed:
        directory.kill()
    else:
        unfinished.close()
        directory.stop()
    return truth


def answers(directory):
    """For each query its rows, or the error."""
    found = []
    for query in QUERIES:
        try:
            found.append(directory.run(query))
        except PgError as error:
            found.append(error)
    return found


def written_sectors(path):
    content, zeros = path.read_bytes(), bytes(SECTOR)
    return [at for at in range(0, len(content), SECTOR) if content[at:at + SECTOR] != zeros[:len(content) - at]]


def targets_of(directory):
    """Groups of (file, offset) of about equal interest. Most of a file is zeros or old log, which nobody reads."""
    def sectors_of(pages):
        return [("data", page.offset + at) for page in pages for at in range(0, PAGE, SECTOR)]

    pages = list(directory.pages())
    first_own = min(page.object for page in pages if b"c4ca4238a0b923820dcc509a6f75849b" in page.content)
    log = [(name, at) for name in directory.segments() for at in written_sectors(directory.path(name))]
    small = [name for name in sorted(os.listdir(directory.data)) if name not in ("data", "wal")
             and directory.path(name).is_file()]
    files = [[(name, at) for at in written_sectors(directory.path(name))] for name in small]
    return {
        "user pages": [sectors_of(page for page in pages if page.object >= first_own)],
        "any page": [sectors_of(pages)],
        "catalog rows of users": [sectors_of(page for page in pages if page.object < first_own and (
            b"account" in page.content or b"balance" in page.content or page.object <= 3 or page.kind == 1))],
        "log": [log[-150:], log[-150:], log, [(name, 0) for name in directory.segments()]],
        "small files": [sectors for sectors in files if sectors],
    }


def damage(directory, targets, rng):
    group = rng.choice(sorted(targets))
    name, offset = rng.choice(rng.choice(targets[group]))
    with open(directory.path(name), "rb") as file:
        file.seek(offset)
        sector = bytearray(file.read(SECTOR))
    how = rng.choice(["zeroed", "scrambled", "with a flipped bit"])
    if how == "with a flipped bit":
        sector[rng.randrange(len(sector))] ^= 1 << rng.randrange(8)
    else:
        sector = bytes(len(sector)) if how == "zeroed" else rng.randbytes(len(sector))
    directory.overwrite(name, offset, sector)
    return f"{name} at {offset} {how}"


def outcome_of_start(directory, truth):
    try:
        refusal = directory.refusal()
    except PgError as error:  # a catalog that every login reads
        refusal, found = None, [error]
    else:
        found = [] if refusal else answers(directory)
    if refusal:
        named = ("rustdb repair", "rustdb.conf", "format version")
        assert any(text in refusal for text in named), f"the refusal names no damage: {refusal}"
        return "start refused"
    assert directory.stop() == 0, directory.log()
    errors = [answer for answer in found if isinstance(answer, PgError)]
    assert all(error.sqlstate in ("XX001", "XX002") for error in errors), errors
    assert all(isinstance(answer, PgError) or answer == right for answer, right in zip(found, truth)), "wrong rows"
    return "named error" if errors else "right answers"


def outcome_of_repair(directory, truth):
    if "format version" in directory.log():  # it may be a later release's, so repair leaves that to the operator
        directory.path("rustdb.version").unlink()
    report = directory.repair()
    found = answers(directory)
    directory.run("CREATE TABLE afterwards AS SELECT generate_series(1, 3000) AS n")
    assert directory.stop() == 0, directory.log()
    lost = report.partition("Lost, or to be looked at:")[2]
    if not lost:
        assert found == truth, "rows are lost, and the report does not say so:\n" + report
        return "not needed" if "No damage was found" in report else "without loss"
    if "log is cut off" not in lost and "Catalog table" not in lost:
        assert all(set(answer) <= set(right) for answer, right in zip(found, truth)), "wrong rows:\n" + report
    return "with reported loss"


def play(directory, truth):
    started = outcome_of_start(directory, truth)
    status, output = directory.command("check")
    assert status == 1 or (status == 0 and started == "right answers"), f"{started}, but check says {status}: {output}"
    return started, "check fails" if status else "check passes", "repair " + outcome_of_repair(directory, truth)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1, help="of the first round; the others count up")
    parser.add_argument("--rounds", type=int, default=10)
    options = parser.parse_args()
    counts, failed = collections.Counter(), False
    print(f"1..{options.rounds}")
    with Directory(options.program) as stopped, Directory(options.program) as killed:
        sources = [(source, populate(source, source is killed), targets_of(source)) for source in (stopped, killed)]
        for number, seed in enumerate(range(options.seed, options.seed + options.rounds), 1):
            source, truth, targets = sources[seed % 2]
            with Directory(options.program, like=source) as directory:
                what = damage(directory, targets, random.Random(seed))
                title = f"{number} - seed {seed}, {'killed' if source is killed else 'stopped'}, {what}"
                try:
                    outcome = ", ".join(play(directory, truth))
                    print(f"ok {title}: {outcome}", flush=True)
                except Exception:
                    outcome, failed = "FAILED", True
                    print(f"not ok {title}", *traceback.format_exc().splitlines(), sep="\n# ", flush=True)
            counts[outcome] += 1
    print("\n".join(f"# {count:5} {outcome}" for outcome, count in sorted(counts.items())))
    return failed


if __name__ == "__main__":
    sys.exit(main())
