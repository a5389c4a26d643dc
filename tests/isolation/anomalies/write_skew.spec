# Two transactions each see that the sum of two accounts covers a withdrawal, and withdraw from different accounts.
anomaly write skew (G2-item):
    a_read: (100)
    b_read: (100)
    check: (x, -30) (y, -30)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 50), ('y', 50)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_read: SELECT sum(v) FROM t WHERE k IN ('x', 'y')
step a_write: UPDATE t SET v = v - 80 WHERE k = 'x'
step a_commit: COMMIT

session b
setup: BEGIN
step b_read: SELECT sum(v) FROM t WHERE k IN ('x', 'y')
step b_write: UPDATE t SET v = v - 80 WHERE k = 'y'
step b_commit: COMMIT

permutation: a_read b_read a_write b_write a_commit b_commit
permutation: a_read a_write b_read b_write b_commit a_commit
permutation: a_read b_read a_write a_commit b_write b_commit
differs at serializable: Reads are validated at COMMIT, so the error comes there and not at the write.
