#!/usr/bin/python3
"""Runs the tests of the spatial limits with a version of GEOS from conda-forge. Needs micromamba.

    tests/wire/other_geos.py BUILD VERSION      VERSION is such as 3.13, or "newest"
"""
import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/clients"))
import conda  # noqa: E402
from answers import one  # noqa: E402
from server import Server  # noqa: E402

BUILD, VERSION = pathlib.Path(sys.argv[1]), sys.argv[2]
FOLDER, PROGRAM = BUILD / f"conda-geos-{VERSION}", BUILD / "rustdb"
if VERSION == "newest":
    (FOLDER / "rustdb-packages.txt").unlink(missing_ok=True)  # conda-forge is asked again.
if conda.environment(FOLDER, "geos" if VERSION == "newest" else f"geos={VERSION}") is None:
    sys.exit("this test needs micromamba")
os.environ["LD_LIBRARY_PATH"] = str(FOLDER.resolve() / "lib")
with Server(PROGRAM) as server:
    loaded = one(server.connect(), "create extension postgis; select postgis_geos_version()")
    assert (FOLDER / f"lib/libgeos.so.{loaded.split('-')[0]}").exists(), f"the server has loaded GEOS {loaded}"
for test, cases in ("libraries", "limits_reach"), ("libraries", "bad_values"), ("limits", ""):
    subprocess.run([sys.executable, ROOT / f"tests/wire/test_spatial_{test}.py", PROGRAM],
                   env=os.environ | {"RDB_CASE": cases}, check=True)
