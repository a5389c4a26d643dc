"""Statements over distributed tables: their answers beside those of plain copies, and where they run.

    tests/shards/test_shard_queries.py PROGRAM
"""
import concurrent.futures
import itertools
import json
import re
import sys
import time
import xml.etree.ElementTree

import tap
from answers import tuples
from shards import Shards
from shard_copies import Copies, answer, nodes, remotes

# a, b and n are colocated; c has other shards, s a key of another type; r is a reference table; h and big stay in home.
SCHEMA = """
CREATE TABLE a (k int PRIMARY KEY, g int, x numeric(8, 2), t text, f float8, i interval, r int);
CREATE TABLE b (k bigint NOT NULL, j int NOT NULL, v int, PRIMARY KEY (k, j));
CREATE TABLE n (k int, v int);
CREATE TABLE c (k int PRIMARY KEY, a int, v int);
CREATE TABLE s (name varchar(10) PRIMARY KEY, v int);
CREATE TABLE r (id int PRIMARY KEY, name text);
CREATE TABLE h (id int PRIMARY KEY, v int);
CREATE TABLE big (id int PRIMARY KEY, v int);
INSERT INTO a SELECT i, nullif(i % 7, 0), i * 1.25, 'row ' || i % 13, i / 4.0, i * interval '90 minutes', i % 6
    FROM generate_series(1, 300) i;
INSERT INTO b SELECT i, j, nullif(i * j % 11, 3) FROM generate_series(1, 330, 2) i, generate_series(1, 3) j;
INSERT INTO n SELECT nullif(i % 20, 7), i FROM generate_series(1, 90) i;
INSERT INTO c SELECT i, i * 3, i % 5 FROM generate_series(1, 200) i;
INSERT INTO s SELECT 'n' || i, i FROM generate_series(1, 40) i;
INSERT INTO r SELECT i, 'name ' || i FROM generate_series(1, 8) i;
INSERT INTO h SELECT i * 2, i FROM generate_series(1, 6) i;
INSERT INTO big SELECT i, i % 9 FROM generate_series(1, 900) i;
CREATE FUNCTION from_home(int) RETURNS int STABLE LANGUAGE plpgsql
    AS 'BEGIN RETURN (SELECT max(v) FROM h WHERE id <= $1); END';
CREATE FUNCTION is_number(text) RETURNS bool STABLE LANGUAGE plpgsql AS $$BEGIN RETURN $1 ~ '^[0-9]+$'; END$$"""
PLACEMENTS = {"a": "k", "b": "k", "n": "k", "c": ("k", 8), "s": "name", "r": "reference"}


def check(cases, changes=False):
    """Each case is a statement, "=>", and where it runs (shard_copies.summary); it goes on in lines that are indented
    further. Only ORDER BY outside parentheses orders the answer."""
    faults = []
    for line in cases.strip().replace("\n        ", " ").splitlines():
        sql, _, wanted = (part.strip() for part in line.partition("=>"))
        ordered = re.search(r"ORDER BY[^)]*$", sql) is not None
        faults.append(db.difference_of_change(sql, ["a", "b", "c", "h"]) if changes else db.difference(sql, ordered))
        if faults[-1] is None and db.where(sql) != wanted:
            faults.append(f"{sql} => {db.where(sql)}")
    assert not any(faults), "\n" + "\n".join(filter(None, faults))


def groups_asked(sql):
    return [re.findall(r"(\d+):", remote.get("Rows by Group", "")) for remote in remotes(db.plan(sql, ", ANALYZE"))]


