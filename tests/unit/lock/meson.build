lock_tests = files('test_lock.c', 'test_lock_deadlock.c', 'test_lock_fast.c', 'test_lock_random.c', 'test_lock_wait.c')
