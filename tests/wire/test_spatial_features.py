"""Geometries meet the other features: frozen rows, partitions, dumps, feeds, policies, followers and shards.

    tests/wire/test_spatial_features.py PROGRAM
"""
import json
import subprocess
import sys

import subscribers
import tap
from answers import expect, fails, one, rows, wait_until
from cluster import Cluster
from server import Server
from shards import Shards

PROGRAM = sys.argv[1]
EXTENSION = "create schema gis; create extension postgis schema gis; set search_path = public, gis"
TABLE = "create table place (id int primary key, g geometry(Geometry, 4326), at geography(Point))"
FILL = """
    create index on place using gist (g); create index on place using gist (at);
    create index on place using gist (ST_Transform(g, 3857));
    insert into place select n, case when n % 500 = 0 then ST_Buffer(p, 2, 900) when n % 9 = 0 then 'POLYGON EMPTY'
        when n % 5 = 0 then ST_Expand(p, 0.5) when n % 7 > 0 then p end, p
    from generate_series(1, 2000) n, ST_Point(n % 47 * 0.7, n / 47 * 0.9, 4326) p"""
QUERIES = (
    "select md5(string_agg(p::text, '' order by id)), count(distinct g), ST_Extent(g) from place p",
    "select id from place where ST_Intersects(g, ST_MakeEnvelope(19, 7, 23, 10, 4326)) order by 1",
    "select id from place where ST_DWithin(at, 'POINT(9 9)', 2e5) order by 1",
    "select id from place order by at <-> 'POINT(9.01 9.03)' limit 5",
    "select count(*) from place a join place b on ST_Contains(a.g, b.g) where a.id < 600",
    "select ST_AsText(ST_Polygonize(ST_Node(ST_Boundary(g)) order by id)) from place where id in (5, 10, 20)",
    """select ST_AsMVT(t, 'places', 4096, 'tile', 'id' order by id) from (
        select id, ST_AsMVTGeom(ST_Transform(g, 3857), ST_TileEnvelope(5, 17, 15)) tile from place
        where ST_Transform(g, 3857) && ST_TileEnvelope(5, 17, 15)) t""",
)


def answers(c):
    c.query("set search_path = public, gis")
    return [rows(c, query) for query in QUERIES]


def filled(c, table=TABLE):
    for sql in EXTENSION, table, FILL:
        c.query(sql)
    return c


def new_database(name):
    plain.query(f"create database {name}")
    return server.connect(database=name)


def frozen_partitions_and_their_dump():
    c = filled(new_database("parted"), f"""{TABLE} partition by range (id);
        create table low partition of place for values from (0) to (900);
        create table high partition of place default""")
    c.query("vacuum freeze analyze place")
    assert answers(c) == expected
    copy, address = new_database("restored"), f"host=127.0.0.1 port={server.port} user=postgres dbname="
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", address + "restored"], stdout=subprocess.DEVNULL,
                   input=subprocess.check_output(["pg_dump", address + "parted"]), check=True)
    assert answers(copy) == expected


def feeds_and_projections():
    c = filled(new_database("fed"), f"{TABLE} with (history = '1 hour')")
    c.query("create materialized view east with (incremental) as select id, g from place where ST_XMin(g) > 100")
    with subscribers.changes(server, "http/1.1", "place", database="fed") as feed:
        feed.next()
        xid = one(c, "update place set g = 'POINT(120 0.5)' where id = 500 returning pg_current_xact_id()")
        [change], _ = feed.commit()
    assert change["new"]["g"] == json.loads(one(c, "select to_json(g) from place where id = 500")), change
    wait_until(lambda: rows(c, "select ST_AsText(g) from east") == ["POINT(120 0.5)"], "the projection follows")
    c.query(f"select rustdb_undo('{xid}')")
    assert answers(c) == expected


def policies_and_privileges():
    plain.query("""create role local; grant usage on schema gis to local; create table hidden (g geometry);
        grant select on place to local; alter table place enable row level security;
        create policy near on place using (ST_DWithin(at, 'POINT(9 9)', 2e5))""")
    c = server.connect()
    c.query("set role local")
    expect(c, "select id from place order by 1", *expected[2])
    assert one(c, "select id from place order by at operator(gis.<->) 'POINT(0 0)' limit 1") in expected[2]
    expect(c, "select f_table_name, gis.find_srid('', 'place', 'g') from gis.geometry_columns", "place|4326")
    fails(c, "select gis.AddGeometryColumn('place', 'h', 4326, 'POINT', 2)", "42501")


def limits_and_refusals():
    for value, sqlstate in (("repeat('GEOMETRYCOLLECTION(', 99999)", "54000"), ("'0102000000FFFFFFFF'", "22P03"),
                            ("repeat('010700000001000000', 99999)", "54000"), ("'POINT(1, 2)'", "22P02"),
                            ("'CIRCULARSTRING(0 0, 1 1, 2 0)'", "0A000"), ("'010800000000000000'", "0A000"),
                            ("'SRID=1000000;POINT(1 2)'", "22023"), ("'POLYGON((0 0, 1 1))'", "22023")):
        fails(plain, f"select {value}::geometry", sqlstate)
    fails(plain, "select null::geometry(CurvePolygon)", "0A000")
    fails(plain, "select ST_Point(1, 2, 3857)::geography", "22023")
    fails(plain, """with recursive r(g) as (select ST_Point(1, 2) union all select ST_Collect(g, 'POINT(0 0)') from r)
                    select count(g) from r""", "54000")
    assert "<x" not in one(plain, """select ST_AsGML(3, ST_Point(1, 2), 0, 0, '><x', '"><x')""")


