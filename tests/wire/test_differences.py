"""Each item of UNSUPPORTED.md and DIFFERENCES.md has an example, which ends as the page says.

    tests/wire/test_differences.py PROGRAM
    tests/wire/test_differences.py postgres     # what the pages say of PostgreSQL

An item is a row of a table. Its second cell has examples, or one of NEEDS if SQL in one session cannot show it. Each
example gets a new session and the objects of the page's ```sql block. All its statements but the last must succeed,
unless they say /* fails */.
"""
import contextlib
import dataclasses
import re
import sys
from collections.abc import Callable, Iterator

import manual
import server
import tap
from pgwire import Connection, PgError

NEEDS = {f"*needs {what}*" for what in ("two sessions", "a restart", "a cluster", "a library", "protocol messages")}
ROW = re.compile(r"^\| (.*)\|$(?!\n\|-)", re.MULTILINE)  # not the head of a table
STATEMENT = re.compile(r"(?:\$\$.*?\$\$|'[^']*'|[^;])+")
RESET = """DROP SCHEMA public CASCADE; DROP ROLE IF EXISTS ann;
           CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC;"""
STDIN = "3,é\n".encode()
ANY_SUCCESS = "no error"


@dataclasses.dataclass
class Example:
    sql: str
    here: str
    postgres: str


def examples_of(page: str) -> Iterator[Example]:
    assert not re.search(r"^ *([-*]|\d+\.) ", page, re.MULTILINE), "an item stands in a list, and not in a table"
    for row in ROW.findall(page):
        item, examples, *outcomes = (cell.strip() for cell in row.split("|"))
        if examples not in NEEDS:
            assert re.fullmatch(r"`[^`]+`(, `[^`]+`)*", examples), f"no example: {item}"
            here, postgres = outcomes or ("0A000", ANY_SUCCESS)
            assert here != postgres, f"no difference: {item}"
            yield from (Example(sql, here, postgres) for sql in examples[1:-1].split("`, `"))


def outcome_of(connection: Connection, sql: str) -> str:
    """In the words of the pages."""
    messages: list[object] = []
    connection.on_notice = messages.append
    (result,) = connection.query(sql, STDIN)
    if not result.columns:
        return "a message" if messages else "works"
    values = ["NULL" if value is None else f"`{value.decode()}`" for row in result.rows for value in row]
    return ", ".join(values) or "no rows"


def mismatch(connection: Connection, sql: str, expected: str) -> str | None:
    *first, last = STATEMENT.findall(sql)
    for statement in first:
        try:
            connection.query(statement, STDIN)
        except PgError as error:
            if "/* fails */" not in statement:
                return f"{error}, before the last statement"
    try:
        outcome = outcome_of(connection, last)
    except PgError as error:
        return None if error.sqlstate == expected else str(error)
    return None if expected in (outcome, ANY_SUCCESS) else outcome


def case_of(name: str, connect: Callable[[], Connection], expected: Callable[[Example], str]) -> Callable[[], None]:
    def case() -> None:
        page = (manual.DOCS / "reference" / name).read_text(encoding="utf-8")
        ((_, objects, _),) = manual.BLOCK.findall(page)
        examples, problems = list(examples_of(page)), []
        assert examples
        for example in examples:
            with contextlib.closing(connect()) as connection:
                connection.query(RESET + objects)
                if found := mismatch(connection, example.sql, expected(example)):
                    problems.append(f"{example.sql}\n    expected {expected(example)}, got {found}")
                connection.query("ROLLBACK")
        assert not problems, "\n".join(problems)
    case.__name__ = name
    return case


def items_that_show_nothing_are_refused() -> None:
    for page in ("- an item", "| an item | |", "| an item | *needs thought* |", "| an item | `SELECT 1` | `1` | `1` |"):
        try:
            list(examples_of(page))
        except AssertionError:
            continue
        raise AssertionError(f"accepted: {page}")


PAGES = ("DIFFERENCES.md", "UNSUPPORTED.md")
if sys.argv[1] == "postgres":
    import oracle
    tap.run(*(case_of(name, oracle.connect, lambda example: example.postgres) for name in PAGES))
else:
    with server.Server(sys.argv[1], "--set", "synchronous_commit=off", "--set", "audit=none") as running:
        tap.run(items_that_show_nothing_are_refused,
                *(case_of(name, running.connect, lambda example: example.here) for name in PAGES))
