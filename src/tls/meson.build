tls_deps = [cc.find_library('ssl'), cc.find_library('crypto')] # not by pkg-config: it would enter rustdb.pc, and the library does without
tls_sources = files(
  'tls.c',
  'tls_certificate.c',
  'tls_context.c',
  'tls_node.c',
)
