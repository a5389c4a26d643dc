raft_tests = files('test_faults.c', 'test_group.c', 'test_messages.c')
raft_test_helpers = files('helper_group.c', '../storage/helper_node.c', '../storage/helper_store.c')