def keys_pin_statements_to_groups():
    check("""
    SELECT * FROM a WHERE k = 7 => one: a
    SELECT count(*), string_agg(v::text, ',' ORDER BY j) FROM b WHERE k = 9 => one: b / group
    SELECT count(*) FROM a WHERE k = (SELECT NULL::int) => one: a / group
    SELECT * FROM s WHERE name = 'n7' => one: s
    SELECT * FROM a WHERE k IN (1, 2, 250) => some: a
    SELECT count(*) FROM a WHERE k = ANY ('{}') OR k = 3 AND g = 3 => one: a / group
    SELECT * FROM b WHERE (k, j) IN ((1, 2), (5, 3)) => some: b
    SELECT * FROM a WHERE k = (SELECT max(id) FROM h) => one: a
    SELECT * FROM a WHERE k = current_setting('extra_float_digits')::int => one: a
    SELECT * FROM a JOIN b USING (k) JOIN r ON r.id = a.r WHERE a.k = 5 ORDER BY j LIMIT 2 => one: a b r / limit
    SELECT * FROM r, a WHERE r.id = 3 AND a.k = r.id => one: a r
    SELECT * FROM r LEFT JOIN b ON b.k = 5 AND b.j = r.id => one: b r
    SELECT k FROM a WHERE k = 3 UNION SELECT v FROM b WHERE k = 3 UNION SELECT 99 => one: a b / group
    WITH w AS MATERIALIZED (SELECT * FROM b WHERE k = 3) SELECT * FROM w, w AS u WHERE w.j < u.j => one: b
    SELECT * FROM a, c WHERE a.k = 4 AND c.k = 9 => choice: a c
    SELECT * FROM n WHERE k IS NULL => all: n
    SELECT * FROM a WHERE k = 7.0 => all: a
    SELECT * FROM r, h WHERE r.id = h.id =>
    SELECT (SELECT count(*) FROM b WHERE h.v <> 1 AND b.k = 10 / (h.v - 1)) FROM h WHERE id = 2 => all: b / group""")


def two_pins_may_name_different_groups():
    for i, j in itertools.permutations(range(1, 12, 2), 2):
        sql = (f"SELECT count(*), (SELECT count(*) FROM b WHERE k = {i}) FROM a JOIN n USING (k)"
               f" WHERE a.k = {j} AND n.k = {i}")
        assert db.difference(sql) is None, db.difference(sql)


def a_cached_plan_finds_its_groups_each_time():
    db.both("""SET plan_cache_mode = force_generic_plan;
        PREPARE one (int) AS SELECT * FROM a WHERE k = $1;
        PREPARE many (int[]) AS SELECT count(*), sum(x) FROM a WHERE k = ANY ($1);
        PREPARE two (int, int) AS SELECT a.t, sum(b.v) FROM a, b WHERE a.k = $1 AND b.k = $2 GROUP BY 1""")
    group = {k: groups_asked(f"EXECUTE one ({k})")[0] for k in range(1, 20, 2)}
    assert sorted(set(map(tuple, group.values()))) == [("1",), ("2",), ("3",)]
    for k in group:
        for sql in f"EXECUTE one ({k})", f"EXECUTE many ('{{1, {k}, NULL}}')", f"EXECUTE two (1, {k})":
            assert db.difference(sql) is None, db.difference(sql)
        assert groups_asked(f"EXECUTE many ('{{1, {k}}}')") == [sorted({*group[1], *group[k]})]
        assert groups_asked(f"EXECUTE two (1, {k})")[0] == (group[1] if group[1] == group[k] else [])
    for sql in "EXECUTE one (NULL)", "EXECUTE many ('{}')", "EXECUTE many (NULL)", "EXECUTE two (NULL, 1)":
        assert db.difference(sql) is None, db.difference(sql)
    db.both("RESET plan_cache_mode")


