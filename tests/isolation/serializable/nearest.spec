# A search in a vector index sees its snapshot, whoever rewrites the lists, and counts as a read of the rows that pass its filter.
only rustdb: PostgreSQL 15 lacks the extension vector.
levels: all
setup: CREATE EXTENSION vector;
    CREATE TABLE t (id int, shop int, v vector(1));
    CREATE INDEX ON t USING hnsw (v vector_l2_ops);
    INSERT INTO t SELECT i, 1, ARRAY[i] FROM generate_series(1, 50) i;
    CREATE TABLE u (n int)

session a
setup: BEGIN; SET LOCAL enable_seqscan = off
step search: SELECT id FROM t WHERE shop = 1 ORDER BY v <-> '[0]' LIMIT 2
step lock: SELECT id FROM t WHERE shop = 1 ORDER BY v <-> '[0]' LIMIT 2 FOR UPDATE
step a_insert: INSERT INTO t VALUES (0, 1, '[0]')
step a_write: INSERT INTO u VALUES (1)
step a_commit: COMMIT

session b
setup: BEGIN; SELECT count(*) FROM u
step nearer: INSERT INTO t VALUES (-1, 1, '[0.5]')
step delete: DELETE FROM t WHERE id = 1
step leave: UPDATE t SET shop = 2 WHERE id = 1
step split: INSERT INTO t SELECT i, 2, ARRAY[i / 100.0] FROM generate_series(100, 700) i
step b_commit: COMMIT
step b_rollback: ROLLBACK

permutation: search a_write nearer b_commit a_commit
permutation: search a_write split b_commit a_commit
permutation: search delete split b_commit search
permutation: a_insert nearer split b_rollback search
permutation: leave lock b_commit
