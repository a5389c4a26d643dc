# Waiters for a row get it in the order in which they came.
setup: CREATE TABLE t (k int PRIMARY KEY, i int, v text); CREATE INDEX ON t (i); INSERT INTO t VALUES (1, 0, '-')
check: SELECT * FROM t

session a
setup: BEGIN
step a_key_share: SELECT v FROM t FOR KEY SHARE
step a_share: SELECT v FROM t FOR SHARE
step a_lock: SELECT v FROM t FOR UPDATE
step a_write: UPDATE t SET v = v || 'a'
step a_move: UPDATE t SET v = v || 'a', i = i + 1
step a_save: SAVEPOINT s
step a_back: ROLLBACK TO s
step a_patient: SET deadlock_timeout = '1h'
step a_commit: COMMIT

session b
setup: BEGIN
step b_share: SELECT v FROM t FOR SHARE
step b_lock: SELECT v FROM t FOR UPDATE
step b_write: UPDATE t SET v = v || 'b'
step b_move: UPDATE t SET v = v || 'b', i = i + 1
step b_hasty: SET deadlock_timeout = '10ms'
step b_commit: COMMIT

session c
setup: BEGIN
step c_share: SELECT v FROM t FOR SHARE
step c_lock: SELECT v FROM t FOR UPDATE
step c_commit: COMMIT

session d
setup: BEGIN
step d_key_share: SELECT v FROM t FOR KEY SHARE
step d_lock: SELECT v FROM t FOR UPDATE
step d_commit: COMMIT

# First come, first served.
permutation: a_lock b_lock c_lock d_lock a_commit b_commit c_commit d_commit

# Shared locks are granted together, and pass the queue if no holder is in their way.
permutation: a_lock b_share c_share a_commit b_commit c_commit
permutation: a_share b_lock c_share d_key_share a_commit c_commit d_commit b_commit

# A holder that wants more does not queue behind those who wait for it.
permutation: a_share b_share c_lock a_lock b_commit a_commit c_commit
permutation: a_share b_share c_lock a_write b_commit a_commit c_commit
permutation: a_share b_share c_lock a_move b_commit a_commit c_commit
permutation: a_key_share b_write c_lock a_write b_commit a_commit c_commit

# Two that want more are in a deadlock.
permutation: a_patient b_hasty a_share b_share a_write b_write! a_commit

# A rollback to a savepoint gives back only the stronger lock.
permutation: a_key_share a_save a_lock b_move a_back b_commit c_lock a_commit c_commit
