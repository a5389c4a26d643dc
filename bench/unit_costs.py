#!/usr/bin/python3
"""Measures the unit costs of src/plan/cost/cost_model.h, on one thread and in memory.

    bench/unit_costs.py BUILD_FOLDER

The unit is the CPU time of a filtering scan of plain pages, divided by its cost in EXPLAIN.
"""
import json
import pathlib
import sys
import tempfile

from analytics import Ours

ROWS, KEYS, GROUP, KEPT, RUNS = 500_000, 20_000, 10, 500, 9
TABLE = f"""select g id, g % {ROWS // GROUP} grp, (g * 7919::int8 % 1000)::int a, g % 97 b, md5(g::text) note
            from generate_series(1, {ROWS}) g"""
LOOPS = "set enable_hashjoin = off; set enable_mergejoin = off; "
HASHES = "set enable_nestloop = off; set enable_mergejoin = off; "


def measure(db: Ours) -> None:
    def cpu(sql: str) -> float:
        return min(answer.cpu for _ in range(RUNS) if (answer := db.query(sql, 1)))

    idle = cpu("select")
    scan = "select sum(b) from {} where a < 10"
    plain, plan = cpu(scan.format("plain")) - idle, db.query("explain (format json) " + scan.format("plain"), 1)
    assert plan is not None
    unit = plain / json.loads(plan.rows[0][0] or "")[0]["Plan"]["Total Cost"]
    one, many = ((cpu(f"{LOOPS}select sum(b) from keys join plain on {key} = k") - idle) / KEYS
                 for key in ("id", "grp"))
    fetch = (many - one) / (GROUP - 1)
    pairs = cpu(f"{LOOPS}select count(*) from keys x, (select k from keys limit {KEPT}) y where x.k + y.k = -1")
    hashed = cpu(f"{HASHES}select count(*) from plain x join plain y on x.id * 100 = y.id * 100")
    print(f"unit: {unit * 1e6:.2f} us")
    print(f"COST_FROZEN_SCAN: {(cpu(scan.format('frozen')) - idle) / plain:.3f}")
    for name, seconds in {"LOOKUP": one - fetch, "FETCH": fetch, "PAIR": pairs / KEYS / KEPT,
                          "HASH_ROW": hashed / ROWS / 2}.items():
        print(f"COST_{name}: {seconds / unit:.3f}")


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="rustdb-bench-") as folder:
        with Ours(pathlib.Path(sys.argv[1]), pathlib.Path(folder, "data"), ["freeze_after=-1"]) as db:
            for sql in (f"create table frozen as {TABLE}", "vacuum freeze frozen", f"create table plain as {TABLE}",
                        "create index on plain (id)", "create index on plain (grp)",
                        f"create table keys as select g * 7919 % {ROWS // GROUP} k from generate_series(1, {KEYS}) g",
                        "analyze"):
                db.do(sql)
            measure(db)


if __name__ == "__main__":
    main()
