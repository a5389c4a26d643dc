contrib_sources = files(
  'language.c',
  'table_xml.c',
  'text_rows.c',
  'ts_rewrite.c',
  'ts_stat.c',
  'validator.c',
)
contrib_sources += files(run_command(extension_sources, 'contrib', check: true).stdout().split())
