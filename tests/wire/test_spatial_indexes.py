#!/usr/bin/python3
"""Searches, scans by distance and joins of bounding boxes give the rows that a test of all pairs gives.

    tests/wire/test_spatial_indexes.py PROGRAM [SEED]
"""
import fractions
import math
import random
import re
import sys

import server
import tap

INDEX = "set local enable_seqscan = off"
SCAN = "set local enable_indexscan = off; set local enable_bitmapscan = off"
SERIALIZABLE = "set transaction isolation level serializable"
TREE = "Changes to R-Tree Search"
ROWS, QUERIES = 400, 16
PLANE = ((0, 0), (0.1, 51.3), (-2e7, 2 ** 24))
GLOBE = ((0, 0), (180, 10), (-179.9, 10), (30, 89.5), (-150, 89.9), (180, -89))
ODD = ["null", "'POINT EMPTY'", "'POLYGON EMPTY'", "ST_Point('NaN', 1)"]
EXTREME = ["ST_Point('inf', 0)", "ST_Point(1e300, -1e300)", "ST_Point(1e-300, 0)", "ST_Point(0.1 + 1e-12, 51.3)",
           "ST_MakeEnvelope('-inf', -1, 'inf', 1e39)", "'POINT(0 0 1)'", "'POINT(0 0 2 3)'"]
POLAR = ["'POINT(10 90)'", "'POINT(-100 90)'", "'POINT(180 10)'", "'POINT(-180 10)'", "'LINESTRING(30 80,-150 80)'",
         "'POLYGON((0 -80,120 -80,-120 -80,0 -80))'", "'LINESTRING(100 2,-100 2)'", "'MULTIPOINT(0 0,180 10)'"]
rng = random.Random(int(sys.argv[2]) if len(sys.argv) > 2 else 1)


def rows_of(sql, settings=""):
    try:
        return c.query(f"begin; {settings}; {sql}")[-1].rows
    finally:
        c.query("rollback")


def plan_of(sql, settings, options="costs off"):
    return "\n".join(row[0].decode() for row in rows_of(f"explain ({options}) {sql}", settings))


def set_of(sql, settings):
    """The rows as one text, which the client reads faster."""
    return sorted((rows_of(f"select string_agg(r::text, ' ') from ({sql}) r", settings)[0][0] or b"").split())


def corners(places):
    """A triangle of any size, on a grid so that shapes touch."""
    step = rng.choice((1e-5, 0.01, 0.1, 0.1, 1, 5))
    x, y = (at + step * rng.randint(-4, 4) for at in rng.choice(places))
    if places is GLOBE:
        y = max(-90, min(90 - 2 * step, y))
    return [(x, y), (x + step * rng.randint(1, 4), y + step), (x, y + 2 * step)]


def shape(places):
    p, q, r = (f"{x!r} {y!r}" for x, y in corners(places))
    return rng.choice((f"'POINT({p})'", f"'POINT({r})'", f"'LINESTRING({p},{q})'", f"'POLYGON(({p},{q},{r},{p}))'"))


def fill(table, values):
    rows = (f"({i}, {v}, {rng.choice((0, 0.001, 0.1, 0.1, 2, 100, 'null'))})" for i, v in enumerate(values))
    c.query(f"insert into {table} values {','.join(rows)}")


