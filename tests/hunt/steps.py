"""A round as data: the grammar writes it, the player runs it, and the minimiser cuts it down."""
import dataclasses
import enum
import json


class Action(enum.StrEnum):
    TRIAL = "trial"  # is compared and rolled back
    APPLY = "apply"  # is compared and stays
    CONTROL = "control"  # is sent as it stands, since it cannot run in a savepoint
    RESTORE = "restore"  # dumps and restores the database; the text is a query that must answer alike in both
    CHECK = "check"  # stops the server and runs `rustdb check`


@dataclasses.dataclass(frozen=True)
class Step:
    action: Action
    text: str = ""  # in the notation of markup.py
    family: str = "schema"  # the part of the grammar, for the report
    settings: tuple[str, ...] = ()  # of a trial, on RustDB
    form: str = "plain"  # of a trial, on RustDB: a key of forms.FORMS
    probe: str = ""  # a query that shows the effects of a trial
    session: int = 0
    table: str = ""  # the table that this step helps to set up


@dataclasses.dataclass(frozen=True)
class Script:
    settings: tuple[str, ...]  # of RustDB's server
    steps: tuple[Step, ...]

    def to_json(self) -> str:
        return json.dumps(dataclasses.asdict(self), ensure_ascii=False, indent=1)

    @staticmethod
    def from_json(text: str) -> "Script":
        fields = json.loads(text)
        return Script(tuple(fields["settings"]), tuple(
            Step(**step | {"action": Action(step["action"]), "settings": tuple(step["settings"])})
            for step in fields["steps"]))


@dataclasses.dataclass(frozen=True)
class Failure:
    kind: str  # what a smaller script must show too, such as "rows" or "error 22012"
    detail: str
    sent: tuple[str, ...] = ()  # the statements of the failed step, as RustDB got them
