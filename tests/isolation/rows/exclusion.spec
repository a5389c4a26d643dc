# A row that conflicts under an exclusion constraint waits for the transaction that decides. Rows that do not conflict never wait.
levels: read committed, repeatable read
setup: CREATE TABLE t (id int, during int4range, EXCLUDE USING gist (during WITH &&));
    INSERT INTO t VALUES (0, '[100,110)');
    CREATE TABLE later (id int, during int4range, EXCLUDE USING gist (during WITH &&) DEFERRABLE INITIALLY DEFERRED)
check: SELECT id FROM t UNION ALL SELECT id FROM later ORDER BY 1

session a
setup: BEGIN; SAVEPOINT s
step a_insert: INSERT INTO t VALUES (1, '[0,10)')
step a_delete: DELETE FROM t WHERE id = 0
step a_move: UPDATE t SET during = '[0,10)' WHERE id = 0
step a_later: INSERT INTO later VALUES (1, '[0,10)')
step a_undo: ROLLBACK TO s
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
setup: BEGIN; SELECT count(*) FROM t
step b_insert: INSERT INTO t VALUES (2, '[9,12)')
step b_touching: INSERT INTO t VALUES (2, '[10,12)')
step b_old_place: INSERT INTO t VALUES (3, '[105,106)')
step b_or_nothing: INSERT INTO t VALUES (2, '[9,12)') ON CONFLICT DO NOTHING
step b_later: INSERT INTO later VALUES (2, '[9,12)')
step b_commit: COMMIT

permutation: a_insert b_insert a_commit b_commit
permutation: a_insert b_insert a_rollback b_commit
permutation: a_insert b_insert a_undo b_commit a_commit
permutation: a_insert b_touching b_commit a_commit
permutation: a_delete b_old_place a_commit b_commit
permutation: a_delete b_old_place a_rollback b_commit
permutation: a_move b_old_place a_commit b_insert b_commit
permutation: a_insert b_or_nothing a_commit b_commit
permutation: a_insert b_or_nothing a_rollback b_commit
permutation: a_later b_later b_commit a_rollback
permutation: a_later a_commit b_later b_commit
