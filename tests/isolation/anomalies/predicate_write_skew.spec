# Two transactions each see that a morning is free, and both book it. What they read did not exist.
anomaly write skew on a predicate (G2):
    a_read: (0)
    b_read: (0)
    check: (2)
levels: all
setup: CREATE TABLE bookings (hour int PRIMARY KEY);
    INSERT INTO bookings VALUES (7), (15)
check: SELECT count(*) FROM bookings WHERE hour BETWEEN 9 AND 11

session a
setup: BEGIN
step a_read: SELECT count(*) FROM bookings WHERE hour BETWEEN 9 AND 11
step a_write: INSERT INTO bookings VALUES (9)
step a_commit: COMMIT

session b
setup: BEGIN
step b_read: SELECT count(*) FROM bookings WHERE hour BETWEEN 9 AND 11
step b_write: INSERT INTO bookings VALUES (10)
step b_commit: COMMIT

permutation: a_read b_read a_write b_write a_commit b_commit
permutation: a_read a_write b_read b_write b_commit a_commit
permutation: a_read b_read a_write a_commit b_write b_commit
differs at serializable: Reads are validated at COMMIT, so the error comes there and not at the write.
