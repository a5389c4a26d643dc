maintenance_sources = files(
  'auto_analyze.c',
  'exact_dependencies.c',
  'mend.c',
  'named_texts.c',
  'part.c',
  'renew_keys.c',
)
