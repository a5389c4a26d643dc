# A statement does not wait for a partition that it has no use for.
setup: CREATE TABLE t (k int PRIMARY KEY, v int, tags int[]) PARTITION BY RANGE (k); CREATE INDEX ON t USING gin (tags);
    CREATE TABLE past PARTITION OF t FOR VALUES FROM (0) TO (10) PARTITION BY HASH (k);
    CREATE TABLE past_0 PARTITION OF past FOR VALUES WITH (MODULUS 1, REMAINDER 0);
    CREATE TABLE recent PARTITION OF t FOR VALUES FROM (10) TO (40) PARTITION BY RANGE (k);
    CREATE TABLE idle PARTITION OF recent FOR VALUES FROM (10) TO (20);
    CREATE TABLE busy PARTITION OF recent FOR VALUES FROM (20) TO (30);
    CREATE TABLE next PARTITION OF recent FOR VALUES FROM (30) TO (40);
    CREATE TABLE child (k int REFERENCES t ON DELETE CASCADE) PARTITION BY RANGE (k);
    CREATE TABLE child_past PARTITION OF child FOR VALUES FROM (0) TO (20);
    CREATE TABLE child_busy PARTITION OF child FOR VALUES FROM (20) TO (40);
    INSERT INTO t VALUES (1, 0), (11, 0), (21, 0); CREATE VIEW w AS SELECT k, v FROM t;
    CREATE TABLE job (state text) PARTITION BY LIST (state); CREATE TABLE over PARTITION OF job FOR VALUES IN ('done', 'failed', NULL);
    CREATE TABLE open PARTITION OF job DEFAULT;
    CREATE TABLE elder (k int); CREATE TABLE heir () INHERITS (elder);
    CREATE FUNCTION bump(n int) RETURNS int LANGUAGE plpgsql AS
        'BEGIN UPDATE t SET v = v + 1 WHERE k = n; RETURN (SELECT v FROM t WHERE k = n + 0); END'

session a
setup: PREPARE get (int) AS SELECT v FROM t WHERE k = $1; EXECUTE get (1);
    PREPARE put (int) AS INSERT INTO t VALUES ($1, 0); EXECUTE put (2)
step select: SELECT count(*) FROM t WHERE k >= 20; SELECT v FROM w WHERE k IN (21, 31) FOR UPDATE; SELECT max(k) FROM t WHERE k > 20
step prepared: EXECUTE get (21); EXECUTE put (22); SELECT bump(22)
step optional: PREPARE o (int) AS SELECT count(*) FROM t WHERE $1 IS NULL OR (k >= $1 AND k < $1 + 9); EXECUTE o (21)
step join: PREPARE j (bigint) AS SELECT count(*) FROM t JOIN child USING (k) WHERE t.k = $1; EXECUTE j (21);
    SELECT count(*) FROM t LEFT JOIN child USING (k) WHERE 21::int2 = t.k
step search: PREPARE s (int) AS SELECT k FROM t WHERE k > $1 AND tags @> '{1}' ORDER BY k LIMIT 1; EXECUTE s (20)
step nested: WITH x AS MATERIALIZED (SELECT k FROM t WHERE k = 21) SELECT (SELECT v FROM t WHERE k = x.k AND k > 20) FROM x;
    SELECT count(*) FROM (SELECT k FROM t UNION ALL SELECT k FROM child) u WHERE k = 21; SELECT 1 FROM t WHERE false
step excluded: SELECT count(*) FROM job WHERE state NOT IN ('done', 'failed'); SELECT k FROM t WHERE k IN (1, 21) AND k > 20
step define: CREATE VIEW whole AS TABLE t; CREATE FUNCTION total() RETURNS bigint RETURN (SELECT count(*) FROM t)
step merge_one: MERGE INTO t USING (VALUES (21)) s (k) ON t.k = s.k WHEN MATCHED THEN UPDATE SET v = 6
step cursor: BEGIN; DECLARE c CURSOR FOR SELECT k FROM t WHERE k = 21; FETCH c; CREATE TABLE kept AS EXECUTE get (21); ROLLBACK
step insert: INSERT INTO w VALUES (23, 0), (33, 0); INSERT INTO t VALUES (23) ON CONFLICT (k) DO UPDATE SET v = 1;
    INSERT INTO elder VALUES (1)
step update: UPDATE t SET k = 34 WHERE k = 23
step merge: MERGE INTO t USING (VALUES (21), (25)) s (k) ON t.k = s.k AND t.k >= 20
    WHEN MATCHED THEN UPDATE SET v = 7 WHEN NOT MATCHED THEN INSERT VALUES (s.k, 7)
step refer: INSERT INTO child VALUES (25); DELETE FROM t WHERE k = 25
step orphan: INSERT INTO child VALUES (26)
step held: BEGIN; EXECUTE get (21); EXECUTE put (39); SELECT DISTINCT relname FROM pg_locks JOIN pg_class c ON c.oid = relation
    WHERE pid = pg_backend_pid() AND relkind = 'r' AND relispartition ORDER BY 1; COMMIT
step needs: EXECUTE get (1)
step snapshot: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1

session b
step lock: BEGIN; LOCK past, idle, child_past, heir, over
step index: BEGIN; CREATE INDEX ON past (v); REINDEX TABLE idle; TRUNCATE child_past; ALTER TABLE idle ADD CHECK (v < 9)
step vacuum: VACUUM FULL idle
step commit: COMMIT

permutation: lock select prepared optional join search nested excluded define cursor insert update merge_one merge refer orphan held needs commit
permutation: index select prepared insert update merge refer commit
permutation: snapshot vacuum select prepared
