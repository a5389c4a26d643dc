# A scan that takes its values from an index sees the rows of its snapshot, whatever happens to the entries.
levels: all
setup: CREATE TABLE t (k int, v numeric, note text);
    INSERT INTO t VALUES (1, 1.0), (2, 2.0), (3, 3.0);
    CREATE INDEX ON t (k) INCLUDE (v)
setup: VACUUM t

session r
setup: SET enable_seqscan = off; BEGIN
step r_read: SELECT k, v FROM t WHERE k > 0 ORDER BY k
step r_open: DECLARE c CURSOR FOR SELECT k, v FROM t WHERE k > 0 ORDER BY k; FETCH 1 FROM c
step r_fetch: FETCH ALL FROM c
step r_change: UPDATE t SET v = 30 WHERE k = 3
step r_commit: COMMIT

session w
setup: SET enable_seqscan = off; BEGIN
step w_read: SELECT v FROM t WHERE k = 3
step w_change: UPDATE t SET v = 1.00 WHERE k = 1; DELETE FROM t WHERE k = 2; INSERT INTO t VALUES (4, 4)
step w_delete: DELETE FROM t WHERE k = 1
step w_commit: COMMIT
step w_rollback: ROLLBACK
step w_vacuum: VACUUM t

permutation: w_change r_read w_commit w_vacuum r_read r_commit w_vacuum r_read
permutation: w_change r_read w_rollback r_read r_commit
permutation: r_open r_change w_change w_commit w_vacuum r_fetch
# Write skew: no new entry tells the reader of the delete.
permutation: r_read w_read w_delete r_change w_commit r_commit
