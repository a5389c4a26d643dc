"""Clients that Debian does not have, from conda-forge.

    programs = conda.environment(folder, "grpcurl=1.9.3")    # the folder of its programs; None without micromamba
"""
import shutil
import subprocess


def environment(folder, *packages):
    """Makes the environment `folder`, unless it was made of the same packages before."""
    stamp, wanted = folder / "rustdb-packages.txt", " ".join(packages)
    if not stamp.exists() or stamp.read_text(encoding="utf-8") != wanted:
        if shutil.which("micromamba") is None:
            return None
        subprocess.run(["micromamba", "create", "--quiet", "--yes", "--prefix", folder.resolve(), "--override-channels",
                        "--channel", "conda-forge", *packages], stdout=subprocess.DEVNULL, check=True)
        stamp.write_text(wanted, encoding="utf-8")
    return folder.resolve() / "bin"


def for_python_package(build):
    """The libraries with which the Python package is tested and measured."""
    return environment(build / "conda-python", "python=3.12", "pip", "pytest", "psycopg2", "pyarrow", "pandas",
                       "polars", "python-duckdb", "sqlalchemy=2.0", "matplotlib-base")
