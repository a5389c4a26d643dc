"""Runs steps on both servers, and says which fail."""
import dataclasses
import time

from hunt import judge
from hunt.client import REFUSED, TIMED_OUT, Answer
from hunt.forms import FORMS
from hunt.markup import for_side, render
from hunt.postgres import COST_MAX, Postgres
from hunt.report import Report
from hunt.steps import Action, Failure, Step
from hunt.subject import Subject

TRIAL_SECONDS = 2
HANG_SECONDS = 90
HANG_COST_MAX = 500  # Above this cost on PostgreSQL, a plan that the settings have spoiled may take any time.


class Player:
    def __init__(self, program: str, settings: tuple[str, ...], report: Report) -> None:
        self.report = report
        self.postgres = Postgres()
        self.subject = Subject(program, settings)
        self.known_settings = {row[0] for row in self.subject.sessions[0].run("select name from pg_settings").rows}
        self.last_trial: tuple[tuple[int, str, str], Answer] | None = None

    def play(self, step: Step) -> Failure | None:
        start = time.monotonic()
        if step.action != Action.TRIAL:
            self.last_trial = None
        failure = {Action.TRIAL: self.trial, Action.APPLY: self.apply, Action.CONTROL: self.control,
                   Action.RESTORE: self.restore, Action.CHECK: self.check}[step.action](step)
        if failure and not self.subject.is_usable():
            failure = dataclasses.replace(self.subject.crash() or failure, sent=failure.sent)
        self.report.seconds[step.family] += time.monotonic() - start
        return failure

    def can_judge(self, step: Step, theirs: Answer) -> bool:
        if not theirs.error or judge.is_about_rows(theirs):
            return True
        self.report.skip(step, "too expensive" if theirs.error == TIMED_OUT else "invalid", theirs.message)
        return False

    def trial(self, step: Step) -> Failure | None:
        text = render(step.text, False)
        question = step.session, text, render(step.probe, False)
        if not self.last_trial or self.last_trial[0] != question:
            self.last_trial = question, self.postgres.answer(*question)
        theirs = self.last_trial[1]
        if not self.can_judge(step, theirs):
            return None
        statements = FORMS["plain" if theirs.error else step.form](for_side(step.text, True),
                                                                   self.postgres.columns(theirs))
        # An earlier release lacks some debug settings.
        settings = [s for s in step.settings if not s.startswith("debug") or s.split("=")[0] in self.known_settings]
        probe = render(step.probe, True)

        def attempt(seconds: int) -> Answer:
            session = self.subject.sessions[step.session]
            return session.attempt([f"statement_timeout='{seconds}s'", *settings], statements, probe)

        ours = attempt(TRIAL_SECONDS)
        if ours.error == TIMED_OUT:
            if self.postgres.cost(step.session, text) > HANG_COST_MAX:
                self.report.skip(step, "slow", str(settings))
                return None
            ours = attempt(HANG_SECONDS)
        failure = judge.difference(text, ours, theirs)
        if ours.error == REFUSED:
            self.report.skip(step, "refused", ours.message)
        elif failure and not ours.error and theirs.error and step.family in ("guards", "calls"):
            self.report.skip(step, "fails only on PostgreSQL", theirs.message)
        elif failure and not judge.is_fatal(ours) and self.postgres.depends_on_plan(*question, theirs):
            self.report.skip(step, "depends on the plan", failure.kind)
        else:
            self.report.count(step, theirs)
            sent = "begin", *(f"set local {setting}" for setting in settings), *statements, probe, "rollback"
            return failure and dataclasses.replace(failure, sent=sent)
        return None

    def apply(self, step: Step) -> Failure | None:
        """PostgreSQL goes first, and keeps its change only if RustDB makes it too."""
        oracle, session = self.postgres.sessions[step.session], self.subject.sessions[step.session]
        text, own_text = render(step.text, False), render(step.text, True)
        if step.family != "schema" and self.postgres.cost(step.session, text) > COST_MAX / 4:
            self.report.skip(step, "too expensive", "")
            return None
        nested = oracle.in_block()
        begin, keep, undo = oracle.brackets()
        theirs = oracle.run_all([begin, text]) if text else oracle.run(begin)
        if not own_text or not self.can_judge(step, theirs):
            oracle.run(undo if theirs.error else keep)
            return None
        ours = session.run_all([begin] * nested + [own_text])
        oracle.run(undo if ours.error or theirs.error else keep)
        if nested:
            session.run(undo if ours.error else keep)
        if ours.error == REFUSED:
            if text.startswith("prepare "):  # A rollback does not undo that.
                oracle.run(f"deallocate {text.split()[1]}")
            self.report.skip(step, "refused", ours.message)
            return None
        self.report.count(step, theirs)
        return judge.difference(text, ours, theirs) if text or ours.error else None

    def control(self, step: Step) -> Failure | None:
        if text := render(step.text, False):
            self.postgres.sessions[step.session].run(text)
        ours = self.subject.sessions[step.session].run(render(step.text, True))
        if judge.is_fatal(ours):
            return judge.error_failure(ours)
        if ours.error:
            self.report.skip(step, "refused", ours.message)
        return None

    def restore(self, step: Step) -> Failure | None:
        self.report.count(step, Answer())
        return self.subject.restore(render(step.text, True))

    def check(self, step: Step) -> Failure | None:
        self.report.count(step, Answer())
        self.report.paths.update(self.subject.path_counts())
        return self.subject.check()

    def close(self) -> None:
        self.subject.close()
        self.postgres.close()
