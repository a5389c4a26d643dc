#!/usr/bin/python3
"""Real spatial programs give the same results on RustDB as on PostGIS.

    tests/clients/spatial/programs.py PROGRAM FOLDER

FOLDER keeps Django's source. The data are Natural Earth's countries and cities (public domain) and New York's boroughs
(NYC Department of City Planning), as geopandas ships them.
"""
import functools
import os
import pathlib
import re
import subprocess
import sys
import tempfile

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(TESTS / "clients"))
import oracle  # noqa: E402 (it runs this program anew)
import geoalchemy2  # noqa: E402
import geopandas  # noqa: E402
import sqlalchemy.orm  # noqa: E402
import tap  # noqa: E402
from answers import wait_until  # noqa: E402
from installs import upstream_source  # noqa: E402
from moves import Move, dump, ours  # noqa: E402

FOLDER = pathlib.Path(sys.argv[2]).resolve()
COUNTRIES, CITIES, BOROUGHS = map(geopandas.datasets.get_path, ("naturalearth_lowres", "naturalearth_cities", "nybb"))
DJANGO_SUITES = ("distapp", "geo3d", "geoapp", "geogapp", "relatedapp", "layermap", "inspectapp", "test_spatialrefsys",
                 "gis_migrations.test_operations")
DJANGO_SETTINGS = """
import sys
sys.modules["psycopg"] = None  # Debian 12's is too old for this Django, which then takes psycopg2.
from test_sqlite import *
from django.contrib.gis.db.backends.postgis.features import DatabaseFeatures
DatabaseFeatures.supports_raster = False
DATABASES = {name: {"ENGINE": "django.contrib.gis.db.backends.postgis", "NAME": name} for name in ("default", "other")}
"""


class Database:
    def __init__(self, host, port, name, folder):
        self.name, self.folder = name, pathlib.Path(folder)
        self.ogr = f"PG:host={host} port={port} user=postgres dbname={name}"
        self.url = f"postgresql://postgres@/{name}?host={host}&port={port}"
        self.env = os.environ | {"PGHOST": host, "PGPORT": str(port), "PGDATABASE": name}

    def run(self, *command, **more):
        done = subprocess.run(command, env=self.env, cwd=self.folder, capture_output=True, text=True, **more)
        assert done.returncode == 0 and "ERROR" not in done.stderr, (command, done.stderr[-3000:])
        return done.stdout

    def sql(self, text):
        return self.run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", input=text)


def on_both(judge):
    """The judge yields what it sees."""
    @functools.wraps(judge)
    def compare():
        seen = []
        for host, port in (oracle.HOST, oracle.PORT), ("127.0.0.1", ours.port):
            with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
                db = Database(host, port, judge.__name__, folder)
                db.run("createdb", db.name)
                db.sql("create extension postgis")
                seen.append([line for text in judge(db) for line in str(text).splitlines()])
        different = [(a[:300], b[:300]) for a, b in zip(*seen) if a != b]
        assert seen[0] and seen[0] == seen[1], (len(seen[0]), len(seen[1]), different[:5])
        print(f"# {len(seen[0])} lines are equal")
    return compare


