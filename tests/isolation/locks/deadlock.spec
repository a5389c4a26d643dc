# Deadlocks over every kind of lock. Session a closes each cycle, looks first, and is the victim.
setup: CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0); CREATE TABLE u (k int)

session a
setup: SET deadlock_timeout = '10ms'; BEGIN
step a_row1: UPDATE t SET v = 1 WHERE k = 1
step a_row2: UPDATE t SET v = 1 WHERE k = 2
step a_key: INSERT INTO t VALUES (3, 1)
step a_read: SELECT * FROM u
step a_table: LOCK u
step a_advisory: SELECT pg_advisory_lock(7)
step a_unlock: ROLLBACK; SELECT pg_advisory_unlock(7)

session b
setup: SET deadlock_timeout = '1h'; BEGIN
step b_row1: UPDATE t SET v = 2 WHERE k = 1
step b_row2: UPDATE t SET v = 2 WHERE k = 2
step b_key: INSERT INTO t VALUES (3, 2)
step b_read: SELECT * FROM u
step b_table: LOCK u
step b_advisory: SELECT pg_advisory_xact_lock(7)
step b_commit: COMMIT

session c
setup: SET deadlock_timeout = '1h'; BEGIN
step c_row2: UPDATE t SET v = 3 WHERE k = 2
step c_advisory: SELECT pg_advisory_xact_lock(7)
step c_table: LOCK u

permutation: a_row1 b_row2 b_row1 a_row2!
permutation: a_row1 b_key b_row1 a_key!
# Two upgrades of weak locks.
permutation: a_read b_read b_table a_table!
# An advisory lock, a table and a transaction in one cycle.
permutation: a_row1 b_read c_advisory b_row1 c_table a_advisory! b_commit
# Through the queue of a row.
permutation: a_read b_row2 c_row2 b_table a_row2! b_commit
# The victim keeps its session's lock.
permutation: a_advisory b_row2 b_advisory a_row2! a_unlock
