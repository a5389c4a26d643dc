# Commits that SERIALIZABLE refuses. The level is set when the transaction already holds a lock.
setup: CREATE TABLE t (k int UNIQUE INITIALLY DEFERRED)
check: SELECT * FROM t

session a
setup: BEGIN; LOCK t IN ACCESS SHARE MODE; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT * FROM t
step a_insert: INSERT INTO t VALUES (1)
step a_commit: COMMIT

session b
setup: LISTEN old; COMMIT; BEGIN; LOCK t IN ACCESS SHARE MODE; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT * FROM t
step b_same_key: INSERT INTO t VALUES (1)
step b_other_key: INSERT INTO t VALUES (2)
step b_extras: NOTIFY old; NOTIFY new; UNLISTEN old; LISTEN new; DECLARE c CURSOR WITH HOLD FOR SELECT 1
step b_commit: COMMIT
step b_left: SELECT pg_listening_channels(), (SELECT count(*) FROM pg_cursors), pg_notification_queue_usage() = 0

# A transaction that looked for a deferred key, and then cannot have it, is told to retry.
permutation: a_insert b_same_key a_commit b_commit
# A commit that fails at its last step sends no notification, changes no channel and holds no cursor.
permutation: a_insert b_other_key b_extras a_commit b_commit b_left
differs: PostgreSQL keeps the cursor, with rows of a transaction that has been rolled back.
