"""The external forms and the casts, which must be equal to the byte."""
import calls

TOLERANCE = 0


def damaged_wkt(rng):
    text = calls.wkt(rng, calls.SIMPLE + calls.MULTI, rng.choice(("", "Z", "M", "ZM")), 0.1)
    at = rng.randrange(len(text))
    return "'" + text[:at] + rng.choice(("", "(", ")", ",")) + text[at + 1:] + "'"


def device_geojson(rng):
    """Well nested, because PostGIS 3.3 crashes on some other nestings."""
    def array(items):
        return f"[{rng.choice((',', ' , ', ',/* */')).join(items)}{rng.choice(('', '', ',')) if items else ''}]"

    def nest(depth):
        odd = ("null", "true", '"7.5"', '"2025-03-01T08:00:00Z"', "{}", "[1]", "1e2", "-0.25", "NaN", "3.")
        if depth == 0:
            length = rng.choice((2, 3, 4) * 9 + (() if "POLYGON" in kind else (0, 1)))
            return array([rng.choice((*odd, *"0123456789")) for _ in range(length)])
        return array([nest(depth - 1) for _ in range(rng.choice((0, 1, 2, 4)))])

    kind, depth = rng.choice(list(zip(calls.SIMPLE + calls.MULTI, (0, 1, 2, 1, 2, 3))))
    name = rng.choice(("EPSG:3857", "urn:ogc:def:crs:EPSG:6.9:25832", "urn:ogc:def:crs:OGC:1.3:CRS84", "esri:54009"))
    members = [f'"Type":"{kind}"', f'"coordinates":{nest(depth)}', '"bbox":[1,2]',
               rng.choice(('"crs":null', f'"crs":{{"type":"name","properties":{{"name":"{name}"}}}}'))]
    rng.shuffle(members)
    return f"'{{{','.join(members)}}}'::text"


GENERATORS = {
    "double": lambda rng: f"'{rng.uniform(-9, 9):.{rng.randint(0, 17)}f}e{rng.randint(-12, 15)}'::float8",
    "digits": lambda rng: str(rng.randint(0, 15)),
    "options": lambda rng: str(rng.randrange(32)),
    "order": lambda rng: rng.choice(("'XDR'", "'NDR'")),
    "modifier": lambda rng: (rng.choice(("Geometry", "Geometry", *calls.SIMPLE, *calls.MULTI))
                             + rng.choice(("", "", "Z", "M", "ZM")) + rng.choice(("", ", 4326", ", 3857"))),
    # PostGIS leaves the heights of a polygon's holes out of its box.
    "placed": lambda rng: rng.choice((calls.geometries(calls.SIMPLE + calls.MULTI, ("",), 0, 3857),
                                      calls.geometries(calls.SIMPLE[:2] + calls.MULTI[:2], ("Z",), 0, 3857)))(rng),
    "damaged": damaged_wkt, "device": device_geojson,
}
TEMPLATES = [
    "{any}", "{geog}", "array[{any}, {any}]", "{damaged}::geometry", "{any}::geometry({modifier})",
    "{geom}::geometry({modifier})", "{geom}::geography", "{geog}::geometry", "{any}::text::geometry", "{any}::bytea",
    "ST_AsText({any})", "ST_AsText({geog}, {digits})", "ST_AsEWKT({any}, {digits})", "ST_AsText({any}::text)",
    "ST_AsText(point({double}, {double})::geometry, {digits})", "ST_GeomFromEWKT(ST_AsEWKT({any}))",
    "ST_GeomFromText(ST_AsText({any}), {int})", "ST_PointFromText(ST_AsText({any}))",
    "ST_GeogFromText(ST_AsText({any}))", "ST_AsBinary({any}, {order})", "ST_AsHEXEWKB({any}, {order})",
    "ST_GeomFromWKB(ST_AsBinary({any}, {order}), 3857)", "ST_GeomFromEWKB(ST_AsEWKB({any}, {order}))",
    "ST_GeogFromWKB(ST_AsBinary({geog}))",
    "ST_AsGeoJSON({any})", "ST_AsGeoJSON({placed}, {digits}, {options})", "ST_AsGeoJSON({geog})", "{any}::json",
    "{placed}::jsonb", "to_json({any})", "to_jsonb({geog})", "ST_GeomFromGeoJSON(ST_AsGeoJSON({any}))",
    "ST_GeomFromGeoJSON({placed}::json::jsonb)", "ST_AsGeoJSON({any})::geometry",
    "ST_AsEWKT(ST_GeomFromGeoJSON({device}))",
    "select ST_AsGeoJSON(t, 'g', {digits}, {bool}) from (select {geom} f, {any} g, {real} \"a\"\"\", null n) t",
    "ST_AsTWKB({any})", "ST_AsTWKB({placed})", "ST_AsTWKB({any}, {digits} % 9, 1, 2, {bool}, {bool})",
    "ST_AsGML({any})", "ST_AsGML(2, {placed}, {digits}, {options}, '')", "ST_AsGML(3, {geog})",
    # PostGIS rounds the envelope to single precision.
    ("ST_AsGML(2, {placed}, 15, 32 + {options}, '')", 1e-6), ("ST_AsGML(3, {placed}, 15, 32 + {options}, 'p')", 1e-6),
    "ST_AsGML(3, {placed}, {digits}, {options}, 'p', 'i')", "ST_AsKML({placed}, 9, 'kml')", "ST_AsKML({geog_polygon})",
    "ST_AsSVG({any})", "ST_AsSVG({any}, 1, 5)", "ST_GeoHash({any})", "ST_GeoHash({geog_point}, {digits})",
    "{any}::box2d", "{placed}::box3d", "{any}::box", "{any}::box2d::geometry", "{any}::box3d::box2d::box3d",
    "{geom}::box3d::geometry", "{placed}::box3d::text::box3d", "{any}::point::geometry", "{any}::path::geometry",
    "{any}::polygon::geometry",
]
