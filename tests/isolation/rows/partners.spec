# A row that is judged again keeps the partner it had. a_write makes it fit another one; a_move leaves it fitting the same.
setup: CREATE TABLE t (k int PRIMARY KEY, i int, v int, note text); CREATE INDEX ON t (i);
    INSERT INTO t VALUES (1, 0, 1), (2, 0, 1);
    CREATE TABLE u (v int PRIMARY KEY, name text); INSERT INTO u VALUES (1, 'the first of the two'), (2, 'the second of the two');
    CREATE SEQUENCE s
check: SELECT k, i, v, left(note, 30) FROM t ORDER BY k

session a
setup: BEGIN
step a_write: UPDATE t SET v = 2 WHERE k = 2
step a_move: UPDATE t SET i = i + 1 WHERE k = 2; UPDATE t SET i = i + 1 WHERE k = 2
step a_commit: COMMIT

session b
step b_by_index: SET enable_hashjoin = off; SET enable_mergejoin = off; SET enable_seqscan = off
step b_by_hash: SET enable_nestloop = off; SET enable_mergejoin = off
step b_by_merge: SET enable_nestloop = off; SET enable_hashjoin = off
step b_table: UPDATE t SET note = x.name FROM u x WHERE x.v = t.v
step b_subquery: UPDATE t SET note = x.name FROM (SELECT v, upper(name) AS name FROM u) x WHERE x.v = t.v
step b_grouped: UPDATE t SET note = x.name FROM (SELECT v, max(name) AS name FROM u GROUP BY v) x WHERE x.v = t.v
step b_values: UPDATE t SET note = x.name FROM (VALUES (1, 'one'), (2, 'two')) x (v, name) WHERE x.v = t.v
step b_function: UPDATE t SET note = x.name FROM unnest(ARRAY['one', 'two']) WITH ORDINALITY x (name, v) WHERE x.v = t.v
step b_cte: WITH x AS MATERIALIZED (TABLE u) UPDATE t SET note = x.name FROM x WHERE x.v = t.v
step b_union: UPDATE t SET note = x.name FROM (TABLE u UNION ALL SELECT 3, 'three') x WHERE x.v = t.v
step b_window: UPDATE t SET note = x.name FROM (SELECT v, rank() OVER (ORDER BY v) AS name FROM u LIMIT 5) x WHERE x.v = t.v
step b_numbered: WITH x AS (SELECT v, nextval('s') AS name FROM u) UPDATE t SET note = x.name FROM x WHERE x.v = t.v
step b_using: DELETE FROM t USING generate_series(1, 2) g WHERE g = t.v
step b_pairs: SELECT k, i, v, g FROM t, generate_series(1, 3) g ORDER BY k, g FOR UPDATE OF t
step b_outer: SELECT k, i, t.v, x.* FROM t LEFT JOIN (VALUES (2, 20), (3, 30)) x (v, w) ON x.v = t.v ORDER BY k FOR UPDATE OF t
step b_outer_found: SELECT k, i, t.v, x.* FROM t LEFT JOIN (SELECT v, 'found' AS w FROM u) x ON x.v = t.v ORDER BY k FOR UPDATE OF t
step b_lateral: SELECT k, i, v, g, w FROM t, generate_series(v, v + 1) g, LATERAL (VALUES (v * 2)) x (w) ORDER BY k, g FOR UPDATE OF t
step b_volatile: SELECT k, i, name, random() < 2 FROM t JOIN u USING (v) ORDER BY k FOR UPDATE OF t
step b_self: SELECT t.k, t.i, t.v, o.i, o.v FROM t JOIN t o USING (k) ORDER BY k FOR UPDATE OF t
step b_both: SELECT t.k, t.i, t.v, o.i, o.v FROM t JOIN t o USING (k) ORDER BY k FOR UPDATE
step b_nested: SELECT * FROM (SELECT k, i, v, g FROM t, generate_series(1, 2) g FOR SHARE OF t) x JOIN u USING (v) ORDER BY k, g FOR UPDATE
step b_scalar: UPDATE t SET note = (SELECT name FROM u WHERE u.v = t.v)
step b_exists: UPDATE t SET note = 'found' WHERE EXISTS (SELECT FROM u WHERE u.v = t.v)
step b_exists_and: UPDATE t SET note = 'found' WHERE EXISTS (SELECT FROM u WHERE u.v = t.v AND length(name) > t.k)
step b_exists_range: UPDATE t SET note = 'found' WHERE EXISTS (SELECT FROM u WHERE u.v >= t.v)
step b_in_many: UPDATE t SET note = 'found' WHERE v IN (SELECT g / 2 FROM generate_series(1, 50000::bigint) g)
step b_picked: UPDATE t SET note = 'picked' WHERE k IN (SELECT (nextval('s') + 1)::int FROM u LIMIT 1)
step b_queue: UPDATE t SET note = 'taken' WHERE k IN (SELECT k FROM t WHERE v = 1 ORDER BY k DESC LIMIT 1 FOR UPDATE)
step b_not_exists: DELETE FROM t WHERE NOT EXISTS (SELECT FROM u WHERE u.v = t.v - 1)

