# A reader sees a transfer of which only the first half is done.
anomaly dirty read (P1):
    b_sum: (60)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 50), ('y', 50)

session a
setup: BEGIN
step a_take: UPDATE t SET v = v - 40 WHERE k = 'x'
step a_give: UPDATE t SET v = v + 40 WHERE k = 'y'
step a_commit: COMMIT

session b
setup: BEGIN
step b_sum: SELECT sum(v) FROM t
step b_commit: COMMIT

permutation: a_take b_sum a_give a_commit b_commit
