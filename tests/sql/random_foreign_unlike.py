#!/usr/bin/python3
"""Random statements on a remote table that differs from its foreign table must give what PostgreSQL's wrapper gives.

    tests/sql/random_foreign_unlike.py PROGRAM [--seed N] [--statements N] [--seconds N]

The remote database differs in types, encoding, collation and settings. There, an answer can depend on whether the
wrapper sends a grouping or a join, which is a matter of cost. So PostgreSQL gives two answers, one with those computed
locally, and either is right. A statement that fails there in both ways is not judged. Speaks TAP.
"""
import argparse
import itertools
import random
import time

import oracle
import server
import tap
from random_foreign import outcome

REMOTE_DATABASE = ("create database unlike template template0 encoding 'LATIN1' locale 'C'"
                   " locale_provider icu icu_locale 'en-US'",
                   "alter database unlike set bytea_output = escape", "alter database unlike set datestyle = german",
                   "alter database unlike set timezone = 'Asia/Tokyo'")
REMOTE = r"""
create extension citext;
create type stage as enum ('new', 'paid', 'closed');
create table item (id int primary key, stage stage, kind stage, u uuid, d timestamp, n numeric, s text, email citext,
                   y bytea, x float8, f bool, a int[], at timestamptz, digits text, j jsonb);
insert into item select i, (enum_range(null::stage))[i % 4], (enum_range(null::stage))[i % 5], md5((i % 6)::text)::uuid,
    timestamp '2020-03-01' + nullif(i % 9, 4) * interval '11 hours', nullif(i % 11, 3) / 8.0,
    (array['a', 'B', 'b', 'Köln', '_z', 'Z', ''])[i % 8], (array['ada', 'Bo', 'bo', 'CY', 'di'])[i % 6],
    decode(lpad(to_hex(65 + i % 5), 2, '0') || 'ff', 'hex'), (i % 7) / 3.0, nullif(i % 3, 2) = 0, array[i % 4, i % 3],
    timestamptz '2020-03-01 00:00Z' + i * interval '97 min', case when i % 2 = 0 then i::text else 'no ' || i end
    from generate_series(1, 120) i;
update item set j = jsonb_build_object('s', s);
create table shown as select id from item where id % 2 = 0;
create view numbered as select item.* from item join shown using (id);
analyze"""
COLUMNS = """id int, stage text, kind varchar, u text, d date, n numeric(6, 1), s text, email citext, y bytea, x float8,
    f bool, a int[], at timestamptz, digits text, j jsonb"""
LOCAL = f"""
create extension citext; create extension postgres_fdw;
create server unlike foreign data wrapper postgres_fdw
    options (host '{oracle.HOST}', port '{oracle.PORT}', dbname 'unlike', extensions 'citext');
create user mapping for public server unlike options (user 'postgres');
create foreign table item ({COLUMNS}) server unlike; create foreign table numbered ({COLUMNS}) server unlike;
create table near (id int, stage text, kind varchar, u text, d date, n numeric(6, 1), s text, email citext);
insert into near values (1, 'paid', 'new', md5('1')::uuid, '2020-03-02', 0.3, 'Köln', 'BO'),
    (4, 'none', 'Łódź', 'none', '2020-03-03', 1.0, 'Łódź', 'cy'), (null, null, null, null, null, null, 'B', null);
analyze near"""
VALUES = {"id": ["7", "60"], "stage": ["'paid'", "'new'"], "kind": ["'closed'", "'new'"],
          "u": ["'c4ca4238-a0b9-2382-0dcc-509a6f75849b'"], "d": ["'2020-03-02'", "'2020-03-04'"], "n": ["0.3", "0.5"],
          "s": ["'b'", "'Köln'", "'Z'"], "email": ["'BO'", "'cy'"], "y": [r"'\x42ff'"], "x": ["1", "0.5"],
          "at": ["'2020-03-03 12:00'"]}
CASTS = [r"y::text = '\x42ff'", "x::text = '0.333333333333333'", "at::text like '2020-03-02%'", "id::text < '3'",
         "a::text[] && '{1}'", "a::text = '{1,1}'", "n::text = '0.3'", "d::text = '2020-03-02'", "f::text = 'true'",
         "n::int = 1", "email::text > 'a'", "j ->> 's' < 'b'", "upper(j ->> 's') = 'KÖLN'"]
