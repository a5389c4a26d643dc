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
  dependency('libcurl', version: '>= 7.85').partial_dependency(compile_args: true), # libcurl.c loads it
]
