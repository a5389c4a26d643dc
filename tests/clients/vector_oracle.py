"""The extension vector beside pgvector: declarations, random calls with their errors, binary input, and dumps.

    tests/clients/vector_oracle.py PROGRAM FOLDER_OF_PG_DUMP

vector_clients.py runs it, with PGHOST and PGPORT naming a PostgreSQL that has pgvector.
"""
import math
import os
import random
import subprocess
import sys

import tap
from server import Server
from pgwire import Connection, PgError

TYPES = ["vector", "halfvec", "sparsevec"]
NUMBERS = "0 0 -0 1 1 2 -3 0.1 -2.5 1e-3 300".split() * 6 + "65519 65520 1e-8 1e-46 1e18 4e38 NaN -inf 0x10 +.5".split()
DECLARATIONS = [
    """select proname, pg_get_function_arguments(oid), pg_get_function_result(oid), provolatile, proisstrict, prokind
       from pg_proc where oid > 16384 and proname !~ '^(hnsw|ivfflat)'""",
    """select oid::regoperator, oprresult::regtype, oprcode::regprocedure, oprcom::regoperator, oprnegate::regoperator
       from pg_operator where oid > 16384""",
    """select castsource::regtype, casttarget::regtype, castfunc::regprocedure, castcontext
       from pg_cast where oid > 16384""",
    """select opcname, amname, opcintype::regtype, opcdefault from pg_opclass c join pg_am m on m.oid = opcmethod
       where c.oid > 16384""",
    "select typname, typcategory, typstorage, typinput, typmodin, typmodout from pg_type where oid > 16384",
]
SCHEMA = """create extension vector;
    create table t(v vector(3) default '[1,2,3]'::vector(3), h halfvec(3), s sparsevec(3), a vector(3)[]);
    insert into t select v, v, v, array[v] from (select array[i, 0, -0.1]::vector v from generate_series(1, 50) i) x;
    create index on t using hnsw (v vector_cosine_ops) with (m = 8, ef_construction = 32);
    create index on t using ivfflat (v) with (lists = 2);
    create index on t using hnsw ((v::halfvec(3)) halfvec_ip_ops);
    create index on t using hnsw ((binary_quantize(v)::bit(3)) bit_hamming_ops);
    create index on t using hnsw (s sparsevec_l1_ops);
    create view near as select subvector(v, 1, 2)::vector(2), t.* from t order by v <=> '[0,0,-1]' limit 2"""
rng = random.Random(1)


def answer(c, sql, data=None):
    try:
        return c.query(sql, data)[-1].rows
    except PgError as e:
        return f"{e.sqlstate} {e.fields['M']}"


def is_same(a, b):
    """pgvector's sums depend on the processor in their last digits."""
    try:
        return a == b or (isinstance(a, list)
                          and math.isclose(float(a[0][0]), float(b[0][0]), rel_tol=1e-5, abs_tol=1e-3))
    except ValueError:
        return False


def text(kind):
    numbers = rng.choices(NUMBERS, k=rng.choice([3] * 12 + [0, 1, 40]))
    if kind == "sparsevec":
        return "{" + ",".join(f"{len(numbers) - i}:{x}" for i, x in enumerate(numbers)) + f"}}/{len(numbers)}"
    return "[" + ",".join(numbers) + "]"


def spoiled(kind):
    whole = text(kind)
    at = rng.randrange(len(whole) + 1)
    return whole[:at] + rng.choice([*" ,:[]{}/-.e19é", ""]) + whole[at + rng.randrange(2):]


def argument(kind):
    if kind in TYPES:
        return f"'{text(kind)}'::{kind}"
    if kind.endswith("[]"):
        return f"'{{{text('vector')[1:-1] if kind != 'integer[]' else rng.choice(['1,0,3', '{1}', 'null'])}}}'::{kind}"
    return rng.choice({"integer": ["-1", "-1", "0", "2", "3", "2147483647"], "boolean": ["true"],
                       "bit": ["b'101'", "b'000'", "b'110'", "b'1'"]}[kind])


def the_same_objects_are_declared():
    for sql in DECLARATIONS:
        differing = set(map(tuple, answer(ours, sql))) ^ set(map(tuple, answer(theirs, sql)))
        assert not differing, differing


def random_calls_give_the_same_values_and_errors():
    functions = answer(theirs, """select proname, oidvectortypes(proargtypes) from pg_proc where oid > 16384
        and oidvectortypes(proargtypes) !~ 'internal|cstring' and proname !~ '_(accum|combine|avg)' order by 1, 2""")
    calls = [f"{name.decode()}({', '.join(map(argument, kinds.decode().split(', ')))})"
             for name, kinds in functions * 40]
    calls += [f"'{spoiled(kind)}'::{kind}" for kind in TYPES * 1000]
    answers = [(call, answer(ours, f"select {call}"), answer(theirs, f"select {call}")) for call in calls]
    differing = [str(a) for a in answers if not is_same(*a[1:])]
    assert not differing, "\n".join(differing[:20])


def the_same_binary_input_is_accepted():
    for kind in TYPES:
        sound = bytes.fromhex(answer(theirs, f"select {kind}_send('{{1,0,-2}}'::int[]::{kind})")[0][0].decode()[2:])
        values = [sound[:at] + byte + sound[at + 1:] for at in range(len(sound))
                  for byte in (b"", b"\0", b"\2", b"\x7c", b"\x7f", b"\xff")]
        for c in ours, theirs:
            c.query(f"create temp table of_{kind}(v {kind})")
            for value in values:
                answer(c, f"copy of_{kind} from stdin (format binary)",
                       b"PGCOPY\n\xff\r\n" + bytes(10) + b"\1" + len(value).to_bytes(4, "big") + value + b"\xff\xff")
        assert answer(ours, f"table of_{kind}") == answer(theirs, f"table of_{kind}") != []


def dumps_restore_in_both_directions():
    places = [(ORACLE, "first"), ({"host": server.host, "port": server.port}, "second"), (ORACLE, "third")]
    script, seen = SCHEMA.encode(), []
    for address, database in places:
        Connection(**address).query(f"create database {database}")
        target = ["-h", address["host"], "-p", str(address["port"]), "-U", "postgres", database]
        subprocess.run([f"{sys.argv[2]}/psql", "-Xqo/dev/null", "-vON_ERROR_STOP=1", *target], input=script, check=True)
        script = subprocess.check_output([f"{sys.argv[2]}/pg_dump", *target])
        seen.append([result.rows for result in Connection(**address, database=database).query(
            "table near; select indexdef from pg_indexes where tablename = 't' order by 1")])
    assert seen[0] == seen[1] == seen[2], seen


ORACLE = {"host": os.environ["PGHOST"], "port": int(os.environ["PGPORT"])}
with Server(sys.argv[1]) as server:
    ours, theirs = server.connect(), Connection(**ORACLE)
    for connection in ours, theirs:
        connection.query("create extension vector")
    tap.run(the_same_objects_are_declared, random_calls_give_the_same_values_and_errors,
            the_same_binary_input_is_accepted, dumps_restore_in_both_directions)
