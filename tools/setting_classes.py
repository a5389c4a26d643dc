"""The classes of the configuration parameters. Each parameter is in at least one:

- It works: src/settings/settings.def does not mark it inert.
- Values that cannot be honoured are refused: src/settings/limited.def has a row for it.
- It is harmless: ignoring it changes no result and weakens neither security nor durability. HARMLESS says why.

tools/settings_doc.py puts the classes into docs/reference/SETTINGS.md,
and tests/wire/test_setting_classes.py checks them.
"""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[1]

HARMLESS = {
    "Vacuum": ("Old row versions are purged continuously, and transaction ids do not wrap around.", """
        autovacuum_freeze_max_age autovacuum_max_workers autovacuum_multixact_freeze_max_age
        autovacuum_vacuum_cost_delay autovacuum_vacuum_cost_limit autovacuum_vacuum_insert_scale_factor
        autovacuum_vacuum_insert_threshold autovacuum_vacuum_scale_factor autovacuum_vacuum_threshold
        autovacuum_work_mem old_snapshot_threshold vacuum_cost_delay vacuum_cost_limit vacuum_cost_page_dirty
        vacuum_cost_page_hit vacuum_cost_page_miss vacuum_defer_cleanup_age vacuum_failsafe_age vacuum_freeze_min_age
        vacuum_freeze_table_age vacuum_multixact_failsafe_age vacuum_multixact_freeze_min_age
        vacuum_multixact_freeze_table_age"""),
    "Vector search": ("They would cut a search short, which here goes on until it has enough rows.", """
        hnsw.iterative_scan hnsw.max_scan_tuples hnsw.scan_mem_multiplier ivfflat.iterative_scan ivfflat.max_probes"""),
    "Planning and execution": ("They would choose another plan for the same result.", """
        constraint_exclusion effective_cache_size enable_async_append
        enable_gathermerge enable_material
        enable_parallel_append enable_parallel_hash enable_partition_pruning enable_partitionwise_aggregate
        enable_partitionwise_join from_collapse_limit geqo geqo_effort
        geqo_generations geqo_pool_size geqo_seed geqo_selection_bias geqo_threshold jit jit_above_cost
        jit_debugging_support jit_dump_bitcode jit_expressions jit_inline_above_cost jit_optimize_above_cost
        jit_profiling_support jit_provider jit_tuple_deforming join_collapse_limit max_parallel_maintenance_workers
        min_parallel_index_scan_size min_parallel_table_scan_size
        parallel_leader_participation parallel_tuple_cost
        recursive_worktable_factor synchronize_seqscans"""),
    "Memory and I/O": ("`buffer_pool_size`, `memory_limit` and `work_mem` bound the memory; locks count there.", """
        backend_flush_after bgwriter_delay bgwriter_flush_after bgwriter_lru_maxpages bgwriter_lru_multiplier
        default_toast_compression dynamic_shared_memory_type effective_io_concurrency hash_mem_multiplier
        huge_page_size huge_pages maintenance_io_concurrency maintenance_work_mem max_locks_per_transaction
        max_pred_locks_per_page max_pred_locks_per_relation max_pred_locks_per_transaction max_stack_depth
        min_dynamic_shared_memory remove_temp_files_after_crash shared_buffers shared_memory_type
        temp_buffers"""),
    "Damaged pages": ("A page with a wrong checksum is an error all the same. `zero_damaged_pages` skips it.",
                      "ignore_checksum_failure"),
    "Write-ahead log": ("The log is always synced and pages are always protected against torn writes, whatever these "
                        "say. `synchronous_commit = off` is the way to faster commits.", """
        checkpoint_completion_target checkpoint_flush_after checkpoint_warning commit_delay commit_siblings
        data_sync_retry fsync full_page_writes ignore_invalid_pages min_wal_size recovery_init_sync_method
        recovery_prefetch wal_buffers wal_compression wal_consistency_checking wal_decode_buffer_size wal_init_zero
        wal_log_hints wal_recycle wal_skip_threshold wal_sync_method wal_writer_flush_after"""),
    "Archiving and replication": ("A [cluster](../cluster/CLUSTER.md) takes the place of standbys. Each "
                                  "subscription has a thread. Logical decoding works at any "
                                  "`wal_level`, and holds no transaction in memory. Only `max_connections` limits "
                                  "replication connections.", """
        archive_cleanup_command archive_library hot_standby hot_standby_feedback
        log_recovery_conflict_waits logical_decoding_work_mem max_logical_replication_workers
        max_standby_archive_delay
        max_wal_senders output_plugin_libraries primary_conninfo primary_slot_name
        promote_trigger_file recovery_end_command recovery_min_apply_delay recovery_target recovery_target_action
        recovery_target_inclusive recovery_target_lsn recovery_target_name recovery_target_time
        recovery_target_timeline recovery_target_xid restore_command wal_keep_size wal_level
        wal_receiver_create_temp_slot"""),
    "Features that are not there": ("Whatever they would affect answers an error, or does not exist: GIN's pending "
                                    "list and partial answers, loaded libraries, commit timestamps, "
                                    "changes of catalogs, Kerberos, user name maps and encrypted keys.", """
        allow_system_table_mods
        dynamic_library_path extension_destdir gin_fuzzy_search_limit gin_pending_list_limit ident_file
        krb_caseins_users krb_server_keyfile ssl_passphrase_command
        ssl_passphrase_command_supports_reload track_commit_timestamp"""),
    "The server log": ("Messages are in English, name hosts by their addresses, and do not go to syslog.", """
        auto_explain.log_triggers
        debug_pretty_print debug_print_parse debug_print_plan debug_print_rewritten escape_string_warning event_source
        lc_messages log_autovacuum_min_duration log_executor_stats log_hostname log_parser_stats log_planner_stats
        log_startup_progress_interval log_statement_stats syslog_facility syslog_ident
        syslog_sequence_numbers syslog_split_messages"""),
    "Statistics": ("What is counted is always counted, and shown as it is at that moment.", """
        stats_fetch_consistency track_activities track_activity_query_size track_counts
        track_io_timing track_wal_io_timing"""),
    "The process": ("There is one process. It is not announced, and a service manager restarts it.", """
        bonjour bonjour_name cluster_name external_pid_file restart_after_crash update_process_title"""),
    "Quoting": ("Names are quoted only where they need it, which means the same in SQL. `pg_dump` sets this.", """
        quote_all_identifiers"""),
    "Debugging": ("They serve the developers of PostgreSQL.", """
        backtrace_functions composite_type_mismatch debug_discard_caches ignore_system_indexes post_auth_delay
        pre_auth_delay trace_notify trace_recovery_messages trace_sort"""),
    "Read only": ("They cannot be set. `data_checksums` is on, as pages always have checksums. "
                  "The others show PostgreSQL's defaults.", """
        data_checksums data_directory_mode debug_assertions max_function_args segment_size shared_memory_size
        shared_memory_size_in_huge_pages wal_block_size"""),
}


def harmless() -> list[str]:
    return [name for _, names in HARMLESS.values() for name in names.split()]


def limited() -> dict[str, tuple[list[str], str]]:
    """The accepted values and the reason, by name."""
    text = (ROOT / "src/settings/limited.def").read_text(encoding="ascii")
    rows = re.findall(r'^LIMITED\((\w+), "([^"]*)", "([^"]*)"\)$', text, re.MULTILINE)
    return {re.sub("^cron_", "cron.", name): (accepted.split(",") if accepted else [], reason)
            for name, accepted, reason in rows}
