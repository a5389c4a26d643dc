# A reader sees a value that its writer replaces before it commits.
anomaly intermediate read (G1b):
    b_read: (1)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)

session a
setup: BEGIN
step a_first: UPDATE t SET v = 1 WHERE k = 'x'
step a_second: UPDATE t SET v = 2 WHERE k = 'x'
step a_commit: COMMIT

session b
setup: BEGIN
step b_read: SELECT v FROM t WHERE k = 'x'
step b_commit: COMMIT

permutation: a_first b_read a_second b_read a_commit b_read b_commit
