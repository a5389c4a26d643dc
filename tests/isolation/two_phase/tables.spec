# A prepared transaction keeps its table locks, weak and strong. Whoever waited for one sees the definition that is valid afterwards.
setup: CREATE TABLE t (k int PRIMARY KEY);
    INSERT INTO t VALUES (1)

session a
setup: BEGIN
step a_read: SELECT * FROM t
step a_alter: ALTER TABLE t ADD v int DEFAULT 7
step a_replace: DROP TABLE t; CREATE TABLE t AS SELECT 'new' AS n
step prepare: PREPARE TRANSACTION 'p'

session b
step b_read: SELECT * FROM t
step b_truncate: TRUNCATE t

session c
step blockers: SELECT pg_blocking_pids($pid(b)) = '{0}'
step commit: COMMIT PREPARED 'p'
step rollback: ROLLBACK PREPARED 'p'

permutation: a_read prepare b_read b_truncate blockers commit
permutation: a_read b_truncate prepare blockers rollback
permutation: b_read b_read a_alter prepare b_read commit a_read
permutation: b_read a_alter a_read b_read prepare rollback a_read
permutation: b_read a_replace prepare b_read commit
permutation: b_read a_replace prepare b_read rollback