SETTINGS = ["", "", "set extra_float_digits = 0", "set enable_hashjoin = off; set enable_nestloop = off"]


class Maker:
    def __init__(self, seed):
        self.random = random.Random(seed)

    def pick(self, *choices):
        choice = self.random.choice(choices)
        return choice() if callable(choice) else choice

    def comparison(self):
        column = self.pick(*VALUES)
        value, other = self.pick(*VALUES[column]), self.pick(*VALUES[column])
        # PostgreSQL orders a varchar that is an enum there as the enum. RustDB sends its cast, and so orders the text.
        sign = self.pick("=", "<>") if column == "kind" else self.pick("=", "<>", "<", ">=")
        return self.pick(
            f"{column} {sign} {value}", f"{value} {sign} {column}", f"{column} is null",
            f"coalesce({column}, {other}) {sign} {value}", f"nullif({column}, {value}) is null",
            f"greatest({column}, {other}) {sign} {value}", f"({column}, id) {self.pick('<', '>')} ({value}, 50)",
            f"({column} {sign} {value}) is {self.pick('true', 'not true', 'unknown')}", *self.random.sample(CASTS, 2),
            f"case when {column} {sign} {value} then id else 0 end > 30")

    def condition(self):
        a, b = self.comparison(), self.comparison()
        return self.pick(a, a, f"{a} and {b}", f"({a} or {b})", f"not ({a})")

    def statement(self):
        """A subquery ends with @, where OFFSET 0 keeps the rest of the statement local."""
        key, where = self.pick(*VALUES), self.condition()
        joined = self.pick("id", "stage", "kind", "u", "d", "n", "s", "email")
        rows = f"(select * from item where {where} @) t"
        return self.pick(
            f"select id, {key} from {rows}",
            f"select count(*) filter (where {self.comparison()}) from {rows}",
            f"select {self.comparison()}, count(*) from {rows} group by 1",
            f"select count(*) from {rows} group by coalesce({key}, {VALUES[key][0]})",
            f"select near.id, t.id from near {self.pick('join', 'left join')} {rows} using ({joined})",
            f"select id from near n where {self.pick('', 'not')} exists (select from {rows}"
            f" where t.{joined} = n.{joined})",
            f"select min(j ->> 's'), max(j ->> 's') from {rows}",
            f"select id from {rows} order by j ->> 's', id limit 5",
            f"select id from numbered where digits::int > 50 and {where}",
            f"delete from item where {where} returning id",
            f"update item set f = ({self.pick(*CASTS[:6])}) where {where} returning id, f")


def answer(c, sql):
    c.query("begin")
    found = outcome(c, sql)
    c.query("rollback")
    return found


def answers_agree():
    maker, ours, theirs = Maker(ARGUMENTS.seed), OURS.connect(TimeZone="UTC"), oracle.connect("wrapper")
    end, n_judged = time.monotonic() + ARGUMENTS.seconds, 0
    for n in itertools.takewhile(lambda n: n < ARGUMENTS.statements or time.monotonic() < end, itertools.count()):
        setting, sql = maker.pick(*SETTINGS), maker.statement()
        for c in ours, theirs:
            c.query(f"reset all; {setting}")
        wanted = [answer(theirs, sql.replace("@", fence)) for fence in ("", "offset 0")]
        if not all(isinstance(one, str) for one in wanted):
            found = answer(ours, sql.replace("@", ""))
            assert found in wanted, f"seed {ARGUMENTS.seed}: {setting}; {sql}\nfound {found}\nwanted {wanted[0]}"
            n_judged += 1
    assert n_judged > 0.8 * n, (n_judged, n)


def create_databases():
    c = oracle.connect()
    for name in "unlike", "wrapper":
        c.query(f"drop database if exists {name}")
    for statement in *REMOTE_DATABASE, "create database wrapper":
        c.query(statement)
    oracle.connect("unlike", client_encoding="UTF8").query(REMOTE)
    for c in oracle.connect("wrapper"), OURS.connect():
        c.query(LOCAL)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--statements", type=int, default=600)
    parser.add_argument("--seconds", type=int, default=0, help="go on for so long")
    ARGUMENTS = parser.parse_args()
    with server.Server(ARGUMENTS.program) as OURS:
        create_databases()
        tap.run(answers_agree)
