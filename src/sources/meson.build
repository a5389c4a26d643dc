sources_sources = files(
  'folder_keys.c',
  'lake_table.c',
  'parquet_format.c',
  'parquet_schema.c',
  'part.c',
  'pattern.c',
  'reader.c',
  'store.c',
  'table.c',
  'text_format.c',
  'text_options.c',
)
