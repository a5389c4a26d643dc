audit_deps = [dependency('libcrypto')]
audit_sources = files(
  'files.c',
  'hash.c',
  'log.c',
  'logins.c',
  'reader.c',
  'record.c',
  'refusals.c',
  'reserve.c',
  'upkeep.c',
  'verify.c',
)
