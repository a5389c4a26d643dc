#!/usr/bin/python3
"""The extensions on RustDB and on PostgreSQL 15: their declarations, random calls, and what one writes for the other.

    tools/oracle.sh tests/sql/random_extensions.py PROGRAM [--seed N] [--queries N]
"""
import argparse
import os
import random
import subprocess
import sys
from typing import Iterator, Sequence

from random_json import answer, quoted
from server import Server
from pgwire import Connection

EXTENSIONS = """btree_gin btree_gist citext fuzzystrmatch hstore ltree pg_trgm pgcrypto pgstattuple unaccent
    uuid-ossp""".split()
# Each row of these queries on RustDB must be among PostgreSQL's, which also has the functions behind its indexes.
DECLARATIONS = [
    """select proname, pg_get_function_arguments(oid), pg_get_function_result(oid), provolatile, proisstrict, prokind
       from pg_proc where oid > 16384 and proname !~ '(recv|send)$'""",
    """select oid::regoperator, oprresult::regtype, oprcode::regprocedure, oprcom::regoperator, oprnegate::regoperator
       from pg_operator where oid > 16384""",
    """select castsource::regtype, casttarget::regtype, castfunc::regprocedure, castcontext
       from pg_cast where oid > 16384""",
    "select opcname, opcmethod, opcintype::regtype, opcdefault from pg_opclass where oid > 16384",
    "select typname, typcategory, typlen, typcollation, typinput, typoutput, typreceive from pg_type where oid > 16384",
]
SCHEMA = """create table t (id uuid default uuid_generate_v4(), email citext unique check (email ~ '@'),
                tags hstore default '', path ltree, during int4range, exclude using gist (id with =, during with &&));
            create index on t using gin (email gin_trgm_ops, tags); create index on t using gist (path);
            create index on t (digest(email, 'md5')) where path <@ 'a';
            insert into t values (uuid_nil(), 'A@b', 'k=>v,n=>null', 'a.b', '[1,2)');
            create function plain(regdictionary, text) returns text language c immutable strict
                as '$libdir/unaccent', 'unaccent_dict';
            create index on t (plain('unaccent', email));
            create view v as select email, tags -> 'k' as k, tags['n'] from t where email in ('a@B', 'c')"""
LABELS = ["a", "b", "A", "ab", "a_b", "b_ab", "c"]
SOUNDS = [*"aeiouybcdfghjklmnpqrstvwxz aeiou-",
          *"ch sch gh gn cc th ll wicz sia tio jose ier ough dg mb ph cz ach".split()]
PGP_OPTIONS = """cipher-algo=aes256 cipher-algo=3des compress-algo=1 compress-algo=2 disable-mdc=1 sess-key=1
    s2k-mode=0 s2k-mode=1 s2k-digest-algo=md5 convert-crlf=1 unicode-mode=1""".split()
rng = random.Random()


def some(items: Sequence[str], most: int, between: str = "") -> str:
    return between.join(rng.choices(items, k=rng.randrange(most + 1)))


def word() -> str:
    return rng.choice(LABELS) + rng.choice(["", "", "*", "@", "%", "%*@"])


def level() -> str:
    count = rng.choice(["", "", "", "{1}", "{2}", "{,1}", "{1,}", "{,}", "{0}", "{1,2}"])
    return rng.choice(["*", word(), word(), f"!{word()}", f"{word()}|{word()}"]) + count


def words(depth: int = 3) -> str:
    if depth == 0 or rng.random() < 0.3:
        return word()
    return rng.choice(["!{}", "({})", "{} & {}", "{} | {}"]).format(words(depth - 1), words(depth - 1))


def hstore() -> str:
    keys = rng.sample(["a", "b", "aa", '""', '"a b"', "c"], rng.randrange(4))
    values = ["1", "a", "null", "t", "-0.5", "01", '""']
    return quoted(",".join(f"{k}=>{rng.choice(values)}" for k in keys)) + "::hstore"


