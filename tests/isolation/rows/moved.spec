# An update of an indexed column moves its row. KEY SHARE neither blocks that nor waits for it, and follows the row.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, i int, v text); CREATE INDEX ON t (i); INSERT INTO t VALUES (1, 0, '-')
check: SELECT * FROM t

session a
setup: BEGIN
step a_read: SELECT v FROM t
step a_key_share: SELECT v FROM t FOR KEY SHARE
step a_skip: SELECT v FROM t FOR KEY SHARE SKIP LOCKED
step a_lock: SELECT v FROM t FOR UPDATE
step a_save: SAVEPOINT s
step a_back: ROLLBACK TO s
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
setup: BEGIN
step b_move: UPDATE t SET v = v || 'b', i = i + 1
step b_write: UPDATE t SET v = v || 'b'
step b_lock: SELECT v FROM t FOR UPDATE
step b_rekey: UPDATE t SET k = 2
step b_delete: DELETE FROM t
step b_save: SAVEPOINT s
step b_back: ROLLBACK TO s
step b_commit: COMMIT
step b_rollback: ROLLBACK

session c
step c_nowait: SELECT v FROM t FOR UPDATE NOWAIT
step c_move: UPDATE t SET v = v || 'c', i = i + 1
step c_delete: DELETE FROM t
step c_purge: VACUUM t

# The lock comes first.
permutation: a_key_share b_move b_move b_commit c_nowait c_move c_purge c_delete a_commit
permutation: a_key_share b_move b_move b_rollback c_nowait c_move c_purge c_delete a_commit
permutation: a_key_share b_move b_delete a_rollback b_commit
permutation: a_key_share b_move b_rekey a_rollback b_commit
permutation: a_key_share b_move b_lock a_rollback b_commit
permutation: a_save a_key_share c_move c_delete a_back
permutation: a_key_share c_move a_lock a_commit

# The move comes first.
permutation: b_move b_move a_key_share b_commit c_purge c_nowait a_commit c_nowait
permutation: b_move b_move a_key_share b_rollback c_purge c_nowait a_commit c_nowait
permutation: b_move b_save b_move a_key_share b_back b_commit c_nowait
permutation: b_save b_move a_key_share b_back b_move b_commit c_nowait
permutation: b_move a_save a_key_share b_delete a_back b_commit

# The move has committed since the snapshot.
permutation: a_read b_move b_commit c_move a_key_share c_nowait
permutation: a_read b_write b_commit c_move a_key_share c_nowait
permutation: a_read c_move c_delete a_key_share
permutation: a_read c_move b_write a_lock b_commit

# The mover has done more at the new address.
permutation: b_move b_delete a_key_share b_commit c_nowait
permutation: b_move b_delete a_key_share b_rollback c_nowait
permutation: b_move b_rekey a_key_share b_commit c_nowait
permutation: b_move b_rekey a_key_share b_rollback c_nowait
permutation: b_move b_lock a_key_share b_commit c_nowait
permutation: b_move b_lock a_key_share b_rollback c_nowait
permutation: b_move b_save b_delete a_key_share b_back b_commit c_nowait
permutation: b_move b_delete a_skip b_rollback c_nowait
differs: SKIP LOCKED never waits; PostgreSQL does for a later version of the row

# A change under FOR UPDATE counts as one of the key.
permutation: b_lock b_write a_key_share b_commit
permutation: b_lock b_move a_key_share b_commit
