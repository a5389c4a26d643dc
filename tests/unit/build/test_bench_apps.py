"""The report of `make bench-apps` judges its figures, and quotes no statement."""
import pathlib
import sys

import tap

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path[1:1] = [str(ROOT / "bench"), str(ROOT / "tests")]
from apps.programs import PROGRAMS  # noqa: E402
from apps.report import Measured, report, shape_name  # noqa: E402


def shapes_are_named_by_verb_and_tables():
    for statement, name in {
        'SELECT /* from here */ a FROM "s"."t" JOIN (select 1 from u) x ON b = \'from me\'': "SELECT `t`, `u`",
        "select extract(day from a) from t where a is distinct from b for update skip locked": "SELECT `t`",
        "with due as (select from t for update) update u set a = 1 from due": "UPDATE `t`, `u`",
        "insert into t values ($1) on conflict (a) do update set b = 1": "INSERT `t`",
        "with page as (select from t, unnest(a)) select * from page": "SELECT `t`",
        " commit": "COMMIT",
    }.items():
        assert shape_name(statement) == name, shape_name(statement)


def measured(program, from_ms, to_ms, **answers):
    shape = {"id": "0", "statement": "select secret from t", "calls": 1, "from_ms": from_ms, "to_ms": to_ms,
             "ratio": to_ms / from_ms, "answers": answers}
    replay = {"from": {"cpu_ms": from_ms, "errors": 0}, "to": {"cpu_ms": to_ms, "errors": 0}, "requests": 1,
              "sessions": 1, "answers": answers, "shapes": [shape]}
    return Measured(program, 1, 0, {1: replay})


def a_good_mean_hides_no_miss():
    text = report([measured(PROGRAMS[0], 100, 400, time=5), measured(PROGRAMS[1], 1000, 40, new_error=3)], "RustDB")
    for row in ("geometric mean, 1 client | ≤ 0.45 | 0.40 | yes", "Gitea | ≤ 0.7 | 4.00 | **no**",
                "Gitea, SELECT `t` | ≤ 2 | 4.00 | **no**", "different answers and errors | 0 | 3 | **no**"):
        assert row in text, text
    assert "secret" not in text


tap.run(shapes_are_named_by_verb_and_tables, a_good_mean_hides_no_miss)
