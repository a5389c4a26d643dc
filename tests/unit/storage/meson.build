storage_tests = files('test_archive.c', 'test_borrowed.c', 'test_checkpointer.c', 'test_copy.c', 'test_damage.c', 'test_encryption.c', 'test_entries.c', 'test_failover.c', 'test_latch.c', 'test_log.c', 'test_log_end.c', 'test_policies.c', 'test_resize.c', 'test_seal.c', 'test_slots.c', 'test_space.c', 'test_store.c')
storage_test_helpers = files('helper_node.c', 'helper_store.c')
