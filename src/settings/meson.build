settings_sources = files(
  'bare_time.c',
  'compatibility.c',
  'conf_file.c',
  'file_report.c',
  'limited.c',
  'plan_hash.c',
  'scope.c',
  'settings.c',
  'settings_check.c',
  'settings_value.c',
)
