replication_sources = files(
  'commands.c',
  'parse.c',
  'run.c',
)
