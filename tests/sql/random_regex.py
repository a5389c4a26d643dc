#!/usr/bin/python3
"""Random regular expressions, on RustDB and on PostgreSQL 15: the answers must be equal.

    tools/oracle.sh tests/sql/random_regex.py PROGRAM [--seed N] [--queries N]

Well-formed patterns are often sequences at the edge of what types/text/regex_plain.c leaves to PCRE2. Others are
tokens in any order, whose errors must be equal too. Some subjects have characters whose classes and cases PCRE2 does
not share with glibc or ICU. Some are long or repeated, so that machine code and callouts run.

The second test goes through the code points.
"""
import argparse
import json
import os
import random
import sys

from random_json import quoted
from server import Server
from pgwire import Connection, PgError

ATOMS = [*"aaabbc.. é", "A", "[ab]", "[^a]", r"\w", r"\S", r"\d", "[[:alpha:]]", r"\."]
CONSTRAINTS = ["^", "$", r"\m", r"\M", r"\y", "(?=a)", "(?!b)", "(?<=a)"]
QUANTIFIERS = ["*", "*", "+", "?", "{2}", "{0,2}", "{1,}", "{1,1}"]
CALLS = ["regexp_match(t, {p}, {f})", "array(select regexp_matches(t, {p}, {f} || 'g')::text)", "substring(t from {p})",
         r"regexp_replace(t, {p}, '<\1|\2|\3>', {f} || 'g')", r"regexp_replace(t, {p}, '<\&>', {f} || 'g')",
         "regexp_substr(t, {p}, 2, 1, {f}, 1)", "regexp_instr(t, {p}, 1, 2, 1, {f}, 2)",
         "regexp_split_to_array(t, {p}, {f})", "regexp_count(t, {p}, 1, {f})"]
CLASSES = "alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit".split()
RARE = "kKsSiIßẞſ\u212aσςΣµμİıǅǆǄ²٣Ⅷªकिั\u00a0\u2007\u2003\u0085\u001c\u180e\u200b€$_‿-\t\r\n😀"
MEMBERS = [*"aabkzA---^]é", *RARE[6:16], r"\d", r"\D", r"\s", r"\S", r"\w", r"\W", r"\]", r"\x41", r"\u0100", r"\n",
           r"\b", "[.a.]", "[.hyphen.]", "[=a=]", "[", *(f"[:{name}:]" for name in CLASSES)]
TOKENS = [*"aaabb((()))||**+??.^$ #{},1-é\n", "(?:", "(?=", "(?!", "(?<=", "(?<!", "(?#c)", "{0}", "{0,0}", "{1}",
          "{1,2}", "{ 1}", "{2,}", "{256}", "[[:<:]]", "[[:>:]]", "(a)", "(a*)", "(.)", "(a|b)",
          *("\\" + escape for escape in "1112AZmMyYdDsSwWBb(){}<>é.k0"),
          r"\10", r"\141", r"\x61", r"\x110000", r"\ud800", r"\ca", r"\cé"]
PREFIXES = ["(?x)", "(?i)", "(?n)", "(?w)", "(?p)", "(?b)", "(?e)", "(?q)", "(?xq)", "***=", "***:", "***", "(?z)"]
COLLATIONS = ["C", "C.utf8", "C.utf8", "und-x-icu"]
rng = random.Random()


def answer(connection, sql):
    try:
        return connection.query(sql)[-1].rows
    except PgError as error:
        return f"{error.sqlstate} {error}"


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


def bracket():
    return rng.choice(["[", "[", "[^"]) + some(MEMBERS, 1, 4) + "]"


def any_tokens():
    tokens = (bracket() if rng.random() < 0.12 else rng.choice(TOKENS) for _ in range(rng.randint(1, 6)))
    return rng.choice(PREFIXES) * (rng.random() < 0.25) + "".join(tokens)


def of_rare_characters():
    atoms = [bracket(), bracket(), rng.choice(RARE[:16]), "\\" + rng.choice("wWsSdD")]
    return some(CONSTRAINTS[:5], 0, 1) + "".join(atom + quantifier(0) for atom in rng.sample(atoms, rng.randint(1, 2)))


def with_back_references():
    before, between, after = (sequence(0, 0.2, True) * (rng.random() < 0.5) for _ in range(3))
    group = f"({sequence(1, 0.2, False)}){quantifier(0) * (rng.random() < 0.3)}"
    return rf"{before}{group}{between}\1{quantifier(0.2)}{after}"