def joins_run_in_the_groups_where_that_is_sound():
    check("""
    SELECT * FROM a, r, b WHERE b.k = a.k AND r.id = a.r AND b.v > 5 => all: a b r
    SELECT * FROM a LEFT JOIN b ON b.k = a.k AND b.v > 5 LEFT JOIN r ON r.id = b.v => all: a b r
    SELECT * FROM a FULL JOIN n ON a.k = n.k => all: a n
    SELECT b.k, count(*) FROM a LEFT JOIN b ON b.k = a.k GROUP BY b.k => all: a b / group
    SELECT * FROM n JOIN n AS m ON n.k IS NOT DISTINCT FROM m.k => all: n; all: n
    SELECT * FROM a JOIN b ON a.g = b.v AND b.j = 1 AND a.r = 1 AND b.v = 2 => all: a; all: b
    SELECT * FROM r LEFT JOIN n ON n.v = r.id * 20 => all: n
    SELECT * FROM r LEFT JOIN b ON b.k = r.id => dealt: b input
    SELECT * FROM a JOIN h ON h.id = a.k => dealt: a input
    SELECT * FROM a LEFT JOIN h ON h.id = a.g => all: a input
    SELECT * FROM a JOIN big ON big.id = a.r => all: a
    SELECT * FROM a JOIN c ON c.k = a.k => all: a; all: c
    SELECT * FROM big JOIN a ON a.k = big.v JOIN n ON n.k = big.v => all: a n
    SELECT * FROM big, n, n AS m WHERE n.k = big.v AND m.k = big.v AND big.id % 99 < 98 => all: n; all: n
    SELECT * FROM big JOIN a ON a.k = big.v LEFT JOIN n ON n.k = big.v => all: a; all: n
    SELECT * FROM c JOIN a ON a.k = c.a WHERE c.k = 4 => dealt: a input; one: c
    SELECT * FROM a JOIN (SELECT id FROM r ORDER BY id LIMIT 2) l ON l.id = a.r => all: a input
    SELECT * FROM a, LATERAL (SELECT v FROM b WHERE b.k = a.k ORDER BY j DESC LIMIT 1) l => all: a b / limit
    SELECT * FROM a, generate_series(1, a.g) u WHERE a.r = 2 => all: a
    SELECT * FROM a, LATERAL (WITH w AS MATERIALIZED (SELECT a.t) SELECT * FROM w) l => all: a
    WITH RECURSIVE w (k) AS (SELECT 1 UNION SELECT c.a FROM w JOIN c USING (k)) SELECT * FROM w => all: c""")
    db.both("CREATE TEMP TABLE tmp AS SELECT id, v FROM h; ANALYZE tmp")
    db.both("CREATE TYPE pg_temp.mood AS ENUM ('row 1', 'row 2')")
    check("""
    SELECT a.k, tmp.v FROM a JOIN tmp ON tmp.id = a.k => dealt: a input
    SELECT t::pg_temp.mood::text FROM a WHERE t IN ('row 1', 'row 2') => all: a""")


def a_group_expects_the_rows_that_an_input_joins():
    def estimate(sql, *kinds):
        return next(node["Plan Rows"] for node in nodes(db.plan(sql)) if node["Node Type"] in kinds)
    db.both("""CREATE TABLE line (k int, part int, maker int); CREATE TABLE offer (part int, maker int, name text);
        INSERT INTO line SELECT i, i % 500, i % 500 * 7 FROM generate_series(1, 6000) i;
        INSERT INTO offer SELECT i, i * 7, 'kind ' || i % 2 FROM generate_series(1, 400) i""")
    db.spread.query("SELECT rustdb_distribute('line', 'k')")
    db.both("ANALYZE line, offer")
    assert estimate("SELECT * FROM line JOIN offer USING (part, maker)", "Hash Join", "Nested Loop") >= 300
    assert estimate("""SELECT * FROM line l JOIN offer o ON o.part = l.part
        AND (o.name = 'kind 0' AND l.k > 9 OR o.name = 'kind 1' AND l.k > 99)""", "Input") >= 300


def subqueries_run_beside_their_rows_or_once():
    check("""
    SELECT k FROM a WHERE EXISTS (SELECT FROM b WHERE b.k = a.k AND v > 8) => all: a b
    SELECT k FROM n WHERE NOT EXISTS (SELECT FROM b WHERE b.k = n.k) => all: b n
    SELECT k, (SELECT count(*) FROM b WHERE b.k = n.k) FROM n => all: b n / group
    SELECT k FROM a WHERE k IN (SELECT k FROM n) => all: a n
    SELECT k FROM a WHERE k NOT IN (SELECT k FROM b) => all: a b
    SELECT k FROM a WHERE k NOT IN (SELECT k FROM n) => all: a; all: n
    SELECT k, k IN (SELECT k FROM n) FROM a => all: a; all: n
    SELECT k FROM a WHERE k IN (SELECT id FROM h) => dealt: a input
    SELECT k FROM a WHERE x > (SELECT avg(x) FROM a) => all: a; all: a / group
    SELECT k, (SELECT count(*) FROM b WHERE b.v = a.g) FROM a => all: a; all: b
    SELECT id, (SELECT t FROM a WHERE k = h.id) FROM h WHERE id < 5 => one: a
    SELECT CASE WHEN k < 0 THEN (SELECT k FROM b) END FROM a => all: a; all: b
    SELECT k FROM a WHERE (SELECT max(v) FROM c WHERE c.v = a.g) BETWEEN 2 AND 3 => all: a; all: c""")


