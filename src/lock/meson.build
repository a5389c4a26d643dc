lock_sources = files(
  'lock.c',
  'lock_fast.c',
  'lock_graph.c',
  'lock_holders.c',
  'lock_mgr.c',
  'lock_mode.c',
  'lock_owner.c',
  'lock_set.c',
  'lock_table.c',
  'lock_view.c',
  'lock_wait.c',
  'lock_waits.c',
)
