"""The describe commands print what psql's print, for every_object.sql and for the schemas of applications.

    tests/unit/cli/test_describe.py PROGRAM
"""
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable

import tap
from beside_psql import PSQL, SHELL, compare, run, skip_without_psql, use_server
from server import Server

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
CORPUS = pathlib.Path(os.environ.get("RDB_SCHEMAS", ROOT.parent / "shared/corpus/schemas"))
# With + these two show the size of whole databases, which may change between two calls.
SIZED = ["l", "db"]
LISTINGS = """d dt di dv dm ds dE dti dvms dP dPt dPi dPn dPti dPtn dPin dX df dfa dfn dfp dft dfw dfnt dfap da do dL dy
              dT dD dC dO dc du dg dp ddp drds dn dA dx dd dRp dRs dFd dFt des det deu dew""".split()
PATTERNS = r'''
d CUSTOMER | d "CUSTOMER" | d pet; | dt; | d ?et | dt (pet|dog) | dt [a-c]* | dt *.event* | dt postgres.public.pet
dt other.public.pet | dt a.b.c.d | dn other.public | dn a.b.c | du a.b | dt "Odd.Schema".*
dt *."it's ""$1"" {a:@b} \ 表" | dt *.*$1* | dt "p*" | dt .pet | dt public. | dt pg_am | dp pg_am | dp pg_catalog.pg_am
z customer | dn extras | dn+ "Odd"* | du "Night Shift" | ddp extras | ddp reader | drds reader postgres
drds * postgres | drds reader nosuch | dT int | dT integer | dT mood[] | dT int[] | dT "character varying"
dC mood | d+S pet | dP event* | dPn+ *.*
df twice int | df twice text text | df twice * - | df * - | df rows_of int[] | do "+*" | do "+*" int | do "+*" text text
do || | do "+*" - int | dconfig work_mem | dconfig+ datestyle | dX *.* | dF | dF+ words | dF+ nosuch | dl | dl+
list post* | sf keep | sf+ keep | sf+ twice(int) | sf+ rows_of | sf tidy | sv good | sv+ good | sv pet | sf | sv
'''


def script_of(commands: list[str]) -> str:
    return "".join(f"\\{command}\n" for command in commands)


def same(commands: list[str], *arguments: str) -> str:
    done = compare("-a", *arguments, script=script_of(commands))
    assert "ERROR" not in done.stderr and "invalid command" not in done.stderr, done.stderr
    return done.stdout


def relations() -> None:
    shown = same(["d public.*", "d+ public.*", 'd+ "Odd.Schema".*', "d+ pg_am", "dS+ pg_tables"])
    for footer in ("Referenced by", "Policies", "Triggers", "Rules", "Partitions", "Inherits", "Publications"):
        assert f"\n{footer}:" in shown, footer
    assert "Publications" not in same(["d scratch"]), "an unlogged table is not published"


def listings() -> None:
    same([name + plus for name in LISTINGS for plus in ("", "+")] + SIZED)
    assert run(SHELL, script=script_of([f"{name}+" for name in SIZED])).stdout.count(" Size ") == len(SIZED)


def system_objects() -> None:
    same([f"{name}S" for name in "d dt di dv dn du dT dD da dft dfw dL".split()])


def patterns() -> None:
    same(PATTERNS.strip().replace("\n", " | ").split(" | "))


def nothing_found() -> None:
    same([f"{name}{plus} nosuch" for name in LISTINGS for plus in ("", "+")])
    same(["dt nosuch", "drds nosuch"], "-q")


def other_formats() -> None:
    commands = ["d+ booking", "d booking_id_seq", "d ticket", "du+", "dp", "dD", "dRp+", "dT+", "dX", "dn nosuch"]
    for options in ("-x", "-A", "-Ax", "-t", "-Az0", "--csv", "-Pborder=2", "-Pnull=?", "-Pfooter=off"):
        same(commands, options)


def an_ordinary_role() -> None:
    same(["d+ customer", "d+ event_even", "d", "dp", "du", "df+", "drds", "dRp+", "dRs", "l"], "-U", "reader")


def load_application(path: pathlib.Path) -> list[str]:
    """Loads it into a database of its name, and returns the commands that describe all of it."""
    name = path.name.partition(".")[0]
    text = subprocess.check_output(["zstd", "-dc", path]) if path.suffix == ".zst" else path.read_bytes()
    run(PSQL, "-Xc", f'create database "{name}"').check_returncode()
    run(PSQL, "-X", name, script=text.decode()).check_returncode()
    schemas = [line.partition("|")[0] for line in run(PSQL, "-XAtc", "\\dn", name).stdout.splitlines()]
    return [f"{command} {schema}.*" for schema in schemas
            for command in "d+ dtivms df+ dT+ dD+ dp dP do dX dd".split()] + ["dn+", "dx", "dx+"]


def application(path: pathlib.Path) -> Callable[[], None]:
    def case() -> None:
        assert "\nIndexes:" in same(load_application(path), case.__name__)
    case.__name__ = path.name.partition(".")[0]
    return case


def applications() -> None:
    raise tap.Skip("there is no ../shared/corpus/schemas")


def main() -> None:
    skip_without_psql()
    corpus = [application(path) for path in sorted(CORPUS.glob("*.sql*"))] or [applications]
    with Server(sys.argv[1], "--set", "synchronous_commit=off") as server:
        use_server(server.host, server.port)
        loaded = run(SHELL, "-f", str(HERE / "every_object.sql"))
        assert loaded.returncode == 0, loaded.stderr
        tap.run(relations, listings, system_objects, patterns, nothing_found, other_formats, an_ordinary_role, *corpus)


if __name__ == "__main__":
    main()
