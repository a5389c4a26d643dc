"""What GEOS and PROJ compute."""
import calls


def tangle(rng):
    vertices = [f"{rng.randint(0, 6)} {rng.randint(0, 6)}" for _ in range(rng.randint(3, 7))]
    shape = rng.choice(("POLYGON(({}))", "MULTIPOLYGON((({})))", "LINESTRING({})"))
    return f"'{shape.format(','.join(vertices + vertices[:1]))}'::geometry"


def network(rng):
    lines = ("({} {},{} {})".format(*(rng.randint(0, 2) for _ in range(4))) for _ in range(rng.randint(1, 6)))
    return f"'MULTILINESTRING({','.join(lines)})'::geometry"


def one_of(*texts):
    return lambda rng: str(rng.choice(texts))


GENERATORS = {
    "tangle": tangle, "network": network,
    "solid": calls.geometries(calls.SIMPLE + calls.MULTI, ("Z", "ZM"), srid=3857),
    "european": lambda rng: f"'SRID=4326;{calls.wkt(rng, dims=rng.choice(('', 'ZM')), centre=(6, 49), size=1)}'",
    "town": lambda rng: f"'{calls.wkt(rng, calls.SIMPLE, centre=[c + 1 for c in rng.region], size=0.1)}'::geography",
    "srid": one_of(3857, 32632, 3035, 2154, 27700, 31467, 4258, 4326, 54009, 4978, 2056, 7415, 0, 77),
    "style": one_of("", "endcap=flat", "endcap=square", "join=bevel", "join=mitre", "miter_limit=1.5", "quad_segs=2"),
    "side": one_of("left", "right", "both", "top"),
}
PLANE = "'+proj=laea +lat_0=50 +lon_0=8 +datum=WGS84'"
SHAPES = [
    *(f"ST_{name}({{any}})" for name in ("ConvexHull", "PointOnSurface", "Centroid", "Boundary", "LineMerge",
                                         "UnaryUnion", "MakeValid", "MinimumBoundingCircle")),
    *(f"ST_{name}({arguments})" for name in ("Union", "Intersection", "Difference", "SymDifference")
      for arguments in ("{solid}, {solid}", "{geom}, {geom}", "{plain}, {plain}, 0.5")),
    "ST_Union(array[{geom}, null, {geom}, {geom}])", "ST_Union(array[{any}])", "ST_UnaryUnion({plain}, 1)",
    "ST_MakeValid({tangle})", "ST_MakeValid({tangle}, 'method=structure keepcollapsed={bool}')",
    "ST_LineMerge({network}, {bool})", "ST_Boundary({network})", "ST_MinimumBoundingCircle({tangle}, 2)",
    "ST_Buffer({any}, {real})", "ST_Buffer({geom}, {size}, {int})", "ST_Buffer({point}::text, 1, 2)",
    "ST_Buffer({plain}, {size}, '{style} {style} side={side}')",
    "ST_Buffer({town}, 100 * {size}, 2)", "ST_Intersection({town}, {town})",
    "ST_SimplifyPreserveTopology({any}, {size})", "ST_ReducePrecision({geom}, {size})",
    "ST_ClipByBox2D({any}, 'BOX(-5 -5,6 7)')", "ST_Transform({european}::geometry, {srid})",
    f"ST_Transform({{european}}::geometry, {PLANE})", f"ST_Transform({{geom}}, {PLANE}, 4326)",
    f"ST_Transform({{geom}}, {PLANE}, 'EPSG:3857')",
]
TEMPLATES = [
    *(f"ST_AsEWKT({shape})" for shape in SHAPES),
    *(f"ST_{name}({{{value}}})" for name in ("IsValid", "IsValidReason", "IsSimple", "IsRing")
      for value in ("any", "tangle")),
    "ST_IsValid({tangle}, 1)", "ST_IsValidReason({tangle}, 1)", "ST_Relate({geom}, {geom})",
    "ST_Relate({network}, {network}, {int})", "ST_Relate({plain}, {plain}, 't*****ff*')",
]
