# Two transactions write both rows, and each has the last word on one of them.
anomaly dirty write (G0):
    check: (x, 2) (y, 1)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_x: UPDATE t SET v = 1 WHERE k = 'x'
step a_y: UPDATE t SET v = 1 WHERE k = 'y'
step a_commit: COMMIT

session b
setup: BEGIN
step b_both: UPDATE t SET v = 2
step b_commit: COMMIT

permutation: a_x b_both a_y a_commit b_commit
