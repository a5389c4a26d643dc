# A cycle that runs through the order of a queue has no victim: a waiter is moved ahead.
setup: CREATE TABLE t (k int); CREATE TABLE u (k int)

session a
setup: SET deadlock_timeout = '10ms'; BEGIN
step a_lock_u: LOCK u
step a_read_t: SELECT * FROM t
step a_share_t: LOCK t IN SHARE MODE
step a_commit: COMMIT

session b
setup: SET deadlock_timeout = '1h'; BEGIN
step b_read_t: SELECT * FROM t
step b_read_u: SELECT * FROM u
step b_commit: COMMIT

session ddl
setup: SET deadlock_timeout = '1h'
step ddl_t: TRUNCATE t

session writer
setup: BEGIN
step write_t: INSERT INTO t VALUES (1)
step a_is_first: SELECT pg_blocking_pids($pid(a)) = ARRAY[pg_backend_pid()]
step writer_commit: COMMIT

# The session that finds the cycle passes, or another one does.
permutation: a_lock_u b_read_t ddl_t b_read_u a_read_t! a_commit b_commit
permutation: a_read_t b_read_u ddl_t b_read_t a_lock_u& await(b_read_t) b_commit await(a_lock_u) a_commit
# It is moved ahead even though it still has to wait for a holder outside the cycle.
permutation: a_lock_u b_read_t write_t ddl_t b_read_u a_share_t until(a_is_first) writer_commit a_commit b_commit