def a_subquery_goes_into_each_side_of_a_set_operation():
    """It does so beside a condition that may fail, in the form that the site of that side needs."""
    sides = ["SELECT k, g FROM a WHERE g > 2", "SELECT k, v FROM n", "SELECT k, v FROM c WHERE k = 9", "TABLE big",
             "SELECT id, id FROM r"]
    tests = ["g IN (SELECT v FROM c)", "k IN (SELECT k FROM b)", "k IN (SELECT id FROM h)", "g IN (SELECT id FROM r)",
             "k NOT IN (SELECT a FROM c)", "(k, g) IN (SELECT k, v FROM b WHERE j IN (SELECT v FROM c))"]
    sources = [how.join(chosen) for how, n in ((" UNION ALL ", 2), (" INTERSECT ", 2), (" UNION ALL ", 3))
               for chosen in itertools.combinations_with_replacement(sides, n)]
    for source, test in itertools.product(sources, tests):
        sql = f"SELECT * FROM ({source}) u (k, g) WHERE 1000 / (k + 1) > 4 AND {test}"
        assert db.difference(sql) is None, db.difference(sql)


def the_values_of_parameters_decide_which_rows_travel():
    for c in db.spread, db.plain:
        c.query("""BEGIN; SET LOCAL debug_threshold_divisor = 1000;
                   PREPARE below AS SELECT count(*) FROM a JOIN c ON c.a = a.k WHERE c.a < $1""")
    for bound, is_sent in ("10", True), ("10000", False), ("NULL", True):
        assert ("Inputs" in str(tuples(db.spread, f"EXPLAIN EXECUTE below({bound})"))) == is_sent, bound
        assert tuples(db.spread, f"EXECUTE below({bound})") == tuples(db.plain, f"EXECUTE below({bound})")
    for c in db.spread, db.plain:
        c.query("ROLLBACK")


def a_fragment_has_other_parameters_than_its_statement():
    """The long list makes a variant of the plan, which is estimated by the values of that execution."""
    db.both("BEGIN; SET LOCAL debug_threshold_divisor = 1000")
    for n, test in enumerate(["a.g = ANY ($3)", "a.t = $4", "a.k > $1 AND a.g = ANY ($3) AND a.t <> $4"]):
        db.both(f"""PREPARE mixed{n} (int, int[], int[], text) AS
                    SELECT count(*) FROM big JOIN a ON a.r = big.v WHERE id > $1 AND id = ANY ($2) AND {test}""")
        for length in 1, 200:
            sql = f"EXECUTE mixed{n} (7, ARRAY{list(range(8, 8 + length))}, '{{1, 2}}', 'row 3')"
            assert db.difference(sql) is None, db.difference(sql)
    db.both("ROLLBACK")


def a_correlated_subquery_is_repeated_only_if_that_is_cheaper() -> None:
    db.both("""CREATE TABLE sale (k int, item int, day int);
               INSERT INTO sale SELECT i, i % 3000, i % 100 FROM generate_series(1, 60000) i;
               CREATE INDEX ON sale (item)""")
    db.spread.query("SELECT rustdb_distribute('sale', 'k')")
    db.spread.query("ANALYZE sale, big")
    for work_mem, n_outer, condition, runs in (("1MB", 900, "day < 10", 1),  # only the rows that pass fit
                                               ("64MB", 20, "true", 20), ("64MB", 900, "true", 1)):
        db.spread.query(f"SET work_mem = '{work_mem}'")
        sql = f"SELECT id, (SELECT sum(k) FROM sale WHERE item = id AND {condition}) FROM big WHERE id <= {n_outer}"
        assert db.difference(sql) is None
        assert [remote["Actual Loops"] for remote in remotes(db.plan(sql, ", ANALYZE"))] == [runs], sql
    sql = "SELECT big.id, (SELECT sum(k) FROM sale WHERE item = h.id) FROM big JOIN h ON h.v <= big.v"
    assert db.difference(sql) is None
    [remote] = remotes(db.plan(sql, ", ANALYZE"))
    assert 6 <= remote["Actual Loops"] < 100, "few different outer values"
    db.both("RESET work_mem; DROP TABLE sale")


