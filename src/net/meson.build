net_sources = files(
  'admission.c',
  'choose.c',
  'connection.c',
  'listen.c',
  'outq.c',
  'secure.c',
  'server.c',
  'throttle.c',
  'watch.c',
  'worker.c',
)
