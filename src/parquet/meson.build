parquet_sources = files(
  'codec.c',
  'column.c',
  'column_values.c',
  'column_writer.c',
  'encoding.c',
  'footer.c',
  'metadata.c',
  'nested.c',
  'page.c',
  'reader.c',
  'schema.c',
  'spool.c',
  'statistics.c',
  'thrift.c',
  'value.c',
  'variant.c',
  'widen.c',
  'writer.c',
)
parquet_deps = [
  dependency('libbrotlidec'),
  dependency('libbrotlienc'),
  dependency('liblz4'),
  dependency('libzstd'),
  dependency('snappy'),
  dependency('zlib'),
]
parquet_args = ['-DRDB_VERSION="@0@"'.format(meson.project_version())]