def well_formed():
    return sequence(rng.randint(1, 2), rng.choice([0, 0, 0.3, 1]), rng.random() < 0.5)


def call(pattern):
    if rng.random() < 0.05:
        parts = (some(["a", "b", "%", "_", "(a|ab)", "b*", "(ab)?"], 0, 3) for _ in range(3))
        return "substring(t similar '{}#\"{}#\"{}' escape '#')".format(*parts)
    if rng.random() < 0.03:
        return "similar_to_escape('" + some([*"[[]]^_%#a.", "[:alpha:]"], 1, 8) + "', '#')"
    if rng.random() < 0.35:
        test = rng.choice(["t ~ {}", "t ~* {}", "not t ~ {}", "not t ~* any (array[{}, 'zz'])"])
        return test.format(quoted(pattern))
    if rng.random() < 0.05:
        path = f"$ like_regex {json.dumps(pattern, ensure_ascii=False)} flag \"{some('ismq', 0, 2)}\""
        return f"to_jsonb(t) @@ {quoted(path)}"
    flags = rng.choice(["", "", "", "i", "i", "n", some("ixnpwqbe", 1, 2)])
    return rng.choice(CALLS).format(p=quoted(pattern), f=quoted(flags))


def query():
    kind = rng.choice([well_formed, well_formed, any_tokens, any_tokens, of_rare_characters, with_back_references])
    alphabets = ["ab", "aabbc", "aaabbc Aé1.\n語", "ab1{}( #-"]
    if kind is of_rare_characters:
        alphabets = [RARE, RARE, "akZ 1_-$é"]
    texts = [quoted(some(rng.choice(alphabets), 0, rng.choice([3, 9]))) for _ in range(12)]
    if kind is not with_back_references and rng.random() < 0.1:
        texts[0] = f"{texts[1]} || repeat('zzzzz ', 700) || {texts[0]}"
    rows = f"unnest(array[{', '.join(texts)}] collate \"{rng.choice(COLLATIONS)}\") t"
    if rng.random() < 0.3:
        return f"select distinct t collate \"C\", ({call(kind())})::text collate \"C\" from " \
               f"(select t || repeat('x', n / 99) t from generate_series(1, 12) n, {rows}) s order by 1, 2"
    return f"select t, {call(kind())} from {rows}"


def of_all_characters(stride):
    """Yields queries about each class and about case. Beyond two planes, they take each `stride`-th character."""
    for collation in dict.fromkeys(COLLATIONS):
        characters = f"""(select i, chr(i) collate "{collation}" c from generate_series(1, 1114111) i
                          where i not between 55296 and 57343 and (i < 131072 or i % {stride} = 0)) s"""
        patterns = [*(f"[[:{name}:]]" for name in CLASSES), r"\S", r"\y", r"\D", r"(?i)[a-zà-ÿа-я]"]
        sums = ", ".join(f"sum(i::int8 * i) filter (where c ~ '{pattern}')" for pattern in patterns)
        yield f"select {sums} from {characters}"
        others = "c || lower(c) || upper(c) || lower(upper(c)) || upper(lower(c))"
        yield f"""select i, regexp_replace({others}, c, '-', 'gi'), lower(c) ~* c, upper(c) ~* c, c ~* upper(c)
                  from {characters} where c <> lower(c) or c <> upper(c) order by i"""


def difference(sql, ours, theirs):
    got, expected = answer(ours, sql), answer(theirs, sql)
    if got == expected:
        return None
    if isinstance(got, list) and isinstance(expected, list):
        got, expected = next((pair for pair in zip(got, expected) if pair[0] != pair[1]), (got, expected))
    return f"# {sql!r}\n#   gives {got!s:.500}\n#   and not {expected!s:.500}"


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=1000)
    parser.add_argument("--stride", type=int, default=97, help="1 tries every code point")
    options = parser.parse_args()
    rng.seed(options.seed)
    failed = False
    print("1..2")
    with Server(options.program) as server:
        both = server.connect(), Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]))
        for number, queries in enumerate(([query() for _ in range(options.queries)],
                                          list(of_all_characters(options.stride))), 1):
            differences = list(filter(None, (difference(sql, *both) for sql in queries)))
            failed |= bool(differences)
            print(*sorted(differences, key=len)[:12], sep="\n")
            print(f"{'not ok' if differences else 'ok'} {number} - {len(differences)} of {len(queries)} answers differ")
    return failed


if __name__ == "__main__":
    sys.exit(main())
