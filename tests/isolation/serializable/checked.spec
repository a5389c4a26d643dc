# What ALTER TABLE has read to check a constraint stays read when a rollback to a savepoint frees its lock.
levels: serializable
setup: CREATE TABLE t (k int, v int); INSERT INTO t VALUES (1, 1); CREATE TABLE u (n int)

session a
setup: BEGIN; SAVEPOINT s
step check: ALTER TABLE t ADD CHECK (v < 2)
step not_null: ALTER TABLE t ALTER k SET NOT NULL
step back: ROLLBACK TO s
step a_write: INSERT INTO u VALUES (1); COMMIT

session b
setup: BEGIN; SELECT count(*) FROM u
step b_write: INSERT INTO t VALUES (NULL, 2); COMMIT

permutation: check back b_write a_write
permutation: not_null back b_write a_write
