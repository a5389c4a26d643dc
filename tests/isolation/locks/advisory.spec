# Advisory locks between sessions: modes, key spaces, stacking, and when each scope ends.
session a
step a_begin: BEGIN
step a_save: SAVEPOINT s
step a_lock: SELECT pg_advisory_lock(1)
step a_share: SELECT pg_advisory_lock_shared(1)
step a_xact: SELECT pg_advisory_xact_lock(1)
step a_xact_share: SELECT pg_advisory_xact_lock_shared(1)
step a_many: SELECT count(pg_advisory_lock(i)) FROM generate_series(1, 500) i
step a_unlock: SELECT pg_advisory_unlock(1)
step a_unshare: SELECT pg_advisory_unlock_shared(1)
step a_unlock_all: SELECT pg_advisory_unlock_all()
step a_fail: SELECT 1 / 0
step a_back: ROLLBACK TO s
step a_commit: COMMIT
step a_discard: DISCARD ALL

session b
step b_lock: SELECT pg_advisory_lock(1)
step b_unlock: SELECT pg_advisory_unlock(1)
step b_impatient: SET lock_timeout = 10; SELECT pg_advisory_lock(1)

session c
step c_try: SELECT pg_try_advisory_xact_lock_shared(1), pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(0, 1)
step c_share: SELECT pg_advisory_xact_lock_shared(1)

permutation: a_lock c_try b_unlock b_impatient! b_lock a_lock a_unlock a_unlock
permutation: a_share c_try b_lock c_try c_share a_unshare b_unlock
permutation: a_begin a_xact_share c_try b_lock a_unshare a_unlock_all a_commit
permutation: a_begin a_save a_xact b_lock a_back
permutation: a_begin a_xact b_lock a_fail
permutation: a_begin a_save a_lock a_xact b_lock a_back a_fail a_commit a_unlock
permutation: a_many b_lock a_unlock_all
permutation: a_lock a_lock a_share b_lock a_discard
