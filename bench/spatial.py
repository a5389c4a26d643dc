#!/usr/bin/python3
"""Times spatial searches, joins and index builds beside PostGIS. Writes bench/reports/SPATIAL.md.

    bench/spatial.py BUILD_FOLDER [--points N ...] [--only TEXT]

With --only it prints the figures of the queries whose names contain the text, and writes nothing.
"""
import argparse
import os
import pathlib
import random
import statistics
import time
from collections.abc import Iterator, Sequence

from harness import REPORTS
from harness.figures import Figure
from harness.systems import PostgreSQL, RustDB, System, thread_seconds

SEARCH_AIM, JOIN_AIM, OTHER_AIM = 0.5, 0.2, 1.2
TURNS, LONG_SECONDS, PLACES, STATEMENTS, TOWN_POINTS, REGIONS = 4, 3, 1000, 250, 5000, 100

METHOD = """\
Written by `make bench-spatial` on {date}, on two processors with a load average of {load:.0f}.
Times are the server's CPU time, and ratios are RustDB's to those of PostGIS {version} on PostgreSQL 15. Queries are
medians of three turns; loads, index builds and what takes over 3 s run once. Both have `work_mem = 64MB`, frozen and
analyzed tables, and no parallel workers. All their answers are equal.

Points lie in towns of 5,000, in random order. The polygons have 16 edges, and the 100 regions 2,000. A *lateral*
search is one statement with a subquery for each of 1,000 places. The others are 250 statements, for new places in each
turn: `EXECUTE` of a *prepared* one, or texts with *literal* coordinates.
[spatial.py](../spatial.py) has the queries.
"""

WINDOW = "ST_MakeEnvelope({x}, {y}, {x} + 0.03, {y} + 0.03, 4326)"
POINT = "ST_SetSRID(ST_Point({x}, {y}), 4326)"
SEARCHES = {
    "points in a window": f"select id from points where g && {WINDOW}",
    "polygons in a window": f"select id from polygons where ST_Intersects(g, {WINDOW})",
    "polygons at a point": f"select id from polygons where ST_Contains(g, {POINT})",
    "points in a radius": f"select id from points where ST_DWithin(g, {POINT}, 0.02)",
    "geographies in a radius": f"select id from globe where ST_DWithin(g, {POINT}::geography, 2000)",
    "10 nearest points": f"select id from points order by g <-> {POINT} limit 10",
    "10 nearest polygons": f"select ((g <-> {POINT}) * 1e6)::int id from polygons order by g <-> {POINT} limit 10",
    "10 nearest geographies": f"select id from globe order by g <-> {POINT}::geography limit 10",
}
PAIRS = "select count(*), sum(a.id # b.id) from"
TILE_BOX = "ST_MakeEnvelope(a.x - 0.1, a.y - 0.1, a.x + 0.1, a.y + 0.1, 4326)"
TILE = f"select ST_AsMVT(t) from (select id, ST_AsMVTGeom(g, {TILE_BOX}) from polygons where g && {TILE_BOX}) t"
QUERIES = {
    "join of points in polygons": (f"{PAIRS} polygons a join points b on ST_Contains(a.g, b.g)", JOIN_AIM),
    "join of points in regions": (f"{PAIRS} regions a join points b on ST_Intersects(a.g, b.g)", JOIN_AIM),
    "join of overlapping boxes": (f"{PAIRS} polygons a join polygons b on a.g && b.g", OTHER_AIM),
    "window over all points": ("select sum(id) from points where g && ST_MakeEnvelope(-180, -90, 180, 90)", OTHER_AIM),
    "areas of all polygons": ("select sum(ST_Area(g))::numeric(12, 3) from polygons", OTHER_AIM),
    "all polygons as WKB": ("select sum(length(ST_AsBinary(g))) from polygons", OTHER_AIM),
    # The servers round a cut differently, so only the number of tiles is compared.
    "vector tiles of polygons": (f"select count(*) from places a where id <= 200 and length(({TILE})) > 0", OTHER_AIM),
}


def uniform(number: str, salt: int) -> str:
    """A fraction that both servers compute alike, from the square of a residue."""
    residue = f"(({number})::int8 * {random.Random(salt).randrange(10 ** 8, 10 ** 9)} % 2147483647)"
    return f"({residue} * {residue} % 1000000007 / 1000000007::float8)"


def scattered(rows: int, towns: int, salt: int) -> str:
    x, y = (f"({uniform(f'id % {towns} + 1', axis)} - 0.5) * {span} + "
            f"({uniform('id', salt + axis)} - {uniform('id', salt + axis + 2)}) * 0.2"
            for axis, span in enumerate((300, 120)))
    return f"(select id, {x} x, {y} y, {uniform('id', salt + 4)} size from generate_series(1, {rows}) id) s"


def star(edges: int, radius: str) -> str:
    rng = random.Random(edges)
    vertices = [1j ** (4 * i / edges) * (1 - rng.random() * 5 / edges) for i in range(edges)]
    ring = ",".join(f"{v.real:.6f} {v.imag:.6f}" for v in vertices + vertices[:1])
    return f"ST_Translate(ST_Scale('SRID=4326;POLYGON(({ring}))'::geometry, {radius}, {radius}), x, y)"


