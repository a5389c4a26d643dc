"""RustDB beside itself: each eviction policy with each write strategy, on data several times the size of the buffer pool."""
import concurrent.futures
import itertools
import pathlib
import re
import time

from harness.systems import RustDB, pgbench

TITLE = "Eviction policies and write strategies"
COMBINATIONS = list(itertools.product(("clock", "sampled_lru", "random"), ("write_back", "write_behind", "write_through")))
WORKLOADS = {"pool: Zipf": False, "pool: scan-heavy": True}  # is the table scanned meanwhile?
POOL_MB_PER_SCALE = 3  # of about 15 MB of data
CLIENTS = 8
ABOUT = (f"pgbench's accounts, about five times the pool. *Zipf*: {CLIENTS} clients read (80 %) or update (20 %) one row, drawn with exponent 1.001; the hot rows "
         "are scattered over the table. *Scan-heavy*: the same while another client scans the whole table again and again. Each combination has a freshly "
         "started and warmed server, and turns too short for a checkpoint. Hits are those of `pg_stat_database`; "
         "reads and writes are pages for each 1,000 transactions, the scans' included.")
PICK = "\\set aid 1 + permute(random_zipfian(1, 100000 * :scale, 1.001), 100000 * :scale, 1)\n"
SCRIPTS = ((80, "select abalance from pgbench_accounts where aid = :aid"), (20, "update pgbench_accounts set abalance = abalance + 1 where aid = :aid"))


class SmallPool(RustDB):
    def __init__(self, program, scale):
        super().__init__(program)
        self.scale, self.combination = scale, COMBINATIONS[0]

    def settings(self):
        eviction, strategy = self.combination
        return super().settings() | {"buffer_pool_size": f"{POOL_MB_PER_SCALE * self.scale}MB", "buffer_eviction": eviction, "buffer_write_strategy": strategy}

    def load(self):
        pgbench(self, "-i", "-q", "-s", str(self.scale))
        self.settle()

    def restart_with(self, combination):
        self.combination = combination
        self.restart_cold()


def point_statements(db, seconds):
    """Returns how many were done."""
    files = []
    for number, (weight, sql) in enumerate(SCRIPTS):
        path = pathlib.Path(db.folder, f"{number}.sql")
        path.write_text(f"{PICK}{sql};\n", encoding="ascii")
        files += ["-f", f"{path}@{weight}"]
    out = pgbench(db, "-n", "-M", "prepared", "-c", str(CLIENTS), "-j", "2", "-s", str(db.scale), "-T", str(seconds), *files)
    return int(re.search(r"actually processed: (\d+)", out)[1])


def page_counts(c):
    """Pages hit, read and written so far."""
    return map(int, c.query("select blks_hit, blks_read, buffers_clean + buffers_checkpoint from pg_stat_database, pg_stat_bgwriter "
                            "where datname = current_database()")[-1].rows[0])


def turn(db, seconds, scanning):
    c = db.connect()
    before, begin, scans = page_counts(c), time.monotonic(), 0
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        clients = thread.submit(point_statements, db, seconds)
        while scanning and not clients.done():
            c.query("select sum(abalance) from pgbench_accounts")
            scans += 1
    done, took = clients.result(), time.monotonic() - begin
    hit, read, written = (now - then for now, then in zip(page_counts(c), before))
    c.close()
    figures = {"hits %": 100 * hit / (hit + read), "tps": done / seconds, "reads": 1000 * read / done, "writes": 1000 * written / done}
    return figures | ({"scans a second": scans / took} if scanning else {})


def measure(program, size, results, workloads):
    """What the results lack of these workloads. The combinations stand where other cases have systems."""
    missing = [(name, c) for name in workloads for c in COMBINATIONS if not results.turns(name, ", ".join(c))]
    if not missing:
        return
    with SmallPool(program, size.pool_accounts) as db:
        db.load()
        for name, combination in missing:
            db.restart_with(combination)
            turns = [turn(db, size.pool_seconds, WORKLOADS[name]) for _ in range(1 + size.pool_rounds)]
            results.put(TITLE, name, {}, ", ".join(combination), turns[1:])  # the first one warms the pool
            print(name, *combination, flush=True)
