# A BEFORE row trigger fires once the row is locked, and for its newest version.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, v int, was int);
    CREATE TABLE log (n serial, line text);
    INSERT INTO t VALUES (1, 0);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO log (line) VALUES (concat_ws(' ', tg_when, tg_op, old, new));
        IF tg_op = 'DELETE' THEN RETURN old; END IF;
        IF new.v < 0 THEN RETURN NULL; END IF;
        new.was := old.v; RETURN new; END $$;
    CREATE TRIGGER b BEFORE UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION note();
    CREATE TRIGGER a AFTER UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION note()
check: SELECT line FROM log UNION ALL SELECT t::text FROM t ORDER BY 1

session a
setup: BEGIN
step a_add: UPDATE t SET v = v + 1
step a_move: UPDATE t SET k = 2
step a_skip: UPDATE t SET v = -1
step a_delete: DELETE FROM t
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
step b_add: UPDATE t SET v = v + 10 RETURNING *
step b_if_zero: UPDATE t SET v = 5 WHERE v = 0
step b_delete: DELETE FROM t RETURNING *
step b_upsert: INSERT INTO t VALUES (1, 100) ON CONFLICT (k) DO UPDATE SET v = t.v + 100 RETURNING *
step b_merge: MERGE INTO t USING (VALUES (1)) s (k) ON t.k = s.k WHEN MATCHED THEN UPDATE SET v = v + 1000

permutation: a_add b_add a_commit
permutation: a_add b_add a_rollback
permutation: a_move b_add a_commit
permutation: a_skip b_add a_commit
permutation: a_add b_if_zero a_commit
permutation: a_add b_delete a_commit
permutation: a_add b_upsert a_commit
permutation: a_add b_merge a_commit
