# Every way of reading is recorded. Session a reads t and writes u, session b reads u and writes t: if b's write touches what a has read,
# no serial order exists, and a fails.
levels: serializable
setup: CREATE TABLE t (k int PRIMARY KEY, v int, s text);
    INSERT INTO t SELECT 10 * i, i, 'a rather long text ' || i FROM generate_series(1, 9) i;
    CREATE TABLE u (n int)

session a
setup: BEGIN
step by_index: SET LOCAL enable_seqscan = off
step key: SELECT v FROM t WHERE k = 20
step absent_key: SELECT v FROM t WHERE k = 25
step range: SELECT count(*) FROM t WHERE k > 10 AND k < 30
step last: SELECT max(k) FROM t
step predicate: SELECT k FROM t WHERE v = 2
step no_match: SELECT k FROM t WHERE v = 77
step parameter: PREPARE p (int) AS SELECT k FROM t WHERE v = $1; EXECUTE p (77)
step pattern: SELECT k FROM t WHERE s LIKE 'a rather long text 2%'
step expression: SELECT k FROM t WHERE v % 70 = 0
step correlated: SELECT (SELECT k FROM t WHERE v = i LIMIT 1) FROM generate_series(76, 77) i
step count: SELECT count(*) FROM t
step stamp: SELECT xmin::text > '' FROM t WHERE k = 20
step cursor: DECLARE c CURSOR FOR SELECT v FROM t WHERE k = 20; FETCH c
step create_as: CREATE TABLE w AS SELECT v FROM t
step save: SAVEPOINT s
step failing: SELECT 1 / (v - 2) FROM t WHERE k = 20
step locking: SELECT v FROM t WHERE k = 20 FOR UPDATE
step returning: UPDATE t SET s = '' WHERE k = 20 RETURNING v
step back: ROLLBACK TO s
step a_write: INSERT INTO u VALUES (1)
step a_commit: COMMIT

session b
setup: BEGIN; SELECT count(*) FROM u
step update: UPDATE t SET v = 77, s = 'other' WHERE k = 20; COMMIT
step delete: DELETE FROM t WHERE k = 20; COMMIT
step insert: INSERT INTO t VALUES (25, 70), (100, 77); COMMIT
step move: UPDATE t SET k = 25 WHERE k = 80; COMMIT

permutation: by_index key a_write update a_commit
permutation: by_index key a_write delete a_commit
permutation: by_index absent_key a_write insert a_commit
permutation: by_index range a_write move a_commit
permutation: by_index range a_write delete a_commit
permutation: by_index last a_write insert a_commit
permutation: predicate a_write update a_commit
permutation: predicate a_write delete a_commit
permutation: no_match a_write update a_commit
permutation: no_match a_write insert a_commit
permutation: parameter a_write update a_commit
permutation: pattern a_write update a_commit
permutation: expression a_write insert a_commit
permutation: correlated a_write update a_commit
permutation: count a_write insert a_commit
permutation: count a_write delete a_commit
permutation: stamp a_write update a_commit
permutation: cursor a_write update a_commit
permutation: create_as a_write update a_commit
permutation: save failing back a_write update a_commit
permutation: save locking back a_write update a_commit
permutation: save returning back a_write update a_commit
