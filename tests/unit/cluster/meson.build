cluster_tests = files('test_founding.c', 'test_health.c', 'test_join.c', 'test_layout.c', 'test_plan.c')
cluster_test_helpers = files('../storage/helper_node.c', '../storage/helper_store.c')
