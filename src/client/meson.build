client_sources = files(
  'client.c',
  'conninfo.c',
  'hosts.c',
  'keywords.c',
  'login.c',
  'password_file.c',
  'query.c',
  'service_file.c',
  'stream.c',
)
