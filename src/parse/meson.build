parse_deps = [pg_query_dep]
parse_sources = files(
  'ast.c',
  'bridge.c',
  'convert.c',
  'convert_enums.c',
  'deparse_expr.c',
  'deparse_query.c',
  'deparse_stmt.c',
  'deparse_write.c',
  'fingerprint.c',
  'keywords.c',
  'long_literal.c',
  'membership.c',
  'parse.c',
  'scan.c',
  'selftest.c',
  'split.c',
)