def load(kind, draw, odd, method="gist (g)"):
    """Half of the entries of t's index come from its build. Some of the queries q are values of t."""
    values = odd + [draw() for _ in range(ROWS)]
    c.query(f"drop table if exists t, q; create table t (id int, g {kind}, d float8); create table q (like t)")
    fill("t", values)
    fill("q", values[:len(odd) + QUERIES // 2] + [draw() for _ in range(QUERIES // 2)])
    c.query(f"create index on t using {method}; with gone as (delete from t where id % 2 = 0 returning *) "
            "insert into t select * from gone")


def check(condition, joins=True, searches=True, settings=""):
    pairs = f"select q.id, t.id from q, lateral (select id from t where {condition} offset 0) t"
    assert "Index" not in plan_of(pairs, SCAN)
    expected = set_of(pairs, SCAN)
    assert expected, condition
    if searches:
        assert "Bitmap Index Scan" in plan_of(pairs, INDEX), condition
        found = set_of(pairs, f"{settings}; {INDEX}")
        assert found == expected, (condition, set(found) ^ set(expected))
    for sides in ("q left join t", "t left join q") if joins else ():
        join = f"select q.id, t.id from {sides} on {condition}"
        assert TREE in plan_of(join, SCAN, "analyze"), join
        found = [row for row in set_of(join, f"{settings}; {SCAN}") if b"(," not in row and b",)" not in row]
        assert found == expected, (join, set(found) ^ set(expected))


def check_nearest(distance):
    for rest in ("order by 1 limit 7", "where t.id % 9 = 0 order by 1 limit 70"):
        sql = f"select q.id, t.* from q, lateral (select {distance} from t {rest}) t"
        assert "Order By" in plan_of(sql, INDEX), plan_of(sql, INDEX)
        assert set_of(sql, INDEX) == set_of(sql, SCAN), sql


def operators_of_geometry():
    load("geometry", lambda: shape(PLANE), ODD + EXTREME)
    for operator in ("&&", "~", "@", "~=", "&&&"):
        check(f"t.g {operator} q.g")
        check(f"q.g {operator} t.g", joins=False, settings=SERIALIZABLE)
    c.query("delete from t where id > 100")
    for operator in ("<<", ">>", "<<|", "|>>"):
        check(f"q.g {operator} t.g", joins=False)
    for operator in ("<<", ">>", "<<|", "|>>", "&<", "&>", "&<|", "|&>"):
        check(f"t.g {operator} q.g", joins=False)


def functions_of_geometry():
    load("geometry", lambda: shape(PLANE), ODD + EXTREME[:4], "spgist (g)")
    for name in "Intersects Contains ContainsProperly Within Covers CoveredBy Touches Crosses Overlaps Equals".split():
        check(f"ST_{name}(t.g, q.g)")
        check(f"ST_{name}(q.g, t.g)", joins=False)
    check("ST_DWithin(t.g, q.g, 0.1)")
    check("ST_DWithin(q.g, t.g, q.d)", settings="set local work_mem = '64kB'")
    check("ST_DWithin(q.g, t.g, t.d)", searches=False)
    check("ST_DWithin(q.g, t.g, 'inf') and t.id < 30")
    check_nearest("t.g <-> q.g")
    check_nearest("q.g <#> t.g")


def geography_at_the_poles_and_the_antimeridian():
    load("geography", lambda: shape(GLOBE), ODD + POLAR)
    for condition in ("t.g && q.g", "ST_Intersects(t.g, q.g)", "ST_Covers(t.g, q.g)", "ST_CoveredBy(t.g, q.g)",
                      "ST_DWithin(t.g, q.g, 11058)", "ST_DWithin(q.g, t.g, q.d * 111200, false)"):
        check(condition)
    check("q.g && t.g", joins=False, settings=SERIALIZABLE)
    check_nearest("t.g <-> q.g")


def built_in_shapes():
    for kind, odd in (("box", "'(NaN,0),(1,1)'"), ("polygon", "'(0,0),(1,1),(NaN,0)'"), ("circle", "'(0,0),NaN'")):
        load(kind, lambda kind=kind: f"polygon '{str(corners(PLANE))[1:-1]}'::{kind}", ["null", odd])
        for condition in ("t.g && q.g", "t.g <@ q.g", "t.g @> point(q.g)"):
            check(condition)
        check_nearest("t.g <-> point(q.g)")


def partitions_updates_and_frozen_rows():
    load("geometry", lambda: shape(PLANE), ODD)
    c.query("""drop table t; create table t (like q) partition by hash (id); create index on t using gist (g);
        create table t0 partition of t for values with (modulus 2, remainder 0);
        create table t1 partition of t for values with (modulus 2, remainder 1)""")
    fill("t", ODD + [shape(PLANE) for _ in range(3 * ROWS)])
    for change in ("vacuum (freeze, analyze) t", "update t set g = ST_Expand(g, 0.1), id = -id where id % 7 = 5"):
        c.query(change)
        check("ST_Intersects(t.g, q.g)", settings="set local work_mem = '64kB'")
        check_nearest("t.g <-> q.g")
    for test in ("exists", "not exists"):
        sql = f"select id from t where {test} (select from q where t.g && q.g {{}}) order by 1"
        assert TREE in plan_of(sql.format(""), "", "analyze")
        assert rows_of(sql.format("")) == rows_of(sql.format("is true"))


def plans_follow_the_sizes():
    c.query("""create table grid as select i id, ST_Point(i % 150, i / 150) g from generate_series(0, 22499) i;
        create index on grid using gist (g); analyze grid;
        prepare near as select count(*) from grid where ST_DWithin(g, $1::geometry, $2)""")
    window = "select * from grid where ST_Intersects(g, ST_MakeEnvelope(0, 0, {0}, {0}))"
    assert "Bitmap" in plan_of(window.format(3), "") and "Seq Scan" in plan_of(window.format(140), "")
    generic = plan_of("execute near ('POINT(64 64)', 1)", "set local plan_cache_mode = force_generic_plan", "analyze")
    assert re.search(r"Bitmap Index Scan.*rows=9 loops", generic), generic
    join = "select count(*) from grid a join grid b on ST_DWithin(a.g, b.g, 0.5)"
    assert TREE in plan_of(join, "", "analyze") and "Bitmap" in plan_of(f"{join} where a.id = 7", "")
    c.query("create table discs as select ST_Buffer(g, 1) g from grid where id < 2000; analyze discs")
    # The inner side comes last. Each point would read the discs from a file.
    plan = plan_of("select count(*) from discs d join grid p on ST_Contains(d.g, p.g)", "set local work_mem = '512kB'")
    assert plan.index("on discs") < plan.index("on grid"), plan


def points_in_areas_are_exact():
    """GEOS answers for a multipoint. The area has enough edges to be prepared."""
    def ring(x, radius):
        vertices = [f"{x + round(r * math.cos(i * math.pi / 24))} {round(r * math.sin(i * math.pi / 24))}"
                    for i, r in enumerate([radius, radius + 3] * 24)]
        return f"({','.join(vertices + vertices[:1])})"

    area = f"'MULTIPOLYGON(({ring(0, 40)},{ring(0, 30)}),({ring(0, 20)}),({ring(70, 20)}))'::geometry"
    for name in ("Contains", "Intersects"):
        assert rows_of(f"""select bool_and(ST_{name}({area}, p) = ST_{name}({area}, ST_Multi(p)))
            from generate_series(-45, 95) x, generate_series(-45, 45, 5) y, ST_Point(x, y) p""")[0][0] == b"t"
    a, b = (0.1, 0.3), (12.1, 36.3)
    for x in (rng.uniform(1, 12) for _ in range(40)):
        ax, ay, bx, by, px, py = map(fractions.Fraction, (*a, *b, x, 3 * x))
        covers = rows_of(f"select ST_Covers('POLYGON((0.1 0.3,12.1 36.3,0 40,0.1 0.3))', ST_Point({x}, {3 * x}))")
        assert (covers[0][0] == b"t") == ((bx - ax) * (py - ay) >= (by - ay) * (px - ax)), x


def star(vertices, radius):
    """A polygon with integer vertices. `radius` is an expression of the vertex's number k."""
    return f"""(select ST_MakePolygon(ST_MakeLine(ST_Point(round(r * cos(a)), round(r * sin(a))) order by n))
        from generate_series(0, {vertices}) n, mod(n, {vertices}) k, float8mul(2 * pi() / {vertices}, k) a,
        float8pl(0, {radius}) r)"""


def repeated_operands_give_the_same_answers():
    """ST_Relate keeps nothing between rows, so it is the reference."""
    c.query(f"""create table large (id int, g geometry);
        insert into large select 1,
            ST_Collect(ST_Difference({star(90, "40 + k % 2 * 4")}, {star(20, 25)}), {star(8, 6)});
        insert into large select 2, ST_Boundary(g) from large;
        insert into large select 3, ST_Collect(p.geom) from large, ST_DumpPoints(g) p where id = 1;
        create table small as select g from generate_series(-48, 48, 6) x, generate_series(-2, 46, 6) y,
            ST_Point(x, y) p,
            unnest(array[p, ST_Expand(p, 2), ST_Expand(p, 9), ST_MakeLine(p, ST_Point(x + 5, y + 2)),
                         ST_Collect(p, ST_Point(x + 4, y))]) g""")
    size = "ST_Dimension({}.g)"
    left, right = size.format("l"), size.format("s")
    meanings = {
        "ST_Intersects(s.g, l.g)": "m !~ '^FF.FF'", "ST_Within(s.g, l.g)": "m ~ '^[^F].....FF'",
        "ST_Covers(l.g, s.g)": "m !~ '^FF.FF' and m ~ 'FF.$'", "ST_ContainsProperly(l.g, s.g)": "m ~ '^[^F]..FF.FF'",
        "ST_Touches(s.g, l.g)": "m ~ '^F' and m !~ '^FF.FF'", "ST_DWithin(s.g, l.g, 0)": "m !~ '^FF.FF'",
        "ST_Overlaps(l.g, s.g)": f"{left} = {right} and m ~ ('^' || {left} || '.[^F]...[^F]')",
        "ST_Crosses(s.g, l.g)": f"""m ~ case when {left} > {right} then '^[^F].....[^F]' when {left} < {right}
            then '^[^F].[^F]' when {left} = 1 then '^0' else '^$' end"""}
    c.query("create table pairs as select l.id, s.g, ST_Relate(l.g, s.g) m from large l, small s")
    for call, meaning in meanings.items():
        assert rows_of(f"""select bool_and({call} = ({meaning})), bool_or({call})
            from pairs s join large l using (id)""") == [[b"t", b"t"]], call


def similar_operands_are_told_apart():
    """The polygons have one length and one box, and differ in a notch. Point i is in all of them but polygon i."""
    c.query(f"""create table notched as select i, {star(720, "case k when 20 + 8 * i then 50000 else 100000 end")} g,
            ST_Point(70000 * cos(radians(10 + 4 * i)), 70000 * sin(radians(10 + 4 * i))) p from generate_series(1, 5) i;
        create function misses(a geometry, b geometry) returns bool language plpgsql as
            'begin return not ST_Intersects(a, b); end'""")
    for test in ("not ST_Intersects({}, {})", "not ST_Covers({}, ST_Expand({}, 1))", "not ST_DWithin({}, {}, 1)",
                 "misses({}, {})"):
        for area in "a.g", "ST_Translate(a.g, 0 * n, 0)", "(select g from notched where i = a.i)":
            for order in "n, i", "i, n":
                assert rows_of(f"""select
                    bool_and((select array_agg(b.i) from notched b where {test.format(area, "b.p")}) = array[a.i]),
                    bool_and({test.format(area, "a.p")})
                    from (select * from notched, generate_series(1, 6) n order by {order}) a""") == [[b"t", b"t"]], area
    c.query("""set plan_cache_mode = force_generic_plan; prepare missed as select count(*), min(b.i) from notched b,
        generate_series(1, 4) where not ST_Covers((select ST_Reverse(g) from notched where i = $1), b.p)""")
    for i in 1, 2, 3, 2, 1:
        assert rows_of(f"execute missed ({i})") == [[b"4", b"%d" % i]]


def alternating_operands_are_read_once():
    """Together the polygons are larger than the cache of long values is at first, and than work_mem."""
    c.query(f"""create table wide as select i, ST_Translate({star(60000, 1e6)}, i, 0) g from generate_series(0, 7) i;
        create table dots as select i % 8 i, ST_Point(i, i) g from generate_series(1, 1600) i; analyze wide, dots""")

    def pages(sql):
        plan = plan_of(sql, "set local work_mem = '1MB'", "analyze, buffers")
        assert "temp" not in plan, plan
        return sum(map(int, re.findall(r"\d+", re.search(r"Buffers: .*", plan)[0])))

    once = pages("select sum(ST_NPoints(g)) from wide")
    for join in "join wide w on w.i = d.i and", "left join wide w on":
        assert pages(f"select count(*) from dots d {join} ST_Within(d.g, w.g)") < 5 * once, join


with server.Server(sys.argv[1]) as s:
    c = s.connect()
    c.query("create extension postgis")
    tap.run(operators_of_geometry, functions_of_geometry, geography_at_the_poles_and_the_antimeridian, built_in_shapes,
            partitions_updates_and_frozen_rows, plans_follow_the_sizes, points_in_areas_are_exact,
            repeated_operands_give_the_same_answers, similar_operands_are_told_apart,
            alternating_operands_are_read_once)
