# A foreign key to a partitioned table holds against a concurrent DELETE, move or DETACH.
setup: CREATE TABLE t (k int PRIMARY KEY) PARTITION BY RANGE (k);
    CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (10);
    CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (10) TO (20);
    CREATE TABLE f (k int REFERENCES t) PARTITION BY HASH (k);
    CREATE TABLE f1 PARTITION OF f FOR VALUES WITH (MODULUS 1, REMAINDER 0);
    INSERT INTO t VALUES (1)
check: SELECT (SELECT sum(k) FROM t), (SELECT sum(k) FROM f)

session a
setup: BEGIN
step a_reference: INSERT INTO f VALUES (1)
step a_commit: COMMIT

session b
setup: BEGIN
step b_delete: DELETE FROM t
step b_move: UPDATE t SET k = 11
step b_detach: ALTER TABLE t DETACH PARTITION t1
step b_commit: COMMIT

permutation: a_reference b_delete a_commit b_commit
permutation: a_reference b_move a_commit b_commit
differs: the error names the partition that the row leaves, and its part of the key
permutation: a_reference b_detach a_commit b_commit
differs: the error does not show the key
permutation: b_delete a_reference b_commit a_commit
permutation: b_detach a_reference b_commit a_commit
