contrib_sources = files(
  'connectby.c',
  'cron/copies.c',
  'cron/due.c',
  'cron/job_table.c',
  'cron/names.c',
  'cron/run.c',
  'cron/scheduler.c',
  'crosstab.c',
  'language.c',
  'moddatetime.c',
  'text_rows.c',
  'ts_stat.c',
)
