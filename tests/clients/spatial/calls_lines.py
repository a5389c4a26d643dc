"""Templates for calls.py: linear referencing, splitting, noding, hulls and clusters."""
import calls
from calls import geometries

DIMS = ("", "Z", "M", "ZM")
LINES = ("LINESTRING", "MULTILINESTRING")


def grid_vertices(rng, n):
    return ",".join(f"{rng.randint(0, 4)} {rng.randint(0, 4)}" for _ in range(n))


def staircase(rng):
    """A line that does not meet itself."""
    vertices = [(0, 0)]
    for i in range(rng.randint(1, 5)):
        step = rng.randint(1, 2)
        vertices.append((vertices[-1][0] + step * (i % 2), vertices[-1][1] + step * (1 - i % 2)))
    return f"'LINESTRING M({','.join(f'{x} {y} {rng.randint(0, 9)}' for x, y in vertices)})'::geometry"


def heaps(rng):
    """Four heaps of points that lie far apart, so that all ways to begin give the same clusters."""
    points = [f"ST_MakePointM({x + rng.random():.3f}, {y + rng.random():.3f}, {rng.randint(1, 3)})"
              for x, y in ((0, 0), (90, 5), (10, 70), (-60, 40)) for _ in range(rng.randint(1, 4))]
    rng.shuffle(points)
    return f"unnest(array[{', '.join(points)}, null, 'POINT EMPTY'])"


GENERATORS = {
    "any_line": geometries(LINES, DIMS, srid=4326),
    "one_line": geometries(["LINESTRING"], DIMS, srid=4326),
    "solid": geometries(dims=("Z", "ZM"), srid=4326),
    "full_point": geometries(["POINT"], DIMS, empties=0, srid=4326),
    "flat_lines": geometries(LINES, empties=0),
    "measured": geometries(dims=("M", "ZM"), empties=0, srid=4326),
    "measured_line": geometries(LINES, ("M", "ZM"), empties=0),
    "grid_line": lambda rng: f"'LINESTRING({grid_vertices(rng, rng.randint(2, 5))})'::geometry",
    "grid_point": lambda rng: f"'POINT({grid_vertices(rng, 1)})'::geometry",
    "grid_points": lambda rng: f"'MULTIPOINT({grid_vertices(rng, rng.randint(1, 12))})'::geometry",
    "scattered": lambda rng: f"unnest(array[{', '.join(calls.GENERATORS['plain'](rng) for _ in range(9))}])",
    "staircase": staircase, "heaps": heaps,
    "join": lambda rng: rng.choice(("", "join=bevel", "join=mitre", "mitre_limit=1.5", "quad_segs=2", "side=left")),
}
SHAPES = [
    *(f"ST_{name}({{any}})" for name in ("Normalize", "ForceCollection")),
    "ST_RemovePoint({any_line}, {int})", "ST_SimplifyVW({any}, 9 * {real})", "ST_AddMeasure({any_line}, {real}, {int})",
    # PostGIS can give a vertex twice, because it rounds differently on its two edges. So those lie on a grid.
    "ST_LocateAlong({measured}, {real})", "ST_LocateAlong({measured_line}, {real}, {real})",
    "ST_LocateAlong({staircase}, {int})", "ST_LocateBetween({staircase}, {int}, {int})",
    "ST_LocateBetween({measured}, {real}, {real})", "ST_LocateBetween({measured}, {int}, 6)",
    "(select ST_Collect(geom) from ST_Dump(ST_LocateBetween({measured_line}, {real}, {real}, {fraction}))"
    " where not ST_IsEmpty(geom))",
    "ST_OffsetCurve({flat_lines}, {real} / 5, '{join} {join}')", "ST_OffsetCurve({geom}, {int})",
    "ST_OffsetCurve({one_line}, {real})",
    "ST_Node({any_line})", "ST_Node(ST_Collect({grid_line}, {grid_line}))",
    "ST_Polygonize(array[ST_Node(ST_Collect({line}, {line})), null])", "ST_Polygonize(array[{solid}, {solid}])",
    "(select ST_Polygonize(geom) from ST_Dump(ST_Node({flat_lines})))",
    "ST_Snap({geom}, {geom}, {size})", "ST_Snap({solid}, {solid}, {size})", "ST_ConcaveHull({any_line}, {fraction})",
    "ST_Normalize(ST_ConcaveHull({any}, {fraction}, {bool}))",
    "ST_Split({geom}, {geom})", "ST_Split({solid}, {solid})",
    "ST_Split({polygon}, {flat_lines})", "ST_Split({flat_lines}, {plain})",
    "ST_Split({grid_line}, {grid_line})", "ST_Split({grid_line}, {grid_point})", "ST_Split({staircase}, {grid_points})",
]
TEMPLATES = [
    *(f"select row(ST_SRID(s), ST_AsText(s)) from (select {shape} s) t" for shape in SHAPES),
    "ST_LineCrossingDirection({grid_line}, {grid_line})", "ST_LineCrossingDirection({line}, {line})",
    "ST_LineCrossingDirection({plain}, {plain})",
    "select row(ST_XMin(b), ST_YMax(b), ST_ZMin(b), ST_ZMax(b)) from ST_3DMakeBox({full_point}, {full_point}) b",
    "array(select ST_ClusterKMeans(g, 4) over () from {heaps} g)",
    "array(select ST_ClusterKMeans(g, {int}) over () from {scattered} g)",
    "select count(distinct k) from (select ST_ClusterKMeans(g, 1, 5) over () k from {heaps} g) t",
]
