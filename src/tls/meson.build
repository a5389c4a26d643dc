tls_deps = [dependency('libssl'), dependency('libcrypto')]
tls_sources = files(
  'certificate_fields.c',
  'host_name.c',
  'tls.c',
  'tls_certificate.c',
  'tls_context.c',
  'tls_node.c',
)