def query() -> str:
    a, b = (quoted(some("abcAB  -1", 24)) for _ in range(2))
    p, q = (quoted(some(LABELS, 5, ".")) + "::ltree" for _ in range(2))
    h, k, name = hstore(), hstore(), quoted(some(SOUNDS, 6))
    m, n = rng.randrange(-6, 7), rng.randrange(-6, 7)
    pattern, search = quoted(".".join(level() for _ in range(rng.randrange(1, 5)))), quoted(words())
    return "select " + rng.choice([
        f"show_trgm({a}), similarity({a}, {b}), word_similarity({a}, {b}), strict_word_similarity({a}, {b})",
        f"sign(citext_cmp({a}, {b})), levenshtein({a}, {b}), levenshtein({a}, {b}, {m + 7}, {n + 7}, 5)",
        f"soundex({name}), metaphone({name}, {m + 7}), dmetaphone({name}), dmetaphone_alt({name})",
        f"hstore_cmp({h}, {k}), {h} @> {k}, {h} || {k}, {h} - {k}, hstore_to_jsonb_loose({h}), hstore_send({h})",
        f"sign(ltree_cmp({p}, {q})), {p} @> {q}, lca({p}, {q}), index({p}, {q}, {m})",
        f"subpath({p}, {m}, {n})",
        f"{pattern}::lquery, {p} ~ {pattern}, {q} ~ {pattern}",
        f"{search}::ltxtquery, {p} @ {search}",
        quoted(some(["a", "b", "1", ".", "*", "|", "!", "{", "}", ",", "@"], 6)) + rng.choice(["::ltree", "::lquery"]),
        f"unaccent({quoted(''.join(chr(rng.randrange(0xa0, 0x2200)) for _ in range(20)))})",
    ])


def row_set(connection: Connection, sql: str) -> set[str]:
    return set(map(str, connection.query(sql)[0].rows))


def messages_differ(writer: Connection, reader: Connection) -> Iterator[str]:
    for _ in range(20):
        options, text = quoted(", ".join(rng.sample(PGP_OPTIONS, 2))), f"repeat(e'é\\n', {rng.choice([1, 70, 30000])})"
        message = writer.query(f"select armor(pgp_sym_encrypt({text}, 'pw', {options}))")[0].rows[0][0].decode()
        sql = f"select pgp_sym_decrypt(dearmor({quoted(message)}), 'pw', {options}) = {text}"
        if reader.query(sql)[0].rows[0][0] != b"t":
            yield options


def dump(*address: str) -> str:
    text = subprocess.run(["pg_dump", *address], check=True, capture_output=True, text=True).stdout
    return "\n".join(line for line in text.splitlines() if not line.startswith(("--", "\\restrict", "\\unrestrict")))


def dumps_differ(server: Server, ours: Connection, theirs: Connection) -> Iterator[str]:
    address = ["-h", str(server.folder), "-p", str(server.port), "-U", "postgres"]
    ours.query(SCHEMA)
    theirs.query(SCHEMA)
    ours.query("create database copy template template0")
    expected = dump("extensions")
    subprocess.run(["psql", *address, "-v", "ON_ERROR_STOP=1", "copy"], input=expected,
                   check=True, capture_output=True, text=True)
    for database in ("postgres", "copy"):
        yield from set(dump(*address, database).splitlines()) ^ set(expected.splitlines())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--queries", type=int, default=2000)
    args = parser.parse_args()
    rng.seed(args.seed)
    host, port, user = os.environ["PGHOST"], int(os.environ["PGPORT"]), os.environ["PGUSER"]
    Connection(host=host, port=port, user=user, database="postgres").query("create database extensions")
    theirs = Connection(host=host, port=port, user=user, database="extensions")
    with Server(args.program) as server:
        ours = server.connect()
        for connection in (ours, theirs):
            connection.query(";".join(f'create extension "{name}"' for name in EXTENSIONS))
        differences = {
            "declarations": [row for sql in DECLARATIONS for row in row_set(ours, sql) - row_set(theirs, sql)],
            "calls": [f"{sql}: {answer(ours, sql)}, not {answer(theirs, sql)}"
                      for sql in (query() for _ in range(args.queries)) if answer(ours, sql) != answer(theirs, sql)],
            "OpenPGP messages": [*messages_differ(ours, theirs), *messages_differ(theirs, ours)],
            "dumps": list(dumps_differ(server, ours, theirs)),
        }
    print(f"1..{len(differences)}")
    for number, (name, found) in enumerate(differences.items(), 1):
        print(f"{'not ok' if found else 'ok'} {number} - {name}", *(f"# {line}" for line in found[:20]), sep="\n")
    return int(any(differences.values()))


if __name__ == "__main__":
    sys.exit(main())
