"""No call of GEOS or PROJ leaks, hangs or ends the server.

    tests/wire/test_spatial_limits.py PROGRAM

FAILED_CALLS is the number of calls in each test of leaks. LD_LIBRARY_PATH can choose another GEOS.
"""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import resource
import shutil
import signal
import sys
import tempfile
import time

import tap
from answers import cells, expect, fails, one, sqlstate, wait_until
from geos_processes import processes_of, resident_mb
from pgwire import Connection, PgError
from server import Server

PROGRAM = os.path.abspath(sys.argv[1])
FAILED_CALLS = int(os.environ.get("FAILED_CALLS", "30"))
LOST_MB_MAX = 20
# A short run does not wait for the allocator to give free pages back.
ALLOCATOR = {} if "FAILED_CALLS" in os.environ else {"MALLOC_CONF": "dirty_decay_ms:0,muzzy_decay_ms:0,narenas:1"}
SETUP = """create extension postgis;
create function coast(n int) returns geometry begin atomic
    select ST_MakePolygon(ST_MakeLine(ST_Point(r * cos(a), r * sin(a)) order by k)) from generate_series(0, n) k,
        float8mul(2 * pi() / n, k % n) a, float8pl(2 + 0.2 * sin(37 * a), 0.04 * sin(401 * a)) r; end;
create function zigzag(n int) returns geometry begin atomic
    select ST_MakeLine(ST_Point(i, i % 2 * i) order by i) from generate_series(1, n) i; end;
create function tangle(n int) returns geometry begin atomic
    select ST_MakeLine(ST_Point(sin(i % n * 1.7 * (i % n)), cos(i % n * 2.3 * (i % n))) order by i)
    from generate_series(0, n) i; end;
create table shapes as select coast(5000) large, zigzag(10000) deep, tangle(300) small,
    ST_MakePolygon(tangle(300)) knot;
create table zigzags as select ST_Collect(ST_Translate(deep, 0, 20000 * i)) g from shapes, generate_series(1, 20) i;
create role modest login; grant select on shapes to modest; alter role modest set role_memory_limit = '8MB'"""
# It takes many seconds. Since GEOS 3.13 it neither allocates nor looks for interrupts meanwhile.
ENDLESS = "select ST_NPoints(ST_SimplifyPreserveTopology(g, 0.1)) from zigzags"
LARGE = "select ST_IsValid(large) from shapes"
SHAPES = ("POINT(1 1)", "POINT Z(3 0 7)", "MULTIPOINT(1 1,9 9)", "LINESTRING(-1 1,5 2,5 9)", "LINESTRING(1 1,2 1)",
          "LINESTRING Z(0 0 NaN,4 0 2,4 4 3)", "MULTILINESTRING((0 0,2 2),(2 2,3 1),(9 0,9 1))",
          "POLYGON((0 0,4 0,5 4,0 4,0 0),(2 2,3 2,3 3,2 2))", "POLYGON((0 0,1 0,1 1,0 0))",
          "POLYGON((7 7,8 7,8 9,7 7))",
          "POLYGON Z((1 1 1,6 1 2,6 3 3,1 1 1))", "POLYGON((0 0,4 4,4 0,0 4,0 0))", "POLYGON EMPTY",
          "MULTIPOLYGON(((0 0,3 0,0 3,0 0)),((6 6,9 6,9 10,6 10,6 6)))",
          "GEOMETRYCOLLECTION(POINT(9 1),LINESTRING(0 5,5 5),POLYGON((0 0,2 0,2 2,0 0)))")
OF_ONE = ("Buffer(a, 1)", "Buffer(a, 0.5, 'quad_segs=2 endcap=flat join=mitre mitre_limit=2 side=left')",
          "Buffer(a, -9)", "ConvexHull(a)", "PointOnSurface(a)", "LineMerge(a)", "SimplifyPreserveTopology(a, 2)",
          "ReducePrecision(a, 2)", "IsSimple(a)", "Normalize(a)", "ConcaveHull(a, 0.5)", "Polygonize(array[a])",
          "Node(a)", "OffsetCurve(a, 1)",
          "ClipByBox2D(a, 'BOX(1 1,3 3)')", "UnaryUnion(a)", "UnaryUnion(a, 1)", "MakeValid(a)", "IsValid(a)",
          "MakeValid(a, 'method=structure keepcollapsed=false')", "IsValidReason(a)", "IsValidReason(a, 1)")
OF_TWO = ("Intersection(a, b)", "Difference(a, b, 1)", "SymDifference(a, b)", "Union(a, b)", "Relate(a, b)",
          "Snap(a, b, 1)", "Split(a, b)")
PREDICATES = ("Intersects", "Contains", "ContainsProperly", "Covers", "Touches", "Crosses", "Overlaps", "Equals")


def restart(**environment: str) -> Connection:
    SERVER.stop()
    SERVER.environment = environment
    return SERVER.start().connect()


def workers() -> list[int]:
    return processes_of(SERVER.process.pid)[1:]


def only_worker(c: Connection) -> int:
    expect(c, LARGE, "t")
    wait_until(lambda: len(workers()) == 1)
    return workers()[0]


