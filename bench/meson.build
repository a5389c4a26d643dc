# Not built unless asked for: ninja bench/embedded
sqlite_dep = dependency('sqlite3', required: false)
if sqlite_dep.found()
  executable('embedded', 'workloads/embedded.c',
    include_directories: include_directories('../include'),
    link_with: rustdb_shared,
    dependencies: sqlite_dep,
    build_by_default: false,
  )
endif

# Data for tpch.py: ninja bench/tpch_data
executable('tpch_data', 'workloads/tpch_data.c', build_by_default: false)