permutation: a_write b_table a_commit
permutation: a_move b_table a_commit
permutation: a_write b_subquery a_commit
permutation: a_move b_subquery a_commit
permutation: a_write b_grouped a_commit
permutation: a_move b_grouped a_commit
permutation: a_write b_values a_commit
permutation: a_move b_values a_commit
permutation: a_write b_function a_commit
permutation: a_move b_function a_commit
permutation: a_write b_cte a_commit
permutation: a_move b_cte a_commit
permutation: a_write b_union a_commit
differs: a UNION ALL keeps its row like any other source; PostgreSQL finds a new partner in this one
permutation: a_move b_union a_commit
permutation: a_write b_window a_commit
permutation: a_move b_window a_commit
permutation: a_write b_numbered a_commit
permutation: a_move b_numbered a_commit
permutation: a_write b_using a_commit
permutation: a_move b_using a_commit
permutation: a_write b_pairs a_commit
permutation: a_move b_pairs a_commit
permutation: a_write b_outer a_commit
permutation: a_move b_outer a_commit
permutation: a_write b_outer_found a_commit
permutation: a_move b_outer_found a_commit
permutation: a_write b_lateral a_commit
permutation: a_move b_lateral a_commit
permutation: a_write b_volatile a_commit
permutation: a_move b_volatile a_commit
permutation: a_write b_self a_commit
permutation: a_move b_self a_commit
permutation: a_write b_both a_commit
permutation: a_move b_both a_commit
permutation: a_write b_nested a_commit
permutation: a_move b_nested a_commit
permutation: a_write b_scalar a_commit
permutation: a_move b_scalar a_commit
permutation: a_write b_exists a_commit
permutation: a_move b_exists a_commit
permutation: a_write b_picked a_commit
permutation: a_move b_picked a_commit
permutation: a_write b_queue a_commit
permutation: a_move b_queue a_commit
permutation: a_write b_not_exists a_commit
differs: NOT EXISTS is asked again for the new version; PostgreSQL keeps the answer that it got for the old one

# The condition of the join is in the bounds of an index scan.
permutation: b_by_index a_write b_subquery a_commit
permutation: b_by_index a_move b_subquery a_commit
permutation: b_by_index a_write b_volatile a_commit
permutation: b_by_index a_move b_volatile a_commit

# IN and EXISTS keep their row by every method, and whatever they compare.
permutation: b_by_index a_write b_exists a_commit
permutation: b_by_index a_move b_exists a_commit
permutation: b_by_index a_write b_exists_and a_commit
permutation: b_by_index a_move b_exists_and a_commit
permutation: b_by_hash a_write b_exists_and a_commit
permutation: b_by_hash a_move b_exists_and a_commit
permutation: b_by_merge a_write b_exists_and a_commit
permutation: b_by_merge a_move b_exists_and a_commit
permutation: a_write b_exists_range a_commit
permutation: a_move b_exists_range a_commit
permutation: b_by_hash a_write b_in_many a_commit
permutation: b_by_hash a_move b_in_many a_commit
