cluster_tests = [] # it is the name of the unit tests of src/cluster too, which are made already

# The deterministic simulator. `make cluster-sim` runs it for longer, and `make cluster-plants` with each planted bug.
simulator_spies = []
foreach name : ['entry_log_append', 'entry_log_close', 'entry_log_commit', 'entry_log_open', 'entry_log_set_vote',
                'entry_log_sync', 'store_open']
  simulator_spies += '-Wl,--wrap=' + name
endforeach
simulator = executable('cluster_simulator', 'clients.c', 'faults.c', 'health.c', 'machines.c', 'main.c', 'progress.c',
  'run.c', 'spies.c',
  dependencies: engine_dep,
  link_args: simulator_spies,
)
test('cluster/simulator', simulator, args: ['--runs', '200', '--seconds', '15'], suite: 'cluster', protocol: 'tap', timeout: 600)
test('cluster/simulator_shards', simulator, args: ['--shards'], suite: 'cluster', protocol: 'tap', timeout: 600)
