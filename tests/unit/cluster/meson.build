cluster_tests = files('test_plan.c')
