# A changed row is judged again by subqueries that were looked up for it, and not by what a cache has of its old version.
setup: CREATE TABLE project (id int PRIMARY KEY, team int); INSERT INTO project SELECT g, g % 500 FROM generate_series(1, 3000) g;
    CREATE TABLE member (team int, person int, PRIMARY KEY (team, person));
    INSERT INTO member SELECT g % 500, g / 500 FROM generate_series(0, 1999) g;
    CREATE TABLE task (id int PRIMARY KEY, project int, person int, note text); INSERT INTO task VALUES (1, 7, 1), (2, 7, 1);
    ANALYZE
check: SELECT * FROM task ORDER BY id

session a
setup: BEGIN
step a_stranger: UPDATE task SET person = 9 WHERE id = 2
step a_elsewhere: UPDATE task SET project = 9999 WHERE id = 2
step a_note: UPDATE task SET note = 'a' WHERE id = 2
step a_commit: COMMIT

session b
step b_on: UPDATE task t SET note = 'b' WHERE EXISTS (SELECT FROM project p JOIN member m ON m.team = p.team AND m.person = t.person WHERE p.id = t.project)
step b_where: UPDATE task t SET note = 'b' WHERE EXISTS (SELECT FROM project p JOIN member m USING (team) WHERE m.person = t.person AND p.id = t.project)
step b_or: UPDATE task t SET note = 'b' WHERE EXISTS (SELECT FROM project p WHERE p.id = t.project AND (team < 0 OR EXISTS (SELECT FROM member m WHERE m.team = p.team AND m.person = t.person)))
step b_in: DELETE FROM task t WHERE project IN (SELECT p.id FROM project p JOIN member m ON m.team = p.team AND m.person = t.person)

permutation: a_stranger b_on a_commit
permutation: a_stranger b_where a_commit
permutation: a_stranger b_or a_commit
permutation: a_stranger b_in a_commit
permutation: a_elsewhere b_on a_commit
permutation: a_elsewhere b_where a_commit
permutation: a_elsewhere b_or a_commit
permutation: a_elsewhere b_in a_commit
permutation: a_note b_on a_commit
permutation: a_note b_where a_commit
permutation: a_note b_or a_commit
permutation: a_note b_in a_commit
