"""Which character classes the regular expressions of a database have, and the limits that hold for them.

    tests/wire/test_regex.py PROGRAM
"""
import subprocess
import sys

import server
import tap
from pgwire import Connection, PgError

# Each is true with PostgreSQL's classes and rules, and false with those of a database from before format 7.
SIGNS = r"""select 'ि' ~ '\w', '²' !~ '\w', chr(160) !~ '\s', '€' ~ '[[:punct:]]', 'ς' !~* 'σ',
                   '²' !~ '\w' collate "en_US", '²' !~ '\w' collate "und-x-icu",
                   bool_and(not t !~ '[[:cntrl:]]'), bool_and(not t !~ all (array['[[:cntrl:]]'])),
                   bool_and(u @@ '$ like_regex "\\w"'), 'b' !~ '(a)?b\1?'
            from (select chr(n) collate "C" t, to_jsonb(chr(n + 2234)) u from generate_series(133, 133) n) s"""
NEW, EARLIER = ("|".join(letter * 11) for letter in "tf")
WORDS = r"select '\m(' || string_agg(translate(left(md5(i::text), 8), '0123456789', 'ghijklmnop'), '|') || ')\M' " \
        "from generate_series(1, {}) i"


def answer(c: Connection, sql: str) -> str:
    """The rows of the last statement, or the SQLSTATE."""
    try:
        return "\n".join("|".join("" if v is None else v.decode() for v in row) for row in c.query(sql)[-1].rows)
    except PgError as e:
        return str(e.sqlstate)


def expect(c: Connection, sql: str, wanted: str) -> None:
    got = answer(c, sql)
    assert got == wanted, f"{sql}: {got!r}, not {wanted!r}"


def created(name: str, options: str = "", level: str = "default") -> Connection:
    admin.query(f"set compatibility_level = {level}")
    admin.query(f"create database {name} {options}")
    return s.connect(database=name)


def the_level_or_the_version_chooses_the_classes() -> None:
    expect(admin, SIGNS, NEW)
    for number, (options, level, wanted) in enumerate((
            ("", "default", NEW), ("", "'0.5'", EARLIER), ("locale_provider icu icu_locale 'de'", "'0.5'", EARLIER),
            ("collation_version 'glibc 2.36'", "default", EARLIER), ("collation_version 'icu'", "default", EARLIER),
            ("collation_version 'classes and order of glibc 2.36'", "'0.5'", NEW))):
        c = created(f"chosen{number}", options, level)
        admin.query(f"alter database chosen{number} refresh collation version")
        expect(c, SIGNS, wanted)
        c.query("create table t ()")
        c.close()
        expect(created(f"copy{number}", f"template chosen{number}", "'0.5'" if wanted == NEW else "default"), SIGNS,
               wanted)
    expect(admin, "select bool_and(datcollversion is not distinct from pg_database_collation_actual_version(oid)) "
           "from pg_database", "t")
    with server.Server(sys.argv[1], "--set", "compatibility_level=0.5", locale=None) as earlier:
        expect(earlier.connect(), SIGNS, EARLIER)


def an_earlier_database_keeps_its_definitions_and_its_dump_restores() -> None:
    c = created("shop", level="'0.5'")
    c.query(r"""create table unit (name text check (name ~ '^\w+$' and name !~ '\2(a)(b)'),
                                   bare text generated always as (regexp_replace(name, '\w', '', 'g')) stored)
                    partition by list ((name ~ '[[:alnum:]]{2}'));
                create table long_unit partition of unit for values in (true);
                create index on unit (substring(name, '\w+'));
                insert into unit values ('m²'), ('ft³')""")
    query = r"set enable_seqscan = off; select name, bare from unit where substring(name, '\w+') = 'm²'"
    client = ["-h", s.host, "-p", str(s.port), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *client, "shop"], capture_output=True, check=True).stdout
    created("restored", level="'0.5'").close()
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", *client, "restored"], input=dump, capture_output=True,
                   check=True)
    for database in "shop", "restored":
        expect(s.connect(database=database), query, "m²|")
    expect(admin, r"select 'x' ~ '\2(a)(b)'", "2201B")


def an_earlier_database_loses_the_limits_too() -> None:
    c = created("limits", level="'0.5'")
    expect(c, f"select regexp_replace(repeat('é ', 3000) || 'ckcakijo', ({WORDS.format(1200)}), '*', 'gi') "
           "= repeat('é ', 3000) || '*'", "t")
    expect(c, r"""select '"é' || repeat('ab', 50000) || '"' ~ '^(["''])(?:[^\\]|\\.)*\1$', 'ab' ~ '(?<=a+)b'""", "t|t")


def timeouts_end_compiling_and_searching() -> None:
    for c in s.connect(), created("timed", level="'0.5'"):
        c.query("set statement_timeout = 200")
        for sql in (f"select 'x' ~* ({WORDS.format(30000)})",
                    r"select repeat('é', 300) || 'c' ~ '^(.*)(.*)(.*)(.*)(.*)(.*)\6\5\4\3\2\1$'",
                    r"select regexp_match(repeat('ab', 300000) || 'c', '(a|b)*(.*)\2x?\1\1c')"):
            expect(c, sql, "57014")
        expect(c, "select 'x' ~ '(?<=x*)x'", "t")


def memory_and_stack_are_bounded() -> None:
    with server.Server(sys.argv[1], "--set", "memory_limit=128MB", locale=None) as small:
        c = small.connect()
        expect(c, "select repeat('a', 40000000) ~ '[[.hyphen.]]'", "53200")
        expect(c, "select 'a' ~ '(?<=a*)((a{255}){255}){255}'", "53200")
        expect(c, f"select 'a ckcakijo' ~ ({WORDS.format(4000)})", "t")
        expect(c, "select 'a' ~ (repeat('(', 1000000) || 'a' || repeat(')', 1000000))", "2201B")
        c.query(r"""create function descend(n int) returns bool language plpgsql as $$ begin
                        perform regexp_count('ab', repeat('(?:', 240) || 'a|ab|' || n || repeat(')', 240)),
                                regexp_match('ab', '((?<=a*)a|' || n || ')+');
                        return descend(n + 1);
                    end $$""")
        assert answer(c, "select descend(1)") in ("54001", "2201B")
        expect(c, "select 'a' ~ 'a'", "t")


with server.Server(sys.argv[1], locale=None) as s:
    admin = s.connect()
    tap.run(the_level_or_the_version_chooses_the_classes,
            an_earlier_database_keeps_its_definitions_and_its_dump_restores, an_earlier_database_loses_the_limits_too,
            timeouts_end_compiling_and_searching, memory_and_stack_are_bounded)
