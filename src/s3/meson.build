s3_sources = files(
  'address.c',
  'answer.c',
  'client.c',
  'credentials.c',
  'libcurl.c',
  'listing.c',
  'location.c',
  'object.c',
  'request.c',
  'signature.c',
  'upload.c',
)
s3_deps = [
  dependency('libcrypto'),
  dependency('libxml-2.0', version: '>= 2.9.11', include_type: 'system'),
  # libcurl.c loads it, so it is neither linked nor named in rustdb.pc.
  declare_dependency(dependencies: dependency('libcurl', version: '>= 7.85').partial_dependency(compile_args: true)),
]
