#!/usr/bin/python3
"""Random texts and queries through full-text search, on RustDB and on PostgreSQL 15: the answers must be equal.

    tools/oracle.sh tests/sql/random_search.py PROGRAM [--seed N] [--queries N]
"""
import argparse
import json
import os
import random
import sys

from random_json import answer, quoted
from server import Server
from pgwire import Connection

LEXEMES = ["a", "b", "ab", "abc", "c", "é", "'x y'", "'it''s'"]
WORDS = """the The a of and or cats Cat running runs fat rats supernovae stars well-known 42 3.5 Häuser und les chevaux
    continuellement книги и corriendo kitapları talossa κόσμος किताबें الكتب x@example.com
    example.com/a <i> </i>""".split()
PIECES = [*"aebx019..--//@:_+~&#;<>!?=\"'\\ é", "ab", "com", "12", "http://", "a.bc", "<a ", "<!--", "-->", "<script>",
          "</script>", "<style ", "&amp;", "&#x1f;", "..", "1.2", "ab-cd", "\n"]
SYNTAX = [*"ab1,:*AB'\\\"&|!()<>-   ", "<->", "<2>", " or ", "OR", "the", "cats", ":3", "é"]
CONFIGS = """simple arabic armenian basque catalan danish dutch english finnish french german greek hindi hungarian
    indonesian irish italian lithuanian nepali norwegian portuguese romanian russian serbian spanish swedish
    tamil turkish yiddish""".split()
rng = random.Random()


def some(items, most, between=""):
    return between.join(rng.choices(items, k=rng.randrange(most + 1)))


def prose(most=12):
    return "".join(w + rng.choice([" ", " ", ", ", ". "]) for w in rng.choices(WORDS, k=rng.randrange(most)))


def vector():
    def entry():
        positions = [f"{p}{rng.choice(['', '', 'A', 'b', 'C'])}" for p in rng.sample(range(1, 9), rng.randrange(1, 4))]
        return rng.choice(LEXEMES) + (":" + ",".join(positions) if rng.random() < 0.9 else "")
    return quoted(" ".join(entry() for _ in range(rng.randrange(7)))) + "::tsvector"


def expression(operands, depth=3):
    kind = rng.randrange(6 if depth else 1)
    if kind == 0:
        return rng.choice(operands) + rng.choice(["", "", "", "", ":*", ":A", ":bd*"])
    if kind == 1:
        return "!" + expression(operands, depth - 1)
    sign = rng.choice(["&", "&", "|", "|", "<->", "<->", "<2>", "<0>"])
    text = f"{expression(operands, rng.randrange(depth))} {sign} {expression(operands, rng.randrange(depth))}"
    return f"({text})" if kind < 4 else text


def headline():
    least = rng.randrange(1, 6)
    options = [f"MinWords={least}, MaxWords = {least + rng.randrange(8)}", *rng.sample(
        ["ShortWord=2", "MaxFragments=1", "maxfragments=3", "HighlightAll=t", "StartSel='[''',StopSel=\"] \"",
         "FragmentDelimiter=|", "ShortWord=5"], rng.randrange(3))]
    wanted = quoted(expression(WORDS[:16], 2))
    given = quoted(rng.choice([" ".join(options), ""]))
    return f"select ts_headline({quoted(prose(60))}, to_tsquery({wanted}), {given})"


def query():
    v, w = vector(), vector()
    q, r = (f"{quoted(expression(LEXEMES))}::tsquery" for _ in range(2))
    config, noise = quoted(rng.choice(["english", rng.choice(CONFIGS)])), quoted(some(SYNTAX, 8))
    weights = rng.choice(["", "", "'{0.3, 0, -1, 0.9}', "])
    document = quoted(json.dumps({prose(3): [prose(4), -1.5, True, None, {"k": prose(4)}], "b": prose(3)}))
    flags = quoted(json.dumps(rng.sample(["all", "key", "String", "numeric", "boolean"], rng.randrange(3))))
    few = ", ".join(f"({n}, {vector()}, {quoted(expression(LEXEMES[:3], 2))}::tsquery)" for n in range(8))
    return rng.choice([
        *[f"select * from ts_parse('default', {quoted(some(PIECES, 14))})"] * 4,
        f"select {noise}::tsvector", f"select {noise}::tsquery", f"select to_tsquery({noise})",
        f"select websearch_to_tsquery({noise})",
        f"select websearch_to_tsquery({quoted(some([*WORDS[:9], '-', chr(34)], 8, ' '))})",
        f"select {v}, {v} || {w}, strip({v}), length({v}), setweight({v}, 'b'), setweight({v}, 'A', '{{a,null,c}}')",
        f"select ts_delete({v}, 'a'), ts_delete({v}, array['b', 'c']), ts_filter({v}, '{{a,d}}'), tsvectorsend({v})",
        f"select *, array_to_tsvector(tsvector_to_array({v})) from unnest({v})",
        f"select {q}, {q} && {r}, {q} || {r}, !!{q}, {q} <-> {r}, tsquery_phrase({q}, {r}, 3), tsquerysend({q})",
        f"select numnode({q}), querytree({q}), {q} @> {r}, {q} <@ {r}",
        *[f"select {v} @@ {q}, {r} @@ {v}, {w} @@ ({q} <-> {r})"] * 2,
        f"select ts_rank({weights}{v}, {q}), ts_rank({weights}{w}, {q}, {rng.randrange(64)})",
        f"select ts_rank_cd({weights}{v}, {q}), ts_rank_cd({weights}{w}, {q}, {rng.randrange(64)})",
        f"select rank() over (order by v), rank() over (order by q) from (values {few}) t(n, v, q) order by n",
        f"select to_tsvector({config}, {quoted(prose())}), to_tsquery({config}, {quoted(expression(WORDS[:-2]))})",
        f"select plainto_tsquery({config}, {quoted(prose())}), phraseto_tsquery({config}, {quoted(prose())})",
        f"select {quoted(prose())}::text @@ {quoted(prose(3))}::text, ts_lexize('english_stem', '{rng.choice(WORDS)}')",
        f"select to_tsvector({document}::json), jsonb_to_tsvector({config}, {document}, {flags})",
        headline(), headline()])


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=2500)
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
