"""The operators on boxes, and the predicates. Small whole coordinates make values touch and coincide."""


def small(rng):
    x, y = rng.randint(0, 2), rng.randint(0, 2)
    p, q, r = f"{x} {y}", f"{x + rng.choice((-2, 1, 4))} {y}", f"{x} {y + rng.choice((-2, 1, 4))}"
    shapes = (f"POINT({p})", f"MULTIPOINT({p},{q})", f"LINESTRING({q},{r})", f"POLYGON(({p},{q},{r},{p}))")
    return f"'{rng.choice(shapes)}'::geometry"


GENERATORS = {"small": small}
OPERATORS = "&& ~ @ ~= << >> <<| |>> &< &> &<| |&>".split()
PREDICATES = ("Intersects Disjoint Contains ContainsProperly Within Covers CoveredBy Touches Crosses Overlaps "
              "Equals").split()
TEMPLATES = [
    *(f"{value} {operator} {value}" for operator in [*OPERATORS, "&&&"] for value in ("{any}", "{small}")),
    *(f"ST_{name}({pair})" for name in PREDICATES
      for pair in ("{plain}, {plain}", "{polygon}, {point}", "{point}, {polygon}", "{small}, {small}")),
    ("{geom} <#> {geom}", 1e-6), "{geom} <-> {geom}", "{geog_point} <-> {geog}",
]
