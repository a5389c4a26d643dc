"""Vector tiles. PostGIS clips with other libraries, which begin a ring elsewhere and round a cut in another way."""
import calls

ROW = """{int} id, {int}::int2 a, {real}::float4 b, {real}::float8 c, {real} d, nullif({bool}, true) e, 'é' || {int} f,
    jsonb_build_object('k', {int}, 'a', {real}, 's', 'a"b', 'n', null, 'o', array[1], 't', {bool}) j, {drawn} g"""
ROWS = f"from (select {ROW} union all select {ROW} union all select {ROW}) t"
TILE = "'BOX(-8 -8,8 8)'"
GENERATORS = {
    "drawn": calls.geometries(calls.SIMPLE + calls.MULTI, empties=0),
    "points": calls.geometries(["POINT", "MULTIPOINT"], ("", "Z"), srid=3857),
    "lines": calls.geometries(["LINESTRING", "MULTILINESTRING"]),
}
TEMPLATES = [
    "ST_AsEWKT(ST_TileEnvelope({int}, {int}, {int}))", "ST_AsEWKT(ST_TileEnvelope(3, 1, {int}, {polygon}))",
    "ST_AsEWKT(ST_TileEnvelope({int}, {int}, 0, margin => {fraction}))",
    (f"select ST_AsMVT(t) {ROWS}", 0), (f"select ST_AsMVT(t, 'l', 256, 'g', 'id') {ROWS}", 0),
    (f"select ST_AsMVT(t, null, null, null, null order by c) {ROWS} where id > 3", 0),
    f"ST_Envelope(ST_AsMVTGeom({{points}}, {TILE}, 256, 16, {{bool}}))::box2d",
    f"ST_AsText(ST_AsMVTGeom({{line}}, {TILE}, clip_geom => false))",
    (f"coalesce(ST_Length(ST_AsMVTGeom({{lines}}, {TILE})), 0) / 4096", 0.002),
    (f"coalesce(ST_Area(ST_AsMVTGeom({{polygon}}, {TILE}, 4096, 64, {{bool}})), 0) / 4096 ^ 2", 0.002),
    f"ST_IsValid(ST_AsMVTGeom({{drawn}}, {TILE}, 16, 1)) is not false",
]
