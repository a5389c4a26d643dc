# Writers of referenced and of referencing rows.
levels: read committed, repeatable read
setup: CREATE TABLE parent (k int PRIMARY KEY, i int, v text); CREATE INDEX ON parent (i);
    INSERT INTO parent SELECT g, 0, repeat('x', 100) FROM generate_series(1, 200) g;
    CREATE TABLE child (k int REFERENCES parent); CREATE INDEX ON child (k);
    CREATE TABLE wide (k bigint REFERENCES parent ON DELETE CASCADE ON UPDATE SET NULL);
    CREATE TABLE late (k int REFERENCES parent INITIALLY DEFERRED)
check: SELECT c.k, p.i FROM (TABLE child UNION ALL TABLE wide UNION ALL TABLE late) c LEFT JOIN parent p USING (k)

session a
setup: BEGIN; SELECT count(*) FROM child
step a_child: INSERT INTO child VALUES (1)
step a_wide: INSERT INTO wide VALUES (1)
step a_late: INSERT INTO late VALUES (1)
step a_child_of_new: INSERT INTO child VALUES (0)
step a_wide_of_new: INSERT INTO wide VALUES (0)
step a_late_of_new: INSERT INTO late VALUES (0)
step a_move: UPDATE parent SET i = i + 1 WHERE k = 1
step a_commit: COMMIT

session b
setup: BEGIN; SELECT count(*) FROM child
step b_child: INSERT INTO child VALUES (1)
step b_new: INSERT INTO parent VALUES (0, 0)
step b_move: UPDATE parent SET i = i + 10 WHERE k = 1
step b_grow: UPDATE parent SET v = repeat('y', 1280) WHERE k <= 20
step b_lock: SELECT k FROM parent WHERE k = 1 FOR UPDATE
step b_rekey: UPDATE parent SET k = -1 WHERE k = 1
step b_delete: DELETE FROM parent WHERE k = 1
step b_commit: COMMIT
step b_rollback: ROLLBACK

# Both insert a child and then update the parent: no deadlock.
permutation: a_child b_child a_move b_move a_commit b_commit

# The parent moves and keeps its key.
permutation: b_move a_child b_delete a_commit b_commit
permutation: b_move a_wide b_delete a_commit b_commit
permutation: b_grow a_child b_delete a_commit b_commit
permutation: b_grow a_wide b_delete a_commit b_commit
permutation: a_child b_grow b_grow b_commit a_commit
permutation: b_move b_commit a_child a_wide a_commit

# A parent that is not committed, or not in the snapshot, is not there.
permutation: b_new a_child_of_new
permutation: b_new a_wide_of_new
permutation: b_new b_commit a_child_of_new a_commit
permutation: b_new b_commit a_wide_of_new a_commit

# The key goes.
permutation: b_delete a_child b_commit a_commit
permutation: b_delete a_child b_rollback a_commit
permutation: b_rekey a_child b_commit a_commit
permutation: b_rekey a_child b_rollback a_commit
permutation: a_child b_rekey a_commit b_commit
permutation: a_wide b_rekey a_commit b_commit

# A deferred check neither locks nor waits before COMMIT.
permutation: a_late b_lock a_commit b_commit
permutation: a_late b_delete a_commit b_commit
permutation: b_new a_late_of_new b_commit a_commit
