# The columns that a LIMIT fetches for its own rows count as read.
levels: serializable
setup: CREATE TABLE t (k int PRIMARY KEY, v int, w int, s text);
    INSERT INTO t SELECT i, i, i, 'text ' || i FROM generate_series(1, 300) i;
    CREATE TABLE u (n int); ANALYZE t

session a
setup: BEGIN; SELECT 1
step sorted: SELECT * FROM t ORDER BY abs(k - 100) LIMIT 1
step numbered: SELECT * FROM t ORDER BY k LIMIT 1 OFFSET 99
step a_write: INSERT INTO u VALUES (1)
step a_commit: COMMIT

session b
setup: BEGIN; SELECT count(*) FROM u
step update: UPDATE t SET s = 'other' WHERE k = 100; COMMIT

permutation: sorted a_write update a_commit
permutation: numbered a_write update a_commit
