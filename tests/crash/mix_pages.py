#!/usr/bin/python3
"""`rustdb repair` on directories whose pages are a random mix of an older and a newer state. Speaks TAP.

    tests/crash/mix_pages.py PROGRAM [--seed N] [--rounds N] [--mixes N]

A history is a directory before and after random work; every other one is encrypted. A round takes the log of either
state and pages of both. The repair must succeed, invent no row, and keep every row that both states have. Only where
the work has moved such rows, or their definition, can they be in none of the pages: then the report must say so.
"""
import argparse
import collections
import dataclasses
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile

PAGE = 16384
HOLE = bytes(PAGE)
Rows = dict[str, set[str]]
SMALL = [f"small{n}" for n in range(24)]
CHANGED = ["keyed", "plain", "long_values", "frozen", "part0", "empty"]
MOVED = ["rewritten", "widened", "freezing"]
# A table that has lost its name is found by its OID, and columns by their places.
READ_ALL = """CREATE FUNCTION read_all() RETURNS SETOF text LANGUAGE plpgsql AS $$ DECLARE t record; BEGIN
    FOR t IN SELECT label, relation::regclass FROM watched JOIN pg_class ON oid = relation LOOP
        RETURN QUERY EXECUTE format('SELECT %L || a || '':'' || hashtext(b::text) FROM %s x (a, b)',
                                    t.label || ' ', t.relation);
    END LOOP; END $$"""


@dataclasses.dataclass
class History:
    program: str
    folder: pathlib.Path
    key: list[str]
    pages: dict[str, bytes] = dataclasses.field(default_factory=dict)
    rows: dict[str, Rows] = dataclasses.field(default_factory=dict)

    def command(self, *words: str, script: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, *words, *self.key], input=script, capture_output=True, text=True,
                              errors="replace", check=False, timeout=300)

    def shell(self, name: str, statements: list[str]) -> subprocess.CompletedProcess[str]:
        return self.command("shell", "--data", str(self.folder / name), "-d", "template1", "-qAt",
                            script=";\n".join([*statements, "SELECT read_all();\n"]))

    def run(self, name: str, statements: list[str]) -> Rows:
        """Runs the statements in a directory, and returns the rows that it has then."""
        done = self.shell(name, statements)
        assert done.returncode == 0 and "ERROR" not in done.stderr, done.stderr
        rows: Rows = collections.defaultdict(set)
        for line in done.stdout.splitlines():
            table, row = line.split()
            rows[table].add(row)
        return rows

    def copy(self, source: str, target: str) -> None:
        shutil.rmtree(self.folder / target, ignore_errors=True)
        subprocess.run(["cp", "-a", "--sparse=always", self.folder / source, self.folder / target], check=True)

    def keep(self, name: str, statements: list[str]) -> None:
        self.rows[name] = self.run(name, statements)
        self.pages[name] = (self.folder / name / "data").read_bytes()


def insert(table: str, first: int, count: int) -> str:
    value = {"long_values": "repeat(md5(g::text), 70 + g % 7 * g % 11 * 60)", "frozen": "repeat('f', 1200) || g % 3",
             "freezing": "repeat('z', 1200) || g % 3"}.get(table, "repeat(md5(g::text), 8)")
    return f"INSERT INTO {table} SELECT g, {value} FROM generate_series({first}, {first + count - 1}) g"


def first_work(rng: random.Random) -> list[str]:
    """There is one database, since a repair spends most of its time on the catalogs."""
    work = ["DROP DATABASE postgres", "SET synchronous_commit = off",
            "CREATE TABLE parted (id int PRIMARY KEY, body text) PARTITION BY RANGE (id)",
            "CREATE TABLE part0 PARTITION OF parted DEFAULT"]
    tables = SMALL + CHANGED + MOVED
    sizes = {"keyed": 300, "plain": 300, "long_values": 30, "frozen": 800, "freezing": 800, "empty": 0}
    for table in rng.sample(tables, len(tables)):
        key = "" if table in ("plain", "freezing") else "PRIMARY KEY"
        work += [f"CREATE TABLE IF NOT EXISTS {table} (id serial {key}, body text)",
                 f"ALTER TABLE {table} ALTER body SET STORAGE EXTERNAL", insert(table, 1, sizes.get(table, 10))]
    return work + [READ_ALL, "VACUUM FREEZE frozen", "CREATE TABLE watched AS SELECT relname::text AS label, "
                   f"oid AS relation FROM pg_class WHERE relname = ANY ('{{{','.join(tables)}}}')"]


