"""Whether two answers agree.

Rows are a multiset, unless the statement ends in a comment that names sorted columns: `/* sorted 2,1 */`. After
`/* only sorted 2,1 */` the other columns are ignored, because a LIMIT may cut through rows that tie.
"""
import collections
import re

from hunt.client import LOST, SILENT, Answer, Row
from hunt.steps import Failure

SORTED = re.compile(r"/\* (only )?sorted ([\d,]+) \*/$")


def is_fatal(answer: Answer) -> bool:
    """No statement may be answered so."""
    return answer.error in (LOST, SILENT) or answer.error.startswith("XX")


def is_about_rows(answer: Answer) -> bool:
    """Has a row caused the error? Which of several bad rows a statement meets first depends on its plan."""
    return answer.error[:2] in ("21", "22", "23", "44")


def error_failure(answer: Answer) -> Failure:
    return Failure({LOST: "lost connection", SILENT: "hang"}.get(answer.error, f"error {answer.error}"), answer.message)


def multiset_difference(kind: str, ours: list[Row], theirs: list[Row]) -> Failure | None:
    if ours == theirs:
        return None
    found, expected = collections.Counter(ours), collections.Counter(theirs)
    if found.items() == expected.items():
        return None
    return Failure(kind, f"{len(ours)} rows, and {len(theirs)} expected\n"
                         f"surplus: {str(list(found - expected)[:4])[:500]}\n"
                         f"missing: {str(list(expected - found)[:4])[:500]}")


def rows_difference(text: str, ours: list[Row], theirs: list[Row]) -> Failure | None:
    order = SORTED.search(text)
    if not order or ours == theirs:
        return multiset_difference("rows", ours, theirs)
    columns = [int(position) - 1 for position in order[2].split(",")]
    found, expected = ([tuple(row[i] for i in columns) for row in rows] for rows in (ours, theirs))
    failure = multiset_difference("rows", *((found, expected) if order[1] else (ours, theirs)))
    return failure or next((Failure("order", f"row {i + 1} has the keys {a}, and {b} expected")
                            for i, (a, b) in enumerate(zip(found, expected)) if a != b), None)


def difference(text: str, ours: Answer, theirs: Answer) -> Failure | None:
    if ours.error:
        alike = ours.error == theirs.error or is_about_rows(ours) and is_about_rows(theirs)
        return None if alike else error_failure(ours)
    if theirs.error:
        return Failure("no error", f"expected {theirs.error}: {theirs.message}")
    if ours.types != theirs.types:
        return Failure("types", f"{ours.types}, and {theirs.types} expected")
    if theirs.tag.startswith(("INSERT", "UPDATE", "DELETE", "MERGE")) and not theirs.types and ours.tag != theirs.tag:
        return Failure("rows", f"{ours.tag}, and {theirs.tag} expected")
    return rows_difference(text, ours.rows, theirs.rows) or multiset_difference("effects", ours.effects, theirs.effects)
