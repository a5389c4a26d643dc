# Meson copies this file into the unpacked archive once. So it only names the files, and tools/pg_query/meson.build builds them.
project('libpg_query', license: ['BSD-3-Clause', 'PostgreSQL'])

postgres_headers = include_directories('src/postgres/include', is_system: true)
entry_source = files('src/postgres/src_backend_parser_parser.c')

# What raw_parser needs.
other_sources = []
foreach name : [
  'backend_parser_gram', 'backend_parser_scan', 'backend_parser_scansup', 'backend_catalog_namespace', 'backend_commands_define',
  'backend_nodes_bitmapset', 'backend_nodes_copyfuncs', 'backend_nodes_equalfuncs', 'backend_nodes_extensible',
  'backend_nodes_list', 'backend_nodes_makefuncs', 'backend_nodes_nodeFuncs', 'backend_nodes_value',
  'backend_storage_ipc_ipc', 'backend_tcop_postgres', 'backend_utils_activity_pgstat_database',
  'backend_utils_adt_datum', 'backend_utils_adt_expandeddatum', 'backend_utils_adt_numutils', 'backend_utils_error_assert',
  'backend_utils_error_elog', 'backend_utils_init_globals', 'backend_utils_mb_mbutils', 'backend_utils_misc_guc_tables',
  'backend_utils_fmgr_fmgr', 'backend_utils_mmgr_alignedalloc', 'backend_utils_mmgr_aset', 'backend_utils_mmgr_bump',
  'backend_utils_mmgr_generation', 'backend_utils_mmgr_mcxt', 'backend_utils_mmgr_slab',
  'common_encnames', 'common_keywords', 'common_kwlookup', 'common_psprintf', 'common_stringinfo', 'common_wchar',
  'port_pg_bitutils', 'port_pgstrcasecmp', 'port_snprintf', 'port_strerror',
]
  other_sources += files('src/postgres/src_' + name + '.c')
endforeach
