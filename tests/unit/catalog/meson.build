catalog_tests = files('test_bootstrap.c', 'test_cache.c', 'test_crash.c', 'test_credentials.c', 'test_ddl.c', 'test_faults.c', 'test_seed.c', 'test_sequence.c', 'test_shard.c')
