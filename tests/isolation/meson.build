# Every *.spec below this folder; their expected results are PostgreSQL 15's (README.md).
test('isolation/specs', python, args: [files('run.py'), rustdb_program, '--one-server'],
  suite: 'isolation', protocol: 'tap', timeout: 900, priority: 1)
test('isolation/anomaly_table', python, args: [files('anomaly_table.py'), rustdb_program, '--tap'], suite: 'isolation', protocol: 'tap', timeout: 300)
test('isolation/interleavings', python, args: [files('interleavings.py'), rustdb_program], suite: 'isolation', protocol: 'tap', timeout: 300)

# The history checker, in short rounds; `make history` runs long ones.
test('isolation/history_checker', python, args: files('history/test_checker.py'), suite: 'isolation', protocol: 'tap', timeout: 300)
histories = {
  'repeatable_read': ['--level', 'repeatable read', '--two-phase'],
  'serializable': ['--two-phase'],
  'shards': ['--shards', '--rounds', '1', '--clients', '8'],
  'finds_write_skew': ['--level', 'repeatable read', '--expect-cycle', '--rounds', '30'],
}
if slow_checks
  histories += {'finds_planted_bug': ['--skip-validation', '--expect-cycle', '--rounds', '30']}
endif
foreach name, options : histories
  test('isolation/history_' + name, python, args: [files('history/run.py'), rustdb_program, '--transactions', '600', options],
    suite: 'isolation', protocol: 'tap', timeout: 600)
endforeach
if not sanitized # their runtime must be the first library
  machine_faults = shared_module('machine_faults', 'history/machine_faults.c', name_prefix: '',
    dependencies: meson.get_compiler('c').find_library('dl'))
  test('isolation/history_cluster', python, depends: machine_faults, suite: 'isolation', protocol: 'tap', timeout: 900,
    args: [files('history/run_cluster.py'), rustdb_program, '--clients', '5', '--faults-per-round', '4',
           '--faults', 'kill', 'partition', 'pause', 'clock_jump'])
endif
