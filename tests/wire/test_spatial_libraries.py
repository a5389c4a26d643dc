"""GEOS and PROJ within the server: loading, limits, files, users' reference systems, and other versions. Needs cc.

    tests/wire/test_spatial_libraries.py PROGRAM
"""
import concurrent.futures
import os
import pathlib
import select
import shutil
import socket
import subprocess
import sys
import tempfile

import tap
from answers import expect, fails, one
from pgwire import Connection
from server import Server
from shards import Shards

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(sys.argv[1])
# Its segments cross each other some hundred million times.
TANGLE = "(select ST_MakeLine(ST_Point(sin(i * 1.7 * i), cos(i * 2.3 * i))) from generate_series(1, 40000) i)"
ORIGIN = "ST_Point(0, 0, 4326)"


def add_system(srid: int, east: int) -> str:
    return f"insert into spatial_ref_sys (srid, proj4text) values ({srid}, '+proj=merc +datum=WGS84 +x_0={east}')"


def restart(**environment: str) -> Connection:
    SERVER.stop()
    SERVER.environment = environment
    return SERVER.start().connect()


def is_loaded() -> bool:
    return "libproj" in pathlib.Path(f"/proc/{SERVER.process.pid}/maps").read_text(encoding="utf-8")


def the_plugin_loads_on_first_use() -> None:
    c = SERVER.connect()
    c.query("create table plain (g geometry); create index on plain using gist (g); create index on plain (ST_X(g))")
    c = restart()
    expect(c, f"insert into plain values ({ORIGIN}); select ST_AsText(g) from plain where g && {ORIGIN}", "POINT(0 0)")
    assert not is_loaded()
    expect(c, "select ST_NPoints(ST_Buffer(g, 1)) from plain", "33")
    assert is_loaded()
    fails(c, "create extension postgis_sfcgal", "0A000")


def limits_reach_into_geos() -> None:
    c, other = SERVER.connect(), SERVER.connect()
    c.query(f"create table tangle as select {TANGLE} g; create role modest login; grant select on tangle to modest;"
            " alter role modest set role_memory_limit = '24MB'; set statement_timeout = 100")
    modest = SERVER.connect(user="modest")
    for call in "ST_UnaryUnion(g)", "ST_Buffer(g, 0.001)", "ST_ContainsProperly(g, g)":
        fails(c, f"select {call} from tangle", "57014")
        fails(modest, f"select {call} from tangle", "53200")
    expect(modest, f"select ST_NPoints(ST_Buffer({ORIGIN}, 1))", "33")
    c = SERVER.connect()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(fails, c, "select ST_UnaryUnion(g) from tangle", "57014")
        while not running.done():
            expect(other, "select min(ST_NPoints(ST_Buffer(ST_Point(i, 0), 1))) from generate_series(1, 999) i", "33")
            c.cancel()
        running.result()


def bad_values_are_refused() -> None:
    c = SERVER.connect()
    for call in ("ST_Buffer(ST_Point('NaN', 0), 1)", f"ST_Buffer({ORIGIN}, 'inf')", f"ST_Buffer({ORIGIN}, 1, 'join')",
                 f"ST_Transform({ORIGIN}, 77)", "ST_Transform(ST_Point(0, 99, 4326), 3857)",
                 f"ST_Transform({ORIGIN}, '+proj=none')", f"ST_Union({ORIGIN}, ST_Point(0, 0))"):
        fails(c, f"select {call}", "22023")
    fails(c, f"select ST_Buffer({ORIGIN}, 1, 2000000000)", "54000")
    fails(c, "select ST_SimplifyPreserveTopology('LINESTRING(1e99 8,-1e308 0,-8 5)', 2)", "54000")
    expect(c, "select ST_YMax(ST_SimplifyPreserveTopology('LINESTRING(0 0,0 6,0 0,0 1e-170)', 1))", "6")
    fails(c, f"select ST_ClipByBox2D('POLYGON(({'1 1,5 1,' * 6000}1 1))', 'BOX(0 0,2 2)')", "54000")
    expect(c, "select ST_AsText(ST_PointOnSurface('MULTIPOINT(1 1,EMPTY)'))", "POINT(1 1)")


def proj_opens_no_file_and_no_connection() -> None:
    init = pathlib.Path(SERVER.folder, "init")
    init.write_text("<1> +proj=merc +datum=WGS84 <>\n", encoding="utf-8")
    grid = "+proj=longlat +ellps=bessel +nadgrids="
    wkt = ('GEOGCS["x",DATUM["x",SPHEROID["x",6377397,299],EXTENSION["PROJ4_GRIDS","{}"]],PRIMEM["Greenwich",0],'
           'UNIT["degree",0.0174532925199433]]')
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        c = restart(PROJ_NETWORK="ON", PROJ_NETWORK_ENDPOINT=url)
        for column, text in (("proj4text", f"+init={init}:1"), ("proj4text", f"{grid}{init}"),
                             ("proj4text", f"{grid}@x/../../../..{init}"), ("srtext", wkt.format(init))):
            fails(c, f"select ST_Transform({ORIGIN}, '{text}')", "22023", "must not name a file")
            fails(c, f"insert into spatial_ref_sys (srid, {column}) values (7, '{text}');"
                     f" select ST_Transform({ORIGIN}, 7)", "22023", "must not name a file")
        for name in f"{url}/grid.tif", "absent.tif":
            fails(c, f"select ST_Transform({ORIGIN}, '{grid}{name}')", "22023")
        expect(c, "select round(ST_X(ST_Transform(ST_Point(-100, 40, 4267), 4269)))", "-100")
        assert not select.select([listener], [], [], 0)[0]


