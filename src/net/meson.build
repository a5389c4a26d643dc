net_sources = files(
  'connection.c',
  'outq.c',
  'secure.c',
  'server.c',
  'throttle.c',
  'watch.c',
  'worker.c',
)
