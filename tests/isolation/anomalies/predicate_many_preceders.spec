# Two overlapping conditions of one transaction are evaluated on different states. In the second permutation the first is that of a
# DELETE, which finds no row although one satisfies it both before and after the other transaction.
anomaly predicate-many-preceders (PMP):
    a_equal: no rows
    a_above: (z)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 1), ('y', 2)

session a
setup: BEGIN
step a_equal: SELECT k FROM t WHERE v = 7
step a_delete: DELETE FROM t WHERE v = 2
step a_above: SELECT k FROM t WHERE v > 2
step a_commit: COMMIT

session b
setup: BEGIN
step b_insert: INSERT INTO t VALUES ('z', 7)
step b_shift: UPDATE t SET v = v + 1
step b_commit: COMMIT

permutation: a_equal b_insert b_commit a_above a_commit
permutation: b_shift a_delete b_commit a_above a_commit
