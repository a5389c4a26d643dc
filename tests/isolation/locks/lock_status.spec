# What pg_locks and pg_stat_activity show of holders and waiters.
setup: CREATE TABLE t (v int); INSERT INTO t VALUES (0)

session a
setup: BEGIN
step a_update: UPDATE t SET v = v + 1
step a_advisory: SELECT pg_advisory_xact_lock(-2), pg_advisory_xact_lock_shared(3, -4)
step a_commit: COMMIT

session b
step b_update: UPDATE t SET v = v + 1
step b_lock: BEGIN; LOCK t IN SHARE MODE
step b_advisory: SELECT pg_advisory_xact_lock(3, -4)

session c
step c_update: UPDATE t SET v = v + 1

session watch
setup: CREATE TEMP VIEW locks AS SELECT application_name AS who, backend_xid, datid, query_start, l.*
    FROM pg_locks l JOIN pg_stat_activity USING (pid) WHERE application_name IN ('a', 'b', 'c')
step asleep: SELECT bool_and(waitstart IS NOT NULL AND wait_event_type IS NOT NULL) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE NOT granted
step tables: SELECT who, locktype, database = datid, tuple, mode, granted, fastpath FROM locks WHERE relation = 't'::regclass ORDER BY 1, 2
step transactions: SELECT who, locktype, database, virtualxid = virtualtransaction, transactionid = backend_xid, mode, granted, fastpath
    FROM locks WHERE locktype IN ('virtualxid', 'transactionid') ORDER BY 1, 2, 6
step advisory: SELECT who, database = datid, classid, objid, objsubid, mode, granted, fastpath FROM locks WHERE locktype = 'advisory' ORDER BY 1, 5
step since: SELECT who, granted, waitstart BETWEEN query_start AND clock_timestamp() FROM locks WHERE waitstart IS NOT NULL ORDER BY 1
step events: SELECT application_name, state, wait_event, pg_blocking_pids(pid) = ARRAY[$pid(a)], pg_blocking_pids(pid) = ARRAY[$pid(b)]
    FROM pg_stat_activity WHERE wait_event_type = 'Lock' ORDER BY 1

permutation: a_update b_update c_update until(asleep) tables transactions since events a_commit transactions
permutation: a_update tables b_lock until(asleep) tables events a_commit
permutation: a_advisory b_advisory until(asleep) advisory transactions events a_commit
