# A rebuilt index lacks the old address of a row that has moved. An older snapshot must find that parent all the same.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, v int); CREATE INDEX ON t (v); INSERT INTO t VALUES (1, 10);
    CREATE TABLE child (k int REFERENCES t)

session a
step snapshot: BEGIN; SELECT 1
step refer: INSERT INTO child VALUES (1)

session b
step move: UPDATE t SET v = 11
step delete: DELETE FROM t
step reindex: REINDEX TABLE t

permutation: snapshot move reindex refer
permutation: snapshot delete reindex refer
