import_sources = files(
  'bytes.c',
  'charset.c',
  'columns.c',
  'convert.c',
  'csv.c',
  'date.c',
  'dialect.c',
  'header.c',
  'import.c',
  'infer.c',
  'jsonl.c',
  'legacy.c',
  'names.c',
  'number.c',
  'report.c',
  'rows.c',
  'show.c',
  'survey.c',
  'text.c',
  'value.c',
)
# Not by pkg-config: they would enter rustdb.pc, and the library does not use this module.
import_deps = [cc.find_library('z'), cc.find_library('yajl'), cc.find_library('icui18n')]
