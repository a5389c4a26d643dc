parse_deps = [pg_query_dep]
parse_sources = files(
  'ast.c',
  'bridge.c',
  'connection_secrets.c',
  'convert.c',
  'convert_enums.c',
  'fingerprint.c',
  'hide.c',
  'keywords.c',
  'later_syntax.c',
  'long_literal.c',
  'normalize.c',
  'old_strings.c',
  'parse.c',
  'scan.c',
  'split.c',
  'tokens.c',
)