def cpu_ticks(pid: int) -> int:
    return int(pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").split()[13])


def open_files(pid: int) -> list[str]:
    return sorted(os.readlink(link).split(":")[0] for link in pathlib.Path(f"/proc/{pid}/fd").iterdir())


@contextlib.contextmanager
def endless_call(c: Connection, state: str):
    """Gives the worker once it computes. The call must then fail with this SQLSTATE."""
    worker = only_worker(c)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        before, running = cpu_ticks(worker), pool.submit(fails, c, ENDLESS, state)
        wait_until(lambda: cpu_ticks(worker) > before + 10)
        yield worker
        running.result()


def all_answers(c: Connection) -> dict:
    listed = ", ".join(f"('{shape}'::geometry)" for shape in SHAPES)
    queries = [f"select ST_{call} from (values ('{a}'::geometry)) a (a)" for call in OF_ONE for a in SHAPES]
    queries += [f"select ST_{call} from (values ('{a}'::geometry, '{b}'::geometry)) t (a, b)"
                for call in OF_TWO for a, b in itertools.combinations(SHAPES, 2)]
    queries += [f"select ST_{name}('{a}', b) from (values {listed}, {listed}) b (b) where ST_IsValid(b)"
                for name in PREDICATES for a in SHAPES]
    answers = {}
    for query in queries:
        try:
            answers[query] = cells(c, query)
        except PgError as error:
            answers[query] = error.sqlstate, error.fields["M"]
    return answers


def a_worker_gives_the_same_answers() -> None:
    here = all_answers(restart())
    assert not processes_of(SERVER.process.pid)
    there = all_answers(restart(RUSTDB_TEST_GEOS_VERTICES="0"))
    assert workers() and sum(isinstance(answer, list) for answer in here.values()) > 0.8 * len(here)
    differing = [(query, here[query], there[query]) for query in here if here[query] != there[query]]
    assert not differing, differing[:9]


def only_large_work_needs_a_worker() -> None:
    c = restart()
    c.query("select ST_Buffer(coast(900), 0.01), ST_Centroid(large) from shapes")
    assert not processes_of(SERVER.process.pid)
    expect(c, "select ST_NPoints(ST_Buffer(ST_Point(0, 0), 1, 1000))", "4001")
    assert workers()
    boxes = "(select ST_Expand(ST_Point(x / 4.0, y / 4.0), 0.1)" \
            " from generate_series(-9, 9) x, generate_series(-9, 9) y)"
    expect(c, f"select count(*) filter (where ST_Contains(large, b) <> ST_Relate(large, b, 'T*****FF*')),"
              f" count(distinct (ST_Contains(large, b), ST_Intersects(large, b))) from shapes, {boxes} b (b)", "0|3")


def alternating_polygons_start_no_more_workers() -> None:
    c = restart()
    c.query("create temp table discs as select x, ST_Buffer(ST_Point(x, 0), 4, 300) disc"
            " from generate_series(0, 230, 10) x")
    radii = "select count(*) filter (where ST_Covers(disc, ST_MakeLine(ST_Point(x, 0), ST_Point(x + 4, 0))))" \
            " from (select * from discs, generate_series(1, 12) turn order by turn, x) d"
    expect(c, radii, "288")
    pool = set(workers())
    expect(c, radii, "288")
    assert len(pool) == 16 and set(workers()) == pool


def a_cancel_ends_the_worker() -> None:
    c = restart()
    with endless_call(c, "57014") as worker:
        c.cancel()
    wait_until(lambda: worker not in workers())
    worker = only_worker(c)
    os.kill(worker, signal.SIGSTOP)
    try:
        fails(c, f"set statement_timeout = 200; {ENDLESS}", "57014")
    finally:
        os.kill(worker, signal.SIGCONT)
    expect(SERVER.connect(), LARGE, "t")


def a_crash_fails_one_statement() -> None:
    c = restart()
    for number in signal.SIGSEGV, signal.SIGKILL:
        with endless_call(c, "38000") as worker:
            os.kill(worker, number)
    resource.prlimit(only_worker(c), resource.RLIMIT_STACK, (200_000, 200_000))
    fails(c, "select ST_SimplifyPreserveTopology(deep, 0.1) from shapes", "54001")
    idle = only_worker(c)
    os.kill(idle, signal.SIGKILL)
    wait_until(lambda: not os.path.exists(f"/proc/{idle}"))
    os.kill(processes_of(SERVER.process.pid)[0], signal.SIGKILL)
    wait_until(lambda: not processes_of(SERVER.process.pid))
    only_worker(c)
    assert not SERVER.has_warned()


def workers_keep_nothing_of_the_server() -> None:
    c = restart(SECRET="1")
    with contextlib.suppress(OSError), endless_call(c, "none"):
        for pid in processes_of(SERVER.process.pid):
            wait_until(lambda: open_files(pid) == ["/dev/null", "/dev/null", "socket"], ignoring=(OSError,))
            assert b"SECRET" not in pathlib.Path(f"/proc/{pid}/environ").read_bytes()
        SERVER.kill()
    assert SERVER.process.returncode is not None
    wait_until(lambda: not processes_of(SERVER.process.pid))
    SERVER.start()


def without_the_program_the_server_computes() -> None:
    with tempfile.TemporaryDirectory() as folder:
        plugin = shutil.copy(pathlib.Path(PROGRAM).with_name("rustdb-spatial.so"), folder)
        with Server(PROGRAM) as server:
            server.stop()
            server.environment = {"RUSTDB_SPATIAL_PLUGIN": plugin}
            c = server.start().connect()
            expect(c, "create extension postgis; select ST_NPoints(ST_Buffer(ST_Point(0, 0), 1, 1000))", "4001")
            assert "rustdb-geos cannot be run" in server.log()


def a_broken_program_is_not_started_for_each_call() -> None:
    with tempfile.TemporaryDirectory() as folder:
        plugin = shutil.copy(pathlib.Path(PROGRAM).with_name("rustdb-spatial.so"), folder)
        program, starts = pathlib.Path(folder, "rustdb-geos"), pathlib.Path(folder, "starts")
        program.write_text("#!/bin/sh\necho >> starts\n", encoding="utf-8")
        program.chmod(0o755)
        c, began = restart(RUSTDB_SPATIAL_PLUGIN=plugin), time.monotonic()
        expect(c, "select count(ST_Buffer(ST_Point(i, 0), 1, 300)) from generate_series(1, 100) i", "100")
        assert 0 < starts.stat().st_size <= 2 * (1 + time.monotonic() - began)  # two attempts a second


def loses_no_memory(what: str, calls: list[tuple[Connection, str, str]]) -> None:
    """Repeats the calls in turn, each of which is a connection, a query and its SQLSTATE."""
    def repeat(n: int) -> None:
        for c, query, state in itertools.islice(itertools.cycle(calls), n):
            assert sqlstate(c.query, query) == state, query

    repeat(len(calls))
    before = resident_mb(SERVER.process.pid)
    repeat(FAILED_CALLS)
    wait_until(lambda: resident_mb(SERVER.process.pid) < before + LOST_MB_MAX, f"the memory of {what}")
    print(f"# {FAILED_CALLS} {what}: {before:.1f} MB before, {resident_mb(SERVER.process.pid):.1f} MB after")


def failed_calls_of_geos_lose_no_memory() -> None:
    c = restart(**ALLOCATOR)
    print(f"# GEOS {one(c, 'select postgis_geos_version()')}")
    modest = SERVER.connect(user="modest")
    too_large = "ST_Buffer(small, 0.001)", "ST_MakeValid(knot, 'method=structure')", "ST_Buffer(large, 0.3, 800)"
    loses_no_memory("failed calls of GEOS", [
        *((modest, f"select {call} from shapes", "53200") for call in too_large),
        (c, "select ST_Union('POLYGON((0 0,4 4,4 0,0 4,0 0))', 'POLYGON((1 0,3 0,2 9,1 0))')", "22023")])
    expect(c, "select ST_IsValid(ST_Buffer(ST_MakeValid(ST_MakePolygon(tangle(20))), 1))", "t")


def cancelled_calls_of_geos_lose_no_memory() -> None:
    c = restart(**ALLOCATOR)
    slow = ("ST_Buffer(small, 0.001 * i)", "ST_MakeValid(ST_Scale(knot, i, 1), 'method=structure')",
            "ST_Buffer(large, i)")
    loses_no_memory("cancelled calls of GEOS", [
        (c, f"set statement_timeout = 10; select count({call}) from shapes, generate_series(1, 10000) i", "57014")
        for call in slow])


def failed_calls_of_proj_lose_no_memory() -> None:
    c, timed = restart(**ALLOCATOR), SERVER.connect()
    point = "ST_Point(0, 99, 4326)"
    loses_no_memory("failed and cancelled calls of PROJ", [
        (c, f"select ST_Transform({point}, 3857)", "22023"),
        (c, f"select ST_Transform({point}, '+proj=none +x_0=' || random())", "22023"),
        (c, f"select ST_Transform({point}, 'GEOGCS[\"x\",DATUM[' || random())", "22023"),
        (c, f"select ST_Transform({point}, '+proj=longlat +ellps=bessel +nadgrids=/none/x')", "22023"),
        (timed, "set statement_timeout = 5; select count(ST_Transform(ST_SetSRID(ST_Translate(large, 1.0 / i, 0),"
                " 4326), 3857)) from shapes, generate_series(1, 100000) i", "57014")])


# A pool that fills meanwhile would look like a leak.
with Server(PROGRAM, "--set", "buffer_pool_size=4MB", "--set", "metrics_history_interval=0") as SERVER:
    SERVER.connect().query(SETUP)
    tap.run(a_worker_gives_the_same_answers, only_large_work_needs_a_worker,
            alternating_polygons_start_no_more_workers, a_cancel_ends_the_worker, a_crash_fails_one_statement,
            workers_keep_nothing_of_the_server, without_the_program_the_server_computes,
            a_broken_program_is_not_started_for_each_call,
            failed_calls_of_geos_lose_no_memory, cancelled_calls_of_geos_lose_no_memory,
            failed_calls_of_proj_lose_no_memory)
