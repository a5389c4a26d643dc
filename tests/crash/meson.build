crash_tests = files('async_commit.c', 'encryption_cuts.c', 'resize_cuts.c', 'space_cuts.c', 'storage_cuts.c', 'storage_faults.c', 'template_cuts.c', 'upgrade_cuts.c')
crash_test_helpers = files('encryption_scan.c', 'storage_model.c')

# Random transactions (txn/stress/stress.h): the program is also what tools/soak.sh runs.
txn_cuts = executable('crash_txn_cuts', 'txn_cuts.c', dependencies: [module_deps['txn'], cmocka_dep])
txn_env = cmocka_env
txn_env.set('RDB_TXN_SEEDS', meson.current_source_dir() / 'txn_seeds.txt')
test('crash/txn_cuts', txn_cuts, suite: 'crash', protocol: 'tap', env: txn_env, timeout: 1200, priority: 1)

# The same beside followers, with failovers; `make replay` tries new seeds.
replay_cuts = executable('crash_replay_cuts', 'replay_cuts.c', dependencies: [module_deps['txn'], cmocka_dep])
test('crash/replay_cuts', cmocka_tap, args: replay_cuts, suite: 'crash', protocol: 'tap', env: cmocka_env, timeout: 600)

test('crash/kill_sequences', python, args: [files('kill_sequences.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 300)
test('crash/kill_triggers', python, args: [files('kill_triggers.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 300)
test('crash/kill_changes', python, args: [files('kill_changes.py'), rustdb_program, '--rounds', '4'], suite: 'crash', protocol: 'tap', timeout: 300)
test('crash/kill_projections', python, args: [files('kill_projections.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 600)
test('crash/kill_partitions', python, args: [files('kill_partitions.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 300)

# kill -9 under load; `make kill` runs its fifty rounds.
test('crash/kill_loop', python,
  args: [files('kill_loop.py'), rustdb_program, '--rounds', '3', '--scale', '1', '--clients', '8', '--seconds', '4', '--tap'],
  suite: 'crash', protocol: 'tap', timeout: 600)

test('crash/index_methods', python, args: [files('index_methods.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 300)
test('crash/kill_vectors', python, args: [files('kill_vectors.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 300)
test('crash/kill_indexes', python, args: [files('kill_indexes.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 300)

# Backups under load, restored to random moments; `make restores` restores many more.
test('crash/restore_moments', python, args: [files('restore_moments.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 600)

# Subscribers that reconnect after each kill; `make kill-subscribers` runs 1,000 rounds.
test('crash/kill_subscribers', python, args: [files('kill_subscribers.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 600)

test('crash/two_phase', python, args: [files('two_phase.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 600)

# One random sector damaged; `make damage` runs many more seeds.
test('crash/damage_sectors', python, args: [files('damage_sectors.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 600)

# Repairs of older and newer pages mixed; `make mixed-pages` runs many more seeds.
test('crash/mix_pages', python, args: [files('mix_pages.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 600)

# PostgreSQL subscribes while either side is killed; `make subscriber` runs many more rounds.
test('crash/kill_subscriber', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('kill_subscriber.py'), rustdb_program], suite: 'crash', protocol: 'tap', timeout: 600)
