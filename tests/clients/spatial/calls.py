#!/usr/bin/python3
"""Compares random calls of spatial functions with PostGIS's answers.

    tools/oracle.sh tests/clients/spatial/calls.py PROGRAM [--only TEXT] [--seed N] [--rounds N]

Each calls_*.py has TEMPLATES: expressions in which {name} stands for a random value of GENERATORS, or of the file's own
GENERATORS. Numbers in the answers may differ by TOLERANCE, which a file or a pair (template, tolerance) can set. Two
errors count as equal, unless ours is an internal one or no call of the template succeeds.
"""
import argparse
import importlib
import math
import os
import pathlib
import random
import re
import sys

import psycopg2

import server

HERE = pathlib.Path(__file__).resolve().parent
TOLERANCE = 1e-9
SIMPLE = ("POINT", "LINESTRING", "POLYGON")
MULTI = tuple("MULTI" + kind for kind in SIMPLE)
KINDS = (*SIMPLE, *MULTI, "GEOMETRYCOLLECTION")
NUMBER = re.compile(r"(-?\d+(?:\.\d+)?(?:e[-+]\d+)?)")


def wkt(rng, kinds=KINDS, dims="", empties=0.0, centre=(0, 0), size=10):
    """A valid geometry within three sizes of the centre. Half lie on a grid, so that they often touch."""
    step = size / rng.choice((40, 1e7))

    def vertex(x, y):
        more = [rng.randint(-9, 9) for _ in dims]
        return " ".join(f"{v:.12g}" for v in (round(x / step) * step, round(y / step) * step, *more))

    def ring(x, y, radius):
        n = rng.randint(5, 8)
        angles = [2 * math.pi * i / n for i in range(n)][::rng.choice((1, -1))]
        vertices = [vertex(x + (r := radius * rng.uniform(0.6, 1)) * math.cos(a), y + r * math.sin(a)) for a in angles]
        return f"({','.join(vertices + vertices[:1])})"

    def body(kind, x, y, radius):
        if kind in MULTI:
            parts = [body(kind[5:], x + 1.3 * i * radius, y, radius * 0.6) for i in range(-1, rng.randint(0, 2))]
        elif kind == "POLYGON":
            parts = [ring(x, y, r) for r in (radius, radius / 3)[:rng.randint(1, 2)]]
        elif kind in SIMPLE:
            parts = [vertex(x + rng.uniform(-radius, radius), y + rng.uniform(-radius, radius))
                     for _ in range(1 if kind == "POINT" else rng.randint(2, 6))]
        else:
            parts = [wkt(rng, SIMPLE + MULTI, dims, 0, centre, size) for _ in range(rng.randint(1, 3))]
        return f"({','.join(parts)})"

    kind = rng.choice(kinds)
    x, y = (c + rng.uniform(-size, size) for c in centre)
    return f"{kind} {dims} " + ("EMPTY" if rng.random() < empties else body(kind, x, y, size))


def geometries(kinds=KINDS, dims=("",), empties=0.05, srid=0):
    return lambda rng: f"'SRID={srid};{wkt(rng, kinds, rng.choice(dims), empties)}'::geometry"


def geographies(kinds=KINDS):
    """Those of one call lie in one region."""
    return lambda rng: f"'{wkt(rng, kinds, centre=rng.region, size=2)}'::geography"


REGIONS = ((10, 50), (0, 0), (180, -20), (-70, 84), (100, -84))
GENERATORS = {
    "any": geometries(dims=("", "", "Z", "M", "ZM"), srid=4326),
    "geom": geometries(),
    "plain": geometries(SIMPLE + MULTI),
    "point": geometries(["POINT"], empties=0),
    "line": geometries(["LINESTRING"], empties=0),
    "polygon": geometries(["POLYGON", "MULTIPOLYGON"], empties=0),
    "geog": geographies(),
    "geog_point": geographies(["POINT"]),
    "geog_line": geographies(["LINESTRING"]),
    "geog_polygon": geographies(["POLYGON", "MULTIPOLYGON"]),
    "int": lambda rng: f"({rng.randint(-1, 5)})",
    "real": lambda rng: f"({rng.uniform(-10, 10):.3f})",
    "size": lambda rng: f"{rng.uniform(0, 5):.3f}",
    "fraction": lambda rng: f"{rng.choice((0, 1, rng.random(), rng.random())):.4f}",
    "bool": lambda rng: rng.choice(("true", "false")),
}


def fill(rng, template, generators):
    rng.region = rng.choice(REGIONS)
    return re.sub(r"\{([a-z_0-9]+)\}", lambda name: generators[name[1]](rng), template)


def answer(cursor, call):
    try:
        cursor.execute(f"select ({call})::text")
        return repr(cursor.fetchall())
    except psycopg2.Error as error:
        assert not cursor.connection.closed, call
        return error


def agree(ours, theirs, tolerance):
    if not isinstance(ours, str) or not isinstance(theirs, str):
        return not isinstance(ours, str) and not isinstance(theirs, str) and not ours.pgcode.startswith("XX")
    a, b = NUMBER.split(ours), NUMBER.split(theirs)
    return ours == theirs or tolerance > 0 and a[::2] == b[::2] and all(
        math.isclose(float(x), float(y), rel_tol=tolerance, abs_tol=tolerance) for x, y in zip(a[1::2], b[1::2]))


def differences(cursors, template, tolerance, generators, options):
    rng = random.Random(f"{options.seed} {template}")
    found, has_succeeded = [], False
    for _ in range(options.rounds):
        call = fill(rng, template, generators)
        ours, theirs = (answer(cursor, call) for cursor in cursors)
        has_succeeded |= isinstance(ours, str)
        if not agree(ours, theirs, tolerance):
            found.append(f"{call}\n    RustDB:  {ours}\n    PostGIS: {theirs}")
    return found or ([] if has_succeeded else [f"no call succeeds: {ours}"])


def open_cursor(**address):
    connection = psycopg2.connect(user="postgres", dbname="postgres", **address)
    connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute("create extension if not exists postgis")
    return cursor


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--only", default="", help="a part of a template or of its file's name")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=100)
    options = parser.parse_args()
    n_calls = n_different = 0
    with server.Server(options.program) as ours:
        cursors = [open_cursor(host="127.0.0.1", port=ours.port),
                   open_cursor(host=os.environ["PGHOST"], port=os.environ["PGPORT"])]
        for path in sorted(HERE.glob("calls_*.py")):
            names = vars(importlib.import_module(path.stem))
            for entry in names["TEMPLATES"]:
                template, tolerance = (entry, names.get("TOLERANCE", TOLERANCE)) if isinstance(entry, str) else entry
                if options.only.lower() not in f"{path.stem} {template}".lower():
                    continue
                found = differences(cursors, template, tolerance, GENERATORS | names.get("GENERATORS", {}), options)
                n_calls += options.rounds
                n_different += len(found)
                if found:
                    print(f"{template}: {len(found)} differ, such as\n    {min(found, key=len)}", flush=True)
    print(f"{n_calls} calls, {n_different} differ")
    return n_different > 0 or n_calls == 0


if __name__ == "__main__":
    sys.exit(main())
