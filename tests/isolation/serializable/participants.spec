# Who is validated, and against whom.
levels: serializable
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 0), (2, 0)

session a
step begin: BEGIN
step read_only: BEGIN; CREATE TEMP TABLE own (n int); COMMIT; BEGIN READ ONLY DEFERRABLE
step turn_read_only: SET TRANSACTION READ ONLY
step read: SELECT sum(v) FROM t
step other_read: SELECT 1
step lock: SELECT v FROM t WHERE k = 1 FOR UPDATE
step write: UPDATE t SET v = 1 WHERE k = 1
step write_own: INSERT INTO own VALUES (1)
step define: CREATE INDEX ON t (v)
step look: SELECT count(*) FROM t WHERE k = 3
step insert: INSERT INTO t VALUES (3, 0)
step upsert: INSERT INTO t VALUES (2, 0) ON CONFLICT DO NOTHING
step undone_read: SAVEPOINT s; SELECT sum(v) FROM t; ROLLBACK TO s
step commit: COMMIT

session b
step b_blind: UPDATE t SET v = 5 WHERE k = 2
step b_skew: UPDATE t SET v = (SELECT sum(v) + 5 FROM t) WHERE k = 2
step b_weaker: BEGIN ISOLATION LEVEL REPEATABLE READ; UPDATE t SET v = (SELECT sum(v) + 5 FROM t) WHERE k = 2; COMMIT
step b_insert: INSERT INTO t SELECT 3, 0 WHERE NOT EXISTS (SELECT FROM t WHERE k = 3)
step b_delete: DELETE FROM t WHERE k = 2 AND (SELECT sum(v) FROM t) = 0
step b_truncate: TRUNCATE t

# Who changes nothing that others see does not fail for a later commit.
permutation: begin read b_skew read commit
permutation: begin read lock b_skew commit
permutation: read_only read write_own b_skew commit
# READ ONLY after a write does not escape.
permutation: begin read write turn_read_only b_skew commit
# Transactions at other levels, and the scans of definitions, take no part.
permutation: begin read write b_weaker commit
permutation: begin other_read b_blind define commit
# A duplicate key is a serialization failure for who has looked for it first.
permutation: begin look b_insert insert commit
permutation: begin other_read b_insert insert commit
permutation: begin read write b_blind commit
# The row that made the INSERT do nothing counts as read.
permutation: begin upsert write b_delete commit
permutation: begin undone_read b_truncate commit
differs: What was read stays recorded after ROLLBACK TO, and so does the weak lock on its table.
