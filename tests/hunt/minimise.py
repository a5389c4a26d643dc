"""Cuts a script down while its last step fails in the same way."""
import contextlib
import re
import time
from dataclasses import replace

from hunt.markup import render, simplified
from hunt.player import Player
from hunt.report import Report
from hunt.steps import Action, Failure, Script, Step


def without_trials(script: Script) -> Script:
    return replace(script, steps=(*(s for s in script.steps[:-1] if s.action != Action.TRIAL), script.steps[-1]))


class Replayer:
    """Keeps its servers for as long as the scripts differ only in a final trial."""

    def __init__(self, program: str) -> None:
        self.program = program
        self.player: Player | None = None
        self.played: Script | None = None

    def failure(self, script: Script) -> Failure | None:
        """That of the last step. If an earlier step makes the two databases differ, only a crash counts."""
        prefix = replace(script, steps=script.steps[:-1])
        if not self.player or prefix != self.played or not self.player.subject.is_usable():
            self.close()
            self.player = Player(self.program, script.settings, Report())
            for step in prefix.steps:
                if (early := self.player.play(step)) and step.action != Action.TRIAL:
                    return early if early.kind == "crash" else None
        self.played = prefix if script.steps[-1].action == Action.TRIAL else None
        return self.player.play(script.steps[-1])

    def close(self) -> None:
        if self.player:
            self.player.close()
        self.player = self.played = None


class Minimiser:
    def __init__(self, program: str, script: Script, failure: Failure, seconds: float) -> None:
        self.replayer = Replayer(program)
        self.script, self.failure = script, failure
        self.deadline = time.monotonic() + seconds

    def accepts(self, script: Script) -> bool:
        if script == self.script:
            return False
        if time.monotonic() >= self.deadline:
            raise TimeoutError
        failure = self.replayer.failure(script)
        if not failure or failure.kind != self.failure.kind:
            return False
        self.script, self.failure = script, failure
        return True

    def accepts_steps(self, *steps: Step) -> bool:
        return self.accepts(replace(self.script, steps=steps))

    def accepts_step(self, at: int, step: Step) -> bool:
        steps = list(self.script.steps)
        steps[at] = step
        return self.accepts_steps(*steps)

    def drop_unrelated(self) -> None:
        """Guesses that only the set-up of the tables in the last step matters."""
        *earlier, last = self.script.steps
        words = {"", *re.findall(r"[a-z0-9]+", render(last.text, True))}
        related = [step for step in earlier if step.table in words and step.action != Action.TRIAL]
        if not self.accepts_steps(*(step for step in related if step.family == "schema"), last):
            if not self.accepts_steps(*related, last):
                self.accepts(without_trials(self.script))

    def drop_steps(self) -> None:
        size = len(self.script.steps)
        while size > 1:
            size = max(size // 3, 1)
            for end in range(len(self.script.steps) - 1, 0, -size):
                self.accepts_steps(*self.script.steps[:max(end - size, 0)], *self.script.steps[end:])

    def drop_conditions(self) -> None:
        self.accepts_step(-1, replace(self.script.steps[-1], form="plain"))
        self.accepts_step(-1, replace(self.script.steps[-1], settings=()))
        for setting in self.script.steps[-1].settings:
            last = self.script.steps[-1]
            self.accepts_step(-1, replace(last, settings=tuple(s for s in last.settings if s != setting)))

    def drop_server_settings(self) -> None:
        for setting in self.script.settings:
            self.accepts(replace(self.script, settings=tuple(s for s in self.script.settings if s != setting)))

    def drop_columns(self) -> None:
        """Guesses that the columns that the last step does not name can be NULL. A table's rows say `value as name`."""
        words = set(re.findall(r"\w+", render(self.script.steps[-1].text, True)))
        *earlier, last = self.script.steps
        value = re.compile(r"«[^«¦»]* as (\w+)¦null»")
        self.accepts_steps(*(replace(step, text=value.sub(lambda m: m[0] if m[1] in words else "null", step.text))
                             for step in earlier), last)

    def simplify(self, at: int) -> None:
        number = 0
        while (text := simplified(self.script.steps[at].text, number)) is not None:
            number += not self.accepts_step(at, replace(self.script.steps[at], text=text))

    def run(self) -> tuple[Script, Failure]:
        """The passes that gain most for their time come first."""
        with contextlib.closing(self.replayer), contextlib.suppress(TimeoutError):
            self.drop_unrelated()
            for _ in range(2):
                self.drop_conditions()
                self.simplify(-1)
            self.drop_unrelated()
            self.drop_columns()
            self.drop_server_settings()
            self.drop_steps()
            for at in range(len(self.script.steps)):
                self.simplify(at)
        return self.script, self.failure
