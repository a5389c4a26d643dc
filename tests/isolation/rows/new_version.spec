# What a second look at a changed row takes from its new version, and what not.
setup: CREATE TABLE t (k int PRIMARY KEY, v int, note text); INSERT INTO t VALUES (1, 1), (2, 1)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_write: UPDATE t SET v = 2 WHERE k = 2
step a_lock: SELECT k FROM t WHERE k = 2 FOR UPDATE
step a_commit: COMMIT

session b
step b_batch: DELETE FROM t WHERE ctid IN (SELECT ctid FROM t WHERE v = 1 LIMIT 10)
step b_array: UPDATE t SET note = 'seen' WHERE ctid = ANY (ARRAY(SELECT ctid FROM t WHERE v = 1))
step b_equal: SELECT k, v FROM t WHERE ctid = (SELECT ctid FROM t WHERE k = 2) FOR UPDATE
step b_range: UPDATE t SET note = 'seen' WHERE ctid >= '(0,0)' AND ctid < '(1000000,0)'
step b_own: DO $$ DECLARE place tid; BEGIN
    SELECT ctid INTO place FROM t WHERE k = 2 FOR UPDATE; UPDATE t SET note = 'found' WHERE ctid = place; END $$
step b_offset: SELECT k, v, w FROM t, LATERAL (SELECT v * 10 AS w OFFSET 0) x ORDER BY k FOR UPDATE OF t

permutation: a_write b_batch a_commit
permutation: a_lock b_batch a_commit
permutation: a_write b_array a_commit
permutation: a_write b_equal a_commit
permutation: a_write b_range a_commit
permutation: a_write b_own a_commit
permutation: a_write b_offset a_commit
