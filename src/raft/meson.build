# rustdb-raft.so is built from plugin/ by tools/raft_plugin.sh, and loaded at run time.
raft_sources = files(
  'batch.c',
  'group.c',
  'lead.c',
  'lease.c',
  'library.c',
  'members.c',
  'plugin.c',
  'reads.c',
  'receive.c',
  'rest.c',
  'send.c',
  'status.c',
  'wire.c',
)
