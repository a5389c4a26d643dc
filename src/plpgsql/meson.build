plpgsql_sources = files(
  'do_block.c',
)
