#!/usr/bin/python3
"""Writes the pages of the manual that come from the program itself.

    tools/manual/generate.py PROGRAM [--check]

With --check it writes nothing, and says in TAP whether the pages are current.
"""
import argparse
import dataclasses
import difflib
import pathlib
import re
import sys
import textwrap
from collections.abc import Iterable

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tools/package"), str(ROOT / "tests/support")]
import from_help  # noqa: E402
import server  # noqa: E402
from pgwire import Connection, PgError  # noqa: E402

WRITTEN = "`tools/manual/generate.py` writes this page"


def names(items: Iterable[str]) -> str:
    listed = ", ".join(f"`{name}`".replace(" ", "\0") for name in sorted(set(items)))
    return textwrap.fill(listed, 120, break_on_hyphens=False).replace("\0", " ") or "None."


def is_supported(connection: Connection, sql: str) -> bool:
    """Any error but 0A000 is a fault of the example, and ends the program."""
    try:
        connection.query(sql)
    except PgError as error:
        if error.sqlstate != "0A000":
            sys.exit(f"{sql}\n{error}")
        return False
    return True


def statements_page(connection: Connection, folder: str) -> str:
    works: dict[str, bool] = {}
    for line in (HERE / "statements.txt").read_text(encoding="utf-8").splitlines():
        if not line.startswith("#"):
            name, sql = (part.strip() for part in line.split("|", 1))
            can_exist = works.get(re.sub(r"^(ALTER|DROP)", "CREATE", name), True) or not name
            works[name] = can_exist and is_supported(connection, sql.replace("{folder}", folder))
    del works[""]
    missing = [name for name in works if not works[name]]
    return f"""# Statements

Of the {len(works)} commands in PostgreSQL 15's reference, {len(works) - len(missing)} work
and {len(missing)} fail with 0A000 (`feature_not_supported`), or have no object to act on.
{WRITTEN} from one use of each.
[Not supported](../reference/UNSUPPORTED.md) lists the forms and options that are missing from the commands that work.

## Not supported

{names(missing)}

## Supported

{names(name for name in works if works[name])}
"""


@dataclasses.dataclass
class Function:
    name: str
    kind: str  # pg_proc.prokind, or pg_aggregate.aggkind for aggregates that are not plain
    arguments: list[str]  # a variadic one has the type of its elements
    direct_arguments: int
    result: str
    serves_server: bool  # a type, an index method or an aggregate calls it


FUNCTIONS = """
SELECT proname, coalesce(nullif(aggkind, 'n'), prokind),
       (SELECT string_agg(format_type(CASE WHEN n = pronargs AND provariadic <> 0 THEN provariadic ELSE t END, NULL),
                          ',' ORDER BY n) FROM unnest(proargtypes::oid[]) WITH ORDINALITY a(t, n)),
       coalesce(aggnumdirectargs, 0), format_type(prorettype, NULL),
       p.oid IN (SELECT unnest(ARRAY[typinput, typoutput, typreceive, typsend, typmodin, typmodout]::oid[]) FROM pg_type
                 UNION SELECT amproc::oid FROM pg_amproc
                 UNION SELECT unnest(ARRAY[aggtransfn, aggfinalfn, aggcombinefn, aggmtransfn, aggminvtransfn,
                                           aggmfinalfn]::oid[]) FROM pg_aggregate)
FROM pg_proc p LEFT JOIN pg_aggregate ON aggfnoid::oid = p.oid WHERE p.oid < 10000"""
POLYMORPHIC = {'"any"': "int", "anyelement": "int", "anynonarray": "int", "anycompatible": "int", "anyenum": "mood",
               "anycompatiblenonarray": "int", "anyarray": "int[]", "anycompatiblearray": "int[]",
               "anyrange": "int4range", "anycompatiblerange": "int4range", "anymultirange": "int4multirange",
               "anycompatiblemultirange": "int4multirange"}


def read_functions(connection: Connection) -> list[Function]:
    rows = ([(value or b"").decode() for value in row] for row in connection.query(FUNCTIONS)[-1].rows)
    return [Function(name, kind, arguments.split(",") if arguments else [], int(direct), result, serves == "t")
            for name, kind, arguments, direct, result, serves in rows]


