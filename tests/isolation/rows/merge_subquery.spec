# An uncorrelated subquery in the ON of MERGE keeps its value when a row is judged again.
setup: CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0); CREATE SEQUENCE s
check: SELECT k, v FROM t ORDER BY k

session a
step a_write: BEGIN; UPDATE t SET v = 10
step a_commit: COMMIT

session b
step b_merge: MERGE INTO t USING generate_series(1, 1) n ON k = (SELECT nextval('s'))
    WHEN MATCHED THEN UPDATE SET v = v + n WHEN NOT MATCHED THEN INSERT VALUES (9, n)

permutation: a_write b_merge a_commit
