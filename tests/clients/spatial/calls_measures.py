"""Templates for calls.py: measures in the plane, in space and on the globe."""
from calls import geometries

GENERATORS = {
    "lines": geometries(["LINESTRING", "MULTILINESTRING"], ("", "Z", "M", "ZM"), srid=4326),
    "wire": geometries(["POINT", "MULTIPOINT", "LINESTRING", "MULTILINESTRING"], ["Z"]),
}
TILTED = "ST_Affine(ST_Force3D({polygon}), 1, 0, 0, 0, 1, 0, {fraction}, {fraction}, 1, 0, 0, {real})"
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
    "ST_AsEWKT(ST_ClosestPoint({any}, {any}))",
    "ST_AsEWKT(ST_ShortestLine({any}, ST_Translate({any}, 60, {real})))",
    "ST_Azimuth({point}, {point})",
    "ST_AsEWKT(ST_LineInterpolatePoint({lines}, {fraction}))",
    "ST_LineLocatePoint({line}, {point})",
    "ST_AsEWKT(ST_LineSubstring({lines}, {fraction}, {fraction}))",
    "ST_AsEWKT(ST_Segmentize({any}, 1 + {size}))",
    "ST_AsEWKT(ST_Segmentize({geog}, 50000 * (1 + {size})))",
    *(f"ST_{name}({{geog}}, {{bool}})" for name in ("Length", "Perimeter")),
    "ST_Area({geog})",
    "ST_Area({geog}, false)",
    f"ST_LengthSpheroid({{any}}, {BESSEL})",
    "ST_Azimuth({geog_point}, {geog_point})",
    "ST_AsEWKT(ST_Project({geog_point}, {real} * 1e6, {real}))",
    "ST_AsEWKT(ST_Centroid({geog}))",
    "ST_AsEWKT(ST_Centroid({geog}, false))",
    "ST_Distance({geog}, {geog}, {bool})",
    "ST_Distance(ST_Segmentize({geog}, 20000), ST_Segmentize({geog}, 20000))",
    "geography_distance_knn({geog}, {geog})",
    "ST_DistanceSphere({any}, {any})",
    "ST_DistanceSphere({point}, {line}, 1 + {size})",
    f"ST_DistanceSpheroid({{polygon}}, {{line}}, {BESSEL})",
    "ST_DWithin({geog}, {geog}, {size} * 50000, {bool})",
    "select ST_DWithin(a, b, ST_Distance(a, b) * (1 + {real} / 1000)) from (select {geog_point} a, {geog_point} b) t",
    "ST_Intersects({geog}, {geog})",
    "ST_Covers({geog_polygon}, {geog_point})",
    "ST_CoveredBy({geog_point}, {geog})",
    "ST_Covers({geog}, {geog})",
]
