# After a wait, OLD has the xmin and the ctid of the version that the other transaction has written.
levels: read committed
setup: CREATE TABLE t (k int PRIMARY KEY, v int, writer xid);
    CREATE TABLE log (line text);
    INSERT INTO t VALUES (1, 0, pg_current_xact_id()::xid);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO log VALUES (concat_ws(' ', tg_when, tg_op, old.v, old.xmin = old.writer,
            CASE WHEN tg_when = 'BEFORE' THEN old.ctid = (SELECT ctid FROM t) END));
        RETURN coalesce(new, old); END $$;
    CREATE TRIGGER b BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION note();
    CREATE TRIGGER a AFTER UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION note()
check: SELECT line FROM log ORDER BY 1

session a
setup: BEGIN
step a_add: UPDATE t SET v = 1, writer = pg_current_xact_id()::xid
step a_move: UPDATE t SET k = 2, v = 2, writer = pg_current_xact_id()::xid
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
step b_add: UPDATE t SET v = v + 10
step b_delete: DELETE FROM t
step b_upsert: INSERT INTO t VALUES (1, 100) ON CONFLICT (k) DO UPDATE SET v = 100
step b_merge: MERGE INTO t USING (VALUES (1)) s (k) ON t.k = s.k WHEN MATCHED THEN UPDATE SET v = 1000

permutation: a_add b_add a_commit
permutation: a_add b_add a_rollback
permutation: a_move b_add a_commit
permutation: a_move b_delete a_commit
permutation: a_add b_upsert a_commit
permutation: a_add b_merge a_commit
