backup_sources = files(
  'checksum.c',
  'groups.c',
  'manifest.c',
  'path.c',
  'record.c',
  'start.c',
  'tar.c',
  'unpack.c',
  'verify.c',
)
backup_deps = [dependency('libcrypto'), cc.find_library('yajl')]
