# The query that fills a new table or a materialized view reads by the transaction's snapshot, like any other.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int); INSERT INTO t VALUES (1);
    CREATE MATERIALIZED VIEW m AS SELECT k FROM t; CREATE UNIQUE INDEX ON m (k);
    INSERT INTO t VALUES (2)

session a
setup: BEGIN; INSERT INTO t VALUES (3)
step table: CREATE TABLE c AS SELECT k FROM t; SELECT sum(k) FROM c
step view: CREATE MATERIALIZED VIEW c AS SELECT k FROM t; SELECT sum(k) FROM c
step refresh: REFRESH MATERIALIZED VIEW m; SELECT sum(k) FROM m
step concurrently: REFRESH MATERIALIZED VIEW CONCURRENTLY m; SELECT sum(k) FROM m
step block: DO $$ BEGIN IF (SELECT sum(k) FROM t) > 6 THEN DELETE FROM t; END IF; END $$; SELECT sum(k) FROM t

session b
step insert: INSERT INTO t VALUES (100)

permutation: insert table
permutation: insert view
permutation: insert refresh
permutation: insert concurrently
permutation: insert block
