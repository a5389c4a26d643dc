base_sources = files(
  'arena.c',
  'check.c',
  'ctx.c',
  'log.c',
  'map.c',
  'mem.c',
  'metrics.c',
  'rng.c',
  'sort.c',
  'status.c',
  'str.c',
  'work.c',
)
