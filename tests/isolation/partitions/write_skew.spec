# SERIALIZABLE sees conflicts through partitions: the row that one writes is in a partition that the other has read.
levels: serializable
setup: CREATE TABLE t (k int, v int) PARTITION BY RANGE (k);
    CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (10);
    CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (10) TO (20);
    INSERT INTO t VALUES (1, 0), (11, 0)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_read_high: SELECT count(*) FROM t WHERE k >= 10
step a_read_low: SELECT count(*) FROM t WHERE k < 10
step a_insert_low: INSERT INTO t VALUES (2, 1)
step a_commit: COMMIT

session b
setup: BEGIN
step b_read_low: SELECT count(*) FROM t WHERE k < 10
step b_read_high: SELECT count(*) FROM t WHERE k >= 10
step b_insert_high: INSERT INTO t2 VALUES (12, 2)
step b_move_high: UPDATE t SET k = 13 WHERE k = 1
step b_commit: COMMIT

permutation: a_read_high b_read_low a_insert_low b_insert_high a_commit b_commit
permutation: a_read_high b_read_low a_insert_low b_move_high a_commit b_commit
permutation: a_read_low b_read_high a_insert_low b_insert_high a_commit b_commit
