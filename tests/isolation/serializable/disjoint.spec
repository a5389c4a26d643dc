# Transactions that do not touch what the other has read both commit, however close they come and whichever plan they have.
levels: serializable
differs: PostgreSQL records whole tables, index pages and rows, so it aborts transactions that have no conflict.
setup: CREATE TABLE t (k int PRIMARY KEY, v int, s text);
    INSERT INTO t SELECT 10 * i, i, 'x' FROM generate_series(1, 100) i;
    CREATE TABLE u (n int)

session a
setup: BEGIN
step by_index: SET LOCAL enable_seqscan = off
step by_pages: SET LOCAL enable_indexscan = off; SET LOCAL enable_bitmapscan = off
step key: SELECT v FROM t WHERE k = 10
step parameter: PREPARE p (bigint) AS SELECT v FROM t WHERE k = $1; EXECUTE p (10)
step list: SELECT v FROM t WHERE k IN (10, 30)
step below: SELECT sum(v) FROM t WHERE k < 15
step between: SELECT sum(v) FROM t WHERE k > 15 AND k < 2000
step first: SELECT min(k) FROM t WHERE k > 15
step other_column: SELECT max(s) FROM t WHERE k < 50
step a_write: INSERT INTO u VALUES (1)
step a_commit: COMMIT

session b
setup: BEGIN; SELECT count(*) FROM u
step update: UPDATE t SET v = 0 WHERE k = 20; COMMIT
step insert: INSERT INTO t VALUES (15), (2000); COMMIT
step undone: SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; COMMIT

permutation: by_index key a_write update a_commit
permutation: by_pages key a_write update a_commit
permutation: by_pages parameter a_write update a_commit
permutation: by_index list a_write insert a_commit
permutation: by_pages list a_write insert a_commit
permutation: by_index below a_write insert a_commit
permutation: by_index between a_write insert a_commit
permutation: by_pages between a_write insert a_commit
permutation: by_index first a_write insert a_commit
permutation: by_index other_column a_write update a_commit
permutation: by_pages other_column a_write update a_commit
permutation: key a_write undone a_commit
