# A transaction asks twice for the rows that satisfy a condition, and a row has joined them: a new one, or one that was changed.
anomaly phantom (P3):
    a_count: (1)
    a_count: (2)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 1), ('y', 0)

session a
setup: BEGIN
step a_count: SELECT count(*) FROM t WHERE v > 0
step a_commit: COMMIT

session b
setup: BEGIN
step b_insert: INSERT INTO t VALUES ('z', 1)
step b_update: UPDATE t SET v = 1 WHERE k = 'y'
step b_commit: COMMIT

permutation: a_count b_insert b_commit a_count a_commit
permutation: a_count b_update b_commit a_count a_commit
