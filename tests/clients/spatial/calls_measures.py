"""Templates for calls.py: measures in the plane, in space and on the globe."""
import random

from calls import geometries, wkt


def cap(rng: random.Random) -> str:
    """A polygon around a pole."""
    sign, start = rng.choice((1, -1)), rng.uniform(-180, -120)
    ring = [f"{start + 60 * i:.3f} {sign * rng.uniform(78, 89):.3f}" for i in range(6)][::rng.choice((1, -1))]
    return f"'POLYGON(({','.join(ring + ring[:1])}))'::geography"


GENERATORS = {
    "cap": cap,
    "large": lambda rng: f"'{wkt(rng, ['POLYGON'], centre=rng.region, size=2.9)}'::geography",
    "far": lambda rng: f"'{wkt(rng, centre=(rng.uniform(-180, 180), rng.uniform(-40, 40)), size=20)}'::geography",
    "lines": geometries(["LINESTRING", "MULTILINESTRING"], ("", "Z", "M", "ZM"), srid=4326),
    "wire": geometries(["POINT", "MULTIPOINT", "LINESTRING", "MULTILINESTRING"], ["Z"]),
}
TILTED = "ST_Affine(ST_Force3D({polygon}), 1, 0, 0, 0, 1, 0, {fraction}, {fraction}, 1, 0, 0, {real})"
SHELL = "ST_MakePolygon(ST_ExteriorRing(ST_GeometryN(%s::geometry, 1)))::geography"
BESSEL = """'SPHEROID["Bessel",6377397.155,299.1528128]'"""

TEMPLATES = [
    *(f"ST_{name}({{any}})" for name in "Length Length2D 3DLength Perimeter 3DPerimeter Area".split()),
    "ST_Distance({any}, {any})",
    "ST_Distance(ST_Segmentize({geom}, 0.3), ST_Segmentize({geom}, 0.3))",
    "ST_Distance(ST_AsText({geom}), ST_AsText({geom}))",
    "geometry_distance_centroid({any}, {any})",
    "ST_DWithin({any}, {any}, {real})",
    "ST_3DDistance({wire}, {wire})",
    "ST_3DDistance({wire}, {geom})",
    f"ST_3DDistance({{wire}}, {TILTED})",
    "ST_AsEWKT(ST_ClosestPoint({geom}, {point}))",
    "ST_Length(ST_ShortestLine({any}, {any}))",  # Shapes that meet have several closest points.
    "ST_AsEWKT(ST_ShortestLine({any}, ST_Translate({any}, 60, {real})))",
    "ST_Azimuth({point}, {point})",
    "ST_AsEWKT(ST_LineInterpolatePoint({lines}, {fraction}))",
    "ST_LineLocatePoint({line}, {point})",
    "ST_AsEWKT(ST_LineSubstring({lines}, 0.9 * {fraction}, {fraction}))",
    "ST_AsEWKT(ST_Segmentize({any}, 1 + {size}))",
    "ST_AsEWKT(ST_Segmentize({geog}, 50000 * (1 + {size})))",
    *(f"ST_{name}({{geog}}, {{bool}})" for name in ("Length", "Perimeter", "Area")),
    f"ST_LengthSpheroid({{any}}, {BESSEL})",
    "ST_Azimuth({geog_point}, {geog_point})",
    "ST_AsEWKT(ST_Project({geog_point}, {real} * 1e6, {real}))",
    "ST_AsEWKT(ST_Centroid({geog}, {bool}))",
    "ST_Distance({geog}, {geog}, {bool})",
    "ST_Distance(ST_Segmentize({geog}, 20000), ST_Segmentize({geog}, 20000))",
    "geography_distance_knn({geog}, {geog})",
    "ST_DistanceSphere({any}, {any})",
    "ST_DistanceSphere({point}, {line}, 1 + {size})",
    f"ST_DistanceSpheroid({{line}}, {{point}}, {BESSEL})",  # PostGIS misses crossings and insides here.
    "ST_DistanceSphere(ST_Scale({point}, 20, 20), {point})",
    "ST_DWithin({geog}, {geog}, {size} * 50000, {bool})",
    "select ST_DWithin(a, b, ST_Distance(a, b) * (1 + {real} / 1000)) from (select {geog_point} a, {geog_point} b) t",
    "ST_Intersects({geog}, {geog})",
    "ST_Covers({geog_polygon}, {geog_point})",
    "ST_CoveredBy({geog_point}, {geog})",
    "ST_Covers({large}, {geog_point})",
    "ST_Covers({large}, {geog_line})",
    f"ST_Covers({SHELL % '{large}'}, {SHELL % '{geog_polygon}'})",  # PostGIS misjudges holes here.
    "ST_Distance({cap}, {geog})",
    "ST_Distance({far}, {far})",
    "ST_Area({cap})",
]
