settings_sources = files(
  'conf_file.c',
  'file_report.c',
  'limited.c',
  'settings.c',
  'settings_check.c',
  'settings_value.c',
)
