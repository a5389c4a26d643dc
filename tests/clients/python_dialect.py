#!/usr/bin/python3
"""The suite that SQLAlchemy ships for every dialect, on that of the Python package.

    tests/clients/python_dialect.py BUILD [options of pytest]
"""
import os
import pathlib
import subprocess
import sys
import tempfile

import conda

HERE = pathlib.Path(__file__).resolve().parent
VERSIONS = "2.0", "2.1"
FILES = {
    "setup.cfg": "[sqla_testing]\nrequirement_cls=sqlalchemy_requirements:RequirementsOfVersion2\nprofile_file=none\n"
                 "[tool:pytest]\npython_classes=*Test\ntestpaths=test_suite.py\n",
    # These tell a cursor on the server by the names of other drivers. Every cursor of ours streams.
    "test_suite.py": "from sqlalchemy.testing.suite import *\n"
                     "del ServerSideCursorsTest.test_conn_option, ServerSideCursorsTest.test_ss_cursor_status\n",
    "conftest.py": """import pathlib, rustdb, sqlalchemy.dialects.postgresql.provision
rustdb.native.FOLDER = pathlib.Path.cwd()
sqlalchemy.dialects.registry.register("postgresql.rustdb", "rustdb.sqlalchemy", "Dialect")
keeper = rustdb.connect("data", autocommit=True, settings={"synchronous_commit": False})
keeper.execute("create schema test_schema; create schema test_schema_2")
from sqlalchemy.testing.plugin.pytestplugin import *
"""}


def passes(build, version):
    packages = "python=3.12", "pytest", f"sqlalchemy={version}"
    programs = conda.environment(build / f"conda-sqlalchemy-{version}", *packages)
    if programs is None:
        print(f"SQLAlchemy {version} is skipped: micromamba is missing")
        return True
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        for name, text in FILES.items():
            pathlib.Path(folder, name).write_text(text, encoding="utf-8")
        pathlib.Path(folder, "lib").symlink_to(build)
        paths = f"{HERE / 'applications'}:{HERE.parents[1] / 'packages/python'}"
        return subprocess.run([programs / "python", "-m", "pytest", "-q", "--tb=line", "--disable-warnings", "--dburi",
                               "postgresql+rustdb:///data", *sys.argv[2:]], cwd=folder, check=False, timeout=1800,
                              env={**os.environ, "PYTHONPATH": paths}).returncode == 0


if __name__ == "__main__":
    sys.exit(not all([passes(pathlib.Path(sys.argv[1]).resolve(), version) for version in VERSIONS]))
