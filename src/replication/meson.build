replication_sources = files(
  'backup_options.c',
  'backup_pace.c',
  'base_backup.c',
  'commands.c',
  'logical_slot.c',
  'logical_stream.c',
  'own_backup.c',
  'parse.c',
  'physical.c',
  'run.c',
  'scheduled.c',
  'sealed_files.c',
)
