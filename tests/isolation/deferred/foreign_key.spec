# A deferred foreign key is judged by what has been committed when it is checked.
setup: CREATE TABLE parent (k int PRIMARY KEY);
    CREATE TABLE child (k int REFERENCES parent INITIALLY DEFERRED);
    INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1)
check: SELECT * FROM parent FULL JOIN child ON parent.k = child.k ORDER BY 1, 2

session a
setup: BEGIN
step a_child: INSERT INTO child VALUES (2)
step a_orphan: DELETE FROM parent WHERE k = 1
step a_check: SET CONSTRAINTS ALL IMMEDIATE
step a_commit: COMMIT

session b
step b_begin: BEGIN
step b_parent: INSERT INTO parent VALUES (2)
step b_no_parent: DELETE FROM parent WHERE k = 2
step b_no_child: DELETE FROM child WHERE k = 1
step b_commit: COMMIT
step b_rollback: ROLLBACK

permutation: a_child b_parent a_commit
permutation: a_child b_begin b_parent a_commit b_commit
permutation: a_child b_parent b_begin b_no_parent a_commit b_commit
permutation: a_child b_parent b_begin b_no_parent a_commit b_rollback
permutation: a_child b_parent a_check b_no_parent a_commit
permutation: a_orphan b_no_child a_commit
permutation: a_orphan b_begin b_no_child a_commit b_commit
permutation: a_orphan b_begin b_no_child a_commit b_rollback
