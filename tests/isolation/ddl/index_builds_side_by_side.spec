# Plain builds exclude writers but not each other, and each builder then maintains the other's index.
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 10), (2, 20), (3, 30);
    CREATE TABLE bare (k int, v int)
check: SET LOCAL enable_seqscan = off; SELECT k FROM t WHERE -v = -40

session a
setup: BEGIN
step a_build: CREATE INDEX ON t (v)
step a_first: CREATE INDEX ON bare (k)
step a_insert: INSERT INTO t VALUES (4, 40)
step a_commit: COMMIT

session b
step b_build: CREATE INDEX ON t ((-v))
step b_first: CREATE INDEX ON bare (v)
step b_read: SELECT count(*) FROM t
step b_write: DELETE FROM t

permutation: a_build b_build a_insert a_commit
permutation: a_build b_read b_write a_commit
permutation: a_first b_first& a_commit await(b_first)
