# Distributed tables. Each script gets the program's path and prints TAP.
shards_scripts = [
  'test_shard_backup',
  'test_shard_callbacks',
  'test_shard_calls',
  'test_shard_changes',
  'test_shard_commit',
  'test_shard_consumers',
  'test_shard_definitions',
  'test_shard_dump',
  'test_shard_evaluation',
  'test_shard_key_updates',
  'test_shard_keys',
  'test_shard_leads',
  'test_shard_links',
  'test_shard_locality',
  'test_shard_moves',
  'test_shard_partitions',
  'test_shard_prepared',
  'test_shard_queries',
  'test_shard_seed',
  'test_shard_sequences',
  'test_shard_sessions',
  'test_shard_snapshots',
  'test_shard_switchover',
  'test_shard_tables',
  'test_shard_writes',
]
foreach name : shards_scripts
  test('shards' / name, python, args: [files(name + '.py'), rustdb_program], suite: 'shards', protocol: 'tap', timeout: 600)
endforeach
