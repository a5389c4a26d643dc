# A statement that waits for a row has not yet taken the rows after it. So sessions that take rows in the same order do not deadlock.
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 0), (2, 0)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_first: UPDATE t SET v = v + 1 WHERE k = 1
step a_second: UPDATE t SET v = v + 1 WHERE k = 2
step a_commit: COMMIT

session b
step b_update: UPDATE t SET v = v + 10
step b_move: UPDATE t SET k = k + 10
step b_delete: DELETE FROM t
step b_lock: SELECT * FROM t ORDER BY k FOR UPDATE
step b_upsert: INSERT INTO t VALUES (1, 0), (2, 0) ON CONFLICT (k) DO UPDATE SET v = t.v + 10

permutation: a_first b_update a_second a_commit
permutation: a_first b_move a_second a_commit
permutation: a_first b_delete a_second a_commit
permutation: a_first b_lock a_second a_commit
permutation: a_first b_upsert a_second a_commit
