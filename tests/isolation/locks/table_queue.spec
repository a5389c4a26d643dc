# Requests for a table are served in order of arrival, except that nobody queues behind a session that waits for it.
setup: CREATE TABLE t (k int)

session a
setup: BEGIN
step a_read: SELECT count(*) FROM t
step a_write: INSERT INTO t VALUES (1)
step a_save: SAVEPOINT s
step a_back: ROLLBACK TO s
step a_commit: COMMIT

session b
setup: BEGIN
step b_lock: LOCK t
step b_share: LOCK t IN SHARE MODE
step b_commit: COMMIT

session c
step c_read: SELECT count(*) FROM t
step c_write: INSERT INTO t VALUES (2)
step c_nowait: BEGIN; LOCK public.t IN ACCESS SHARE MODE NOWAIT

session d
step d_read: SELECT count(*) FROM t
step d_lock: BEGIN ISOLATION LEVEL REPEATABLE READ; LOCK t IN SHARE MODE

session watch
step blockers: SELECT w.application_name, h.application_name FROM pg_stat_activity w, pg_stat_activity h
    WHERE h.pid = ANY (pg_blocking_pids(w.pid)) ORDER BY 1, 2
step cancel_b: SELECT pg_cancel_backend($pid(b))

# Readers cannot starve a strong lock, and go together after it.
permutation: a_read b_lock c_read d_read blockers a_commit blockers b_commit
permutation: a_read b_lock c_nowait a_commit
# A holder passes the session that waits for it.
permutation: a_read b_lock a_write a_commit
# A request that conflicts with nobody passes the queue.
permutation: a_write b_share c_write d_read blockers a_commit b_commit
# A waiter that gives up lets those behind it go.
permutation: a_read b_lock c_read cancel_b await(b_lock) await(c_read)
# ROLLBACK TO releases only the modes that were taken after the savepoint.
permutation: a_read a_save a_write b_share a_back b_lock a_commit
permutation: a_write a_save a_write b_share a_back a_commit
# LOCK takes no snapshot.
permutation: a_write d_lock a_commit d_read