def groups_aggregate_wholly_or_in_part():
    check("""
    SELECT count(*), count(g), sum(g), sum(x), sum(f), sum(i), avg(g), avg(k::bigint), avg(x), avg(f),
        avg(i), min(t), max(x) FROM a => all: a / group
    SELECT count(*), sum(g), avg(x), min(t) FROM a WHERE g > 99 => all: a / group
    SELECT g, bool_and(r > 0), bool_or(r > 4), bit_and(k), bit_or(k), bit_xor(k), avg(x / g) FILTER
        (WHERE r = 1) FROM a GROUP BY g => all: a / group
    SELECT r, count(DISTINCT g), sum(DISTINCT g) FILTER (WHERE k > 50), count(DISTINCT k), sum(x) FROM a
        GROUP BY r HAVING count(*) > 1 => all: a / group
    SELECT array_agg(DISTINCT t ORDER BY t), count(DISTINCT 6 / r) FILTER (WHERE r > 0) FROM a => all: a / group
    SELECT count(DISTINCT k), sum(v) FROM b => all: b / group
    SELECT count(DISTINCT k), count(DISTINCT v) FROM b => all: b / group
    SELECT j, count(DISTINCT k), avg(DISTINCT k) FROM b GROUP BY ROLLUP (j) => all: b / group
    SELECT count(DISTINCT 1), count(*) FROM b WHERE v > 99 => all: b / group
    SELECT n FROM (SELECT sum(1 / r), count(*) AS n FROM a) u => all: a / group
    SELECT count(*) FROM (SELECT sum(1 / r) FROM a) u => all: a / group
    SELECT sum(k) FROM (SELECT k, 1 / r FROM a UNION ALL SELECT id, v FROM h) u => all: a
    SELECT g, r, GROUPING(g, r), count(*), avg(x) FROM a GROUP BY CUBE (g, r) => all: a / group
    SELECT k, array_agg(v ORDER BY j), stddev(v) FROM b GROUP BY k HAVING sum(v) > 9 => all: b / group
    SELECT k, count(*) FROM n GROUP BY k => all: n / group
    SELECT stddev(x), percentile_disc(0.5) WITHIN GROUP (ORDER BY k) FROM a => all: a
    SELECT array_agg(k) FROM (SELECT k FROM a ORDER BY t, k) o => all: a / merge
    SELECT DISTINCT g, r FROM a => all: a / group
    SELECT DISTINCT ON (g) g, k FROM a ORDER BY g, x DESC => all: a / group merge
    SELECT k, j, sum(v) OVER (PARTITION BY k ORDER BY j) FROM b => all: b / window
    SELECT k, rank() OVER (PARTITION BY g ORDER BY x) FROM a => all: a
    SELECT count(*) FROM (SELECT k FROM a UNION ALL SELECT k FROM n) u => all: a n / group
    SELECT k FROM a EXCEPT SELECT k FROM n => all: a n / setop
    SELECT g FROM a INTERSECT SELECT v FROM n => all: a / group; all: n / group""")


def groups_sort_and_limit():
    check("""
    SELECT k, g FROM a ORDER BY g DESC NULLS LAST, t, k => all: a / merge
    SELECT k FROM a ORDER BY x DESC LIMIT 5 OFFSET 20 => all: a / limit merge
    SELECT k FROM a ORDER BY k LIMIT 9223372036854775807 OFFSET 295 => all: a / limit merge
    SELECT g FROM a ORDER BY g FETCH FIRST 3 ROWS WITH TIES => all: a / limit
    SELECT count(*) FROM (SELECT FROM a LIMIT 7) l => all: a / limit
    SELECT k, from_home(k) FROM a ORDER BY x LIMIT 4 => all: a / limit merge
    SELECT k FROM a ORDER BY k LIMIT -1 => all: a / limit merge""")
    db.both("SET debug_execution = small_vectors")
    check("SELECT * FROM a JOIN h ON h.id = a.g ORDER BY t, k => all: a input / merge")
    db.both("RESET debug_execution")


def functions_of_the_session_stay_in_the_coordinator():
    db.both("CREATE SEQUENCE q; CREATE VIEW guarded WITH (security_barrier) AS SELECT * FROM a WHERE from_home(k) < 2")
    check("""
    SELECT sum(nextval('q')) FROM a => all: a
    SELECT count(*) FROM a JOIN b USING (k) WHERE from_home(a.g) = 2 => all: a b
    SELECT count(*) FROM a WHERE g = from_home(4) AND t <> current_user => all: a / group
    SELECT k FROM a WHERE is_number(substr(t, 4 + r % 2)) AND substr(t, 4 + r % 2)::int > 5 => all: a
    SELECT k FROM guarded WHERE 1 / (k - 100) < 1 => all: a
    SELECT k FROM guarded WHERE k = 3 => one: a""")


