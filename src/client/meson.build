client_sources = files(
  'client.c',
  'conninfo.c',
  'login.c',
  'password_file.c',
  'query.c',
  'stream.c',
)
