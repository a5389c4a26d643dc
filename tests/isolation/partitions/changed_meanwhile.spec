# A partition that is locked after its statement was planned, or has begun, is used as it is then.
setup: CREATE TABLE t (k int, v int) PARTITION BY RANGE (k);
    CREATE TABLE one PARTITION OF t FOR VALUES FROM (0) TO (10);
    CREATE TABLE sub PARTITION OF t FOR VALUES FROM (10) TO (30) PARTITION BY RANGE ((k + 0));
    CREATE TABLE two PARTITION OF sub FOR VALUES FROM (10) TO (20);
    CREATE TABLE rest PARTITION OF t DEFAULT;
    INSERT INTO t VALUES (1, 1), (11, 1); CREATE TABLE known (v int PRIMARY KEY); INSERT INTO known VALUES (1);
    CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''% %'', TG_WHEN, NEW; NEW.v = 99; RETURN NEW; END';
    CREATE FUNCTION small(int) RETURNS bool IMMUTABLE RETURN $1 < 2
check: SELECT tableoid::regclass, * FROM t ORDER BY k, v

session a
setup: SELECT sum(v) FROM t WHERE k >= 10
setup: PREPARE put (int) AS INSERT INTO t VALUES (2, 2), ($1, 2) RETURNING *; EXECUTE put (3)
step read: SELECT sum(v) FROM t WHERE k >= 10
step read_twice: SELECT (SELECT sum(v) FROM t), (SELECT sum(v) FROM two)
step delete: DELETE FROM t WHERE k > 10 RETURNING *
step insert: EXECUTE put (11)
step insert_new: EXECUTE put (25)
step insert_rest: EXECUTE put (35)
step move: UPDATE t SET k = k + 10 WHERE k < 10 RETURNING *
step merge: MERGE INTO t USING (VALUES (1), (12)) s (k) ON t.k = s.k AND t.k < 10
    WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (s.k, 2)

session b
setup: BEGIN
step reload: TRUNCATE two; INSERT INTO two VALUES (15, 50)
step unique: CREATE UNIQUE INDEX ON two (k)
step trigger: CREATE TRIGGER b BEFORE INSERT ON two FOR EACH ROW EXECUTE FUNCTION mark();
    CREATE TRIGGER a AFTER INSERT ON two FOR EACH ROW EXECUTE FUNCTION mark()
step constrain: ALTER TABLE two ADD CHECK (small(v))
step refer: ALTER TABLE two ADD FOREIGN KEY (v) REFERENCES known
step swap: DROP TABLE two; CREATE TABLE fresh (gone int, v int CHECK (v < 9), k int); ALTER TABLE fresh DROP gone;
    INSERT INTO fresh VALUES (5, 16); ALTER TABLE sub ATTACH PARTITION fresh FOR VALUES FROM (10) TO (20)
step detach: ALTER TABLE sub DETACH PARTITION two
step extend: CREATE TABLE three PARTITION OF sub FOR VALUES FROM (20) TO (30) PARTITION BY LIST (v);
    CREATE TABLE three_2 PARTITION OF three FOR VALUES IN (2)
step attach: CREATE TABLE four (LIKE t); ALTER TABLE t ATTACH PARTITION four FOR VALUES FROM (30) TO (40)
step commit: COMMIT

permutation: reload read commit
permutation: reload read_twice commit
permutation: reload delete commit
permutation: reload insert commit insert
permutation: unique insert commit
permutation: trigger insert commit
permutation: trigger move commit
permutation: constrain insert commit
permutation: constrain move commit
permutation: constrain merge commit
permutation: refer insert commit
permutation: swap read commit
permutation: swap move commit
permutation: swap merge commit
permutation: detach insert commit
permutation: extend insert_new commit
permutation: attach insert_rest commit
differs: The row goes to the new partition. PostgreSQL refuses it, because it no longer fits the default one.
