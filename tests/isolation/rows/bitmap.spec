# Rows that are found by a set of TIDs: looked at again after a wait, moved meanwhile, and read under SERIALIZABLE.
levels: all
setup: CREATE TABLE t (k int PRIMARY KEY, x int, y int, v int);
    INSERT INTO t SELECT i, i, -i, 0 FROM generate_series(1, 5) i; CREATE INDEX ON t (x); CREATE INDEX ON t (y);
    CREATE TABLE wanted (x int); INSERT INTO wanted VALUES (1)
check: SELECT * FROM t ORDER BY k

session a
setup: SET enable_seqscan = off; BEGIN
step a_read: SELECT k, v FROM t WHERE x = 1 OR y = -2 ORDER BY k
step a_lock: SELECT k, x, y FROM t WHERE x = 1 OR y = -2 ORDER BY k FOR UPDATE
step a_update: UPDATE t SET v = v + 1, x = x + 1 WHERE x = 1 OR y = -2
step a_delete: DELETE FROM t WHERE x = 1 OR y = -2
step a_join: UPDATE t SET v = v + 1 FROM wanted w WHERE t.x = w.x OR t.y = -2 * w.x
step a_insert: INSERT INTO t VALUES (6, 6, -4, 0)
step a_commit: COMMIT

session b
setup: SET enable_seqscan = off; BEGIN
step b_read: SELECT k FROM t WHERE x = 3 OR y = -4 ORDER BY k
step b_write: UPDATE t SET v = v + 10 WHERE k = 1
step b_leave: UPDATE t SET x = 9 WHERE k = 1
step b_other_arm: UPDATE t SET x = 9, y = -2 WHERE k = 1
step b_insert: INSERT INTO t VALUES (7, 7, -2, 0)
step b_commit: COMMIT

permutation: b_write a_update b_commit a_commit
permutation: b_leave a_update b_commit a_commit
permutation: b_other_arm a_update b_commit a_commit
permutation: b_leave a_delete b_commit a_commit
permutation: b_leave a_lock b_commit a_commit
permutation: b_other_arm a_lock b_commit a_commit
permutation: b_leave a_join b_commit a_commit
permutation: b_other_arm a_join b_commit a_commit
permutation: a_read b_leave b_insert b_commit a_read a_commit

# Each inserts into the second arm of what the other has read.
permutation: a_read b_read a_insert b_insert a_commit b_commit