def topology_and_geocoder_load_while_unused():
    c = new_database("image")
    c.query("""create schema tiger; create schema topology; create extension postgis; create extension fuzzystrmatch;
        create extension postgis_tiger_geocoder schema tiger; create extension postgis_topology schema topology;
        insert into tiger.geocode_settings (name, setting) values ('debug', 'true');
        select setval('topology.topology_id_seq', 1, false); grant all on tiger.addr, tiger.addr_gid_seq to public;
        grant all on function topology.createtopology(varchar), tiger.pprint_addy(tiger.norm_addy) to public;
        set search_path = public, topology, tiger""")
    for use in ("select CreateTopology('t', 4326)", "select topology.toTopoGeom(ST_Point(1, 2), 't', 1, 0)",
                "insert into topology (name, srid) values ('t', 0)", "insert into layer values (1, 1)",
                "select * from geocode('1 Main St')", "select tiger.normalize_address('1 Main St')",
                "table tiger.state"):
        fails(c, use, "0A000")
    copy, address = new_database("image_restored"), f"host=127.0.0.1 port={server.port} user=postgres dbname="
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", address + "image_restored"], stdout=subprocess.DEVNULL,
                   input=subprocess.check_output(["pg_dump", address + "image"]), check=True)
    expect(copy, "select name from tiger.geocode_settings union all select name from topology.topology", "debug")


def rasters_load_while_unused():
    c = new_database("rasters")
    fails(c, "create extension postgis_raster", "42704")
    c.query("create extension postgis_raster cascade")
    fails(c, "create table heights (tile raster)", "42704")
    fails(c, "select ST_MakeEmptyRaster(1, 1, 0, 0, 1)", "0A000")
    copy, address = new_database("rasters_restored"), f"host=127.0.0.1 port={server.port} user=postgres dbname="
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", address + "rasters_restored"], stdout=subprocess.DEVNULL,
                   input=subprocess.check_output(["pg_dump", address + "rasters"]), check=True)
    expect(copy, "select extversion from pg_extension where extname = 'postgis_raster'", "3.3.2")


def own_functions_displace_those_that_release_0_5_lacked():
    own = """create function gis.st_3dmakebox(gis.geometry, gis.geometry) returns text language sql return 'own box';
             create or replace function gis.dropgeometrytable(varchar, varchar, varchar) returns text
               language sql return 'own drop';
             create aggregate gis.st_polygonize(gis.geometry) (sfunc = gis.st_makeline, stype = gis.geometry)"""
    calls = """select gis.st_3dmakebox('POINT(0 0)'::gis.geometry, 'POINT(1 1)'::gis.geometry),
                      gis.dropgeometrytable('', '', 't'), gis.dropgeometrytable('t')"""
    plain.query("create database own")
    plain.query("create database own_copy")
    c = server.connect(database="own")
    c.query(f"{EXTENSION}; create role guest; grant all on schema gis to guest")
    fails(c, f"set local role guest; {own}", "42723")
    fails(c, "create function gis.st_x(gis.geometry) returns int language sql return 1", "42723")
    fails(c, f"create view box as select gis.st_3dmakebox('POINT(0 0)', 'POINT(1 1)')::text; {own}", "2BP01")
    c.query(f"{own}; alter extension postgis update")
    expect(c, calls, "own box|own drop|public.t dropped.")
    address = ["-h", server.host, "-p", str(server.port), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *address, "--schema-only", "own"], check=True, capture_output=True).stdout
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", *address, "own_copy"], input=dump, check=True,
                   stdout=subprocess.DEVNULL)
    expect(server.connect(database="own_copy"), calls, "own box|own drop|public.t dropped.")


def a_follower_answers():
    with Cluster(PROGRAM) as cluster:
        filled(cluster.leader().connect())
        follower = cluster.followers()[0]
        wait_until(lambda: rows(follower.local(), "select from pg_indexes where indexname ~ '^place_st'"), "replay")
        assert answers(follower.local()) == expected


def shards_answer():
    with Shards(PROGRAM) as shards:
        assert answers(filled(shards.connect(), f"{TABLE} with (distributed_by = 'id')")) == expected


with Server(PROGRAM) as server:
    plain = filled(server.connect())
    expected = answers(plain)
    assert all(expected) and len(expected[-1][0]) > 1000
    tap.run(frozen_partitions_and_their_dump, feeds_and_projections, policies_and_privileges, limits_and_refusals,
            topology_and_geocoder_load_while_unused, rasters_load_while_unused,
            own_functions_displace_those_that_release_0_5_lacked, a_follower_answers, shards_answer)