def later_work(rng: random.Random) -> list[str]:
    small = rng.sample(SMALL, 9)
    work = [f"DROP TABLE {small[0]}", f"DROP TABLE {small[1]}", f"TRUNCATE {small[2]}", f"ANALYZE {small[3]}",
            f"ALTER TABLE {small[4]} RENAME TO renamed", f"GRANT SELECT ON {small[5]} TO PUBLIC",
            f"CREATE INDEX ON {small[6]} (body)", f"REINDEX TABLE {small[7]}", "VACUUM plain", "VACUUM keyed",
            "VACUUM FULL rewritten", "ALTER TABLE widened ADD more int DEFAULT 7", "VACUUM FREEZE freezing"]
    for table in [*CHANGED, small[8], "widened"]:
        work += [insert(table, 1000, rng.randrange(1, 20 if table == "long_values" else 150)),
                 f"UPDATE {table} SET body = body || 'longer' WHERE id % 97 = {rng.randrange(1, 10)}",
                 f"UPDATE {table} SET id = -id WHERE id % 89 = {rng.randrange(1, 10)}",
                 f"DELETE FROM {table} WHERE id % 83 = {rng.randrange(1, 10)}"]
    work += [f"CREATE TABLE new{n} (id serial PRIMARY KEY, body text); {insert(f'new{n}', 1, 20 * n)}"
             for n in range(6)]
    return ["SET synchronous_commit = off", *rng.sample(work, len(work) * 4 // 5)]


def make_history(program: str, folder: pathlib.Path, number: int) -> History:
    rng = random.Random(f"history {number}")
    (folder / "key").write_text(rng.randbytes(32).hex())
    (folder / "key").chmod(0o600)
    history = History(program, folder, ["--key-file", str(folder / "key")] if number % 2 else [])
    shutil.rmtree(folder / "older", ignore_errors=True)
    history.keep("older", first_work(rng))
    history.copy("older", "newer")
    history.keep("newer", later_work(rng))
    return history


def mix(history: History, rng: random.Random, base: str, takes_holes: bool) -> int:
    """Makes the directory "mixed", and returns how many pages it has of the other state."""
    own, other = history.pages[base], history.pages["older" if base == "newer" else "newer"]
    share, taken = rng.choice([0.03, 0.2, 0.5, 0.9]), 0
    history.copy(base, "mixed")
    with open(history.folder / "mixed/data", "r+b") as data:
        for at in range(0, max(len(own), len(other)), PAGE):
            ours, theirs = own[at:at + PAGE] or HOLE, other[at:at + PAGE] or HOLE
            is_free_choice = takes_holes or (ours if base == "newer" else theirs) != HOLE
            if ours != theirs and (rng.random() < share if is_free_choice else base == "newer"):
                data.seek(at)
                taken += data.write(theirs) // PAGE
    return taken


def run_round(history: History, seed: int, counts: collections.Counter[str]) -> None:
    rng = random.Random(seed)
    base, takes_holes = "newer" if seed % 3 == 0 else "older", rng.random() < 0.5
    counts["pages of the other state"] += mix(history, rng, base, takes_holes)
    if base == "older" and rng.random() < 0.15:  # reading marks the newer pages, and the log grows
        history.shell("mixed", [f"SELECT count(*) FROM {table}" for table in CHANGED])
    repair = history.command("repair", "--yes", str(history.folder / "mixed"))
    report = repair.stdout + repair.stderr
    assert repair.returncode == 0, report
    found = history.run("mixed", ["CREATE TABLE afterwards (id serial PRIMARY KEY)"])
    losses = report.partition("Lost, or to be looked at")[2]
    for table in SMALL + CHANGED + MOVED:
        older, newer = history.rows["older"][table], history.rows["newer"][table]
        lost = (older & newer) - found[table]
        is_half_dropped = not newer and "has lost its name and type" in losses
        assert found[table] <= older | newer or is_half_dropped, f"{table} has rows that it never had\n{report}"
        if table in MOVED and (takes_holes or table != "freezing"):
            assert not lost or f'{table}"' in losses or "recovered_" in losses, f"{table} loses rows unnamed\n{report}"
            counts["tables whose moved rows were lost and named"] += bool(lost)
        else:
            assert not lost, f"{table} loses {len(lost)} untouched rows\n{report}"
            counts["untouched rows kept"] += len(older & newer)
    counts[f"rounds with the {base} log"] += 1
    counts["encrypted"] += bool(history.key)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=2)
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--mixes", type=int, default=2, help="rounds for each history")
    options = parser.parse_args()
    counts = collections.Counter(failed=0)
    print(f"1..{options.rounds}")
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        for number, seed in enumerate(range(options.seed, options.seed + options.rounds), 1):
            if number == 1 or seed % options.mixes == 0:
                history = make_history(options.program, pathlib.Path(folder), seed // options.mixes)
            try:
                run_round(history, seed, counts)
                print(f"ok {number} - seed {seed}", flush=True)
            except AssertionError as error:
                counts["failed"] += 1
                print(f"not ok {number} - seed {seed}\n{error}".replace("\n", "\n# "), flush=True)
    print("# " + "; ".join(f"{what}: {count}" for what, count in sorted(counts.items())))
    return counts["failed"] > 0


if __name__ == "__main__":
    sys.exit(main())
