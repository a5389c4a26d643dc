cluster_tests = [] # it is the name of the unit tests of src/cluster too, which are made already

# The deterministic simulator. `make cluster-sim` runs it for longer, and `make cluster-plants` with each planted bug.
simulator_spies = []
foreach name : ['cluster_node_start', 'entry_log_append', 'entry_log_close', 'entry_log_commit', 'entry_log_open',
                'entry_log_set_vote', 'entry_log_sync', 'store_open']
  simulator_spies += '-Wl,--wrap=' + name
endforeach
simulator = executable('cluster_simulator', 'clients.c', 'faults.c', 'health.c', 'machines.c', 'main.c', 'progress.c',
  'run.c', 'spies.c', 'tenant.c',
  dependencies: engine_dep,
  link_args: simulator_spies,
)
test('cluster/simulator', simulator, args: ['--runs', '200', '--seconds', '15'], suite: 'cluster', protocol: 'tap', timeout: 600)
test('cluster/simulator_shards', simulator, args: ['--shards'], suite: 'cluster', protocol: 'tap', timeout: 600)

# Real nodes. Each script gets the program's path and prints TAP.
cluster_scripts = [
  'test_cluster_backups',
  'test_cluster_balancer',
  'test_cluster_busy',
  'test_cluster_database_routes',
  'test_cluster_databases',
  'test_cluster_failover',
  'test_cluster_founding',
  'test_cluster_groups',
  'test_cluster_jobs',
  'test_cluster_manager',
  'test_cluster_moves',
  'test_cluster_mux',
  'test_cluster_names',
  'test_cluster_placement',
  'test_cluster_replicas',
  'test_cluster_restarts',
  'test_cluster_routing',
  'test_cluster_settings',
  'test_cluster_silence',
  'test_cluster_storage',
  'test_cluster_wide',
  'test_database_move_nodes',
  'test_database_moves',
  'test_database_backups',
]
foreach name : cluster_scripts
  test('cluster' / name, python, args: [files(name + '.py'), rustdb_program], suite: 'cluster', protocol: 'tap', timeout: 600)
endforeach
if not sanitized # their runtime must be the first library
  test('cluster/test_cluster_health', python, args: [files('test_cluster_health.py'), rustdb_program], depends: machine_faults,
    suite: 'cluster', protocol: 'tap', timeout: 600)
endif
