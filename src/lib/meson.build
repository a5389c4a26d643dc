lib_sources = files(
  'arrow_insert.c',
  'arrow_stream.c',
  'connection.c',
  'notification.c',
  'row.c',
  'run.c',
  'statement.c',
)
lib_args = ['-DRDB_VERSION="@0@"'.format(meson.project_version())]
lib_deps = [declare_dependency(include_directories: include_directories('../../include'))] # rustdb.h
without_importer = static_library('rdb_without_importer', 'without_importer.c',
  include_directories: include_dirs,
  gnu_symbol_visibility: 'hidden',
)
