settings_sources = files(
  'compatibility.c',
  'conf_file.c',
  'file_report.c',
  'limited.c',
  'plan_hash.c',
  'refused.c',
  'scope.c',
  'settings.c',
  'settings_check.c',
  'settings_value.c',
)
