# After a wait the newest version of the row is locked and judged again. It stays locked even if it no longer qualifies.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, i int, v int, note text); CREATE INDEX ON t (i);
    INSERT INTO t VALUES (1, 0, 1), (2, 0, 1);
    CREATE TABLE u (v int PRIMARY KEY, name text); INSERT INTO u VALUES (1, 'the first of the two'), (2, 'the second of the two');
    CREATE SEQUENCE s
check: SELECT k, i, v, left(note, 30) FROM t ORDER BY k

session a
setup: BEGIN
step a_write: UPDATE t SET v = 2 WHERE k = 2
step a_move: UPDATE t SET i = i + 1 WHERE k = 2; UPDATE t SET i = i + 1 WHERE k = 2
step a_delete: DELETE FROM t WHERE k = 2
step a_commit: COMMIT

session b
setup: BEGIN
step b_update: UPDATE t SET v = v + 10 + i WHERE v = 1 RETURNING k, v
step b_long: UPDATE t SET note = repeat('z', 20000) WHERE v = 1
step b_delete: DELETE FROM t WHERE v = 1 RETURNING k, i
step b_select: SELECT k, i, v FROM t WHERE v = 1 ORDER BY k FOR SHARE
step b_merge: MERGE INTO t USING u ON t.k = 2 AND u.v = 1
    WHEN MATCHED AND t.v = 1 THEN UPDATE SET note = name || i WHEN NOT MATCHED AND u.v = 1 THEN INSERT VALUES (3)
step b_upsert: INSERT INTO t VALUES (2) ON CONFLICT (k) DO UPDATE SET note = t.i WHERE t.v = 1
step b_current: DECLARE c CURSOR FOR SELECT k FROM t WHERE k = 2; FETCH c; UPDATE t SET v = v + 10 + i WHERE CURRENT OF c
step b_commit: COMMIT

session c
step c_free: SELECT k FROM t ORDER BY k FOR UPDATE SKIP LOCKED

permutation: a_write b_update a_commit c_free b_commit
permutation: a_write b_long a_commit c_free b_commit
permutation: a_write b_delete a_commit c_free b_commit
permutation: a_write b_select a_commit c_free b_commit
permutation: a_write b_merge a_commit c_free b_commit
permutation: a_write b_upsert a_commit c_free b_commit
permutation: a_write b_current a_commit c_free b_commit
permutation: a_move b_update a_commit c_free b_commit
permutation: a_move b_long a_commit c_free b_commit
permutation: a_move b_delete a_commit c_free b_commit
permutation: a_move b_select a_commit c_free b_commit
permutation: a_move b_merge a_commit c_free b_commit
permutation: a_move b_upsert a_commit c_free b_commit
permutation: a_move b_current a_commit c_free b_commit
permutation: a_delete b_update a_commit c_free b_commit
permutation: a_delete b_long a_commit c_free b_commit
permutation: a_delete b_delete a_commit c_free b_commit
permutation: a_delete b_select a_commit c_free b_commit
permutation: a_delete b_merge a_commit c_free b_commit
permutation: a_delete b_upsert a_commit c_free b_commit
permutation: a_delete b_current a_commit c_free b_commit
