#!/usr/bin/python3
"""Random regular expressions with groups, on RustDB and on PostgreSQL 15: the answers must be equal.

    tools/oracle.sh tests/sql/random_regex.py PROGRAM [--seed N] [--queries N]

Half of the patterns are sequences at the edge of what types/text/regex_plain.c leaves to PCRE2.
"""
import argparse
import os
import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from random_json import answer, quoted  # noqa: E402
from server import Server  # noqa: E402
from pgwire import Connection  # noqa: E402

ATOMS = [*"aaabbc.. é", "A", "[ab]", "[^a]", r"\w", r"\S", r"\d", "[[:alpha:]]", r"\."]
CONSTRAINTS = ["^", "$", r"\m", r"\M", r"\y", "(?=a)", "(?!b)", "(?<=a)"]
QUANTIFIERS = ["*", "*", "+", "?", "{2}", "{0,2}", "{1,}", "{1,1}"]
CALLS = ["regexp_match(t, {p}, {f})", "array(select regexp_matches(t, {p}, {f} || 'g')::text)", "substring(t from {p})",
         r"regexp_replace(t, {p}, '<\1|\2|\3>', {f} || 'g')", r"regexp_replace(t, {p}, '<\&>', {f} || 'g')",
         "regexp_substr(t, {p}, 2, 1, {f}, 1)", "regexp_instr(t, {p}, 1, 2, 1, {f}, 2)",
         "regexp_split_to_array(t, {p}, {f})", "regexp_count(t, {p}, 1, {f})"]
rng = random.Random()


def some(pieces, least, most):
    return "".join(rng.choices(pieces, k=rng.randint(least, most)))


def quantifier(laziness):
    return rng.choice(QUANTIFIERS) + "?" * (rng.random() < laziness) if rng.random() < 0.55 else ""


def item(depth, laziness, is_flat):
    kind, opening = rng.random(), rng.choice(["(", "(", "(?:"])
    if kind < 0.07:
        return rng.choice(CONSTRAINTS)
    if kind < 0.22:
        return opening + "|".join(some("aabbcA", 1, 3) for _ in range(rng.randint(1, 3))) + rng.choice([")", ")?"])
    if kind < 0.6 or depth == 0:
        return rng.choice(ATOMS) + quantifier(laziness)
    branches = (sequence(depth - 1, laziness, is_flat) for _ in range(1 if is_flat else rng.randint(1, 2)))
    return f"{opening}{'|'.join(branches)}){'' if is_flat else quantifier(laziness)}"


def sequence(depth, laziness, is_flat):
    return "".join(item(depth, laziness, is_flat) for _ in range(rng.randint(1, depth + 2)))


def call():
    if rng.random() < 0.05:
        parts = (some(["a", "b", "%", "_", "(a|ab)", "b*", "(ab)?"], 0, 3) for _ in range(3))
        return "substring(t similar '{}#\"{}#\"{}' escape '#')".format(*parts)
    if rng.random() < 0.03:
        return "similar_to_escape('" + some([*"[[]]^_%#a.", "[:alpha:]"], 1, 8) + "', '#')"
    pattern = sequence(rng.randint(1, 2), rng.choice([0, 0, 0.3, 1]), rng.random() < 0.5)
    if rng.random() < 0.25:
        return f"t {rng.choice(['~', '~*'])} {quoted(pattern)}"
    if rng.random() < 0.08:
        pattern = rf"({sequence(1, 0, False)}){quantifier(0)}{sequence(0, 0, True)}\1{quantifier(0)}"
    return rng.choice(CALLS).format(p=quoted(pattern), f=quoted(rng.choice(["", "", "", "i", "n"])))


def query():
    texts = ", ".join(quoted(some(rng.choice(["ab", "aabbc", "aaabbc Aé1.\n語"]), 0, 9)) for _ in range(12))
    return f"select t, {call()} from unnest(array[{texts}] collate \"{rng.choice(['C', 'C.utf8'])}\") t"


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=1000)
    options = parser.parse_args()
    rng.seed(options.seed)
    differences = []
    with Server(options.program) as server:
        ours, theirs = server.connect(), Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        for _ in range(options.queries):
            sql = query()
            got, expected = answer(ours, sql), answer(theirs, sql)
            if got != expected:
                differences.append(f"# {sql!r}\n#   gives {got}\n#   and not {expected}")
    print("1..1", *sorted(differences, key=len)[:12], sep="\n")
    print(f"{'not ok' if differences else 'ok'} 1 - {len(differences)} of {options.queries} answers differ")
    return bool(differences)


if __name__ == "__main__":
    sys.exit(main())
