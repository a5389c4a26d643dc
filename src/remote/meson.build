remote_sources = files(
  'connect.c',
  'requests.c',
)
