# Who waits for a row that moves to another partition cannot follow it.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, v int) PARTITION BY RANGE (k);
    CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (10);
    CREATE TABLE t2 (v int, k int NOT NULL);
    ALTER TABLE t ATTACH PARTITION t2 FOR VALUES FROM (10) TO (20);
    INSERT INTO t VALUES (1, 0)
check: SELECT tableoid::regclass, * FROM t ORDER BY k

session a
setup: BEGIN
step a_move: UPDATE t SET k = 11 WHERE k = 1
step a_add: UPDATE t SET v = v + 5
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
step b_add: UPDATE t SET v = v + 1
step b_move: UPDATE t SET k = k + 10 + v
step b_delete: DELETE FROM t
step b_lock: SELECT * FROM t FOR UPDATE
step b_upsert: INSERT INTO t VALUES (11, 7) ON CONFLICT (k) DO UPDATE SET v = excluded.v

permutation: a_move b_add a_commit
permutation: a_move b_add a_rollback
permutation: a_move b_delete a_commit
permutation: a_move b_lock a_commit
permutation: a_move b_move a_commit
permutation: a_move b_upsert a_commit
permutation: a_add b_move a_commit
