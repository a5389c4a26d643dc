# A deferred trigger reads at COMMIT: at READ COMMITTED it sees what others have committed since, and SERIALIZABLE counts its reads.
levels: all
setup: CREATE TABLE seat (who text);
    CREATE FUNCTION one_seat() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        IF (SELECT count(*) FROM seat) > 1 THEN RAISE EXCEPTION 'taken'; END IF; RETURN NULL; END $$;
    CREATE CONSTRAINT TRIGGER one_seat AFTER INSERT ON seat INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION one_seat()
check: SELECT who FROM seat ORDER BY 1

session a
setup: BEGIN
step a_take: INSERT INTO seat VALUES ('a')
step a_commit: COMMIT

session b
setup: BEGIN
step b_take: INSERT INTO seat VALUES ('b')
step b_commit: COMMIT

permutation: a_take b_take a_commit b_commit
