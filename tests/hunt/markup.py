"""SQL with marks, which may nest.

    «text¦simpler»      The minimiser may put the simpler text in its place.
    ⟦ours⁞theirs⟧       RustDB gets the first text, and PostgreSQL the second.
    ‹7› or ‹'a'::text›  A constant that may become a parameter.
"""
import re

CHOICE = re.compile("([«¦»])")
SIDES = re.compile("⟦(.*?)⁞(.*?)⟧")
CONSTANT = re.compile("‹(.*?)›")


def opt(text: str, simpler: str = "") -> str:
    return text if text == simpler else f"«{text}¦{simpler}»"


def sides(ours: str, theirs: str = "") -> str:
    return f"⟦{ours}⁞{theirs}⟧"


def chosen(marked: str) -> str:
    """Keeps the first text of each choice."""
    kept, skipped_depth = [], 0
    for token in CHOICE.split(marked):
        if skipped_depth:
            skipped_depth += (token == "«") - (token == "»")
        elif token == "¦":
            skipped_depth = 1
        elif token != "«":
            kept.append(token)
    return "".join(kept)


def fixed(marked: str) -> str:
    """Removes choices and parameters, for a text that must read the same in two places."""
    return chosen(marked).replace("‹", "").replace("›", "")


def for_side(marked: str, ours: bool) -> str:
    return SIDES.sub(r"\1" if ours else r"\2", marked)


def render(marked: str, ours: bool) -> str:
    return for_side(fixed(marked), ours).strip()


def type_of(constant: str) -> str:
    return constant.partition("::")[2] or "int"


def parametrised(marked: str) -> tuple[str, list[str]]:
    """The text with $1, $2 and so on, and their values. A function takes at most 100, so later constants stay."""
    values: list[str] = []

    def parameter(match: re.Match[str]) -> str:
        values.append(match[1])
        return f"${len(values)}::{type_of(match[1])}"

    return fixed(CONSTANT.sub(parameter, chosen(marked), 100)), values


def simplified(marked: str, number: int) -> str | None:
    """Takes the simpler text of one choice. Choices are numbered as they begin; None is past the last."""
    stack: list[list[int]] = []
    choices = []
    for mark in CHOICE.finditer(marked):
        if mark[0] == "«":
            stack.append([])
        stack[-1].append(mark.start())
        if mark[0] == "»":
            choice = stack.pop()
            if all(len(outer) == 1 for outer in stack):
                choices.append(choice)
    if number >= len(choices):
        return None
    start, middle, end = sorted(choices)[number]
    return marked[:start] + marked[middle + 1:end] + marked[end + 1:]
