# Each of two transactions sees what the other wrote.
anomaly circular information flow (G1c):
    a_read: (2)
    b_read: (1)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)

session a
setup: BEGIN
step a_write: UPDATE t SET v = 1 WHERE k = 'x'
step a_read: SELECT v FROM t WHERE k = 'y'
step a_commit: COMMIT

session b
setup: BEGIN
step b_write: UPDATE t SET v = 2 WHERE k = 'y'
step b_read: SELECT v FROM t WHERE k = 'x'
step b_commit: COMMIT

permutation: a_write b_write a_read b_read a_commit b_commit
