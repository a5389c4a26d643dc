# What was read from a new index or a rewritten table stays read when a rollback to a savepoint removes that storage.
levels: serializable
setup: CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1); CREATE TABLE u (n int)

session a
setup: BEGIN; SAVEPOINT s
step index: CREATE INDEX ON t (v); SET LOCAL enable_seqscan = off
step rewrite: ALTER TABLE t ALTER v TYPE bigint USING v + 0
step read: SELECT k FROM t WHERE v = 2
step back: ROLLBACK TO s
step a_write: INSERT INTO u VALUES (1); COMMIT

session b
setup: BEGIN; SELECT count(*) FROM u
step b_write: INSERT INTO t VALUES (2, 2); COMMIT

permutation: index read back b_write a_write
differs: PostgreSQL loses the predicate locks with the index, and commits the write skew.
permutation: rewrite read back b_write a_write
permutation: index back b_write a_write
