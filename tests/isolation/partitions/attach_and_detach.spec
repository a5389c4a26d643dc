# Statements on a partitioned table while partitions come and go.
setup: CREATE TABLE t (k int) PARTITION BY LIST (k);
    CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1);
    CREATE TABLE t2 (k int);
    CREATE TABLE rest (k int);
    INSERT INTO t1 VALUES (1);
    INSERT INTO t2 VALUES (2)
check: SELECT tableoid::regclass, * FROM t ORDER BY k

session a
step a_begin: BEGIN
step a_default: ALTER TABLE t ATTACH PARTITION rest DEFAULT
step a_attach: ALTER TABLE t ATTACH PARTITION t2 FOR VALUES IN (2)
step a_detach: ALTER TABLE t DETACH PARTITION t1
step a_detach_concurrently: ALTER TABLE t DETACH PARTITION t1 CONCURRENTLY
step a_finalize: ALTER TABLE t DETACH PARTITION t1 FINALIZE
step a_drop: DROP TABLE t1
step a_commit: COMMIT

session b
setup: PREPARE total AS SELECT sum(k) FROM t
step b_begin: BEGIN
step b_read: EXECUTE total
step b_insert: INSERT INTO t VALUES (2)
step b_insert_default: INSERT INTO rest VALUES (2)
step b_commit: COMMIT

session c
step c_read: SELECT sum(k) FROM t
step c_insert: INSERT INTO t VALUES (1)
step c_cancel: SELECT pg_cancel_backend($pid(a))
step c_pending: SELECT inhdetachpending FROM pg_inherits WHERE inhrelid = 't1'::regclass

permutation: b_begin b_read a_begin a_attach b_read a_commit b_read b_commit
differs: PostgreSQL keeps a prepared plan without the new partition until the transaction takes another lock
permutation: a_default a_begin a_attach b_insert_default a_commit
permutation: a_default b_begin b_insert a_attach b_commit
permutation: b_read a_begin a_detach b_read a_commit
permutation: b_read a_begin a_drop b_read a_commit
permutation: b_begin b_read a_detach_concurrently c_read c_insert b_commit c_pending
permutation: b_begin b_read a_detach_concurrently c_cancel await(a_detach_concurrently) b_commit c_pending a_finalize c_pending
