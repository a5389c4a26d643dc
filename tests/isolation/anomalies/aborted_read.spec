# A reader sees a value whose writer rolls back.
anomaly aborted read (G1a):
    b_read: (1)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)

session a
setup: BEGIN
step a_write: UPDATE t SET v = 1 WHERE k = 'x'
step a_rollback: ROLLBACK

session b
setup: BEGIN
step b_read: SELECT v FROM t WHERE k = 'x'
step b_commit: COMMIT

permutation: a_write b_read a_rollback b_read b_commit
permutation: a_write a_rollback b_read b_commit
