# CREATE TRIGGER waits for writers but not for readers, and prepared statements of other sessions follow triggers and policies.
setup: CREATE TABLE t (k int, v int);
    INSERT INTO t VALUES (1, 0), (2, 0);
    CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN new.v := 7; RETURN new; END $$;
    CREATE ROLE tenant; CREATE ROLE staff;
    GRANT USAGE ON SCHEMA public TO tenant; GRANT ALL ON t TO tenant;
    CREATE POLICY first ON t USING (k = 1);
    CREATE POLICY others ON t TO staff USING (true)
teardown: DROP OWNED BY tenant, staff; DROP ROLE tenant, staff

session a
step a_begin: BEGIN
step a_create: CREATE TRIGGER stamp BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION stamp()
step a_drop_function: DROP FUNCTION stamp CASCADE
step a_secure: ALTER TABLE t ENABLE ROW LEVEL SECURITY
step a_promote: GRANT staff TO tenant
step a_commit: COMMIT

session b
setup: SET ROLE tenant; PREPARE put AS INSERT INTO t VALUES (3, 0) RETURNING v; PREPARE get AS SELECT count(*) FROM t
step b_begin: BEGIN
step b_put: EXECUTE put
step b_get: EXECUTE get
step b_commit: COMMIT

permutation: b_put a_begin a_create b_get b_put a_commit a_drop_function b_put
permutation: b_begin b_put a_create b_put b_commit b_put
permutation: b_get a_begin a_secure b_get a_commit a_promote b_get
