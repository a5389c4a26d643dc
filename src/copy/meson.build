copy_sources = files(
  'copy.c',
  'copy_ahead.c',
  'copy_binary.c',
  'copy_from.c',
  'copy_hint.c',
  'copy_line.c',
  'copy_options.c',
  'copy_parquet.c',
  'copy_reroute.c',
  'copy_skip.c',
  'copy_to.c',
  'copy_value.c',
)