def policies_come_first_and_can_pin():
    db.spread.query("CREATE ROLE tenant; GRANT USAGE ON SCHEMA plain, spread TO tenant")
    db.both("""GRANT ALL ON a, b, c, h TO tenant; ALTER TABLE b ENABLE ROW LEVEL SECURITY;
        CREATE POLICY own ON b USING (k = current_setting('app.tenant')::int); SET app.tenant = 5; SET ROLE tenant""")
    check("SELECT sum(x.v / (x.k - 7)) FROM b x JOIN b y USING (j) => one: b / group")
    check("INSERT INTO b VALUES (5, 1, 0) ON CONFLICT (k, j) DO UPDATE SET v = 9 RETURNING * =>", changes=True)
    db.both("RESET ROLE; ALTER TABLE b DISABLE ROW LEVEL SECURITY")


def changes_run_in_the_groups():
    db.both("CREATE VIEW flagged AS SELECT k, g, k IN (SELECT k FROM n) AS f FROM a")
    check("""
    UPDATE flagged SET g = 0 WHERE f AND f <> (g > 3) => all: a input n / change; all: n
    UPDATE a SET x = x + 1, k = k WHERE k = 7 RETURNING * => one: a / change
    UPDATE a SET t = r.name FROM r, b WHERE r.id = a.r AND b.k = a.k AND b.j = 2 RETURNING a.k, b.v =>
        all: a b r / change
    UPDATE a SET g = c.v FROM c WHERE c.a = a.k => all: c; dealt: a input / change
    UPDATE a SET g = (SELECT max(v) FROM h WHERE h.id <= a.r), r = (SELECT count(*) FROM c WHERE c.v =
        a.g) => all: a input / change group; all: c
    UPDATE a SET (g, r) = (SELECT min(v), max(v) FROM b WHERE b.k = a.k) WHERE random() < 2 => all: a b / change group
    UPDATE a SET g = u FROM h, LATERAL (SELECT c.v AS u FROM c WHERE c.k = h.id) l WHERE a.k = h.v =>
        all: c; dealt: a input / change
    DELETE FROM b WHERE k IN (SELECT k FROM a ORDER BY x DESC LIMIT 9) RETURNING j => all: a / limit
        merge; dealt: b input / change
    DELETE FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.k = a.k) => all: a b / change
    DELETE FROM b x USING b y WHERE x.k = y.k AND x.ctid <> y.ctid AND x.j > y.j => all: b / change
    UPDATE h SET v = a.g FROM a WHERE a.k = h.id => all: a
    WITH gone AS (DELETE FROM b WHERE v = 1 RETURNING k) UPDATE a SET g = 0 WHERE k IN (SELECT k FROM
        gone) => all: b / change; dealt: a input / change
    WITH unread AS (UPDATE a SET g = 1) SELECT count(*) FROM a WHERE g = 1 => all: a / change; all: a / group
    MERGE INTO a USING c ON a.k = c.a WHEN MATCHED AND c.v = 1 THEN DELETE WHEN MATCHED THEN UPDATE SET
        g = c.v WHEN NOT MATCHED THEN INSERT (k) VALUES (c.a) => all: c; dealt: a input / change
    MERGE INTO b USING a ON b.k = a.k AND b.j = 1 WHEN MATCHED THEN UPDATE SET v = 0 WHEN NOT MATCHED
        THEN INSERT VALUES (a.k, 1, 1) => all: a b / change
    MERGE INTO a USING (VALUES (499)) v (k) ON a.k = v.k + 1 WHEN NOT MATCHED THEN INSERT (k) VALUES
        (v.k + 1) => dealt: a input / change
    MERGE INTO a USING h ON a.g = h.id WHEN MATCHED THEN DELETE => all: a input / change
    MERGE INTO h USING a ON a.k = h.id AND a.k < 9 WHEN MATCHED THEN UPDATE SET v = a.g => all: a""", changes=True)


def a_change_has_one_transaction_id():
    sql = "WITH u AS (UPDATE a SET g = g RETURNING CASE WHEN k > 0 THEN txid_current() END AS id)"
    assert tuples(db.spread, f"BEGIN; {sql} SELECT every(id = txid_current()) FROM u") == [("t",)]
    db.spread.query("ROLLBACK")


