# A reader sees one account before a transfer and the other after it.
anomaly read skew (G-single):
    a_x: (50)
    a_y: (90)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 50), ('y', 50)

session a
setup: BEGIN
step a_x: SELECT v FROM t WHERE k = 'x'
step a_y: SELECT v FROM t WHERE k = 'y'
step a_commit: COMMIT

session b
setup: BEGIN
step b_take: UPDATE t SET v = v - 40 WHERE k = 'x'
step b_give: UPDATE t SET v = v + 40 WHERE k = 'y'
step b_commit: COMMIT

permutation: a_x b_take b_give b_commit a_y a_commit
permutation: b_take b_give a_x b_commit a_y a_commit
