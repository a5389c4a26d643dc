# Definitions wait for the users of a table. Prepared statements that waited for a definition follow it, unless their result changes.
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 10), (2, 20), (3, 30)

session ddl
step begin: BEGIN
step add: ALTER TABLE t ADD w int DEFAULT 7
step drop_column: ALTER TABLE t DROP v
step rewrite: ALTER TABLE t ALTER v TYPE bigint USING v + 0
step constrain: ALTER TABLE t ADD CHECK (k < 4)
step truncate: TRUNCATE t
step drop: DROP TABLE t
step replace: ALTER TABLE t RENAME TO old; CREATE TABLE t (k int, v int)
step reindex: REINDEX TABLE t
step commit: COMMIT
step rollback: ROLLBACK

session a
setup: PREPARE put AS INSERT INTO t (k) VALUES (4); PREPARE keys AS SELECT k FROM t WHERE k > 1 ORDER BY k;
    PREPARE whole AS SELECT * FROM t ORDER BY k
step put: EXECUTE put
step keys: EXECUTE keys
step whole: EXECUTE whole
step a_write: BEGIN; UPDATE t SET v = 0 WHERE k = 1
step a_snapshot: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1
step a_read: SELECT * FROM t ORDER BY k
step a_commit: COMMIT

session b
step b_update: UPDATE t SET v = v + 1
step b_delete: DELETE FROM t WHERE k = 2

permutation: keys whole begin add put commit keys whole a_read
permutation: keys whole begin drop_column put commit keys whole a_read
permutation: keys whole begin rewrite put commit keys whole a_read
permutation: keys whole begin constrain put commit keys whole a_read
permutation: keys whole begin truncate put commit keys whole a_read
permutation: keys whole begin drop put commit keys whole a_read
permutation: keys whole begin replace put commit keys whole a_read
permutation: keys whole begin reindex put commit keys whole a_read
permutation: begin add put rollback whole
permutation: begin rewrite put rollback whole
permutation: begin drop put rollback whole
permutation: begin rewrite keys commit
differs: EXECUTE takes its snapshot after its locks. PostgreSQL's takes it before, and finds the rewritten table empty.
permutation: a_write add b_update a_commit a_read
permutation: a_write drop_column b_update a_commit a_read
# A snapshot from before the definition keeps its rows, unless the table has got new storage.
permutation: a_snapshot b_update b_delete add keys a_read a_commit
permutation: a_snapshot b_update b_delete drop_column keys a_read a_commit
permutation: a_snapshot b_update b_delete rewrite keys a_read a_commit
permutation: a_snapshot b_update b_delete truncate keys a_read a_commit
permutation: a_snapshot b_update b_delete drop keys a_read a_commit
permutation: a_snapshot b_update b_delete replace keys a_read a_commit
permutation: a_snapshot b_update b_delete reindex keys a_read a_commit