def a_failed_batch_gives_its_own_error():
    """The query uses the group again before the answer to the batch is read."""
    far = tuples(db.spread, "SELECT min(k) FROM a, rustdb_shards WHERE table_name = 'a'::regclass AND group_id = 2"
                            " AND shard = rustdb_shard_of('a', k)")[0][0]
    db.both("CREATE FUNCTION looks_up(int) RETURNS int STABLE LANGUAGE plpgsql"
            " AS 'BEGIN RETURN (SELECT k FROM a WHERE k = $1); END'; SET debug_execution = small_vectors")
    sql = f"INSERT INTO a (k) SELECT {far} FROM big WHERE looks_up({far} + id * 0) > 0"
    assert answer(db.spread, sql) == answer(db.plain, sql) and answer(db.plain, sql)[0] == "23505"
    db.both("RESET debug_execution")


def what_cannot_be_right_is_refused():
    for sql in ["DELETE FROM a WHERE ctid = '(0,1)'",
                "DECLARE cur CURSOR FOR SELECT * FROM a FOR UPDATE; FETCH cur; DELETE FROM a WHERE CURRENT OF cur",
                "SELECT * FROM a JOIN h ON h.id = a.k + (random() > 2)::int FOR UPDATE",
                "SELECT * FROM a, LATERAL (WITH w AS MATERIALIZED (SELECT a.t) TABLE w) l FOR UPDATE OF a",
                "SELECT * FROM a WHERE random() < 2 ORDER BY t LIMIT 3 FOR UPDATE",
                "MERGE INTO a USING h ON a.g = h.id WHEN NOT MATCHED THEN INSERT (k) VALUES (h.id)"]:
        assert answer(db.spread, f"BEGIN; {sql}")[0] == "0A000", sql
        db.spread.query("ROLLBACK")
    db.spread.query("SELECT set_config('as_of', now()::text, false)")
    assert answer(db.spread, "SELECT count(*) FROM a")[0] == "0A000"
    db.spread.query("RESET as_of")


def no_more_rows_are_locked_than_are_given():
    check("""
    SELECT * FROM a JOIN h ON h.id = a.g FOR UPDATE OF a => all: a input / lock
    SELECT k FROM a WHERE r = 1 ORDER BY t, k FOR UPDATE => all: a / lock
    SELECT k, from_home(k) FROM a WHERE k = 4 FOR SHARE => one: a / lock
    SELECT * FROM (SELECT k FROM a ORDER BY k LIMIT 3) l FOR UPDATE => all: a / limit merge; one: a / lock
    SELECT a.k, j FROM a JOIN b USING (k) ORDER BY j DESC, a.k LIMIT 4 FOR UPDATE OF a => all: a b /
        group limit merge; one: a b / lock
    SELECT v FROM n WHERE v > 5 ORDER BY v LIMIT 4 FOR UPDATE => all: n / limit merge; one: n / lock""")
    other = db.connect()
    for order in "ORDER BY x DESC", "":
        take = f"SELECT k FROM a {order} LIMIT 5 FOR UPDATE SKIP LOCKED"
        first, second = tuples(db.spread, f"BEGIN; {take}"), tuples(other, f"BEGIN; {take}")
        assert len(set(first + second)) == 10
        assert not order or [int(k) for k, in first + second] == list(range(300, 290, -1))
        db.spread.query("ROLLBACK")
        assert tuples(db.spread, "SELECT count(*) FROM (SELECT FROM a FOR UPDATE SKIP LOCKED) free") == [("295",)]
        other.query("ROLLBACK")
    ordered = "SELECT k FROM a ORDER BY x FOR UPDATE"
    for take in f"DECLARE cur CURSOR FOR {ordered}; FETCH 2 FROM cur", f"SELECT * FROM ({ordered}) l LIMIT 2":
        assert tuples(db.spread, f"BEGIN; {take}") == [("1",), ("2",)]
        assert tuples(other, "SELECT count(*) FROM (SELECT FROM a FOR UPDATE SKIP LOCKED) free") == [("298",)]
        db.spread.query("ROLLBACK")
    check("UPDATE a SET g = 0 WHERE k = (SELECT k FROM a ORDER BY x LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING k"
          " => all: a / limit merge; one: a / change; one: a / lock", changes=True)


def a_row_that_was_waited_for_is_looked_at_again():
    other, watcher = db.connect(), db.connect()
    db.spread.query("BEGIN; UPDATE c SET v = v + 100 WHERE k = 2; UPDATE c SET a = 0 WHERE k IN (4, 6)")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        sql = "BEGIN; UPDATE c SET v = c.v + h.v FROM h WHERE h.id = c.k AND a > 0 RETURNING k, c.v"
        active = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE '%c.v + h.v%'"
        update = pool.submit(tuples, other, sql)
        while not update.done() and tuples(watcher, active) != [("2",)]:
            time.sleep(0.01)
        db.spread.query("COMMIT")
        assert sorted(update.result()) == [("10", "5"), ("12", "8"), ("2", "103"), ("8", "7")]
    other.query("ROLLBACK")


