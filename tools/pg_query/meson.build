# PostgreSQL's parser out of libpg_query, as one object file that shows only the names below. The library's other
# plain names (palloc, errmsg, list_copy) would otherwise leak into our program or capture our own.
#
# pg_query_dep: the object and its headers, for the parse module alone.

pg_query_symbols = [
  'raw_parser', 'core_yylex', 'scanner_yyerror', 'pstrdup',
  'MemoryContextInit', 'SetDatabaseEncoding', 'AllocSetContextCreateInternal', 'MemoryContextDelete',
  'CopyErrorData', 'FlushErrorState',
  'CurrentMemoryContext', 'TopMemoryContext', 'PG_exception_stack', 'error_context_stack',
]

libpg_query = subproject('libpg_query')
postgres_headers = libpg_query.get_variable('postgres_headers')

# The first two are what PostgreSQL's code counts on. Warnings and sanitizers are for our own code.
pg_query_args = ['-fno-strict-aliasing', '-fwrapv', '-w', '-fno-sanitize=all']

# E'\v' is the letter v in PostgreSQL 15, and a vertical tab in 17. Stored functions and indexes count on the former.
pg_query_sources = []
foreach source : libpg_query.get_variable('other_sources')
  if import('fs').name(source) == 'src_backend_parser_scan.c'
    source = custom_target('pg_query_scan',
      input: source,
      output: 'scan.c',
      command: [find_program('sed'), '/case .v.:$/,+1d', '@INPUT@'],
      capture: true,
    )
  endif
  pg_query_sources += source
endforeach

pg_query_rest = static_library('pg_query_rest', pg_query_sources,
  c_args: pg_query_args,
  include_directories: postgres_headers,
)
# The grammar gets its tokens from the scanner through src/parse/tokens.c.
pg_query_entry = static_library('pg_query_entry', libpg_query.get_variable('entry_source'),
  c_args: pg_query_args + ['-Dcore_yylex=tokens_next'],
  include_directories: postgres_headers,
)

pg_query_all = custom_target('pg_query_all',
  input: [pg_query_entry, pg_query_rest],
  output: 'pg_query_all.o',
  command: [find_program('ld'), '-r', '--whole-archive', '@INPUT@', '-o', '@OUTPUT@'],
)

keep_symbols = []
foreach symbol : pg_query_symbols
  keep_symbols += '--keep-global-symbol=' + symbol
endforeach
# The library's blocks are charged in src/parse/bridge.c.
charged_symbols = ['--redefine-sym=malloc=bridge_malloc', '--redefine-sym=realloc=bridge_realloc']
pg_query_object = custom_target('pg_query',
  input: pg_query_all,
  output: 'pg_query.o',
  command: [find_program('objcopy'), keep_symbols, charged_symbols, '@INPUT@', '@OUTPUT@'],
)

pg_query_dep = declare_dependency(sources: pg_query_object, include_directories: postgres_headers)
