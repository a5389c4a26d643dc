# A row is changed while another transaction's cursor stands on it, and that transaction then overwrites the change.
# A cursor locks its row only with FOR UPDATE, as in the last permutation.
anomaly cursor lost update (P4C):
    a_fetch: DECLARE CURSOR; (0)
    b_commit: COMMIT
    check: (x, 1) (y, 0)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_fetch: DECLARE c CURSOR WITH HOLD FOR SELECT v FROM t WHERE k = 'x'; FETCH c
step a_fetch_locked: DECLARE c CURSOR FOR SELECT v FROM t WHERE k = 'x' FOR UPDATE; FETCH c
step a_write_current: UPDATE t SET v = 0 + 1 WHERE CURRENT OF c
step a_write_by_key: UPDATE t SET v = 0 + 1 WHERE k = 'x'
step a_commit: COMMIT

session b
setup: BEGIN
step b_add: UPDATE t SET v = v + 10 WHERE k = 'x'
step b_commit: COMMIT

permutation: a_fetch b_add b_commit a_write_current a_commit
permutation: a_fetch b_add a_write_current b_commit a_commit
permutation: a_fetch b_add b_commit a_write_by_key a_commit
permutation: a_fetch_locked b_add a_write_current a_commit b_commit
