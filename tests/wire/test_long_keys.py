"""Keys that are too long for an entry of a B+tree behave like all others."""
import random
import subprocess
import sys

import server
import tap
from pgwire import PgError

BY_INDEX = "set local enable_seqscan = off; set local enable_sort = off; set local work_mem = '64kB'"
BY_BITMAP = "set local enable_seqscan = off; set local enable_indexscan = off"
BY_PAGES = "set local enable_indexscan = off; set local enable_bitmapscan = off"
LENGTHS = [1, 1990, 3992, 3993, 3997, 3998, 3999, 4000, 4024, 4025, 4029, 4030, 4031, 5000, 20000]
LONG = "repeat('ab', 5000)"
RANDOM = "(select string_agg(md5(i::text), '') from generate_series(1, {}) i)"


def rows(sql):
    return c.query(sql)[-1].rows


def failure(sql, connection=None):
    try:
        (connection or c).query(sql)
    except PgError as e:
        return e.sqlstate
    return None


def scans_agree_with_the_table():
    rng = random.Random(1)
    texts = [f"(repeat('{letter}', {n}) || '{end}')" for letter in "bm" for n in LENGTHS for end in ("", "a", "Z")]
    load = "insert into t values (null, 1), " + ", ".join(f"({text}, {rng.randrange(3)})" for text in texts)
    for key, index, order in (("s", "(s) include (n)", "s {0}"), ("s", "(s desc, n)", "s {1}, n {0}"),
                              ("s", "(n, s)", "n {0}, s {0}"), ("upper(s)", "(upper(s))", "upper(s) {0}"),
                              ('s collate "en-x-icu"', '(s collate "en-x-icu")', 's collate "en-x-icu" {0}')):
        c.query(f"drop table if exists t; create table t (s text, n int); {load}; create index on t {index}")
        c.query(f"alter table t alter n type bigint; {load}; delete from t where n = 2 and s like '%a'")
        for condition in ("true", "K = A", "K = A and n = 1", "K > A and n = 0", "K <= A", "K >= A and K < B",
                          "K in (A, B, C)", "K like A || '%'", "(K, n) > (A, 1)"):
            values = {ord(name): f"upper{text}" if "upper" in key else text
                      for name, text in zip("ABC", rng.sample(texts, 3))}
            sql = (f"select md5({key}) from t where {condition.translate({**values, ord('K'): key})} "
                   f"order by {order.format(*rng.sample(['asc', 'desc'], 2))}")
            assert b"Index" in b"".join(line for line, in rows(f"{BY_INDEX}; explain {sql}")), sql
            assert rows(f"{BY_INDEX}; {sql}") == rows(f"{BY_PAGES}; {sql}") == rows(f"{BY_BITMAP}; {sql}"), (index, sql)


def constraints_see_the_whole_key():
    c.query(f"""create table parent (s text primary key, n int);
                create table child (s text references parent on update cascade, n int); create index on child (s, n);
                insert into parent select {LONG} || i, i from generate_series(1, 9) i;
                insert into child values ({LONG} || 1, 0), ({LONG} || 1, 1)""")
    assert failure(f"insert into parent values ({LONG} || 3)") == "23505"
    assert failure("create unique index on child (s)") == "23505"
    assert failure(f"insert into child values ({LONG})") == failure("delete from parent where n = 1") == "23503"
    assert rows(f"insert into parent values ({LONG} || 3) on conflict (s) do update set n = -parent.n "
                "returning n") == [[b"-3"]]
    c.query("delete from parent where n = 2; update parent set s = s || 'x'")
    assert rows(f"{BY_INDEX}; select right(s, 2) from child join parent using (s)") == [[b"1x"]] * 2


def serializable_ranges_cover_long_keys():
    other = db.connect()
    for one in c, other:
        one.query(f"""begin isolation level serializable; {BY_INDEX};
                      select from parent where s between {LONG} || 'p' and {LONG} || 'r'""")
    c.query(f"insert into parent values ({LONG} || 'q1'); commit")
    assert failure(f"insert into parent values ({LONG} || 'q2'); commit", other) == "40001"
    other.close()


def only_what_cannot_be_compressed_is_refused():
    c.query(f"""create table link (url text collate "en-x-icu"); create index on link (url);
                insert into link values ({RANDOM.format(84)}), (repeat({RANDOM.format(60)}, 20))""")
    assert failure(f"insert into link values ({RANDOM.format(300)})") == "54000"
    assert failure(f"update link set url = {RANDOM.format(300)}") == "54000"


def the_verifier_agrees_after_purge():
    c.query("vacuum")
    db.stop()
    subprocess.run([sys.argv[1], "check", db.data], check=True, stdout=sys.stderr)


with server.Server(sys.argv[1]) as db:
    c = db.connect()
    tap.run(scans_agree_with_the_table, constraints_see_the_whole_key, serializable_ranges_cover_long_keys,
            only_what_cannot_be_compressed_is_refused, the_verifier_agrees_after_purge)
