# Two transactions write the same deferred key. The later one waits at its check, if its row is still there.
levels: read committed, repeatable read
setup: CREATE TABLE t (k int UNIQUE INITIALLY DEFERRED, v text);
    CREATE INDEX ON t (v);
    INSERT INTO t VALUES (0, 'old')
check: SELECT * FROM t ORDER BY k, v

session a
setup: BEGIN; SET deadlock_timeout = '1min'; SAVEPOINT s
step a_insert: INSERT INTO t VALUES (1, 'a')
step a_insert2: INSERT INTO t VALUES (2, 'a')
step a_delete_old: DELETE FROM t WHERE v = 'old'
step a_move_old: UPDATE t SET v = 'moved' WHERE v = 'old'
step a_back: ROLLBACK TO s
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
setup: BEGIN
step b_impatient: SET deadlock_timeout = '10ms'
step b_insert: INSERT INTO t VALUES (1, 'b')
step b_insert0: INSERT INTO t VALUES (0, 'b')
step b_insert2: INSERT INTO t VALUES (2, 'b')
step b_move: UPDATE t SET v = 'b moved' WHERE v = 'b'
step b_give_way: UPDATE t SET k = 3 WHERE v = 'b'
step b_check: SET CONSTRAINTS ALL IMMEDIATE
step b_commit: COMMIT

permutation: a_insert b_insert a_commit b_commit
permutation: a_insert b_insert b_commit a_commit
permutation: a_insert b_insert b_commit a_rollback
permutation: a_insert b_insert b_check a_back b_commit a_commit
permutation: a_insert b_insert b_move b_commit a_commit
permutation: a_insert b_insert b_give_way b_commit a_commit
permutation: a_delete_old b_insert0 b_commit a_commit
permutation: a_delete_old b_insert0 b_commit a_rollback
permutation: b_insert0 a_delete_old a_commit b_commit
permutation: a_move_old b_insert0 b_commit a_commit
permutation: b_impatient a_insert b_insert2 a_insert2 b_insert a_commit b_commit!
