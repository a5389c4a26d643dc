# A prepared transaction keeps its rows and keys, and becomes visible when it commits, not when it is prepared.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN; UPDATE t SET v = 1 WHERE k = 1; SELECT FROM t WHERE k = 2 FOR SHARE; DELETE FROM t WHERE k = 3; INSERT INTO t VALUES (4, 1)
step prepare: PREPARE TRANSACTION 'p'
step a_update: UPDATE t SET v = v + 100 WHERE k = 1

session b
step b_begin: BEGIN
step b_read: SELECT * FROM t ORDER BY k
step b_update: UPDATE t SET v = v + 10 WHERE k = 1
step b_share: SELECT k FROM t FOR SHARE SKIP LOCKED
step b_delete: DELETE FROM t WHERE k = 2
step b_old_key: INSERT INTO t VALUES (3, 2)
step b_new_key: INSERT INTO t VALUES (4, 2)

session c
step blockers: SELECT pg_blocking_pids($pid(b)) = '{0}'
step commit: COMMIT PREPARED 'p'
step rollback: ROLLBACK PREPARED 'p'

permutation: prepare b_begin b_read commit b_read
permutation: b_update blockers prepare blockers commit
permutation: prepare b_update rollback
permutation: prepare a_update commit
permutation: prepare b_share b_delete commit
permutation: prepare b_old_key commit
permutation: prepare b_old_key rollback
permutation: prepare b_new_key commit
permutation: prepare b_new_key rollback
