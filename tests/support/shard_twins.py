"""Runs statements in two schemas, one with placements and one without, and compares all that a client sees."""
import contextlib
import re
from collections.abc import Callable, Iterator
from typing import Any

from pgwire import Connection, PgError
from server import Server

PLACEMENT = re.compile(r"\swith\s+\((distributed_by[^)]*|reference)\)")
SMALL = "set debug_execution = small_vectors"  # batches of two rows


def outcome(c: Connection, sql: str, data: bytes | None = None) -> Any:
    try:
        last = c.query(sql, data)[-1]
    except PgError as e:
        return {key: value for key, value in e.fields.items() if key in "CMDW"}
    return last.tag, last.rows


class Twins:
    """A session in a schema with placements, and one in a schema without."""

    def __init__(self, db: Server, name: str) -> None:
        self.db, self.name = db, name
        self.spread, self.plain, self.changer = db.connect(), db.connect(), db.connect()
        self.spread.query(f"create schema {name}; set search_path = {name}")
        self.plain.query(f"create schema {name}_plain; set search_path = {name}_plain")
        self.run("create table probe (k int) with (distributed_by = 'k'); insert into probe select "
                 "generate_series(1, 24)")

    def compare(self, sql: str, data: bytes | None) -> Any:
        spread, plain = outcome(self.spread, sql, data), outcome(self.plain, PLACEMENT.sub("", sql), data)
        assert spread == plain, (sql[:200], str(spread)[:400], str(plain)[:400])
        return spread

    def run(self, sql: str, data: bytes | None = None) -> Any:
        result = self.compare(sql, data)
        assert isinstance(result, tuple), (sql[:200], result)
        return result[1]

    def fails(self, sqlstate: str, sql: str, data: bytes | None = None) -> Any:
        result = self.compare(sql, data)
        assert isinstance(result, dict) and result["C"] == sqlstate, (sql, result)
        return result

    def refuses(self, sql: str, words: str) -> None:
        result = outcome(self.spread, sql)
        assert isinstance(result, dict) and result["C"] == "0A000" and words in result["M"], (sql, result)

    def same(self, table: str) -> None:
        self.run(f"select t::text from {table} t order by 1")

    def same_copies(self, table: str) -> None:
        """Each group reads its own copy: an UPDATE runs its subqueries where its rows are."""
        self.run(f"with u as (update probe p set k = p.k where p.k < 9 returning p.k, "
                 f"(select sum(hashtext(t::text || p.k)) from {table} t)) select * from u order by 1")

    def behind(self, change: str, query: str | Callable[[Connection], str]) -> Any:
        """The rows of a query whose snapshot is older than another session's change, as after a wait for its locks."""
        found = []
        for c, schema in ((self.spread, self.name), (self.plain, f"{self.name}_plain")):
            c.query(f"begin; declare behind cursor for {query if isinstance(query, str) else query(c)}")
            self.changer.query(f"set search_path = {schema}; {change}")
            found.append(c.query("fetch all behind; commit")[0].rows)
        assert found[0] == found[1], (change, query, *found)
        return found[0]

    def another(self) -> Connection:
        c = self.db.connect()
        c.query(f"set search_path = {self.name}")
        return c


@contextlib.contextmanager
def twins(db: Server, name: str) -> Iterator[Twins]:
    t = Twins(db, name)
    with contextlib.closing(t.spread), contextlib.closing(t.plain), contextlib.closing(t.changer):
        yield t
