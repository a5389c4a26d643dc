# An old tree stays complete for as long as somebody may read it, and constraints hold throughout a rebuild.
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 10), (2, 20), (3, 30);
    CREATE INDEX i ON t (v);
    CREATE TABLE child (k int REFERENCES t)
check: SELECT indexrelid::regclass::text, indislive, indisready, indisvalid FROM pg_index WHERE indrelid = 't'::regclass ORDER BY 1
check: SELECT conname, conindid::regclass FROM pg_constraint WHERE conrelid IN ('t'::regclass, 'child'::regclass) ORDER BY 1

session ddl
step drop: DROP INDEX CONCURRENTLY i
step reindex: REINDEX TABLE CONCURRENTLY t

session a
setup: SET enable_seqscan = off; PREPARE q AS SELECT k, v FROM t WHERE v > 15 ORDER BY v
step a_read: BEGIN; EXECUTE q
step a_write: BEGIN; UPDATE t SET v = 31 WHERE k = 3
step a_again: EXECUTE q
step a_commit: COMMIT

session b
step b_read: BEGIN; SELECT count(*) FROM t
step b_commit: COMMIT

session c
step insert: INSERT INTO t VALUES (4, 40)
step duplicate: INSERT INTO t VALUES (1, 0)
step upsert: INSERT INTO t VALUES (2, 0) ON CONFLICT ON CONSTRAINT t_pkey DO UPDATE SET v = 22
step refer: INSERT INTO child VALUES (4)
step orphan: INSERT INTO child VALUES (5)
step state: SELECT indexrelid::regclass::text, indislive, indisready, indisvalid FROM pg_index WHERE indrelid = 't'::regclass ORDER BY 1
step phase: SELECT command, phase FROM pg_stat_progress_create_index
step waits_for_b: SELECT pg_blocking_pids($pid(ddl)) = ARRAY[$pid(b)]
step cancel: SELECT pg_cancel_backend($pid(ddl))

permutation: a_read drop state insert a_again b_read a_commit until(waits_for_b) state b_commit a_again
permutation: a_read drop cancel await(drop) state a_commit drop
permutation: a_write reindex state phase duplicate upsert a_commit a_again
permutation: a_read reindex state phase insert upsert refer orphan a_again b_read a_commit until(waits_for_b) state phase b_commit a_again
permutation: a_write reindex cancel await(reindex) a_commit reindex
permutation: a_read reindex duplicate a_commit
differs: The error names the constraint, not the transient index that noticed the duplicate.
