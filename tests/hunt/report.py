"""What a hunt has run, and what it has not."""
import collections
import textwrap
from collections.abc import Mapping

from hunt.client import Answer
from hunt.markup import render
from hunt.steps import Action, Step


def comment(text: str) -> None:
    print(textwrap.indent(text, "# ", lambda _: True), flush=True)


def listing(title: str, counts: Mapping[str, float]) -> None:
    items = ", ".join(f"{name}={count:.0f}" for name, count in sorted(counts.items()))
    comment(textwrap.fill(f"{title}: {items or 'none'}", 118, subsequent_indent="    "))


class Report:
    def __init__(self, verbose: bool = False) -> None:
        self.verbose = verbose
        self.families = collections.Counter[str]()
        self.outcomes = collections.Counter[str]()
        self.conditions = collections.Counter[str]()
        self.skipped = collections.Counter[str]()
        self.traits = collections.Counter[str]()
        self.paths = collections.Counter[str]()
        self.seconds = collections.defaultdict[str, float](float)

    def count(self, step: Step, expected: Answer) -> None:
        self.families[step.family] += 1
        self.outcomes["error" if expected.error else "rows" if expected.rows else "no rows"] += 1
        if step.action == Action.TRIAL:
            self.conditions.update([step.form, *(setting.split("=")[0] for setting in step.settings)])

    def skip(self, step: Step, reason: str, message: str) -> None:
        self.skipped[reason] += 1
        if self.verbose:
            comment(f"{reason} ({step.family}): {message}\n    {render(step.text, True)}")

    def show(self) -> None:
        listing(f"{self.families.total()} statements compared", self.families)
        listing("Expected answers", self.outcomes)
        listing("Not judged", self.skipped)
        listing("Seconds", self.seconds)
        listing("Servers, tables and indexes", self.traits)
        listing("Conditions", self.conditions)
        if self.paths:
            listing("Operators and fast paths", +self.paths)
            listing("Never ran", {name: 0 for name, count in self.paths.items() if not count})
        else:
            comment("No server has given counters of operators and fast paths.")
