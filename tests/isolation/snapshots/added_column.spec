# A snapshot from before an ADD COLUMN that gives each row its value.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int); INSERT INTO t VALUES (1)
differs at repeatable read: PostgreSQL rewrites the table, and the older snapshot finds it empty.

session a
step a_serial: ALTER TABLE t ADD n serial
step a_constant: ALTER TABLE t ADD n int NOT NULL DEFAULT 7

session b
setup: BEGIN; SELECT 1
step b_read: TABLE t ORDER BY k
step b_insert: INSERT INTO t VALUES (2)
step b_add: ALTER TABLE t ADD m serial
step b_again: ROLLBACK; TABLE t

permutation: a_serial b_insert b_read b_again
permutation: a_constant b_read
permutation: b_add b_read
