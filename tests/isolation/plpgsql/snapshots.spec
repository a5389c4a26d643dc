# A function waits in the middle of its caller's statement. A volatile one then sees what was committed meanwhile, at READ COMMITTED; a
# stable one and the statement itself do not. A handler catches the conflict of two inserts, and compiled code follows another session's DDL.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 0), (2, 0);
    CREATE FUNCTION fresh() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN (SELECT sum(v) FROM t); END';
    CREATE FUNCTION steady() RETURNS bigint LANGUAGE plpgsql STABLE AS 'BEGIN RETURN (SELECT sum(v) FROM t); END';
    CREATE FUNCTION put(n int) RETURNS text LANGUAGE plpgsql AS '
        DECLARE r t;
        BEGIN
            INSERT INTO t VALUES (n, 1) RETURNING * INTO r;
            RETURN r;
        EXCEPTION WHEN unique_violation THEN
            UPDATE t SET v = v + 1 WHERE k = n RETURNING * INTO r;
            RETURN r;
        END'
check: SELECT * FROM t ORDER BY k

session a
step a_begin: BEGIN
step a_change: SELECT pg_advisory_xact_lock(1); UPDATE t SET v = 5
step a_put: SELECT put(3)
step a_commit: COMMIT
step a_alter: ALTER TABLE t ADD w int DEFAULT 7

session b
step b_read: SELECT k, v, fresh(), steady() FROM t ORDER BY k
step b_put: SELECT put(3)

permutation: a_begin a_change b_read a_commit
permutation: a_begin a_put b_put a_commit
permutation: b_put a_alter b_put
