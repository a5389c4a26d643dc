parse_tests = files(
  'test_connection_secrets.c',
  'test_corpus.c',
  'test_deep.c',
  'test_deparse.c',
  'test_errors.c',
  'test_faults.c',
  'test_kinds.c',
  'test_normalize.c',
  'test_scan.c',
  'test_split.c',
  'test_statements.c',
  'test_threads.c',
)

# This one makes nodes of PostgreSQL's, and so needs its headers.
test('parse/test_unknown', cmocka_tap, suite: 'unit', protocol: 'tap', env: cmocka_env, timeout: 300,
  args: executable('parse_test_unknown', 'test_unknown.c',
    include_directories: [postgres_headers, test_include_dirs],
    link_with: deparse_library,
    dependencies: [module_deps['parse'], cmocka_dep],
  ),
)
