#!/usr/bin/python3
"""psql's backslash commands and pg_dump show what they show on a PostgreSQL 15: psql_commands.out, made by

    tools/oracle.sh tests/clients/psql_commands.py --record
"""
import difflib
import os
import pathlib
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
WANTED = HERE / "psql_commands.out"
DATABASE = "psql_commands"


def psql(database, *arguments):
    return subprocess.run(["psql", "-X", "-q", "-U", "postgres", "-d", database, *arguments], cwd=HERE, check=False, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def dump():
    """What pg_dump writes, but for its version, the server's and the key it makes up."""
    done = subprocess.run(["pg_dump", "-U", "postgres", "-d", DATABASE], check=False, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    return "".join(line for line in done.stdout.splitlines(keepends=True)
                   if not line.startswith(("-- Dumped", "\\restrict", "\\unrestrict")))


def main():
    assert psql("postgres", "-c", f"create database {DATABASE}") == ""
    got = psql(DATABASE, "-f", "psql_commands.sql") + dump()
    psql("postgres", "-c", f"drop database {DATABASE}")
    if "--record" in sys.argv:
        WANTED.write_text(got, encoding="utf-8")
        return 0
    if ") 15." not in psql("postgres", "--version"):  # Other versions have other layouts, so only errors are compared.
        errors = [[line for line in text.splitlines() if "error:" in line.lower()] for text in (WANTED.read_text(encoding="utf-8"), got)]
        print("psql is not version 15; the errors are", errors[1])
        return errors[0] != errors[1] or "database dump complete" not in got
    differences = list(difflib.unified_diff(WANTED.read_text(encoding="utf-8").splitlines(), got.splitlines(), "PostgreSQL", "here",
                                            lineterm="", n=1))
    print("\n".join(differences[:60]))
    return len(differences) > 0


if __name__ == "__main__":
    sys.exit(main())
