# The second writer of a row waits for the first. Then it works on the new version, or fails if it is bound to its snapshot.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 0)
check: SELECT v FROM t

session a
setup: BEGIN
step a_add: UPDATE t SET v = v + 1 RETURNING v
step a_commit: COMMIT

session b
setup: BEGIN
step b_add: UPDATE t SET v = v + 10 RETURNING v
step b_commit: COMMIT
