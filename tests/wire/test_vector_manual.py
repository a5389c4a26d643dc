#!/usr/bin/python3
"""The examples of the manual's pages on vectors.

    tests/wire/test_vector_manual.py PROGRAM
"""
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/unit/build")]
import manual  # noqa: E402
import tap  # noqa: E402
from server import Server  # noqa: E402


def the_examples_run():
    for page in "VECTORS.md", "VECTOR_INDEXES.md":
        with Server(sys.argv[1]) as server:
            manual.run(page, server)


tap.run(the_examples_run)
