"""The statements for one table, and what the table and the statements cost on one server."""
import contextlib
import random
import time
from dataclasses import dataclass, field

from harness.systems import RustDB, System, processes
from schema_rows import NULL
from schema_tables import Column, Table

CHANGED_PART = 20  # Each kind of change meets one row in so many.
PAGES = 5
PIPELINE = 50  # statements whose answers surely fit the socket's buffer


@dataclass
class Work:
    name: str
    sql: str
    arguments: list[list[str]]  # in COPY's format, for each execution
    writes: bool = True


@dataclass
class Costs:
    figures: dict[str, float] = field(default_factory=dict)
    answers: dict[str, object] = field(default_factory=dict)


def names(columns: list[Column]) -> str:
    return ", ".join(c.name for c in columns)


def literal(value: str) -> str:
    return "null" if value == NULL else "'" + value.replace("\\\\", "\\").replace("'", "''") + "'"


def works(table: Table, loaded: list[str], further: list[str]) -> list[Work]:
    """Half of the further rows are inserted. The others give new statuses."""
    count, rng = len(further) // 2, random.Random(table.title)
    chosen, new = ([line[:-1].split("\t") for line in lines] for lines in (rng.sample(loaded, 2 * count), further))
    key_at, status_at = [table.columns.index(c) for c in table.key], table.columns.index(table.status)
    keys = [[row[i] for i in key_at] for row in chosen]
    offered = [row[status_at] for row in new[count:]]
    if not table.status.is_distinct:
        known = [v for v in offered if v != NULL]
        offered = [next((v for v in known[i:] + known[:i] if v != row[status_at]), offered[i])
                   for i, row in enumerate(chosen[:count])]
    by_key = " and ".join(f"{c.name} = ${i}" for i, c in enumerate(table.key, 1))
    parameters = ", ".join(f"${i + 1}" for i in range(len(table.columns)))
    order = ", ".join(f"{c.name} desc" for c in table.order)
    return [
        Work("insert", f"insert into {table.name} ({names(table.columns)}) overriding system value "
             f"values ({parameters})", new[:count]),
        Work("update", f"update {table.name} set {table.status.name} = ${len(table.key) + 1} where {by_key}",
             [[*key, status] for key, status in zip(keys, offered)]),
        Work("sorted page", f"select * from {table.name} order by {order} limit 20 offset $1",
             [[str(20 * page)] for page in range(PAGES)], writes=False),
        Work("delete", f"delete from {table.name} where {by_key}", keys[count:])]


class Meter:
    """A session in the database of one schema."""

    def __init__(self, db: System, database: str) -> None:
        self.connection = db.connect(database)
        self.disk_size = "rustdb_disk_size" if isinstance(db, RustDB) else "pg_table_size"
        for sql in (*db.session_settings, "set session_replication_role = replica", "set timezone = 'UTC'"):
            self.connection.query(sql)
        self.cpu_ns = dict.fromkeys(processes(db.pid()), 0)

    def number(self, sql: str) -> int:
        return int(self.connection.query(sql)[0].rows[0][0])

    def cpu_us(self) -> float:
        """Of all the server's processes and threads. The clock is that of clock_getcpuclockid(3)."""
        for pid in self.cpu_ns:
            with contextlib.suppress(OSError):  # The process of an earlier session has ended.
                self.cpu_ns[pid] = time.clock_gettime_ns(~pid << 3 | 2)
        return sum(self.cpu_ns.values()) / 1000

    def wal_bytes(self) -> int:
        return self.number("select pg_current_wal_insert_lsn() - '0/0'")

    def size(self, function: str, table: Table) -> int:
        name = f"{literal(table.name)}::regclass"
        return self.number(f"select coalesce(sum({function}(relid)), {function}({name})) "
                           f"from pg_partition_tree({name})")

    def indexes_on_disk(self, table: Table) -> int:
        name = f"{literal(table.name)}::regclass"
        return self.number(f"select coalesce(sum({self.disk_size}(indexrelid)), 0) from pg_index "
                           f"where indrelid = {name} or indrelid in (select relid from pg_partition_tree({name}))")

    def load(self, table: Table, data: bytes) -> Costs:
        self.connection.query(f"copy {table.name} ({names(table.columns)}) from stdin", data)
        self.connection.query(f"vacuum analyze {table.name}")
        rows, indexes = self.size("pg_table_size", table), self.size("pg_indexes_size", table)
        return Costs({"table in the pool": rows, "indexes": indexes, "all in the pool": rows + indexes})

    def vacuum_us(self, table: Table) -> float:
        begin = self.cpu_us()
        self.connection.query(f"vacuum (index_cleanup on) {table.name}")
        return self.cpu_us() - begin

    def run(self, table: Table, work: Work, costs: Costs) -> None:
        statements = [f"execute work({', '.join(map(literal, arguments))})" for arguments in work.arguments]
        self.connection.query(f"deallocate all; prepare work as {work.sql}")
        answers = []
        wal, begin = self.wal_bytes(), self.cpu_us()
        for first in range(0, len(statements), PIPELINE):
            batch = statements[first:first + PIPELINE]
            for sql in batch:
                self.connection.send_query(sql)
            answers += [self.connection.read_results()[0] for _ in batch]
        cpu = self.cpu_us() - begin
        if work.writes:
            deferred = self.vacuum_us(table)
            costs.figures[f"{work.name}, WAL"] = (self.wal_bytes() - wal) / len(statements)
            cpu += max(0, deferred - self.vacuum_us(table))
        costs.figures[f"{work.name}, CPU"] = cpu / len(statements)
        costs.answers[work.name] = [(a.tag, a.rows) for a in answers]

    def finish(self, table: Table, costs: Costs) -> None:
        self.connection.query(f"vacuum freeze {table.name}")
        costs.figures["all on disk"] = self.size(self.disk_size, table) + self.indexes_on_disk(table)
        costs.answers["the final checksum"] = self.connection.query(
            f"select count(*), sum(hashtext(whole_row::text)) from {table.name} whole_row")[0].rows