@on_both
def geodjango(db):
    source = upstream_source(FOLDER / "django-4", "python-django", "trixie")
    (db.folder / "spatial.py").write_text(DJANGO_SETTINGS, encoding="utf-8")
    done = subprocess.run([sys.executable, "runtests.py", "--settings=spatial", "--parallel=1", "--noinput",
                           *(f"gis_tests.{name}" for name in DJANGO_SUITES)], cwd=source / "tests", text=True,
                          env=db.env | {"PYTHONPATH": f"{db.folder}:{source}"}, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    counts = re.search(r"^Ran (\d{3,}) tests.*\s+(OK.*)", done.stderr, re.MULTILINE).groups()
    print("# %s tests: %s" % counts)
    yield counts


@on_both
def gdal(db):
    for file, name, *options in ((COUNTRIES, "country", "-nlt", "PROMOTE_TO_MULTI", "-lco", "PRECISION=NO"),
                                 (CITIES, "city", "-lco", "GEOM_TYPE=geography", "--config", "PG_USE_COPY", "NO"),
                                 (CITIES, "own", "-t_srs", "+proj=eqc +lon_0=11 +datum=WGS84", "-dim", "XYZ")):
        for mode in "-update", "-overwrite", "-append":
            db.run("ogr2ogr", mode, db.ogr, file, "-nln", name, *options)
        yield re.findall(r"^(?:Geometry|Feature|Extent|\w+: ).*", db.run("ogrinfo", "-so", db.ogr, name), re.M)[1:]
        found = db.run("ogr2ogr", "-f", "GeoJSONSeq", "/vsistdout/", db.ogr, name, "-spat", "-10", "35", "30", "60",
                       "-spat_srs", "OGC:CRS84", "-t_srs", "OGC:CRS84",
                       "-clipdst", "-10", "38", "30", "60")  # Boxes of geographies differ.
        assert "Paris" in found or "France" in found
        yield from sorted(found.splitlines())
    yield sorted(re.findall(r"^\d+: (.*)", db.run("ogrinfo", db.ogr), re.M))
    yield db.run("ogrinfo", "-q", db.ogr, "-sql", "select ST_Envelope(wkb_geometry) from country order by ogc_fid")


def load_shapefiles(db):
    db.sql(db.run("shp2pgsql", "-W", "LATIN1", "-s", "4326", "-I", "-D", COUNTRIES, "country"))
    db.sql(db.run("shp2pgsql", "-W", "LATIN1", "-G", "-I", CITIES, "city"))
    for mode in "-c", "-d":
        db.sql(db.run("shp2pgsql", "-W", "LATIN1", mode, "-s", "4326:3857", "-I", CITIES, "pin"))


@on_both
def shapefiles(db):
    load_shapefiles(db)
    for name in "country", "city", "pin":
        db.run("pgsql2shp", "-f", name, db.name, name)
        yield (db.folder / f"{name}.shp").read_bytes().hex("\n", 64)
    yield db.sql("""
        select c.name, p.name from country c join city p on ST_Contains(c.geom, p.geog::geometry) order by 1, 2;
        select a.name, b.name from country a join country b on ST_Touches(a.geom, b.geom) order by 1, 2;
        select a.name, b.name, round(ST_Distance(a.geog, b.geog)) from city a,
            lateral (select * from city order by geog <-> a.geog limit 3) b order by 1, 2;
        select c.name, p.name from country c join city p on ST_DWithin(c.geom::geography, p.geog, 2e5) order by 1, 2;
        select continent, round(ST_Area(ST_Union(ST_MakeValid(geom)))), round(sum(ST_Area(geom::geography)) / 1e9)
            from country group by 1 order by 1""")


@on_both
def osm2pgsql(db):
    def tagged(kind, number, content="", **tags):
        return f'<{kind} id="{number}" version="1" {content}' + "".join(
            f'<tag k="{k}" v="{v}"/>' for k, v in tags.items()) + f"</{kind}>"

    def node(n, shift=0):
        place = f'lon="{8 + n % 30 / 1000 + shift}" lat="{50 + n // 30 / 1000}">'
        return tagged("node", n, place, **({"amenity": "cafe", "name": f"Café {n}"} if n % 7 == 0 else {}))

    def way(n, steps, **tags):
        return tagged("way", n, ">" + "".join(f'<nd ref="{n + step}"/>' for step in steps), **tags)

    ways = [way(n, (0, 1, 31, 30, 0), building="yes") if n % 2 else way(n, (0, 31, 61), highway="primary")
            for n in range(1, 800)]
    files = {"a.osm": f'<osm version="0.6">{"".join([*map(node, range(1, 900)), *ways])}</osm>',
             "b.osc": f'<osmChange version="0.6"><modify>{node(70, 0.003)}</modify></osmChange>'}
    db.sql("create extension hstore")
    for (name, text), mode in zip(files.items(), ("--create", "--append")):
        (db.folder / name).write_text(text, encoding="utf-8")
        db.run("osm2pgsql", mode, "--slim", "--hstore", "--cache=10", "-d", db.url, name)
        for table in "point", "line", "roads", "polygon":
            yield db.sql(f"table planet_osm_{table} order by osm_id")


@on_both
def geoalchemy(db):
    class Lake(sqlalchemy.orm.declarative_base()):
        __tablename__ = "lake"
        id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
        shore = sqlalchemy.Column(geoalchemy2.Geometry("POLYGON", 4326))
        pier = sqlalchemy.Column(geoalchemy2.Geography("POINT"))

    engine = sqlalchemy.create_engine(db.url)
    Lake.metadata.create_all(engine)
    with sqlalchemy.orm.Session(engine) as session:
        session.add_all(Lake(shore=f"SRID=4326;POLYGON(({n} 0,{n + 2} 0,{n} 2,{n} 0))", pier=f"POINT({n} 1)")
                        for n in range(20))
        fifth = session.get(Lake, 5)
        for test in (Lake.shore.ST_Contains("SRID=4326;POINT(4.1 0.5)"), Lake.shore.intersects(fifth.shore),
                     Lake.pier.ST_DWithin(fifth.pier, 250000), Lake.shore.ST_Buffer(1).ST_Intersects(fifth.shore)):
            for row in session.query(Lake.shore, Lake.pier, Lake.shore.ST_AsGeoJSON()).filter(test).order_by(Lake.id):
                yield from row
    yield [column.type for column in sqlalchemy.Table("lake", sqlalchemy.MetaData(), autoload_with=engine).columns]
    Lake.metadata.drop_all(engine)


@on_both
def geopandas_frames(db):
    engine, frame = sqlalchemy.create_engine(db.url), geopandas.read_file(BOROUGHS)
    for mode in "fail", "replace", "append":
        frame.to_postgis("borough", engine, if_exists=mode)
    for value in "geometry", "ST_Transform(ST_Simplify(geometry, 100), 4326)":
        back = geopandas.read_postgis(f'select "BoroName", {value} as geom from borough order by 1', engine)
        yield back.crs
        yield back.to_wkt(rounding_precision=9).to_csv().replace(",", "\n")


def a_database_moves_in_and_back():
    x = Move("create extension postgis_topology cascade; create extension postgis_tiger_geocoder cascade")
    load_shapefiles(Database(oracle.HOST, oracle.PORT, x.name, "/"))
    x.there.query("""
        insert into spatial_ref_sys (srid, proj4text) values (990000, '+proj=eqc +lon_0=11 +datum=WGS84');
        create index on pin using gist (ST_Transform(geom, 990000));
        alter table country add centre geometry(Point, 4326) generated always as (ST_Centroid(geom)) stored;
        create view near as select name, ST_AsGeoJSON(geog) from city where ST_DWithin(geog, 'POINT(9 50)', 1e6)""")
    before = dump(x.source, "--schema-only", "--no-comments")
    x.run("check")
    x.run("start")
    x.there.query("update country set geom = ST_Translate(geom, 1, 1) where gid < 9")
    x.run("verify")
    x.run("finish", "--way-back")
    after = dump(x.target, "--schema-only", "--no-comments", "--no-publications", "--exclude-schema=rustdb_migrate")
    assert not (different := [line for line in set(before) ^ set(after) if not line.startswith("--")]), different
    x.here().query("update city set geog = ST_Project(geog, 1000, 1); update country set geom = ST_Reverse(geom)")
    layers = "geometry_columns where f_table_schema = 'public'"  # The geocoder's tables have no columns in RustDB.
    for table in "country", "city", "pin", "near", layers, "spatial_ref_sys where srid = 990000":
        columns = "f_table_name, srid, type" if table == layers else "*"
        wait_until(lambda: x.is_equal(f"select {columns} from {table}"), table)


with ours:
    tap.run(geodjango, gdal, shapefiles, osm2pgsql, geoalchemy, geopandas_frames, a_database_moves_in_and_back)