def is_callable(function: Function) -> bool:
    """SQL has no values of these types, in PostgreSQL either. And only an argument can resolve a polymorphic result."""
    if function.result in POLYMORPHIC and not POLYMORPHIC.keys() & function.arguments:
        return False
    return not any(name in ("internal", "trigger", "event_trigger", "void") or name.endswith("_handler")
                   for name in function.arguments + ([] if function.result == "void" else [function.result]))


def call_of(function: Function) -> str:
    name = f'pg_catalog."{function.name}"'
    values = [f"NULL::{POLYMORPHIC.get(argument, argument)}" for argument in function.arguments]
    if function.kind in "oh":
        return f"{name}({', '.join(values[:function.direct_arguments])}) WITHIN GROUP (ORDER BY {values[-1]})"
    listed = ", ".join(values) or ("*" if function.kind == "a" else "")
    return f"{name}({listed})" + (" OVER ()" if function.kind == "w" else "")


def functions_page(connection: Connection) -> str:
    connection.query("CREATE TYPE mood AS ENUM ()")
    functions = read_functions(connection)
    tried = [function for function in functions if is_callable(function)]
    working: list[Function] = []
    missing: list[Function] = []
    for function in tried:
        works = is_supported(connection, f"PREPARE p AS SELECT {call_of(function)}; DEALLOCATE p")
        (working if works else missing).append(function)
    partly = {function.name for function in working}
    direct = [function for function in missing if not function.serves_server]
    return f"""# Missing functions

These functions of PostgreSQL 15 are in the catalog, but a call fails with 0A000 (`feature_not_supported`).
{WRITTEN}: it prepares a call of every entry of `pg_proc`.
That shows whether it is implemented. [Types, operators and functions](../sql/SQL.md) compares results.

| entries of `pg_proc` | |
|---|--:|
| can be called | {len(working)} |
| missing: ordinary functions, and those behind operators | {len(direct)} |
| missing: support functions of types, indexes and aggregates | {len(missing) - len(direct)} |
| not tried: they take or return a type such as `internal` or `trigger` | {len(functions) - len(tried)} |
| all | {len(functions)} |

## Missing for all argument types

{names(function.name for function in direct if function.name not in partly)}

## Missing for some argument types

{names(f"{function.name}({', '.join(function.arguments)})" for function in direct if function.name in partly)}

## Support functions

They cannot be called by name. A type, an index or an aggregate that is supported works without them.

{names(function.name for function in missing if function.serves_server)}
"""


OWN_OBJECTS = """
SELECT relname, 'view', relname::text, obj_description(oid, 'pg_class')
FROM pg_class WHERE relname ~ '^rustdb_' AND relkind = 'v'
UNION ALL
SELECT proname, 'function', format('%s(%s)', proname, array_to_string(proargnames[1:pronargs], ', ')),
       obj_description(oid, 'pg_proc')
FROM pg_proc WHERE proname ~ '^rustdb_'
AND proname NOT IN (SELECT replace(relname, 'rustdb_', 'rustdb_get_') FROM pg_class WHERE relkind = 'v')"""


def links_of_own_objects() -> dict[str, str]:
    """For each name the link to its page, which must mention it. An internal function has an empty one."""
    links = {}
    for line in (HERE / "own_objects.txt").read_text(encoding="utf-8").splitlines():
        if not line.startswith("#"):
            topic, page, listed = (part.strip() for part in line.split("|"))
            for name in (f"rustdb_{word}" for word in listed.split()):
                if page and not re.search(rf"\b{name}\b", (ROOT / "docs" / page).read_text(encoding="utf-8")):
                    sys.exit(f"docs/{page} does not mention {name}, as tools/manual/own_objects.txt says")
                links[name] = f"[{topic}](../{page})" if page else ""
    return links


