# A delete that succeeds has read that nobody references the row, even if it is rolled back to a savepoint.
levels: serializable
setup: CREATE TABLE p (k int PRIMARY KEY); INSERT INTO p VALUES (1);
    CREATE TABLE c (k int REFERENCES p); CREATE INDEX ON c (k);
    CREATE TABLE u (n int)

session a
step a_try: BEGIN; SAVEPOINT s; DELETE FROM p; ROLLBACK TO s
step a_write: INSERT INTO u VALUES (1)
step a_commit: COMMIT

session b
step b_reference: BEGIN; SELECT count(*) FROM u; INSERT INTO c VALUES (1); COMMIT

permutation: a_try a_write b_reference a_commit
