distributed_tests = files('test_balancer_plan.c', 'test_shard_policy.c')
