distributed_tests = files('test_shard_policy.c')
