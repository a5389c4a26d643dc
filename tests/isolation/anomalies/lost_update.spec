# Two transactions read 0 and write back what they have computed from it. The second overwrites the first.
anomaly lost update (P4):
    b_read: (0)
    a_commit: COMMIT
    check: (x, 10) (y, 0)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_read: SELECT v FROM t WHERE k = 'x'
step a_write: UPDATE t SET v = 0 + 1 WHERE k = 'x'
step a_commit: COMMIT

session b
setup: BEGIN
step b_read: SELECT v FROM t WHERE k = 'x'
step b_write: UPDATE t SET v = 0 + 10 WHERE k = 'x'
step b_commit: COMMIT

permutation: a_read b_read a_write b_write a_commit b_commit
permutation: a_read b_read a_write a_commit b_write b_commit
