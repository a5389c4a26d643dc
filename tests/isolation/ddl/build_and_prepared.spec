# A concurrent build waits for a prepared writer, whether it was prepared before the build began or during the wait.
setup: CREATE TABLE t (k int)
check: SET LOCAL enable_seqscan = off; SELECT k FROM t WHERE k > 0

session builder
step build: CREATE INDEX CONCURRENTLY ON t (k)

session a
step write: BEGIN; INSERT INTO t VALUES (1)
step prepare: PREPARE TRANSACTION 'p'
step commit: COMMIT PREPARED 'p'
step rollback: ROLLBACK PREPARED 'p'

permutation: write prepare build commit
permutation: write build prepare commit
permutation: write build prepare rollback