def own_systems_work_wherever_keys_are_made() -> None:
    c, other = SERVER.connect(), SERVER.connect()
    east = "round(ST_X(ST_Transform(g, 990000)))"
    c.query(f"create table t (id int, g geometry, x int generated always as ({east}) stored);"
            f" create index on t ({east})")
    fill = f"insert into t select i, {ORIGIN} from generate_series(1, 3000) i"
    c.query(f"begin; {add_system(990000, 5)}; {add_system(99, 6)}")
    fails(other, fill, "22023", "not in spatial_ref_sys")
    c.query("commit")
    other.query(f"{fill}; delete from t where id > 2000")
    SERVER.kill()
    c = SERVER.start().connect()
    c.query("vacuum t")
    expect(c, f"set force_parallel_mode = on; select sum({east}), sum(x) from t", "10000|10000")
    expect(c, f"set enable_seqscan = off; select count(*) from t where {east} = 5", "2000")
    c.query(f"prepare p as select ST_X(ST_Transform({ORIGIN}, 99)); execute p")
    expect(c, "update spatial_ref_sys set proj4text = proj4text || '1' where srid = 99; execute p", "61")
    fails(c, "truncate spatial_ref_sys; execute p", "22023")
    fails(c, "delete from spatial_ref_sys where srid = 99; execute p", "22023")
    c.query("create role reader; set role reader")
    expect(c, "select count(*) > 8000 from spatial_ref_sys", "t")
    fails(c, add_system(98, 1), "42501")
    fails(c, "security label for \"4326\" on function _postgis_stock_srids() is 'EPSG:3857'", "42501")
    SERVER.stop()
    subprocess.run([PROGRAM, "check", SERVER.data], check=True, stdout=subprocess.DEVNULL)
    SERVER.start()


def only_own_rows_are_dumped() -> None:
    address = ["-h", SERVER.host, "-p", str(SERVER.port), "-U", "postgres"]
    for name in "source", "restored":
        SERVER.connect().query(f"create database {name}")
    c = SERVER.connect(database="source")
    c.query("create schema gis; create extension postgis schema gis; set search_path = gis;"
            f" delete from spatial_ref_sys where srid = 2000; {add_system(2000, 1)}; {add_system(5, 2)}")
    dump = subprocess.check_output(["pg_dump", *address, "source"])
    assert dump.count(b"+proj") == 2, dump[:3000]
    subprocess.check_output(["psql", *address, "-X", "-vON_ERROR_STOP=1", "restored"], input=dump)
    expect(SERVER.connect(database="restored"),
           f"select gis.ST_X(gis.ST_Transform(gis.{ORIGIN}, s)) from unnest('{{2000,5}}'::int[]) s", "1", "2")
    fails(c, f"drop extension postgis; create extension postgis; select ST_Transform({ORIGIN}, 5)", "22023")


def another_geos_makes_indexes_stale() -> None:
    SERVER.connect().query("create table v (g geometry); create index kept on v (ST_X(g));"
                           " create index made on v (ST_Buffer(g, 1))")
    stale = "select index_name from rustdb_stale_indexes where table_name::text = 'v'"
    insert, library = f"insert into v values ({ORIGIN})", f"{SERVER.folder}/other.so"
    c = restart(RUSTDB_SPATIAL_PLUGIN=library)
    expect(c, "select count(*) from v", "0")
    for query in insert, "select postgis_geos_version()":
        fails(c, query, "58P01", "RUSTDB_SPATIAL_PLUGIN")
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], check=True,
                   input=b'const char *GEOSversion(void) { return "3.99.0"; }')
    c = restart(LD_PRELOAD=library, ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
    expect(c, stale, "made")
    fails(c, insert, "55000", "another version")
    c.query("reindex index concurrently made")
    expect(c, f"{insert}; {stale}")
    c = restart()
    expect(c, stale, "made")
    expect(c, f"reindex index made; {insert}; {stale}")


def shards_know_own_systems() -> None:
    with Shards(PROGRAM, groups=2) as server:
        c = server.connect()
        c.query("create extension postgis; create table t (id int, g geometry) with (distributed_by = 'id');"
                " create index on t (ST_Transform(g, 990000))")
        c.query(add_system(990000, 5))
        c.query(f"insert into t select i, {ORIGIN} from generate_series(1, 100) i")
        expect(c, "select sum(ST_X(ST_Transform(g, 990000))) from t", "500")


def it_is_found_after_root_has_changed_its_user() -> None:
    with tempfile.TemporaryDirectory() as closed:
        os.mkdir(f"{closed}/build")
        for name in "rustdb-spatial.so", "rustdb-geos":
            shutil.copy(pathlib.Path(PROGRAM).with_name(name), f"{closed}/build")
        user = subprocess.check_output([ROOT / "tools/user_for_root.sh", closed], text=True).strip()
        with Server(shutil.copy(PROGRAM, f"{closed}/build"), *(["--run-as", user] if os.getuid() == 0 else [])) as s:
            assert "CAPI" in one(s.connect(), "create extension postgis; select postgis_geos_version()")
            expect(s.connect(), f"select ST_NPoints(ST_Buffer({ORIGIN}, 1, 1000))", "4001")
            assert "rustdb-geos" not in s.log()


with Server(PROGRAM) as SERVER:
    SERVER.connect().query("create extension postgis")
    tap.run(the_plugin_loads_on_first_use, limits_reach_into_geos, bad_values_are_refused,
            proj_opens_no_file_and_no_connection, own_systems_work_wherever_keys_are_made, only_own_rows_are_dumped,
            another_geos_makes_indexes_stale, shards_know_own_systems, it_is_found_after_root_has_changed_its_user)
