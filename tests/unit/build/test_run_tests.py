"""The test runner counts what the programs report: a swallowed failure would make every other test worthless."""

import tap

from run_tests import count_program, failed_cases, summary, unlisted_skips, with_chosen_names


def check(expected, output, result, returncode=0):
    found = count_program(output, result, returncode)
    assert found == expected, f"expected {expected}, found {found}"


def counts_cases():
    check((2, 0, 0), "1..2\nok 1 - a\nok 2 - b\n", "OK")
    check((1, 1, 0), "1..2\nok 1 - a\nnot ok 2 - b\n# why\n", "FAIL", 1)


def counts_skips():
    check((1, 0, 2), "1..3\nok 1 - a\nok 2 - b # SKIP no io_uring\nnot ok 3 # TODO later\n", "OK")
    check((0, 0, 1), "1..0 # SKIP no such kernel\n", "SKIP")
    check((1, 0, 1), "1..2\nok 1 - a\nnot ok 2 # SKIP b\n", "FAIL")
    check((1, 1, 1), "1..2\nok 1 - a\nnot ok 2 # SKIP b\n", "FAIL", 1)


def counts_cases_lost_in_a_crash():
    check((1, 2, 0), "1..3\nok 1 - a\n", "ERROR", -6)
    check((0, 1, 0), "", "TIMEOUT", -15)


def counts_failure_after_the_last_case():
    check((1, 1, 0), "1..1\nok 1 - a\n", "ERROR", 1)


def ignores_other_output():
    check((1, 0, 0), "okay\nnothing\n1..1\nok 1 - a # not a directive\n", "OK")


def names_the_failed_cases():
    output = "1..4\nok 1 - a\n# a figure\nnot ok 2 - b\n# why\nnot ok 3 # SKIP c\nnot ok 4 - d\n" + "".join(f"# {n}\n" for n in range(9))
    assert failed_cases(output, lines_each=2) == ["not ok 2 - b", "# why", "not ok 4 - d", "# 0", "# 7", "# 8"]


def finds_the_skips_that_are_not_listed():
    listed = "# a comment\n\na/*: no disk\n"
    output = "1..4\nok 1 - x # SKIP no disk\nok 2 # SKIP no net\nnot ok 3 # TODO later\nok 4\n"
    assert unlisted_skips("a/t", output, 3, listed) == ["a/t: no net", "a/t: later"]
    assert unlisted_skips("a/t", "1..0 # SKIP no disk\n", 1, listed) == []
    assert unlisted_skips("b/t", "1..0 # SKIP no disk\n", 1, listed) == ["b/t: no disk"]
    assert unlisted_skips("a/t", "1..0\n", 1, listed) == ["a/t: no reason is given"]


def the_parts_have_each_test_of_their_suites_once():
    tests = [{"name": f"t{n}", "suite": ["rustdb:unit" if n < 7 else "rustdb:wire"]} for n in range(9)]
    parts = [with_chosen_names(tests, ["--part", f"{k}/3", "--suite", "unit"]) for k in (1, 2, 3)]
    assert parts == [["--suite", "unit", *names.split()] for names in ("t0 t3 t6", "t1 t4", "t2 t5")], parts
    assert with_chosen_names(tests, ["--verbose", "t8"]) == ["--verbose", "t8"]


def each_test_has_one_length():
    names = ["base/test_arena", "sql/random_json", "sql/matrix"]
    tests = [{"name": name, "suite": []} for name in names]
    chosen = [with_chosen_names(tests, [flag]) for flag in ("--short", "--long", "--longest")]
    assert chosen == [[name] for name in names], chosen


def writes_the_plain_line():
    assert summary(3, 0, 0) == "3 passed, 0 failed"
    assert summary(3, 1, 2) == "3 passed, 1 failed, 2 skipped"


tap.run(
    counts_cases,
    counts_skips,
    counts_cases_lost_in_a_crash,
    counts_failure_after_the_last_case,
    ignores_other_output,
    names_the_failed_cases,
    finds_the_skips_that_are_not_listed,
    the_parts_have_each_test_of_their_suites_once,
    each_test_has_one_length,
    writes_the_plain_line,
)
