# The program from outside. Each script gets the program's path and prints TAP.
wire_scripts = [
  'test_access',
  'test_as_of',
  'test_archive',
  'test_audit',
  'test_backup',
  'test_bounds',
  'test_changes',
  'test_cluster_failover',
  'test_cluster_groups',
  'test_cluster_manager',
  'test_cluster_routing',
  'test_cluster_replicas',
  'test_cluster_storage',
  'test_copy_files',
  'test_damage',
  'test_descriptors',
  'test_encodings',
  'test_encryption',
  'test_grpc',
  'test_http',
  'test_http_transport',
  'test_flight',
  'test_import',
  'test_index_kill',
  'test_interrupts',
  'test_bulk',
  'test_large_transactions',
  'test_ledger',
  'test_frozen',
  'test_limits',
  'test_large_objects',
  'test_locales',
  'test_locks',
  'test_logical',
  'test_login',
  'test_long_values',
  'test_memory',
  'test_metrics',
  'test_named_keys',
  'test_notify',
  'test_parallel',
  'test_parallel_load',
  'test_past_histories',
  'test_plans',
  'test_process',
  'test_program',
  'test_projections',
  'test_prometheus',
  'test_purge',
  'test_shard_writes',
  'test_replication_login',
  'test_resources',
  'test_roles',
  'test_row_locks',
  'test_saved_files',
  'test_sealed_scratch',
  'test_setting_classes',
  'test_settings',
  'test_shard_moves',
  'test_shard_definitions',
  'test_shard_seed',
  'test_shard_commit',
  'test_shard_tables',
  'test_shard_links',
  'test_shard_queries',
  'test_snapshots',
  'test_stat_statements',
  'test_statement_firewall',
  'test_storm',
  'test_subscriptions',
  'test_tls',
  'test_tokens',
  'test_transcripts',
  'test_undo',
  'test_upgrade',
  'test_wide_rows',
]
foreach name : wire_scripts
  test('wire' / name, python, args: [files(name + '.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 600)
endforeach
if not sanitized # their runtime must be the first library
  failing_disk = shared_module('failing_disk', 'failing_disk.c', name_prefix: '', dependencies: meson.get_compiler('c').find_library('dl'))
  test('wire/test_disk', python, args: [files('test_disk.py'), rustdb_program, failing_disk], suite: 'wire', protocol: 'tap', timeout: 300)
endif

has_console = get_option('console') != ''
test('wire/test_console', python, args: [files('test_console.py'), rustdb_program, has_console ? 'with' : 'without'],
  suite: 'wire', protocol: 'tap', timeout: 300)
if has_console
  test('wire/test_console_browser', python, args: [files('test_console_browser.py'), rustdb_program],
    suite: 'wire', protocol: 'tap', timeout: 900)
  test('wire/test_console_cluster', python, args: [files('test_console_browser.py'), rustdb_program, '--cluster'],
    suite: 'wire', protocol: 'tap', timeout: 900)
endif

test('wire/test_logical_postgres', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('test_logical_postgres.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 600)
