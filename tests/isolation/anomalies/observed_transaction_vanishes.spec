# A reader sees one write of a transaction, and afterwards an older value in place of its other write.
anomaly observed transaction vanishes (OTV):
    c_x: (2)
    c_y: (1)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)

session a
setup: BEGIN
step a_both: UPDATE t SET v = 1
step a_commit: COMMIT

session b
setup: BEGIN
step b_x: UPDATE t SET v = 2 WHERE k = 'x'
step b_y: UPDATE t SET v = 2 WHERE k = 'y'
step b_commit: COMMIT

session c
setup: BEGIN
step c_x: SELECT v FROM t WHERE k = 'x'
step c_y: SELECT v FROM t WHERE k = 'y'
step c_commit: COMMIT

permutation: a_both b_x a_commit c_x c_y b_y b_commit c_commit
permutation: a_both a_commit b_x c_x b_y c_y b_commit c_commit
permutation: a_both a_commit b_x b_y b_commit c_x c_y c_commit
