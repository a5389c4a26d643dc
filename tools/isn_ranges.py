#!/usr/bin/python3
"""Writes src/types/extensions/isn/ranges.def: where PostgreSQL's extension isn puts the hyphens of an EAN-13.

    tools/oracle.sh tools/isn_ranges.py

It has the server print numbers on a grid, and bisects wherever two neighbours differ in their hyphens.
"""
import os
import pathlib
import textwrap

from pgwire import Connection

TARGET = pathlib.Path(__file__).resolve().parents[1] / "src/types/extensions/isn/ranges.def"
HEAD = """/*
 * types/extensions/isn/ranges.def: where the hyphens of an EAN-13 stand. Written by tools/isn_ranges.py; do not edit.
 *
 * The ranges are GS1's prefixes and the groups and publishers of the ISBN and ISMN agencies, as PostgreSQL's extension
 * isn prints them. An entry is the first number of a range, without its trailing zeros and its check digit.
 */
"""
SCHEMA = """
    CREATE EXTENSION IF NOT EXISTS isn;
    CREATE FUNCTION pg_temp.shown(n int8) RETURNS text RETURN (lpad(n::text, 12, '0') || '?')::ean13::text;
    CREATE FUNCTION pg_temp.shape(n int8) RETURNS text RETURN translate(pg_temp.shown(n), '123456789', '000000000')"""
STEPS = """
    WITH RECURSIVE grid (n) AS (
        SELECT generate_series(0, 999999999999, 10000000) UNION SELECT generate_series(978000000000, 979999999999, 500)
    ), span (low, high) AS (
        SELECT low, n FROM (SELECT lag(n) OVER w AS low, n, lag(s) OVER w <> s AS differs
                            FROM (SELECT n, pg_temp.shape(n) AS s FROM grid OFFSET 0) shapes
                            WINDOW w AS (ORDER BY n)) pairs WHERE differs
        UNION ALL
        SELECT a, b FROM span, LATERAL (VALUES (low, (low + high) / 2), ((low + high) / 2, high)) halves (a, b)
        WHERE high - low > 1 AND pg_temp.shape(a) <> pg_temp.shape(b))
    SELECT pg_temp.shown(high) FROM (SELECT high FROM span WHERE high - low = 1 UNION SELECT 0) steps ORDER BY high"""


def main() -> None:
    c = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
    c.query(SCHEMA)
    shown = [row[0].decode() for row in c.query(STEPS)[-1].rows]
    entries = " ".join(f'"{number[:-1].removesuffix("-").rstrip("0")}",' for number in shown)
    TARGET.write_text(HEAD + textwrap.fill(entries, 120, break_on_hyphens=False) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
