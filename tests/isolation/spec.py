"""Reads specification files, and reads and writes their files of expected results. README.md describes both formats."""
import dataclasses
import re

LEVELS = ("read uncommitted", "read committed", "repeatable read", "serializable")
MOVE = re.compile(r"(?P<verb>await|until)\((?P<object>\w+)\)|(?P<step>\w+)(?P<mark>[!&]?)")


class SpecError(Exception):
    pass


@dataclasses.dataclass
class Step:
    name: str
    session: str
    sql: str


@dataclasses.dataclass
class Difference:
    """Why RustDB deliberately answers otherwise than PostgreSQL: at these levels, in one permutation or (None) in any."""
    levels: tuple
    permutation: str
    reason: str


def parse_move(word):
    """One word of a permutation as (how, name of the step); how is "", "!", "&", "await" or "until"."""
    move = MOVE.fullmatch(word)
    if not move:
        raise SpecError(f"cannot read {word!r}")
    return (move["verb"], move["object"]) if move["verb"] else (move["mark"], move["step"])


def parse_levels(text):
    levels = LEVELS if text == "all" else tuple(level.strip() for level in text.split(","))
    if not set(levels) <= set(LEVELS):
        raise SpecError(f"unknown isolation level in {text!r}")
    return levels


def entries(text):
    """(line number, text) of each entry; an indented line continues the entry before it."""
    found = []
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if line[0].isspace() and found:
            found[-1][1] += "\n" + line.strip()
        else:
            found.append([number, line])
    return found


def interleavings(sequences):
    """Every merge of the sequences that keeps the order within each."""
    if not any(sequences):
        yield []
    for i, sequence in enumerate(sequences):
        if sequence:
            for rest in interleavings([*sequences[:i], sequence[1:], *sequences[i + 1:]]):
                yield [sequence[0], *rest]


class Spec:
    def __init__(self, path):
        self.path = path
        self.name = f"{path.parent.name}/{path.stem}"
        self.levels = ("read committed",)
        self.setup, self.teardown, self.checks = [], [], []
        self.sessions = {}  # name: the statements that set it up
        self.steps = {}
        self.listed = []  # permutations, each a text of words
        self.differences = []
        self.anomaly, self.signs = None, []  # its name, and the lines of results that together show it
        self.only_rustdb = None  # the reason why PostgreSQL cannot run it
        for number, entry in entries(path.read_text(encoding="utf-8")):
            head, _, body = entry.partition(":")
            keyword, _, argument = head.partition(" ")
            try:
                self.add(keyword, argument.strip(), body.strip())
            except SpecError as e:
                raise SpecError(f"{path}:{number}: {e}") from None

    def add(self, keyword, argument, body):
        session = next(reversed(self.sessions), None)
        if keyword == "session" and argument.isidentifier() and argument not in self.sessions and not body:
            self.sessions[argument] = []
        elif not body:
            raise SpecError("expected a colon and text after it, or a new session")
        elif keyword == "step" and session and argument.isidentifier() and argument not in self.steps:
            self.steps[argument] = Step(argument, session, body)
        elif keyword == "differs":
            levels = parse_levels(argument.removeprefix("at ") or "all")
            self.differences.append(Difference(levels, self.listed[-1] if self.listed else None, " ".join(body.split())))
        elif (keyword, argument) == ("only", "rustdb"):
            self.only_rustdb = " ".join(body.split())
        elif keyword == "anomaly" and argument and not self.anomaly:
            self.anomaly, self.signs = argument, body.splitlines()
        elif argument:
            raise SpecError(f"unexpected or repeated: {keyword} {argument}")
        elif keyword == "levels":
            self.levels = parse_levels(body)
        elif keyword == "setup":
            (self.sessions[session] if session else self.setup).append(body)
        elif keyword == "teardown":
            self.teardown.append(body)
        elif keyword == "check":
            self.checks.append(body)
        elif keyword == "permutation":
            if unknown := [word for word in body.split() if parse_move(word)[1] not in self.steps]:
                raise SpecError(f"there is no step {unknown[0]}")
            self.listed.append(" ".join(body.split()))
        else:
            raise SpecError(f"unknown keyword {keyword!r}")

    def permutations(self):
        by_session = [[step.name for step in self.steps.values() if step.session == session] for session in self.sessions]
        return self.listed or [" ".join(names) for names in interleavings(by_session)]

    def differences_of(self, permutation, level):
        return [d for d in self.differences if level in d.levels and d.permutation in (None, permutation)]


def read_results(path):
    """{(permutation, level): lines}; empty if there is no such file."""
    results, lines = {}, []
    for line in path.read_text(encoding="utf-8").splitlines() if path.exists() else []:
        if heading := re.fullmatch(r"== (.*) \[(.*)\]", line):
            lines = []
            results.update({(heading[1], level): lines for level in parse_levels(heading[2])})
        elif line:
            lines.append(line)
    return results


def write_results(path, results):
    """Levels at which a permutation has the same results share one block. No results, no file."""
    blocks = {}
    for (permutation, level), lines in results.items():
        blocks.setdefault((permutation, "\n".join(lines)), []).append(level)
    if blocks:
        path.write_text("\n".join(f"== {permutation} [{'all' if tuple(levels) == LEVELS else ', '.join(levels)}]\n{text}\n"
                                  for (permutation, text), levels in blocks.items()), encoding="utf-8")
    else:
        path.unlink(missing_ok=True)
