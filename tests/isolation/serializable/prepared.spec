# A prepared transaction cannot fail any more, so whoever conflicts with it does.
levels: serializable
setup: CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0);
    CREATE TABLE u (v int)
check: SELECT v FROM t ORDER BY k

session a
setup: BEGIN
step a_skew: UPDATE t SET v = 1 WHERE k = 1 AND NOT EXISTS (SELECT FROM t WHERE v > 0)
step a_notify: NOTIFY channel
step a_prepare: PREPARE TRANSACTION 'a'
step a_commit: COMMIT PREPARED 'a'
step a_rollback: ROLLBACK PREPARED 'a'

session b
setup: BEGIN
step b_skew: UPDATE t SET v = 1 WHERE k = 2 AND NOT EXISTS (SELECT FROM t WHERE v > 0)
step b_read: INSERT INTO u SELECT sum(v) FROM t
step b_write: UPDATE t SET v = 1 WHERE k = 2
step b_prepare: PREPARE TRANSACTION 'b'
step b_commit: COMMIT

permutation: a_skew b_skew b_commit a_prepare
permutation: a_skew b_skew a_prepare b_commit a_commit
permutation: a_skew b_skew a_prepare b_prepare a_commit
permutation: a_skew b_skew a_prepare a_commit b_commit
permutation: a_skew a_prepare a_rollback b_skew b_commit
permutation: a_skew a_prepare b_read b_commit a_commit
permutation: a_notify a_prepare
permutation: a_skew a_prepare b_read b_prepare a_commit
permutation: a_skew a_prepare b_write b_commit a_commit
