settings_sources = files(
  'settings.c',
  'settings_check.c',
  'settings_value.c',
)
