# The strongest lock that each form of definition takes on tables and views.
setup: CREATE TABLE t (k int PRIMARY KEY, v int); CREATE INDEX i ON t (v);
    CREATE TABLE child (k int); ALTER TABLE child ADD CONSTRAINT f FOREIGN KEY (k) REFERENCES t NOT VALID;
    CREATE VIEW w AS SELECT 1 AS k; CREATE MATERIALIZED VIEW m AS SELECT k FROM t; CREATE UNIQUE INDEX ON m (k)

session observer
step locks: SELECT DISTINCT ON (relname) relname, mode FROM pg_locks JOIN pg_class c ON c.oid = relation
    WHERE pid = $pid(ddl) AND relname IN ('t', 'child', 'w', 'm')
    ORDER BY relname, array_position(ARRAY['AccessExclusiveLock', 'ExclusiveLock', 'ShareRowExclusiveLock', 'ShareLock',
        'ShareUpdateExclusiveLock', 'RowExclusiveLock', 'RowShareLock', 'AccessShareLock'], mode)

session ddl
setup: BEGIN
step create_index: CREATE INDEX ON t (v)
step drop_index: DROP INDEX i
step rename_index: ALTER INDEX i RENAME TO j
step add_column: ALTER TABLE t ADD w int
step drop_column: ALTER TABLE t DROP v
step set_default: ALTER TABLE t ALTER v SET DEFAULT 1
step set_not_null: ALTER TABLE t ALTER v SET NOT NULL
step set_type: ALTER TABLE t ALTER v TYPE bigint
step set_statistics: ALTER TABLE t ALTER v SET STATISTICS 5
step set_distinct: ALTER TABLE t ALTER v SET (n_distinct = 5)
step set_storage: ALTER TABLE t ALTER v SET STORAGE PLAIN
step set_options: ALTER TABLE t SET (fillfactor = 50)
step cluster_on: ALTER TABLE t CLUSTER ON i
step disable_triggers: ALTER TABLE t DISABLE TRIGGER USER
step add_check: ALTER TABLE t ADD CHECK (v > 0) NOT VALID
step add_unique: ALTER TABLE t ADD UNIQUE (v)
step add_foreign_key: ALTER TABLE child ADD FOREIGN KEY (k) REFERENCES t
step validate: ALTER TABLE child VALIDATE CONSTRAINT f
step drop_foreign_key: ALTER TABLE child DROP CONSTRAINT f
step drop_child: DROP TABLE child
step create_child: CREATE TABLE other (k int REFERENCES t)
step create_like: CREATE TABLE other (LIKE t)
step create_view: CREATE VIEW other AS SELECT k FROM t
step view_options: ALTER VIEW w SET (security_barrier = true)
step rename_column: ALTER TABLE t RENAME v TO u
step comment: COMMENT ON TABLE t IS 'x'
step analyze: ANALYZE t
step cluster: CLUSTER t USING i
step truncate: TRUNCATE t CASCADE
step refresh: REFRESH MATERIALIZED VIEW m
step refresh_concurrently: REFRESH MATERIALIZED VIEW CONCURRENTLY m
step reindex: REINDEX INDEX i
step grant: GRANT SELECT ON t TO PUBLIC

permutation: create_index locks
permutation: drop_index locks
permutation: rename_index locks
permutation: add_column locks
permutation: drop_column locks
permutation: set_default locks
permutation: set_not_null locks
permutation: set_type locks
permutation: set_statistics locks
permutation: set_distinct locks
permutation: set_storage locks
permutation: set_options locks
permutation: cluster_on locks
permutation: disable_triggers locks
permutation: add_check locks
permutation: add_unique locks
permutation: add_foreign_key locks
permutation: validate locks
permutation: drop_foreign_key locks
permutation: drop_child locks
permutation: create_child locks
permutation: create_like locks
permutation: create_view locks
permutation: view_options locks
permutation: rename_column locks
permutation: comment locks
permutation: analyze locks
permutation: cluster locks
permutation: truncate locks
permutation: refresh locks
permutation: refresh_concurrently locks
permutation: reindex locks
differs: Queries do not lock indexes, so the table is locked instead. They wait in PostgreSQL too, at the index.
permutation: grant locks
differs: Two changes of privileges come one after the other, where PostgreSQL fails with "tuple concurrently updated".