def a_row_without_a_key_is_locked_after_a_wait():
    other, watcher = db.connect(), db.connect()
    db.spread.query("BEGIN; UPDATE n SET v = v WHERE v = 2")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        locked = pool.submit(tuples, other, "SELECT v FROM n WHERE v < 9 ORDER BY v LIMIT 3 FOR UPDATE")
        active = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE '%v < 9 ORDER%'"
        while not locked.done() and tuples(watcher, active) != [("2",)]:
            time.sleep(0.01)
        time.sleep(0.3)  # for it to reach the row
        db.spread.query("COMMIT")
        assert locked.result() == [("1",), ("2",), ("3",)], locked.result()


def a_cursor_of_one_group_keeps_the_snapshot_of_its_declare():
    other = db.connect()
    for k in range(1, 9):
        before = tuples(other, f"SELECT v FROM c WHERE k = {k}")
        db.spread.query(f"BEGIN; DECLARE cur CURSOR FOR SELECT v FROM c WHERE k = {k}")
        other.query(f"UPDATE c SET v = v + 100 WHERE k = {k}")
        fetched = tuples(db.spread, "FETCH cur")
        db.spread.query("COMMIT")
        other.query(f"UPDATE c SET v = v - 100 WHERE k = {k}")
        assert fetched == before, (k, fetched)


def explain_shows_groups_in_all_formats():
    sql = "SELECT g, count(*) FROM a JOIN h ON h.id = a.r WHERE k IN (1, 2, 3, 4, 5, 6, 7, 8, 9) OR g > 0 GROUP BY g"
    text = "\n".join(line for line, in tuples(db.spread, f"EXPLAIN (ANALYZE, VERBOSE, COSTS OFF) {sql}"))
    assert re.search(r"Groups: 1, 2, 3\n.*Inputs: input1 to all\n.*Rows by Group: 1: \d+, 2: \d+, 3: \d+\n", text), text
    assert "Seq Scan on spread.a" in text, text
    assert "Remote" in tuples(db.spread, f"EXPLAIN (FORMAT YAML) {sql}")[0][0]
    tree = xml.etree.ElementTree.fromstring(tuples(db.spread, f"EXPLAIN (FORMAT XML) {sql}")[0][0])
    assert [node.text for node in tree.iter() if node.tag.endswith("Groups")] == ["1, 2, 3"]
    copied = "EXPLAIN ANALYZE CREATE TABLE copied WITH (distributed_by = 'k') AS TABLE a"
    assert "Insert on copied" in str(tuples(db.spread, copied))
    assert tuples(db.spread, "SELECT count(*) FROM copied") == [("300",)]
    assert json.dumps(db.plan("SELECT * FROM a WHERE k = 7")).count('"Groups": "the group of k = 7"') == 1


with Shards(sys.argv[1]) as server:
    db = Copies(server, SCHEMA, PLACEMENTS)
    db.spread.query("ANALYZE a, b, n, c, s, r, h, big")
    tap.run(keys_pin_statements_to_groups, two_pins_may_name_different_groups,
            a_cached_plan_finds_its_groups_each_time, the_values_of_parameters_decide_which_rows_travel,
            joins_run_in_the_groups_where_that_is_sound, subqueries_run_beside_their_rows_or_once,
            a_subquery_goes_into_each_side_of_a_set_operation, a_fragment_has_other_parameters_than_its_statement,
            a_group_expects_the_rows_that_an_input_joins, a_correlated_subquery_is_repeated_only_if_that_is_cheaper,
            groups_aggregate_wholly_or_in_part, groups_sort_and_limit, functions_of_the_session_stay_in_the_coordinator,
            policies_come_first_and_can_pin, changes_run_in_the_groups, a_failed_batch_gives_its_own_error,
            a_change_has_one_transaction_id, what_cannot_be_right_is_refused,
            no_more_rows_are_locked_than_are_given, explain_shows_groups_in_all_formats,
            a_row_that_was_waited_for_is_looked_at_again, a_row_without_a_key_is_locked_after_a_wait,
            a_cursor_of_one_group_keeps_the_snapshot_of_its_declare)
