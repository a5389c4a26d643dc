"""Templates for calls.py: constructors, accessors and aggregates."""
from calls import geometries

DIMS = ("", "Z", "M", "ZM")
GENERATORS = {
    "any_point": geometries(["POINT"], DIMS, srid=4326),
    "full_point": geometries(["POINT"], DIMS, empties=0, srid=4326),
    "any_line": geometries(["LINESTRING"], DIMS, srid=4326),
    "any_polygon": geometries(["POLYGON"], DIMS, srid=4326),
    "path": geometries(["POINT", "LINESTRING"], ["Z"]),
    # PostGIS leaves the Z and M of holes out of a box.
    "no_holes": geometries(["POINT", "LINESTRING", "MULTIPOINT", "MULTILINESTRING"], DIMS, srid=4326),
    "solid": geometries(dims=["Z"]),
}


def reals(n: int) -> str:
    return ", ".join(["{real}"] * n)


SHAPES = [
    *(f"ST_{name}({{any}})" for name in """Multi Envelope StartPoint EndPoint ExteriorRing CollectionExtract Force2D
      Force3D Force3DM Force4D FlipCoordinates Reverse ForcePolygonCW ForceRHR
      RemoveRepeatedPoints""".split()),
    *(f"ST_{name}({{any}}, {{int}})" for name in "SetSRID GeometryN PointN InteriorRingN CollectionExtract".split()),
    *(f"ST_{name}({{any}}, {reals(n)})" for name, counts in {
        "Force3DZ": (1,), "Force4D": (2,), "Affine": (6, 12), "Translate": (2, 3),
        "Rotate": (1, 3), "Scale": (2, 3), "SnapToGrid": (1, 2, 4), "Simplify": (1,)}.items() for n in counts),
    *(f"ST_Expand({shape}, {reals(n)})" for shape in ("{geom}", "{no_holes}") for n in (1, 2, 4)),
    *(f"ST_MakePoint({reals(n)})" for n in (2, 3, 4)),
    *(f"ST_{name}({reals(n)}, {{int}})"
      for name, n in {"Point": 2, "PointZ": 3, "PointM": 3, "PointZM": 4, "MakeEnvelope": 4}.items()),
    "ST_ForcePolygonCCW({polygon})",  # PostGIS also reverses lines.
    "ST_MakePointM({real}, {real}, {real})",
    "ST_Collect({any}, {any})",
    "ST_Collect({any}, null)",
    "ST_Collect(array[{solid}, null, {solid}])",
    "ST_MakeLine({path}, {path})",
    "ST_MakeLine({any_point}, {any_point})",
    "ST_MakeLine(array[{geom}, null, {geom}, {geom}])",
    "ST_AddPoint({any_line}, {full_point})",
    "ST_AddPoint({any_line}, {full_point}, {int})",
    "ST_Polygon(ST_ExteriorRing({any_polygon}), {int})",
    "ST_MakePolygon(ST_ExteriorRing({any_polygon}), array[ST_ExteriorRing({any_polygon})])",
    "ST_Rotate({any}, {real}, {any_point})",
    "ST_Scale({any}, {full_point})",
    "ST_Scale({any}, {full_point}, {full_point})",
    "ST_SnapToGrid({any}, {full_point}, {size}, {size}, {size}, {size})",
    "ST_Simplify({any}, 3 * {size}, true)",
    "ST_Simplify(ST_SnapToGrid({geom}, 2), 0.1)",
    "ST_RemoveRepeatedPoints({any}, 2 * {size})",
    "ST_RemoveRepeatedPoints(ST_Scale({any}, 0, 1))",
    *(f"(select ST_{name}(g) from unnest(array[{{solid}}, null, {{solid}}]) g)" for name in ("Collect", "MakeLine")),
]

TEMPLATES = [
    *(f"select row(ST_SRID(s), ST_AsText(s)) from (select {shape} s) t" for shape in SHAPES),
    *(f"ST_{name}({{any}})" for name in """SRID IsEmpty IsCollection IsClosed Zmflag NDims CoordDim XMin XMax YMin YMax
      GeometryType Dimension NPoints NumPoints NumGeometries NRings NumInteriorRings""".split()),
    *(f"ST_{name}({{any_point}})" for name in "XYZM"),
    "row(ST_ZMin({no_holes}), ST_ZMax({no_holes}))",
    "GeometryType({any}) || GeometryType({geog})",
    "select ST_OrderingEquals(g, ST_Reverse(g)) from (select {any} g) t",
    "ST_AsEWKT(ST_MakeBox2D({any_point}, {any_point})::geometry)",
    "ST_Expand(Box2D({any}), {real})",
    "ST_Expand(Box2D({any}), {size}, {size})",
    "ST_Expand(Box3D({no_holes}), {size})",
    "ST_Expand(Box3D({no_holes}), {size}, {size})",
    *(f"select array_agg(d) from ST_Dump{unit}({{any}}) d" for unit in ("", "Points", "Rings")),
    "array(select (ST_Dump({any})).geom)",
    "select row(ST_Extent(g), ST_3DExtent(g)) from unnest(array[{no_holes}, null, ST_Force2D({any})]) g",
    "select ST_AsText(ST_Union(g)) from unnest(array[{plain}, null, {plain}]) g",
]
