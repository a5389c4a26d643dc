"""The hunt's own logic, without a server. A judge that let everything pass would go unnoticed."""
import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[0] = str(TESTS)
import tap  # noqa: E402
from hunt import judge, markup  # noqa: E402
from hunt.client import Answer  # noqa: E402
from hunt.grammar import rounds  # noqa: E402
from hunt.steps import Script  # noqa: E402


def verdict(text: str, ours: Answer, theirs: Answer) -> str | None:
    failure = judge.difference(text, ours, theirs)
    return failure.kind if failure else None


def rows(text: str) -> Answer:
    return Answer([tuple(word) for word in text.split()])


def rows_are_a_multiset() -> None:
    assert verdict("", rows("1a 2b"), rows("2b 1a")) is None
    assert verdict("", rows("1a 1a 2b"), rows("1a 2b 2b")) == "rows"


def order_counts_for_sorted_columns() -> None:
    assert verdict("/* sorted 1 */", rows("1a 1b"), rows("1b 1a")) is None
    assert verdict("/* sorted 1,2 */", rows("1a 1b"), rows("1b 1a")) == "order"
    assert verdict("/* sorted 1 */", rows("1a"), rows("1b")) == "rows"
    assert verdict("/* only sorted 1 */", rows("1a"), rows("1b")) is None
    assert verdict("/* only sorted 1 */", rows("1a"), rows("1a 2a")) == "rows"


def errors_and_effects_count() -> None:
    assert verdict("", Answer(error="22012"), Answer()) == "error 22012"
    assert verdict("", Answer(), Answer(error="23505")) == "no error"
    assert verdict("", Answer(error="23514"), Answer(error="23505")) is None
    assert verdict("", Answer(error="XX000"), Answer(error="23505")) == "error XX000"
    assert verdict("", Answer(effects=[("1",)]), Answer()) == "effects"
    assert verdict("", Answer(tag="DELETE 1"), Answer(tag="DELETE 2")) == "rows"


def marks_nest() -> None:
    text = "«a«b¦c»¦«d¦e»» ⟦‹1›⁞f⟧"
    assert [markup.render(text, ours) for ours in (True, False)] == ["ab 1", "ab f"]
    assert [markup.simplified(text, i) for i in range(3)] == ["«d¦e» ⟦‹1›⁞f⟧", "«ac¦«d¦e»» ⟦‹1›⁞f⟧", None]
    assert markup.parametrised("‹1›«¦‹2›» ‹'a'::text›") == ("$1::int $2::text", ["1", "'a'::text"])


def a_seed_decides_a_round_that_can_be_stored() -> None:
    for kind in rounds.KINDS:
        assert Script.from_json(rounds.draw(kind, 1)[0].to_json()) == rounds.draw(kind, 1)[0]


tap.run(rows_are_a_multiset, order_counts_for_sorted_columns, errors_and_effects_count, marks_nest,
        a_seed_decides_a_round_that_can_be_stored)
