# Which row locks conflict, and which of them each kind of change takes.
setup: CREATE TABLE t (k int PRIMARY KEY, indexed int, partial int, computed int, v int);
    CREATE INDEX ON t (indexed); CREATE UNIQUE INDEX ON t (partial) WHERE partial > 0; CREATE UNIQUE INDEX ON t ((computed + 1));
    INSERT INTO t SELECT g, g, g, g, 0 FROM generate_series(1, 14) g;
    CREATE TABLE u (k int); INSERT INTO u VALUES (1)

session a
setup: BEGIN
step a_locks: SELECT k FROM t WHERE k = 1 FOR KEY SHARE; SELECT k FROM t WHERE k = 2 FOR SHARE;
    SELECT k FROM t WHERE k = 3 FOR NO KEY UPDATE; SELECT k FROM t WHERE k = 4 FOR UPDATE
step a_keeps_keys: UPDATE t SET v = 1 WHERE k = 5; UPDATE t SET indexed = 0 WHERE k = 6;
    UPDATE t SET partial = 70, computed = 70 WHERE k = 7; UPDATE t SET k = k, indexed = 0 WHERE k = 8;
    INSERT INTO t VALUES (9) ON CONFLICT (k) DO UPDATE SET indexed = 0;
    MERGE INTO t USING u ON t.k = 10 WHEN MATCHED THEN UPDATE SET indexed = 0
step a_takes_keys: UPDATE t SET k = 110 WHERE k = 11; DELETE FROM t WHERE k = 12;
    INSERT INTO t VALUES (13) ON CONFLICT (k) DO UPDATE SET k = 13 WHERE false
step a_of_u: SELECT k FROM t JOIN u USING (k) FOR UPDATE OF u FOR KEY SHARE OF t

session b
step b_key_share: SELECT k FROM t ORDER BY k FOR KEY SHARE SKIP LOCKED
step b_share: SELECT k FROM t ORDER BY k FOR SHARE SKIP LOCKED
step b_no_key: SELECT k FROM t ORDER BY k FOR NO KEY UPDATE SKIP LOCKED
step b_update: SELECT k FROM t ORDER BY k FOR UPDATE SKIP LOCKED
step b_of_t: SELECT k FROM t JOIN u USING (k) FOR NO KEY UPDATE OF t NOWAIT
step b_both: SELECT k FROM t JOIN u USING (k) FOR SHARE NOWAIT

permutation: a_locks a_keeps_keys a_takes_keys b_key_share b_share b_no_key b_update
permutation: a_of_u b_of_t b_both