def own_objects_page(connection: Connection) -> str:
    links = links_of_own_objects()
    objects = sorted([(value or b"").decode() for value in row] for row in connection.query(OWN_OBJECTS)[-1].rows)
    if differing := links.keys() ^ {name for name, *_ in objects}:
        sys.exit(f"tools/manual/own_objects.txt and the program differ in {', '.join(sorted(differing))}")

    def table(wanted: str) -> str:
        return f"| {wanted} | purpose | explained in |\n|---|---|---|" + "".join(
            f"\n| `{usage}` | {purpose} | {links[name]} |"
            for name, kind, usage, purpose in objects if kind == wanted and links[name])
    return f"""# RustDB's own functions and views

An index of all functions and views named `rustdb_*`. They are in `pg_catalog` of every database. psql shows their
columns, argument types and defaults:

    \\d rustdb_nodes
    \\df rustdb_add_node

Prometheus metrics have the same prefix, and are listed in [Prometheus metrics](METRICS.md).
{WRITTEN} from the catalogs.

## Views

{table("view")}

## Functions

{table("function")}

## Internal functions

Each view `rustdb_X` reads a function `rustdb_get_X`. The functions below implement SQL syntax, casts and catalog
columns. Applications need not call them.

{names(name for name in links if not links[name])}
"""


def commands_page(program: str) -> str:
    page = f"# Commands\n\nThe commands of the program `rustdb`. {WRITTEN} from their `--help`.\n"
    for command in from_help.read_commands(program):
        page += f"\n## rustdb {command.name}\n\n```text\n{from_help.output(program, command.name, '--help')}```\n"
    return page


def compatibility_page() -> str:
    """Only the table of behaviors is generated."""
    page = (ROOT / "docs/reference/COMPATIBILITY.md").read_text(encoding="utf-8")
    table = (ROOT / "src/settings/compatibility.def").read_text(encoding="utf-8")
    behaviors = re.findall(r'(?m)^BEHAVIOR\((\w+), "(.*?)",\s+"(.*?)",\s+"(.*?)"\)', table)
    assert len(behaviors) == table.count("\nBEHAVIOR(")
    head = "| behavior | level | from that level on | below it |\n|---|---|---|---|\n"
    before, rest = page.split(head)
    rows = "".join("| `{}` | {} | {} | {} |\n".format(*row) for row in behaviors)
    return before + head + rows + rest[rest.index("\n\n") + 1:]


def formats_page() -> str:
    """Only the last section is generated."""
    heading = "\n## What each format introduces\n"
    written = (ROOT / "docs/reference/FORMATS.md").read_text(encoding="utf-8").partition(heading)[0]
    table = (ROOT / "src/catalog/upgrade/features.def").read_text(encoding="utf-8")
    features = re.findall(r'(?m)^FEATURE\(\w+, (\d+), (?:NULL|"[^"]*"),\s+"([^"]*)"\)', table)
    assert len(features) == table.count("\nFEATURE(")
    return f"""{written}{heading}
A cluster does without these, or refuses them with 55000, until their format is active.
`tools/manual/generate.py` writes this list.

| format | feature |
|--:|---|
""" + "".join(f"| {number} | {description} |\n" for number, description in features)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--check", action="store_true")
    options = parser.parse_args()
    with server.Server(options.program, "--set", "max_prepared_transactions=1") as running:
        pages = {"docs/sql/STATEMENTS.md": statements_page(running.connect(), running.folder),
                 "docs/reference/MISSING_FUNCTIONS.md": functions_page(running.connect()),
                 "docs/reference/FUNCTIONS_AND_VIEWS.md": own_objects_page(running.connect()),
                 "docs/reference/COMMANDS.md": commands_page(running.program),
                 "docs/reference/COMPATIBILITY.md": compatibility_page(),
                 "docs/reference/FORMATS.md": formats_page()}
    if not options.check:
        for name, text in pages.items():
            (ROOT / name).write_text(text, encoding="utf-8")
        return 0
    print(f"1..{len(pages)}")
    is_current = True
    for number, (name, text) in enumerate(pages.items(), 1):
        stored = (ROOT / name).read_text(encoding="utf-8")
        is_current &= stored == text
        print(f"ok {number} - {name}" if stored == text else f"not ok {number} - {name} is old: run {sys.argv[0]}")
        for line in difflib.unified_diff(stored.splitlines(), text.splitlines(), n=0, lineterm=""):
            print("#", line)
    return 0 if is_current else 1


if __name__ == "__main__":
    sys.exit(main())
