settings_sources = files(
  'limited.c',
  'settings.c',
  'settings_check.c',
  'settings_value.c',
)
