monitor_sources = files(
  'advice/missing.c',
  'advice/statement_plan.c',
  'advice/surplus.c',
  'advice/trial.c',
  'advice/view.c',
  'export.c',
  'part.c',
  'paused_work.c',
  'samples/functions.c',
  'samples/sample_file.c',
  'samples/sampler.c',
  'stale_indexes.c',
)
