txn_tests = files(
  'test_bounds.c',
  'test_bulk.c',
  'test_losers.c',
  'test_pace.c',
  'test_prepared.c',
  'test_purge.c',
  'test_replay.c',
  'test_shared.c',
  'test_snapshots.c',
  'test_spans.c',
  'test_stress_model.c',
  'test_txn.c',
)
