# A transaction reads a row twice and gets two values.
anomaly non-repeatable read (P2):
    a_read: (0)
    a_read: (1)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)

session a
setup: BEGIN
step a_read: SELECT v FROM t WHERE k = 'x'
step a_commit: COMMIT

session b
setup: BEGIN
step b_write: UPDATE t SET v = 1 WHERE k = 'x'
step b_commit: COMMIT

permutation: a_read b_write b_commit a_read a_commit
