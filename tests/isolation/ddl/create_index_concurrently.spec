# A concurrent build waits twice for the writers of the moment. No reader or writer ever waits for it.
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 10), (2, 20), (3, 30)
check: SELECT indexrelid::regclass::text, indislive, indisready, indisvalid FROM pg_index WHERE indrelid = 't'::regclass ORDER BY 1
check: SET LOCAL enable_seqscan = off; SELECT v, k FROM t WHERE v > 0 ORDER BY v, k

session builder
setup: SET deadlock_timeout = '1min'
step build: CREATE UNIQUE INDEX CONCURRENTLY i ON t (v)
step impatient: SET lock_timeout = 10

session a
setup: SET deadlock_timeout = 10; PREPARE raise (int) AS UPDATE t SET v = v + 1 WHERE k = $1
step a_write: BEGIN; EXECUTE raise (1)
step a_raise_new: EXECUTE raise (4)
step a_duplicate: INSERT INTO t VALUES (9, 20)
step a_read: BEGIN; SELECT count(*) FROM t
step a_snapshot: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t
step a_look_up: SET LOCAL enable_seqscan = off; SELECT k FROM t WHERE v = 20
step a_undone_ddl: BEGIN; SAVEPOINT s; ALTER TABLE t ADD x int; ROLLBACK TO s; SELECT count(*) FROM t
step a_insert: INSERT INTO t VALUES (5, 50)
step a_lock: LOCK t IN SHARE MODE
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
step b_write: BEGIN; DELETE FROM t WHERE k = 3
step b_commit: COMMIT

session c
step c_insert: INSERT INTO t VALUES (4, 40)
step c_delete: DELETE FROM t WHERE k = 2
step c_alter: ALTER TABLE t SET (fillfactor = 90)
step state: SELECT indexrelid::regclass::text, indislive, indisready, indisvalid FROM pg_index WHERE indrelid = 't'::regclass ORDER BY 1
step progress: SELECT command, phase, relid::regclass, index_relid::regclass, lockers_total, lockers_done, current_locker_pid = $pid(a)
    FROM pg_stat_progress_create_index
step waits_for_a: SELECT pg_blocking_pids($pid(builder)) = ARRAY[$pid(a)]
step waits_for_b: SELECT pg_blocking_pids($pid(builder)) = ARRAY[$pid(b)]
step locks: SELECT mode, granted FROM pg_locks WHERE pid = $pid(builder) AND (relation = 't'::regclass OR NOT granted) ORDER BY 1
step cancel: SELECT pg_cancel_backend($pid(builder))

permutation: a_write build state progress locks b_write waits_for_a a_commit until(waits_for_b) state c_insert b_commit progress
# A plan from before the index changes the key of a row that was inserted since.
permutation: a_write build c_insert a_raise_new a_commit
permutation: a_write build a_duplicate a_commit
permutation: a_write build a_duplicate a_rollback
permutation: a_read build a_insert a_commit
permutation: a_undone_ddl build a_insert a_commit
permutation: a_write build cancel await(build) c_alter a_commit
permutation: a_write build b_write a_commit until(waits_for_b) cancel await(build) b_commit
permutation: a_write impatient build! a_commit
permutation: a_snapshot c_delete build a_look_up a_commit
differs: The build does not wait for old snapshots: they ignore the index.
permutation: a_write build a_lock! a_rollback
differs: The build waits at the table's lock, not for a virtual transaction, and the DETAIL says so.
