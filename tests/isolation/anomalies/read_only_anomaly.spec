# Fekete, O'Neil and O'Neil, 2004. Session a withdraws 10 and pays a fee of 1, because it does not see the deposit of b: so a comes first.
# But c reports the deposit without the withdrawal. Without c, as in the last permutation, the history is serializable.
anomaly read-only anomaly:
    a_read: (0)
    c_report: (x, 0) (y, 20)
    check: (x, -11) (y, 20)
levels: all
setup: CREATE TABLE t (k text PRIMARY KEY, v int);
    INSERT INTO t VALUES ('x', 0), ('y', 0)
check: SELECT * FROM t ORDER BY k

session a
setup: BEGIN
step a_read: SELECT sum(v) FROM t
step a_withdraw: UPDATE t SET v = v - 11 WHERE k = 'x'
step a_commit: COMMIT

session b
setup: BEGIN
step b_deposit: UPDATE t SET v = v + 20 WHERE k = 'y'
step b_commit: COMMIT

session c
setup: BEGIN READ ONLY
step c_report: SELECT * FROM t ORDER BY k
step c_commit: COMMIT

permutation: a_read b_deposit b_commit c_report c_commit a_withdraw a_commit
differs at serializable: Reads are validated at COMMIT, so the error comes there and not at the write.
permutation: a_read b_deposit b_commit a_withdraw a_commit
