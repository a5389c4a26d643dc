# PostgreSQL's parser out of libpg_query, as one object file that shows only the names below. The archive's other
# plain names (palloc, errmsg, XXH3_*, protobuf_c_*) would otherwise leak into our program or capture our own.
#
# pg_query_dep: the object and the PostgreSQL server headers, for the parse module's bridge file alone.

pg_query_symbols = [
  'raw_parser',
  'MemoryContextInit', 'SetDatabaseEncoding', 'AllocSetContextCreateInternal', 'MemoryContextDelete',
  'CopyErrorData', 'FlushErrorState', 'pg_re_throw',
  'CurrentMemoryContext', 'TopMemoryContext', 'PG_exception_stack', 'error_context_stack',
]

pg_query_archive = run_command(cc.cmd_array(), '-print-file-name=libpg_query.a', check: true).stdout().strip()
if not fs.is_absolute(pg_query_archive)
  error('libpg_query.a not found: run tools/install-deps.sh')
endif

# The headers must be of the parser's version. Debian's plain pg_config answers for the newest version installed.
pg_config = find_program('/usr/lib/postgresql/15/bin/pg_config', 'pg_config')
postgres_headers = run_command(pg_config, '--includedir-server', check: true).stdout().strip()
if not fs.is_file(postgres_headers / 'nodes/parsenodes.h')
  error('PostgreSQL server headers not found in ' + postgres_headers + ': run tools/install-deps.sh')
endif
if not fs.read(postgres_headers / 'pg_config.h').contains('#define PG_MAJORVERSION "15"')
  error('the headers in ' + postgres_headers + ' are not those of PostgreSQL 15: run tools/install-deps.sh')
endif

pg_query_all = custom_target('pg_query_all',
  input: pg_query_archive,
  output: 'pg_query_all.o',
  command: [find_program('ld'), '-r', '--whole-archive', '@INPUT@', '-o', '@OUTPUT@'],
)

keep_symbols = []
foreach symbol : pg_query_symbols
  keep_symbols += '--keep-global-symbol=' + symbol
endforeach
pg_query_object = custom_target('pg_query',
  input: pg_query_all,
  output: 'pg_query.o',
  command: [find_program('objcopy'), keep_symbols, '@INPUT@', '@OUTPUT@'],
)

pg_query_dep = declare_dependency(
  sources: pg_query_object,
  include_directories: include_directories(postgres_headers, is_system: true),
)