def tables(points: int) -> dict[str, str]:
    towns = max(1, points // TOWN_POINTS)
    return {"points": f"id, {POINT.format(x='x', y='y')} g from {scattered(points, towns, 10)}",
            "globe": "id, g::geography from points",
            "polygons": f"id, {star(16, '0.002 + 0.016 * size * size')} g from {scattered(points // 10, towns, 20)}",
            "regions": f"id, {star(2000, '0.3')} g from {scattered(REGIONS, towns, 30)}",
            "places": f"id, x, y from {scattered(PLACES, towns, 40)}"}


class Session:
    def __init__(self, system: RustDB | PostgreSQL) -> None:
        self.connection = system.session()
        self.pid = system.statement_process(self.connection)
        self.answers: list[list[tuple[bytes, ...]]] = []

    def seconds(self, statements: Sequence[str]) -> float:
        before = thread_seconds(self.pid)
        self.answers = [sorted(self.connection.query(sql)[-1].rows) for sql in statements]
        return float(thread_seconds(self.pid) - before)


def compare(work: str, sessions: Sequence[Session], turns: Sequence[Sequence[str]], aim: float) -> Figure:
    """The first turn counts only if it is the last."""
    times = []
    for statements in turns:
        times.append([session.seconds(statements) for session in sessions])
        if sessions[0].answers != sessions[1].answers:
            raise RuntimeError(f"{work}: the answers differ")
        if max(times[0]) > LONG_SECONDS:
            break
    ours, theirs = (statistics.median(own) for own in zip(*(times[1:] or times)))
    return Figure(work, f"{ours / theirs:.2f} x of {theirs * 1000:,.0f} ms", f"at most {aim} x", ours <= aim * theirs)


def load(systems: Sequence[System], sessions: Sequence[Session], points: int) -> Iterator[Figure]:
    for session in sessions:
        session.seconds(["create extension postgis", "set max_parallel_maintenance_workers = 0"])
    yield compare("making the tables", sessions,
                  [[f"create table {name} as select {rows}" for name, rows in tables(points).items()]], OTHER_AIM)
    for system in systems:
        system.settle()
    for table, values in (("points", "points"), ("polygons", "polygons"), ("globe", "geographies")):
        yield compare(f"index build, {values}", sessions, [[f"create index on {table} using gist (g)"]], SEARCH_AIM)
    yield compare("100,000 inserts into an index", sessions,
                  [["create table added (like points including indexes)",
                    "insert into added select * from points limit 100000", "drop table added"]], OTHER_AIM)
    for system in systems:
        system.do("create index on regions using gist (g)", "checkpoint")


def measure(sessions: Sequence[Session], only: str) -> Iterator[Figure]:
    places = sessions[0].connection.query(f"select x, y from places where id <= {STATEMENTS * TURNS}")[-1].rows
    for work, sql in SEARCHES.items():
        if only not in work:
            continue
        lateral = f"{PAIRS} places a, lateral ({sql.format(x='a.x', y='a.y')} offset 0) b"
        yield compare(f"{work}, lateral", sessions, [[lateral]] * TURNS, SEARCH_AIM)
        for session in sessions:
            session.seconds(["deallocate all", f"prepare search (float8, float8) as {sql.format(x='$1', y='$2')}"])
        for form, text in (("prepared", "execute search ({x}, {y})"), ("literal", sql)):
            turns = [[text.format(x=float(x), y=float(y)) for x, y in places[i::TURNS]] for i in range(TURNS)]
            yield compare(f"{work}, {form}", sessions, turns, SEARCH_AIM)
    for work, (sql, aim) in QUERIES.items():
        if only in work:
            yield compare(work, sessions, [[sql]] * TURNS, aim)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--points", type=int, nargs="+", default=[1_000_000, 10_000_000])
    parser.add_argument("--only", default="", help="the queries whose names contain this")
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    lines, version = [], ""
    for points in options.points:
        lines += [f"## {points:,} points and {points // 10:,} polygons", "", "| work | target | result | met |",
                  "| --- | ---: | ---: | --- |"]
        with RustDB(options.build / "rustdb") as ours, PostgreSQL() as theirs:
            sessions = [Session(ours), Session(theirs)]
            for figures in (load([ours, theirs], sessions, points), measure(sessions, options.only)):
                for f in figures:
                    lines.append(f"| {f.work} | {f.aim} | {f.result} | {f.verdict} |")
                    print(lines[-1], flush=True)
            version = sessions[1].connection.query("select postgis_lib_version()")[-1].rows[0][0].decode()
        lines.append("")
    if not options.only:
        method = METHOD.format(date=time.strftime("%F"), load=os.getloadavg()[1], version=version)
        (REPORTS / "SPATIAL.md").write_text("\n".join(["# Spatial data beside PostGIS", "", method, *lines]),
                                            encoding="utf-8")


if __name__ == "__main__":
    main()
