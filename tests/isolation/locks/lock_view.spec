# Locking a view waits for the tables below it, or names the one that is busy.
setup: CREATE TABLE t (k int); CREATE VIEW inner_view AS SELECT * FROM t; CREATE VIEW outer_view AS SELECT * FROM inner_view

session a
setup: BEGIN
step a_write: INSERT INTO t VALUES (1)
step a_lock: LOCK t
step a_commit: COMMIT

session b
setup: BEGIN
step b_lock: LOCK outer_view IN SHARE MODE
step b_nowait: LOCK outer_view IN SHARE MODE NOWAIT
step b_commit: COMMIT

permutation: a_write b_lock a_commit
permutation: b_lock a_write b_commit
permutation: a_lock b_nowait
