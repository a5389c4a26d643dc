session_tests = files('test_activity.c', 'test_audit.c', 'test_concurrent_index.c', 'test_copy.c', 'test_copy_line.c', 'test_counters.c', 'test_databases.c', 'test_ddl.c', 'test_engine.c', 'test_estimates.c', 'test_extended.c', 'test_feed.c', 'test_interrupt_states.c', 'test_interrupts.c', 'test_logging.c', 'test_notify.c', 'test_replica.c', 'test_replica_events.c', 'test_rewrites.c', 'test_sequence_cuts.c', 'test_session.c', 'test_settings.c', 'test_sizing.c', 'test_temporary.c', 'test_texts.c', 'test_views.c')
session_tests += files('test_shortcuts.c')
session_tests += files('test_older_nodes.c')
session_tests += files('test_notify_files.c')
