"""The queries of `make bench-plans` run, and its report hides no slow run."""
import pathlib
import sys

import tap

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path[1:1] = [str(ROOT / "bench" / folder) for folder in ("", "schemas")]
from harness.systems import RustDB  # noqa: E402
from plans.costs import FIGURES, Costs, Meter, is_error  # noqa: E402
from plans.load import load  # noqa: E402
from plans.queries import FAMILIES, RUNS, Query, generate  # noqa: E402
from plans.report import Measured, report  # noqa: E402
from plans.schemas import APPLICATIONS, read_schema  # noqa: E402


class SmallServer(RustDB):
    def settings(self):
        return {"buffer_pool_size": "64MB", "synchronous_commit": "off"}


def literals_and_parameters_give_the_same_rows():
    own = [application for application in APPLICATIONS if ROOT in application.path.parents]
    with SmallServer(sys.argv[1]) as db:
        load([db], own, 0.003)
        schemas = [read_schema(db.connect(application.name), application) for application in own]
        queries = [generate(schemas, 1, number) for number in range(80)]
        assert generate(schemas, 1, 7) == queries[7] != generate(schemas, 2, 7)
        assert {query.family for query in queries} == {family.name for family in FAMILIES}
        meter, seen = Meter(db, 0, 60_000), set()
        for query in queries:
            answers = meter.measure(query).answers
            for run in range(RUNS):
                assert answers["literals", run] == answers["parameters", run], query.with_literals(run)
                assert not is_error(answers["literals", run]), query.with_literals(run)
            seen |= set(answers.values())
        assert len(seen) > len(queries)


def measured(number, ours, theirs, answer="a"):
    query = Query(number, "joins", "Rails", "tracker", "select $1", [False], [["it's"]] * RUNS, [])
    return Measured(query, Costs(dict(zip(FIGURES, ours)), {("literals", 0): answer}),
                    Costs(dict(zip(FIGURES, theirs)), {("literals", 0): "a"}))


def the_worst_run_counts_unless_it_is_short():
    text = report([measured(0, [1, 1, 1, 60], [2, 2, 2, 10]), measured(1, [0.19] * 4, [0.01] * 4),
                   measured(2, [1] * 4, [4] * 4, answer="b")], 1, ["tracker"])
    for part in ("queries over 5 | 0 | 1 (the worst is 6.0) | **no**", "50.00 % (1 of 2) | **no**",
                 "Query 2, run 1 with literals: other rows", "select 'it''s'"):
        assert part in text, text
    assert "Query 1 " not in text


tap.run(literals_and_parameters_give_the_same_rows, the_worst_run_counts_unless_it_is_short)
