replication_sources = files(
  'backup_options.c',
  'base_backup.c',
  'commands.c',
  'parse.c',
  'physical.c',
  'run.c',
)
