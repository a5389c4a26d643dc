# A transaction whose reads have been changed commits if it can come before the writer in the serial order.
levels: serializable
setup: CREATE TABLE rate (v int); INSERT INTO rate VALUES (1);
    CREATE TABLE t (k int PRIMARY KEY, v int, seen int); CREATE INDEX seen ON t (seen); INSERT INTO t VALUES (1, 0, 0), (2, 0, 0);
    CREATE TABLE child (k int REFERENCES t); INSERT INTO child VALUES (2); CREATE TABLE other (v int)

session a
setup: BEGIN
step a_read: SELECT v FROM rate
step a_write: UPDATE t SET v = 1 WHERE k = 1
step a_insert: INSERT INTO t VALUES (3, 0, 5); COMMIT
step a_add_column: ALTER TABLE t ADD w text; UPDATE t SET v = 1, w = 'x' WHERE k = 1; COMMIT
step a_refer: INSERT INTO child VALUES (1)
step a_savepoint: SAVEPOINT s
step a_delete: DELETE FROM t WHERE k = 1
step a_delete_freed: DELETE FROM t WHERE k = 2; COMMIT
step a_prepare: PREPARE TRANSACTION 'a'
step a_finish: COMMIT PREPARED 'a'
step a_commit: COMMIT

session b
step b_write: UPDATE rate SET v = 2
step b_move: UPDATE t SET seen = 1 WHERE k = 1
step b_free: UPDATE rate SET v = 2; DELETE FROM child
step b_reindex: REINDEX INDEX seen

session c
step c_begin: BEGIN READ ONLY; SELECT v FROM rate
# It must not see b without a. Where b has failed, it does not wait, and may come before or after a.
step c_deferrable: BEGIN READ ONLY DEFERRABLE; SELECT sum(v) = 1 OR (SELECT v FROM rate) = 1 FROM t; COMMIT
step c_other: SELECT count(*) FROM other
step c_report: SELECT count(*) FROM t WHERE v = 0
step c_by_index: SET LOCAL enable_seqscan = off; SELECT count(*) FROM t WHERE seen = 5
step c_report_and_commit: SELECT count(*) FROM t WHERE v = 0; COMMIT
step c_commit: COMMIT

permutation: a_read b_write a_write a_commit
permutation: a_read b_write a_delete a_commit
permutation: a_refer b_move a_commit
permutation: a_savepoint a_refer b_move a_commit
permutation: a_read b_write a_write a_prepare a_finish
# Readers that come before b, or that read something else, are not in the way.
permutation: a_read c_begin b_write c_report a_write a_commit c_commit
permutation: a_read b_write c_begin c_other a_write a_commit c_commit
permutation: a_read a_write a_prepare c_begin c_report b_write c_commit a_finish
# A reader that sees b without a is. The writer fails if it still can.
permutation: a_read b_write c_begin c_report a_insert c_commit
permutation: a_read b_write c_begin a_write a_commit c_report_and_commit
permutation: a_read a_write a_prepare b_write c_begin c_report_and_commit a_finish
permutation: a_read a_write a_prepare b_write c_deferrable& a_finish await(c_deferrable)
# Reads count although the table or its index is no longer the same.
permutation: a_read b_write c_begin c_by_index c_commit b_reindex a_insert
permutation: a_read b_write c_begin c_report c_commit a_add_column
permutation: a_read b_free a_delete_freed
differs: The check of the foreign key has seen b, and the query has not. PostgreSQL commits that.
