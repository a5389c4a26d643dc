"""DuckDB as a process that takes SQL, and the comparison of its answers with a server's."""
import decimal
import json
import math
import pathlib
import subprocess
from dataclasses import dataclass
from types import TracebackType

FOLDER = pathlib.Path(__file__).resolve().parents[1] / "analytics"
Rows = list[list[str | None]]


@dataclass
class Answer:
    rows: Rows
    seconds: float
    cpu: float


class DuckDB:
    def __init__(self, file: pathlib.Path) -> None:
        if not (FOLDER / "node_modules").exists():
            subprocess.run(["npm", "ci", "--no-audit", "--no-fund"], cwd=FOLDER, check=True)
        self.process = subprocess.Popen(["node", FOLDER / "duckdb.mjs", file], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, encoding="utf-8")

    def __enter__(self) -> "DuckDB":
        return self

    def __exit__(self, kind: type | None, value: BaseException | None, trace: TracebackType | None) -> None:
        self.process.communicate()

    def query(self, sql: str) -> Answer:
        assert self.process.stdin is not None and self.process.stdout is not None
        print(json.dumps(sql), file=self.process.stdin, flush=True)
        answer = json.loads(self.process.stdout.readline())
        if "error" in answer:
            raise RuntimeError(f"DuckDB: {answer['error']}")
        return Answer(**answer)


def normal(text: str | None) -> tuple[int, float, str]:
    """Orders all values. The two differ in digits of quotients, padding of char(n) and words for booleans."""
    if text is None:
        return 0, 0, ""
    try:
        number = decimal.Decimal(text)
    except decimal.InvalidOperation:
        return 2, 0, {"true": "t", "false": "f"}.get(text, text.rstrip(" "))
    return 1, float(number), ""


def agree(ours: Rows, theirs: Rows) -> bool:
    """In any order; numbers to nine digits."""
    a, b = (sorted([normal(value) for value in row] for row in rows) for rows in (ours, theirs))
    return len(a) == len(b) and all(
        x[0] == y[0] and x[2] == y[2] and math.isclose(x[1], y[1], rel_tol=1e-9)
        for left, right in zip(a, b) for x, y in zip(left, right, strict=True))
