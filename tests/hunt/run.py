#!/usr/bin/python3
"""Hunts for crashes and wrong answers with random SQL. Speaks TAP, one test a round; round i has the seed N + i."""
import argparse
import contextlib
import itertools
import math
import os
import pathlib
import sys
import textwrap
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:1] = [str(TESTS), str(TESTS / "support"), str(TESTS.parent / "tools")]
import oracle  # noqa: E402,F401 (it runs this program anew beside a PostgreSQL server)
from hunt import companions  # noqa: E402
from hunt.grammar import rounds  # noqa: E402
from hunt.markup import render  # noqa: E402
from hunt.minimise import Minimiser, Replayer, without_trials  # noqa: E402
from hunt.player import Player  # noqa: E402
from hunt.report import Report, comment  # noqa: E402
from hunt.steps import Action, Failure, Script, Step  # noqa: E402

SCHEDULE = ["companion", "queries", "types", "large", "state", "queries", "types", "queries", "projections", "queries"]
PRINTED_LINES_MAX = 100


def step_as_sql(step: Step) -> str:
    text = render(step.text, True)
    if step.action in (Action.RESTORE, Action.CHECK):
        return f"-- {step.action} {text}"
    if step.action == Action.TRIAL:
        return f"-- tried and rolled back: {text}"
    return "/* second session */ " * step.session + text


def as_sql(title: str, script: Script, failure: Failure) -> str:
    server = " ".join(["rustdb serve --locale C", *(f"--set {setting}" for setting in script.settings)])
    statements = [*map(step_as_sql, script.steps[:-1]), *(failure.sent or [step_as_sql(script.steps[-1])])]
    head = textwrap.indent(f"{title}: {failure.kind} ({script.steps[-1].family})\n{failure.detail}\n{server}\n", "-- ")
    return head + "".join(f"{statement};\n" for statement in statements if statement)


class Hunt:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.report = Report(options.verbose)
        self.deadline = time.monotonic() + (options.seconds or math.inf)

    def kind_of(self, seed: int) -> str:
        schedule: list[str] = self.options.kind or SCHEDULE
        turn, place = divmod(seed, len(schedule))
        names = list(companions.COMPANIONS)
        return names[turn % len(names)] if schedule[place] == "companion" else schedule[place]

    def failures(self, script: Script) -> list[tuple[Script, Failure]]:
        """The first failure of each kind in each family, with the steps up to it."""
        found: dict[tuple[str, str], tuple[Script, Failure]] = {}
        played = []
        with contextlib.closing(Player(self.options.program, script.settings, self.report)) as player:
            for step in script.steps:
                if step.action == Action.TRIAL and time.monotonic() > self.deadline:
                    continue
                played.append(step)
                if failure := player.play(step):
                    found.setdefault((step.family, failure.kind), (Script(script.settings, tuple(played)), failure))
                    if self.options.stop or step.action != Action.TRIAL or not player.subject.is_usable():
                        break
        return list(found.values())

    def is_new(self, script: Script) -> bool:
        if not self.options.baseline:
            return True
        with contextlib.closing(Replayer(self.options.baseline)) as replayer:
            return not replayer.failure(without_trials(script)) and not replayer.failure(script)

    def show(self, name: str, script: Script, failure: Failure) -> None:
        script, failure = Minimiser(self.options.program, script, failure, self.options.minimise).run()
        lines = as_sql(name, script, failure).splitlines()
        comment("\n".join(lines if len(lines) <= PRINTED_LINES_MAX else [*lines[:20], "-- ...", *lines[-20:]]))
        self.keep(name, script, failure)

    def keep(self, name: str, script: Script, failure: Failure) -> None:
        if folder := self.options.out:
            folder.mkdir(parents=True, exist_ok=True)
            (folder / f"{name}.sql").write_text(as_sql(name, script, failure), encoding="utf-8")
            (folder / f"{name}.json").write_text(script.to_json(), encoding="utf-8")
            comment(f"Replay with --replay {folder / name}.json")

    def script_passes(self, name: str, script: Script) -> bool:
        passes = True
        for number, (played, failure) in enumerate(self.failures(script), 1):
            if self.is_new(played):
                self.show(f"{name}-{number}", played, failure)
                passes = False
            else:
                self.keep(f"baseline-{name}-{number}", played, failure)
        return passes

    def companion_passes(self, name: str, seed: int) -> bool:
        start = time.monotonic()
        failure = companions.run(name, self.options.program, seed)
        self.report.seconds["companions"] += time.monotonic() - start
        if not failure or self.options.baseline and companions.run(name, self.options.baseline, seed):
            return True
        comment(f"-- {name}-{seed}: {failure.kind}\n{failure.detail}")
        return False

    def round_passes(self, kind: str, seed: int) -> bool:
        if path := self.options.replay:
            return self.script_passes(path.stem, Script.from_json(path.read_text(encoding="utf-8")))
        if kind in companions.COMPANIONS:
            return self.companion_passes(kind, seed)
        script, traits = rounds.draw(kind, seed, self.options.family)
        self.report.traits.update(traits)
        return self.script_passes(f"{kind}-{seed}", script)

    def run(self) -> bool:
        failed = 0
        for number, seed in enumerate(itertools.count(self.options.seed), 1):
            kind = self.kind_of(seed)
            passed = self.round_passes(kind, seed)
            failed += not passed
            title = self.options.replay or f"seed {seed}, {kind}"
            print(f"{'ok' if passed else 'not ok'} {number} - {title}", flush=True)
            over = time.monotonic() > self.deadline if self.options.seconds else number >= self.options.rounds
            if over or failed and self.options.stop:
                break
        self.report.show()
        comment(f"{failed} of {number} rounds failed")
        print(f"1..{number}")
        return not failed


def absolute(path: str) -> str:
    return os.path.abspath(path)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=absolute)
    parser.add_argument("--seed", type=int, default=1, metavar="N")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--seconds", type=float)
    length.add_argument("--rounds", type=int, default=1)
    length.add_argument("--replay", type=pathlib.Path, metavar="FILE.json", help="runs a script that --out has kept")
    parser.add_argument("--kind", action="append", choices=[*rounds.KINDS, "companion", *companions.COMPANIONS],
                        help="only rounds of these kinds")
    parser.add_argument("--family", action="append", choices=rounds.FAMILIES, help="only trials of these families")
    parser.add_argument("--minimise", type=float, default=60, metavar="SECONDS", help="the time for each failure")
    parser.add_argument("--out", type=pathlib.Path, metavar="FOLDER", help="keeps the script of each failure")
    parser.add_argument("--baseline", type=absolute, metavar="PROGRAM", help="ignores failures that it has too")
    parser.add_argument("--stop", action="store_true", help="ends at the first failure")
    parser.add_argument("--verbose", action="store_true", help="shows each statement that is not judged")
    # A report must end the server, so that the statement that caused it fails.
    os.environ["UBSAN_OPTIONS"] = os.environ.get("UBSAN_OPTIONS", "") + ":halt_on_error=1:print_stacktrace=1"
    return 0 if Hunt(parser.parse_args()).run() else 1


if __name__ == "__main__":
    sys.exit(main())
