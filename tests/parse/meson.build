# Writes a syntax tree as SQL again, for the parser's tests and its fuzzer.
deparse_library = static_library('deparse',
  files('deparse_expr.c', 'deparse_json.c', 'deparse_query.c', 'deparse_stmt.c', 'deparse_write.c'),
  include_directories: test_include_dirs,
  dependencies: module_deps['parse'],
)
