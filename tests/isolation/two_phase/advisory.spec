# Advisory locks of the transaction go with it when it is prepared; those of the session stay with the session.
session a
setup: BEGIN; SELECT pg_advisory_xact_lock(1), pg_advisory_lock(2)
step a_both: SELECT pg_advisory_lock_shared(1)
step prepare: PREPARE TRANSACTION 'p'
step a_try: SELECT pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(2)

session b
step b_try: SELECT pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(2)
step commit: COMMIT PREPARED 'p'

permutation: prepare a_try b_try commit b_try
permutation: a_both prepare commit
