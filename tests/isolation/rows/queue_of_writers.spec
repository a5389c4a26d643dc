# The order of the queue holds when the row changes or moves.
only rustdb: in PostgreSQL the waiters race for each new version of the row
setup: CREATE TABLE t (k int PRIMARY KEY, i int, v text); CREATE INDEX ON t (i); INSERT INTO t VALUES (1, 0, '-')
check: SELECT * FROM t

session a
setup: BEGIN
step a_write: UPDATE t SET v = v || 'a'
step a_move: UPDATE t SET v = v || 'a', i = i + 1
step a_commit: COMMIT

session b
setup: BEGIN
step b_write: UPDATE t SET v = v || 'b'
step b_move: UPDATE t SET v = v || 'b', i = i + 1
step b_commit: COMMIT

session c
setup: BEGIN
step c_write: UPDATE t SET v = v || 'c'
step c_move: UPDATE t SET v = v || 'c', i = i + 1
step c_commit: COMMIT

session d
setup: BEGIN
step d_write: UPDATE t SET v = v || 'd'
step d_move: UPDATE t SET v = v || 'd', i = i + 1
step d_commit: COMMIT

permutation: a_write b_write c_write d_write a_commit b_commit c_commit d_commit
permutation: a_move b_move c_move d_move a_commit b_commit c_commit d_commit
