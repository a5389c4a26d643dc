# What a failed concurrent build leaves behind, what may be done with it, and what the concurrent statements refuse.
setup: CREATE TABLE t (k int PRIMARY KEY, v int NOT NULL);
    INSERT INTO t VALUES (1, 10), (2, 10), (3, 0)
check: SELECT indexrelid::regclass::text, indislive, indisready, indisvalid FROM pg_index WHERE indrelid = 't'::regclass ORDER BY 1

session s
setup: SET enable_seqscan = off
step fail: CREATE UNIQUE INDEX CONCURRENTLY i ON t (v)
step fail_computing: CREATE INDEX CONCURRENTLY i ON t ((100 / v))
step if_not_exists: CREATE INDEX CONCURRENTLY IF NOT EXISTS i ON t (v)
step write: INSERT INTO t VALUES (4, 0), (5, 0); INSERT INTO t VALUES (6, 0) ON CONFLICT DO NOTHING
step read: SELECT k FROM t WHERE v = 10 ORDER BY k
step upsert: INSERT INTO t VALUES (7, 10) ON CONFLICT (v) DO NOTHING
step refer: CREATE TABLE child (v int REFERENCES t (v))
step adopt: ALTER TABLE t ADD UNIQUE USING INDEX i
step cluster_on_it: CLUSTER t USING i
step cluster: CLUSTER t USING t_pkey
step repair: DELETE FROM t WHERE k > 1
step truncate: TRUNCATE t
step vacuum: VACUUM ANALYZE t
step reindex: REINDEX INDEX i
step rebuild: REINDEX INDEX CONCURRENTLY i
step rebuild_table: REINDEX TABLE CONCURRENTLY t
step rebuild_schema: REINDEX SCHEMA CONCURRENTLY public
step rebuild_catalog: REINDEX TABLE CONCURRENTLY pg_class
step drop: DROP INDEX CONCURRENTLY i
step drop_key: DROP INDEX CONCURRENTLY t_pkey
step drop_column: ALTER TABLE t DROP v
step decorate: CREATE INDEX i ON t ((v + 1) DESC, k) INCLUDE (v) WITH (fillfactor = 50) WHERE k > 1; COMMENT ON INDEX i IS 'kept';
    ALTER TABLE t CLUSTER ON t_pkey
step describe: SELECT pg_get_indexdef(indexrelid), obj_description(indexrelid), indisprimary, indisclustered
    FROM pg_index WHERE indrelid = 't'::regclass ORDER BY 1
step temporary: CREATE TEMP TABLE u (k int) ON COMMIT DELETE ROWS
step materialized: CREATE MATERIALIZED VIEW u AS SELECT k FROM t
step build_u: CREATE INDEX CONCURRENTLY j ON u (k)
step rebuild_u: REINDEX TABLE CONCURRENTLY u
step drop_j: DROP INDEX CONCURRENTLY j
step in_block: SELECT 1; REINDEX TABLE CONCURRENTLY t
step switched_off: SELECT 1; REINDEX (CONCURRENTLY false) TABLE t
step in_schema: CREATE SCHEMA x CREATE TABLE y (k int) CREATE INDEX CONCURRENTLY ON y (k)

permutation: fail if_not_exists write read upsert refer adopt cluster_on_it cluster rebuild_table
permutation: fail_computing write repair vacuum drop
permutation: fail reindex repair reindex upsert adopt
permutation: fail rebuild repair rebuild read refer drop drop_key
permutation: fail_computing rebuild drop_column
permutation: fail truncate write
permutation: decorate rebuild_schema describe
permutation: temporary rebuild_u build_u rebuild_u drop_j
permutation: materialized rebuild_u build_u rebuild_u drop_j
permutation: in_block switched_off in_schema rebuild_catalog
