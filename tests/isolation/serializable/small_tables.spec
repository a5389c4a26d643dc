# Small tables are searched by key although reading them whole would be cheaper, so transactions on different keys both commit.
differs: PostgreSQL reads and records the whole table.
setup: CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t SELECT i, i FROM generate_series(1, 9) i;
    CREATE TABLE p (k int PRIMARY KEY, r int); INSERT INTO p VALUES (1, 1), (2, 2);
    CREATE TABLE u (n int); ANALYZE t, p

session a
setup: PREPARE earlier AS SELECT v FROM t JOIN p ON t.k = p.r WHERE p.k = 1
setup: BEGIN ISOLATION LEVEL SERIALIZABLE
step join: SELECT v FROM t JOIN p ON t.k = p.r WHERE p.k = 1
step kept_plan: EXECUTE earlier
step long_list: SELECT sum(v) FROM t WHERE k IN (6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23)
step batch: UPDATE t SET v = b FROM (VALUES (1, 1), (3, 2)) x (a, b) WHERE k = a
step a_write: INSERT INTO u VALUES (1); COMMIT

session b
setup: BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM u
step b_write: UPDATE t SET v = 0 WHERE k = 5; INSERT INTO t VALUES (0); COMMIT

permutation: join b_write a_write
permutation: kept_plan b_write a_write
permutation: long_list b_write a_write
permutation: batch b_write a_write
